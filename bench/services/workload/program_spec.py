"""Describe a program under test: its command, and how to see whether it leads."""

import os
import re
import shlex
import shutil
from collections.abc import Mapping, Sequence
from difflib import get_close_matches

import msgspec

# `${dir}`, `${shared}` and `${others}` are variables of a shell
PLACEHOLDER = re.compile(r"\{(id|address)(:\d+)?\}|(?<!\$)\{(dir|shared|env:\w+)\}")
# A template that is filled in once for each replica; it may contain two levels of braces
PEER_TEMPLATE = re.compile(
    r"(?<!\$)\{(peers|others|each)(?:(:\d+)?|:((?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})+))\}"
)
PLACEHOLDER_NAMES = ("id", "address", "dir", "shared", "env", "peers", "others", "each")
# Not `${HOME}` of a shell, `%{http_code}` of curl, or a template such as `{{name}}`
LIKE_PLACEHOLDER = re.compile(r"(?<![$%{])\{([A-Za-z]\w*)(?::([^\s{}]*))?\}")
TERM_GROUPS = ("term", "token")  # the names of a group that captures a term or a fencing token


def fill_placeholders(
    text: str, who: int, addresses: Sequence[str], values: Mapping[str, str] = {}
) -> str:
    """Fill in the placeholders of `text` for the replica `who`.

    `{id}` is its number from 1, and `{address}` its address. `{peers:TEMPLATE}` fills in the
    template for each replica and joins the results with commas, `{others:TEMPLATE}` omits `who`,
    and `{each:TEMPLATE}` joins them with newlines. A port in place of the template, as in
    `{peers:7000}`, stands for the address with that port.
    `values` holds `dir`, `shared`, and `env:NAME` for each environment variable.
    """

    def write_peers(found: re.Match[str]) -> str:
        peers = [*range(len(addresses))]
        if found[1] == "others":
            peers.remove(who)
        separator = "\n" if found[1] == "each" else ","
        template = found[3] or "{address}" + (found[2] or "")
        return separator.join(fill_placeholders(template, it, addresses, values) for it in peers)

    def write(found: re.Match[str]) -> str:
        if found[3]:
            return values.get(found[3], found[0])
        if found[1] == "id":
            return str(who + 1)
        return addresses[who] + (found[2] or "")

    return PLACEHOLDER.sub(write, PEER_TEMPLATE.sub(write_peers, text))


def fill_command(
    command: Sequence[str], who: int, addresses: Sequence[str], values: Mapping[str, str]
) -> list[str]:
    """Fill in the placeholders of a command; a word `{each:TEMPLATE}` becomes several words."""
    words = []
    for word in command:
        filled = fill_placeholders(word, who, addresses, values)
        if word.startswith(("{each:", "{each}")):
            words += filled.split()
        else:
            words.append(filled)
    return words


def find_unknown_placeholder(text: str) -> str | None:
    """Return what is meant as a placeholder in a text, but would reach the replica as it is.

    A single word has no other use for braces. A script or a file has, so there only a port or a
    misspelled name gives a placeholder away.
    """
    for found in PEER_TEMPLATE.finditer(text):
        if found[3] and "{" not in found[3]:  # it names no replica, as in `{others: 7000}`
            return found[0]
    is_word = len(text.split()) == 1
    left = PLACEHOLDER.sub("", PEER_TEMPLATE.sub(r"\3", text))
    for found in LIKE_PLACEHOLDER.finditer(left):
        has_port = re.fullmatch(r"\d{4,5}", found[2] or "")
        is_misspelled = get_close_matches(found[1].lower(), PLACEHOLDER_NAMES, cutoff=0.85)
        if is_word or has_port or is_misspelled:
            return found[0]
    return None


def read_term(found: re.Match[str]) -> int:
    """Return the term or fencing token that a match captured, or 0 if it has none."""
    groups = found.groupdict()
    digits = next(filter(None, map(groups.get, TERM_GROUPS)), "")
    return int(digits) if digits.isdecimal() else 0


class Program(msgspec.Struct, frozen=True, kw_only=True):
    """A program under test, as its user describes it.

    Without `leads`, `ask` and `operation`, its replicas send a datagram for each operation. The
    command, `ask`, the steps and the files may contain placeholders; see `fill_placeholders`.
    """

    command: Sequence[str]
    # the pattern of lines that report gaining the leadership; with `ask`, of a leader's answer
    leads: str = ""
    stops: str = ""  # the pattern of lines that report losing it; with `operation`, the end of one
    ask: str = ""  # a URL that answers 200, or a shell command that succeeds, while a replica leads
    operation: str | None = None  # the pattern of lines that each report an operation as leader
    prepare: str | None = None  # a shell command that runs once the backend does, before replicas
    init: str | None = None  # a shell command that runs once, after the first replica's first start
    after_start: str | None = None  # a shell command that runs after each start of each replica
    files: dict[str, str] = {}  # name and text of the files to write into each replica's directory
    # whether each replica is PID 1, as in a container; otherwise it runs like a systemd service
    contained: bool = False
    environment: dict[str, str] = {}  # the whole environment; it may contain passwords
    # `host:port` of the servers that were started for it, which it must not learn from replies
    hidden: Sequence[str] = ()
    # whether it is part of a stored run, whose trials must compare with those of earlier runs
    stored: bool = False

    @property
    def templates(self) -> list[tuple[str, str]]:
        """Return each text that may contain placeholders, after its option."""
        texts = [("command", word) for word in self.command]
        texts += [("files", text) for text in self.files.values()]
        steps = {"ask": self.ask, "init": self.init, "after_start": self.after_start}
        return texts + [(option, text) for option, text in steps.items() if text]

    @property
    def has_peers(self) -> bool:
        """Return whether the replicas are given each other's addresses."""
        return any(PEER_TEMPLATE.search(text) for _, text in self.templates)

    @property
    def needs_addresses(self) -> bool:
        """Return whether each replica needs its own IP address."""
        names = (it[1] for _, text in self.templates for it in PLACEHOLDER.finditer(text))
        return self.has_peers or "address" in names

    @property
    def logs_leadership(self) -> bool:
        """Return whether log lines say when a replica gains and loses the leadership."""
        return bool(self.leads) and not self.ask

    @property
    def logs_jobs(self) -> bool:
        """Return whether log lines say when each operation begins and ends."""
        return bool(self.operation and self.stops)

    @property
    def sends_datagrams(self) -> bool:
        """Return whether replicas send a datagram for each operation."""
        return not (self.leads or self.ask or self.operation)

    @property
    def reports_terms(self) -> bool:
        """Return whether a replica names its term when it claims to lead."""
        return any(name in re.compile(self.leads).groupindex for name in TERM_GROUPS)

    @property
    def asks_url(self) -> bool:
        """Return whether `ask` is a URL, and not a command."""
        return re.match(r"\w+://", self.ask) is not None

    def validation_error(self) -> str | None:
        """Return what is invalid, in a line that starts with the option, or None if nothing is."""
        patterns = {"leads": self.leads, "stops": self.stops, "operation": self.operation or ""}
        for option, pattern in patterns.items():
            try:
                re.compile(pattern)
            except re.error as error:
                return f"{option}: {pattern!r} is not a regular expression: {error}"
        if self.operation and (self.leads or self.ask):
            return "operation: operations already show who leads; leave out leads and ask"
        if self.stops and self.ask:
            return "stops: with ask, the answer shows when a replica steps down; leave stops out"
        if self.stops and not (self.leads or self.operation):
            return "stops: it needs leads or operation, the pattern of the line that it follows"
        if self.stops and self.stops == self.leads:
            return "stops: it equals leads; write the pattern of the line of a leader stepping down"
        for name in self.files:
            if name in ("", ".", "..") or "/" in name:
                return f"files: {name!r} is not a plain file name, such as server.conf"
        return self.placeholder_error() or self.ask_error()

    def placeholder_error(self) -> str | None:
        """Return which placeholder is unknown, or None if none is."""
        for option, text in self.templates:
            if unknown := find_unknown_placeholder(text):
                known = "{id}, {address}, {dir}, {shared}, {peers:PORT}, {others:PORT}, {each:PORT}"
                literal = "{env:NAME}, which can also pass on braces"
                return f"{option}: {unknown} is no placeholder; write {known} or {literal}"
        return None

    def find_unset(self, environment: Mapping[str, str]) -> str | None:
        """Return the variable of an `{env:NAME}` that an environment lacks, or None."""
        names = (it[3] or "" for _, text in self.templates for it in PLACEHOLDER.finditer(text))
        variables = (name.removeprefix("env:") for name in names if name.startswith("env:"))
        return next((it for it in variables if it not in environment), None)

    def ask_error(self) -> str | None:
        """Return what is wrong with `ask`, or None if nothing is."""
        is_own = PLACEHOLDER.search(self.ask) is not None
        if self.asks_url and not (self.ask.startswith("http://") and is_own):
            right = "http://{address}:8080/leader, or http://127.0.0.1:808{id}"
            return f"ask: {self.ask!r} is not like {right}"
        if self.ask and not is_own:
            how = "write {address}, {id} or {dir} in it"
            return f"ask: the command {self.ask!r} is the same for every replica; {how}"
        return None

    def skip_reason(self) -> str | None:
        """Return why this machine cannot run the program, or None if it can."""
        if self.command[0].endswith((".yml", ".yaml")):
            how = "write the command of one replica, and name its backend with --through"
            return f"{self.command[0]!r} is a compose file or a manifest, not a program; {how}"
        if shutil.which(self.command[0], path=self.environment.get("PATH")) is None:
            if os.path.isfile(self.command[0]):
                how = f"chmod +x {shlex.quote(self.command[0])}"
                return f"{self.command[0]!r} is not executable; allow it with {how}"
            if "/" in self.command[0] and os.path.isdir(self.command[0]):
                return f"{self.command[0]!r} is a directory; name a program"
            return f"there is no program {self.command[0]!r} that you may run"
        if not self.needs_addresses:
            return None

        # Imported late: it needs Linux, while programs are listed on every platform
        from bench.services.infra.netns import VirtualNetwork, namespace_hint

        if VirtualNetwork.is_allowed():
            return None
        how = namespace_hint()
        return f"{{address}}: this machine forbids a network namespace for each replica; {how}"
