"""Tell the operating systems apart. `docs/platforms.md` says what works on each."""

import os
import sys

IS_LINUX = sys.platform == "linux"
IS_MACOS = sys.platform == "darwin"
IS_WINDOWS = sys.platform == "win32"
HAS_FORK = hasattr(os, "fork")  # which real processes and external programs need
NEEDS_FORK = "real processes need Linux, macOS or WSL"
NEEDS_LINUX = "real systems and try need Linux; use a virtual machine, such as WSL on Windows"
