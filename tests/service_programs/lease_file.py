"""Elects by a lease in a file, and logs operations with a fencing token. A word names its bug."""

import os
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path

TTL = 0.8
folder, bug = Path(sys.argv[1]), sys.argv[2]
now = time.time if bug == "wall-clock" else time.monotonic
signal.signal(signal.SIGTERM, lambda *_: sys.exit())


def write_lease(number: int, install) -> None:
    draft = folder / f"draft-{os.urandom(8).hex()}"
    draft.write_text(str(now() + TTL))
    try:
        install(draft, folder / str(number))
    finally:
        draft.unlink(missing_ok=True)


token = 0
while True:
    time.time()  # as a logger does
    newest = max((int(name) for name in os.listdir(folder) if name.isdigit()), default=0)
    is_free = not newest or now() > float((folder / str(newest)).read_text())
    revives = bug == "revives" and is_free  # goes on as if it had never lost the lease
    if token and (token == newest or revives):
        write_lease(token, os.replace)
        print("wrote", token)
    else:
        token = 0
        with suppress(FileExistsError):  # only one replica can create it
            if is_free:
                write_lease(newest + 1, os.link)
                token = newest + 1
    time.sleep(0.05)
