"""Stand in for the `systems` engine on Windows and macOS, and say what works there."""

from bench._support.host.platforms import NEEDS_LINUX
from bench.engines.non_linux import UnsupportedProcessesEngine
from bench.services.catalogue import RECIPES, SYSTEMS


class Systems(UnsupportedProcessesEngine):
    """The `systems` engine on platforms other than Linux."""

    name = "systems"
    about = "real servers such as etcd; only on Linux"
    exclusive = True
    reason = NEEDS_LINUX

    def kind_of(self, name: str) -> str | None:
        if name in RECIPES or name.endswith(".toml"):
            return "recipes"
        return "systems" if name in SYSTEMS else None
