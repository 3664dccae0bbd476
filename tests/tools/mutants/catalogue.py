"""Mutants: ten planted errors of one line in each algorithm, and the smallest check that catches each."""

import re
from pathlib import Path

import msgspec

from tests import ROOT


class Mutant(msgspec.Struct, frozen=True):
    """One planted error: what is wrong, the old and the new text, and the smallest check that catches it."""

    algorithm: str
    error: str
    old: str
    new: str
    caught_by: str = "witness"


def plant(folder: Path, algorithm: str, old: str, new: str) -> str:
    """Write an algorithm with `old` replaced by `new` into its own module below `folder`; returns `package.module:Class`.

    `folder` must be on `sys.path`. The package is named after it, so no other folder of the session may have its name.
    """
    source = (ROOT / "algorithms" / algorithm.replace(".", "/")).with_suffix(".py").read_text()
    assert source.count(old) == 1, f"{old!r} is {source.count(old)} times in {algorithm}"
    package = f"mutant_{folder.name}"
    (folder / package).mkdir()
    (folder / package / "__init__.py").touch()
    (folder / package / "planted.py").write_text(source.replace(old, new))
    (name,) = re.findall(r"^class (\w+)\((?:Node|Replica|PayloadReplica)\)", source, re.MULTILINE)
    return f"{package}.planted:{name}"


def twice(algorithm: str, error: str, line: str, caught_by: str = "witness") -> Mutant:
    """An error: a line runs twice."""
    return Mutant(algorithm, error, line, f"{line}; {line}", caught_by)


def without(algorithm: str, error: str, line: str, caught_by: str = "witness") -> Mutant:
    """An error: a line does not run."""
    return Mutant(algorithm, error, line, "pass", caught_by)


BULLY, RING, LAMPORT = "complete.bully", "ring.ring", "complete.lamport"
CHANG_ROBERTS, RANDOMIZED = "ring.chang_roberts", "complete.randomized"
LELANN, HIRSCHBERG_SINCLAIR, FRANKLIN = "ring.lelann", "ring.hirschberg_sinclair", "ring.franklin"
DOLEV_KLAWE_RODEH, PETERSON = "ring.dolev_klawe_rodeh", "ring.peterson"
HIGHAM_PRZYTYCKA, ITAI_RODEH = "ring.higham_przytycka", "ring.itai_rodeh"
ZOOKEEPER_FLE, PAXOS, VIEWSTAMPED = "quorum.zookeeper_fle", "quorum.paxos", "quorum.viewstamped"
RAFT, OMEGA = "quorum.raft", "omega.omega"
AFEK_GAFNI, INVITATION = "complete.afek_gafni", "complete.invitation"
SUBLINEAR = "complete.sublinear"
ECHO_EXTINCTION, FLOOD_MAX = "graph.echo_extinction", "graph.flood_max"
# What precedes the condition of Raft's `on_vote`, which two other handlers have, too
ON_VOTE = 'candidacy."""\n        self.observe_term(msg.term)\n        '

MUTANTS = (
    without(BULLY, "Ok is skipped", "self.send(port, Ok(msg.epoch))"),
    twice(BULLY, "Ok is sent twice", "self.send(port, Ok(msg.epoch))"),
    Mutant(BULLY, "nodes with lower ids are asked", "if port > self.id]", "if port < self.id]"),
    Mutant(
        BULLY,
        "one node gets no message",
        "for port in self.ports:\n            if",
        "for port in self.ports[1:]:\n            if",
    ),
    Mutant(
        BULLY,
        "the epoch is not raised when the leader is gone",
        "if port == self.leader:\n            self._enter_epoch(self.epoch + 1)",
        "if port == self.leader:\n            self._enter_epoch(self.epoch)",
        "claims",
    ),
    Mutant(
        BULLY,
        "a later epoch is not adopted",
        "self._enter_epoch(msg.epoch)\n            # Deviation",
        "pass\n            # Deviation",
        "claims",
    ),
    Mutant(BULLY, "an election is started at every message", "if self.started:\n            return", "pass"),
    Mutant(BULLY, "answers are not noted", "self.answered = True", "self.answered = False", "claims"),
    Mutant(BULLY, "a node that was answered wins", "and not self.answered:", "and self.answered:", "agreement"),
    Mutant(
        BULLY,
        "a stronger leader is opposed",
        "        elif msg.leader < self.id:",
        "        elif msg.leader > self.id:",
    ),
    twice(RING, "a token starts twice", "self.send(NEXT, Election(self.id, (self.id,)))"),
    twice(RING, "the outcome is passed on twice", "self.send(NEXT, msg)"),
    Mutant(RING, "the lowest wins", "max(msg.ids)", "min(msg.ids)"),
    Mutant(RING, "the last to sign does not count", "max(msg.ids)", "max(msg.ids[:-1])"),
    Mutant(RING, "the origin wins", "self.elect(max(msg.ids))", "self.elect(msg.origin)"),
    Mutant(RING, "no node signs", "(*msg.ids, self.id)", "msg.ids"),
    Mutant(RING, "a token changes hands", "Election(msg.origin, (*", "Election(self.id, (*"),
    Mutant(RING, "an origin does not sign", "Election(self.id, (self.id,))", "Election(self.id, ())"),
    Mutant(RING, "the outcome stops at its first hop", "if msg.origin != self.id", "if msg.origin == self.id"),
    Mutant(RING, "the outcome circles forever", "if msg.origin != self.id", "if True"),
    Mutant(LAMPORT, "the clock of an initiator stands still", "self.logical_clock += 1", "pass"),
    Mutant(LAMPORT, "a candidacy starts at every message", "self.joined = True", "pass"),
    Mutant(LAMPORT, "the comparison is reversed", "self.id) >= (msg.stamp", "self.id) <= (msg.stamp"),
    Mutant(
        LAMPORT,
        "ids do not break ties",
        "(stamp, self.id) >= (msg.stamp, msg.id)",
        "stamp >= msg.stamp",
    ),
    without(LAMPORT, "Ack is skipped", "self.send(port, Ack())"),
    twice(LAMPORT, "Object is sent twice", "self.send(port, Object(self._freeze_stamp(), self.id))"),
    Mutant(
        LAMPORT,
        "the stamp is frozen after the news",
        "stamp = self._freeze_stamp()\n        self.merge(msg.clock)",
        "self.merge(msg.clock)\n        stamp = self._freeze_stamp()",
    ),
    Mutant(LAMPORT, "one reply is not awaited", ">= len(self.ports)", ">= len(self.ports) - 1", "claims"),
    Mutant(LAMPORT, "the worst objector is appointed", "> self.best[:2]", "< self.best[:2]", "claims"),
    Mutant(
        LAMPORT,
        "one node gets no message",
        "self.broadcast(Coordinator(stamp, self.id))",
        "[self.send(port, Coordinator(stamp, self.id)) for port in self.ports[1:]]",
    ),
    twice(CHANG_ROBERTS, "a token starts twice", "self.send(NEXT, Election(self.id))"),
    Mutant(CHANG_ROBERTS, "the comparison is reversed", "elif msg.id > self.id", "elif msg.id < self.id"),
    without(CHANG_ROBERTS, "a woken node does not compete", "self.on_start()", "claims"),
    Mutant(
        CHANG_ROBERTS,
        "a node replaces a higher id by its own",
        "self.participant = True\n            self.send(NEXT, msg)",
        "self.participant = True\n            self.send(NEXT, Election(self.id))",
    ),
    Mutant(
        CHANG_ROBERTS, "competitors pass everything on", "and not self.participant", "and self.participant", "claims"
    ),
    Mutant(
        CHANG_ROBERTS,
        "a competitor starts again at every lower token",
        "self.participant = True\n            self.send(NEXT, Election(self.id))",
        "self.send(NEXT, Election(self.id))",
    ),
    without(CHANG_ROBERTS, "the winner does not announce itself", "self.send(NEXT, Leader(self.id))"),
    Mutant(
        CHANG_ROBERTS,
        "the outcome is not passed on",
        "self.elect(msg.id)\n            self.send(NEXT, msg)",
        "self.elect(msg.id)",
    ),
    Mutant(CHANG_ROBERTS, "the outcome circles forever", "if msg.id != self.id:", "if True:"),
    Mutant(CHANG_ROBERTS, "every node elects itself", "self.elect(msg.id)", "self.elect(self.id)"),
    twice(RANDOMIZED, "a draw is sent twice", "self.broadcast(Draw(self.round, value))", "claims"),
    Mutant(
        RANDOMIZED,
        "one node gets no message",
        "self.broadcast(Draw(self.round, value))",
        "[self.send(port, Draw(self.round, value)) for port in self.ports[1:]]",
        "claims",
    ),
    Mutant(
        RANDOMIZED,
        "the lowest wins",
        "highest = max(drawn.values())\n            tied",
        "highest = min(drawn.values())\n            tied",
        "claims",
    ),
    Mutant(RANDOMIZED, "all but the highest are tied", "if value == highest", "if value != highest", "claims"),
    Mutant(RANDOMIZED, "a draw at every message", "if self.round == 0:", "if True:", "claims"),
    Mutant(
        RANDOMIZED,
        "the round of a draw is not heeded",
        "self.draws.setdefault(msg.round, {})[port]",
        "self.draws.setdefault(self.round, {})[port]",
        "claims",
    ),
    Mutant(RANDOMIZED, "a node that is out draws again", "if self.id in self.active:", "if True:", "claims"),
    Mutant(RANDOMIZED, "one draw is not awaited", "== len(self.active):", "== len(self.active) - 1:", "claims"),
    Mutant(RANDOMIZED, "a woken node does not draw", "self.on_start()\n        self.draws", "self.draws", "claims"),
    Mutant(
        RANDOMIZED,
        "the tied do not draw again",
        "self.active = tied\n            self.draw()",
        "self.active = tied\n            return",
        "claims",
    ),
    twice(LELANN, "a token starts twice", "self.send(NEXT, Token(self.id))"),
    Mutant(LELANN, "the lowest is noted", "max(self.highest, msg.id)", "min(self.highest, msg.id)"),
    without(LELANN, "no id is noted", "self.highest = max(self.highest, msg.id)"),
    Mutant(
        LELANN,
        "a node takes a lower id for its own",
        "if msg.id != self.id:\n            self.h",
        "if msg.id > self.id:\n            self.h",
    ),
    Mutant(LELANN, "every initiator elects itself", "self.elect(self.highest)", "self.elect(self.id)"),
    Mutant(LELANN, "every node but the winner announces", "if self.highest == self.id", "if self.highest != self.id"),
    without(LELANN, "the winner does not announce itself", "self.send(NEXT, Leader(self.id))"),
    Mutant(
        LELANN,
        "the outcome circles forever",
        "if msg.id != self.id:\n            self.e",
        "if True:\n            self.e",
    ),
    Mutant(
        LELANN,
        "the outcome is not passed on",
        "self.elect(msg.id)\n            self.send(NEXT, msg)",
        "self.elect(msg.id)",
    ),
    Mutant(LELANN, "every node elects itself", "self.elect(msg.id)", "self.elect(self.id)"),
    Mutant(
        HIRSCHBERG_SINCLAIR,
        "one side is not probed",
        "self.candidate = True\n        self.broadcast(",
        "self.candidate = True\n        self.send(NEXT, ",
    ),
    Mutant(HIRSCHBERG_SINCLAIR, "probes go too far", "msg.hop < 2**msg.phase", "msg.hop <= 2**msg.phase"),
    Mutant(HIRSCHBERG_SINCLAIR, "hops are not counted", "msg.hop + 1", "msg.hop"),
    Mutant(HIRSCHBERG_SINCLAIR, "a node that did not start swallows probes", " or not self.candidate", "", "claims"),
    Mutant(HIRSCHBERG_SINCLAIR, "one reply is enough", "self.replies == 2", "self.replies == 1"),
    without(HIRSCHBERG_SINCLAIR, "the phase does not rise", "self.phase += 1"),
    without(HIRSCHBERG_SINCLAIR, "candidates swallow nothing", "self.candidate = True"),
    Mutant(HIRSCHBERG_SINCLAIR, "both probes announce", "self.id and self.leader is None:", "self.id:"),
    Mutant(HIRSCHBERG_SINCLAIR, "replies go the long way", "self.send(port, Reply(", "self.pass_on(port, Reply("),
    Mutant(HIRSCHBERG_SINCLAIR, "the comparison is reversed", "elif msg.id > self.id or", "elif msg.id < self.id or"),
    Mutant(FRANKLIN, "the comparison is reversed", "if highest < self.id", "if highest > self.id"),
    Mutant(FRANKLIN, "one side is not awaited", "all(self.heard", "any(self.heard"),
    Mutant(FRANKLIN, "a lower node wins", "elif highest == self.id", "elif highest >= self.id"),
    Mutant(
        FRANKLIN, "no node turns passive", "else:\n                self.active = False", "else:\n                pass"
    ),
    Mutant(FRANKLIN, "active nodes pass tokens on", "if not self.active:", "if True:"),
    Mutant(
        FRANKLIN,
        "a node that stays active sends twice",
        "if highest < self.id:\n                self.broadcast(Token(self.id))",
        "if highest < self.id:\n                [self.broadcast(Token(self.id)) for _ in range(2)]",
    ),
    Mutant(FRANKLIN, "tokens are sent back", "self.pass_on(side", "self.send(side"),
    Mutant(FRANKLIN, "the lower neighbour decides", "highest = max(", "highest = min("),
    without(FRANKLIN, "the winner does not announce itself", "self.send(NEXT, Leader(self.id))"),
    without(FRANKLIN, "the outcome is not passed on", "self.send(NEXT, msg)"),
    twice(DOLEV_KLAWE_RODEH, "a token starts twice", "self.send(NEXT, One(self.id))"),
    Mutant(DOLEV_KLAWE_RODEH, "a node that receives its own id wins", "msg.id == self.value", "msg.id == self.id"),
    without(DOLEV_KLAWE_RODEH, "the one before is not noted", "self.before = msg.id"),
    Mutant(DOLEV_KLAWE_RODEH, "Two carries the sender's value", "Two(msg.id))", "Two(self.value))"),
    Mutant(DOLEV_KLAWE_RODEH, "Two does not count", "self.before > msg.id", "self.before", "claims"),
    Mutant(DOLEV_KLAWE_RODEH, "a node that stays active keeps its value", "self.value = self.before\n", "pass\n"),
    Mutant(DOLEV_KLAWE_RODEH, "a node that stays active sends its own id", "One(self.value))", "One(self.id))"),
    Mutant(
        DOLEV_KLAWE_RODEH, "no node turns passive", "else:\n            self.active = False", "else:\n            pass"
    ),
    Mutant(DOLEV_KLAWE_RODEH, "the outcome circles forever", "if self.leader is None:", "if True:"),
    Mutant(DOLEV_KLAWE_RODEH, "the detector is announced", "Leader(msg.id))", "Leader(self.id))"),
    twice(PETERSON, "a token starts twice", "self.send(NEXT, Token(self.id))"),
    Mutant(PETERSON, "a node that receives its own id wins", "msg.id == self.value", "msg.id == self.id"),
    Mutant(PETERSON, "the comparison is reversed", "== self.odd", "!= self.odd"),
    Mutant(PETERSON, "phases do not alternate", "= not self.odd", "= self.odd"),
    Mutant(PETERSON, "a node that stays active keeps its value", "max(self.value, msg.id)", "self.value"),
    Mutant(PETERSON, "a node that stays active takes any value", "max(self.value, msg.id)", "msg.id"),
    Mutant(PETERSON, "a node that stays active sends its own id", "Token(self.value))", "Token(self.id))"),
    Mutant(PETERSON, "no node turns passive", "else:\n            self.active = False", "else:\n            pass"),
    Mutant(PETERSON, "the outcome circles forever", "if self.leader is None:", "if True:"),
    Mutant(PETERSON, "the detector is announced", "Leader(msg.id))", "Leader(self.id))"),
    Mutant(HIGHAM_PRZYTYCKA, "a woken node is silent", "self.on_start()\n        last", "last", "claims"),
    without(HIGHAM_PRZYTYCKA, "the winner does not announce itself", "self.send(NEXT, Leader(msg.label))"),
    Mutant(HIGHAM_PRZYTYCKA, "odd rounds drop the lower", "wins = lower if odd", "wins = not lower if odd"),
    Mutant(HIGHAM_PRZYTYCKA, "even rounds drop the higher", "if odd else not lower", "if odd else lower", "claims"),
    Mutant(HIGHAM_PRZYTYCKA, "counts do not promote", "meets or msg.count == 0", "meets", "claims"),
    Mutant(HIGHAM_PRZYTYCKA, "winners are not promoted", "meets or msg.count == 0", "msg.count == 0"),
    Mutant(
        HIGHAM_PRZYTYCKA, "any meeting promotes", "msg.round - 1 and msg.label > last.label", "msg.round - 1", "claims"
    ),
    Mutant(
        HIGHAM_PRZYTYCKA,
        "counts stand still",
        "Envelope(msg.label, turn, count - 1)",
        "Envelope(msg.label, turn, count)",
        "claims",
    ),
    Mutant(
        HIGHAM_PRZYTYCKA,
        "later counts are too low",
        "fibonacci(turn + 2)\n        self",
        "fibonacci(turn + 1)\n        self",
        "claims",
    ),
    Mutant(HIGHAM_PRZYTYCKA, "the detector is announced", "Leader(msg.label))", "Leader(self.id))", "claims"),
    twice(ITAI_RODEH, "a token starts twice", "self.send(NEXT, Token(self.round, self.number, 1, True))", "claims"),
    Mutant(ITAI_RODEH, "equals are purged", "theirs < mine", "theirs <= mine", "claims"),
    Mutant(ITAI_RODEH, "the comparison is reversed", "theirs < mine", "theirs > mine", "claims"),
    Mutant(ITAI_RODEH, "equals leave no mark", "msg.clean and not tied", "msg.clean", "claims"),
    Mutant(ITAI_RODEH, "hops are not counted", "msg.hop + 1, msg.clean", "msg.hop, msg.clean", "claims"),
    Mutant(
        ITAI_RODEH,
        "the tied do not draw again",
        "else:\n                self.draw()",
        "else:\n                pass",
        "claims",
    ),
    Mutant(ITAI_RODEH, "a woken node does not draw", "self.on_start()\n        theirs", "theirs", "claims"),
    Mutant(ITAI_RODEH, "the one before wins", "self.elect(0)", "self.elect(1)", "claims"),
    Mutant(ITAI_RODEH, "every node elects itself", "self.elect(msg.hop)", "self.elect(0)", "claims"),
    Mutant(ITAI_RODEH, "the way to the leader is not counted", "Leader(msg.hop + 1)", "Leader(msg.hop)", "claims"),
    twice(RAFT, "votes are asked for twice", "self._send_to_all(RequestVote(next_term, *self.log))"),
    Mutant(
        RAFT,
        "a vote is given twice",
        "free = self.voted in (0, port)",
        "free = True",
        "adversity",
    ),
    Mutant(
        RAFT,
        "half is a majority",
        "if not self.is_majority(len(self.heard)):",
        "if 2 * len(self.heard) + 2 < self.n:",
    ),
    Mutant(
        RAFT,
        "a candidate does not vote for itself",
        "self.voted = self.id",
        "self.voted = 0",
        "adversity",
    ),
    Mutant(
        RAFT, "refusals count", f"{ON_VOTE}if msg == self.awaited:", f"{ON_VOTE}if msg.term == self.epoch:", "adversity"
    ),
    Mutant(RAFT, "the term does not rise", "self.epoch = next_term", "self.epoch = next_term - 1"),
    Mutant(
        RAFT,
        "a later term deposes no leader",
        "self._become_follower()\n        self.leader = None",
        "self.leader = None",
        "adversity",
    ),
    Mutant(
        RAFT,
        "a heartbeat does not reset the timer",
        "self._reset_election_timer()\n            if self.pre_vote",
        "if self.pre_vote",
    ),
    without(RAFT, "the winner does not announce itself", "self._send_to_all(AppendEntries(self.epoch))"),
    Mutant(
        RAFT,
        "only one heartbeat comes",
        "self._send_to_all(Heartbeat(self.epoch))\n        self.set_timer",
        "self._send_to_all(Heartbeat(self.epoch))\n        0 and self.set_timer",
    ),
    Mutant(OMEGA, "the highest is trusted", "leader = min(", "leader = max(", "claims"),
    Mutant(OMEGA, "no node trusts itself", "{self.id, *self.ports}", "{*self.ports}", "lone"),
    Mutant(OMEGA, "every node elects itself", "self.elect(leader)", "self.elect(self.id)", "claims"),
    without(OMEGA, "no node is suspected", "self.suspects.add(int(name))", "claims"),
    Mutant(
        OMEGA,
        "a suspicion does not change the leader",
        "(int(name))\n            self.trust()",
        "(int(name))",
        "claims",
    ),
    without(OMEGA, "a suspected node stays suspected forever", "self.suspects.remove(port)", "adversity"),
    without(OMEGA, "a leader sends only one heartbeat", 'self.set_timer("speak", self.period)', "claims"),
    Mutant(OMEGA, "a node that starts is silent", "self.trust()\n        self.speak()", "self.trust()", "claims"),
    Mutant(OMEGA, "the leader is not watched", "self.watch(leader)", "pass", "claims"),
    Mutant(OMEGA, "a node suspects itself when its timer ends", "add(int(name))", "add(self.id)", "claims"),
    Mutant(AFEK_GAFNI, "owners are not asked", "if self.owner is not None:", "if False:", "claims"),
    Mutant(
        AFEK_GAFNI,
        "every node gives way",
        "if self.alive and (level, id) < (self.level, self.id):",
        "if False:",
        "agreement",
    ),
    Mutant(
        AFEK_GAFNI, "a node that gives way goes on", "self.alive = False\n        return True", "return True", "claims"
    ),
    Mutant(
        AFEK_GAFNI,
        "a defeated node does not give way",
        "self.gives_way(msg.level, msg.id):\n            self.send(",
        "self.alive and self.gives_way(msg.level, msg.id):\n            self.send(",
        "agreement",
    ),
    Mutant(AFEK_GAFNI, "defeated nodes go on", "if not self.alive:", "if False:", "agreement"),
    Mutant(AFEK_GAFNI, "levels do not rise", "self.level += 1", "self.level += (self.level == 0)"),
    Mutant(AFEK_GAFNI, "one is left out", "self.level < len(self.ports)", "self.level + 1 < len(self.ports)"),
    without(AFEK_GAFNI, "the winner does not announce itself", "self.broadcast(Leader(self.id))"),
    twice(AFEK_GAFNI, "every Accept is sent twice", "self.send(self.owner, Accept())"),
    Mutant(AFEK_GAFNI, "the wrong level is sent", "Ask(msg.level, msg.id)", "Ask(self.level, msg.id)", "agreement"),
    Mutant(
        ECHO_EXTINCTION,
        "the lower wave wins",
        "msg.id > self.wave",
        "self.wave in (0, self.id) and msg.id < self.wave or not self.wave",
        "claims",
    ),
    Mutant(ECHO_EXTINCTION, "waves are not extinguished", "if msg.id == self.wave:", "if True:", "agreement"),
    Mutant(
        ECHO_EXTINCTION,
        "answers to one wave count for the next",
        "self.heard = 0\n            self.send_on",
        "self.send_on",
        "agreement",
    ),
    Mutant(
        ECHO_EXTINCTION,
        "the father stays",
        "self.father = port",
        "pass",
        "agreement",
    ),
    Mutant(
        ECHO_EXTINCTION,
        "one neighbour is not awaited",
        "== len(self.ports)",
        "== max(1, len(self.ports) - 1)",
        "claims",
    ),
    Mutant(
        ECHO_EXTINCTION,
        "waves go back at once",
        "self.send_on(port, msg)\n        if",
        "self.broadcast(msg)\n        if",
        "claims",
    ),
    Mutant(ECHO_EXTINCTION, "the echo goes everywhere", "self.send(self.father, msg)", "self.broadcast(msg)", "claims"),
    without(ECHO_EXTINCTION, "the winner does not announce itself", "self.broadcast(Leader(self.id))", "claims"),
    Mutant(
        ECHO_EXTINCTION,
        "the news goes back",
        "self.elect(msg.id)\n            self.send_on(port, msg)",
        "self.elect(msg.id)\n            self.broadcast(msg)",
        "claims",
    ),
    Mutant(ECHO_EXTINCTION, "the news circles forever", "if self.leader is None:", "if True:", "claims"),
    Mutant(
        FLOOD_MAX, "one round too few", "== self.view.diameter", "== max(1, (self.view.diameter or 0) - 1)", "claims"
    ),
    Mutant(
        FLOOD_MAX,
        "one round too many",
        "self.round == self.view.diameter",
        "self.round - 1 == self.view.diameter",
        "claims",
    ),
    Mutant(FLOOD_MAX, "the lowest id is sent", "max(self.highest, *self", "min(self.highest, *self", "claims"),
    Mutant(
        FLOOD_MAX, "one neighbour is not awaited", "== len(self.ports)", "== max(1, len(self.ports) - 1)", "agreement"
    ),
    Mutant(FLOOD_MAX, "rounds are mixed up", "setdefault(msg.round, [])", "setdefault(self.round, [])", "agreement"),
    Mutant(
        FLOOD_MAX,
        "every node sends only its own id",
        "Flood(self.round, self.highest)",
        "Flood(self.round, self.id)",
        "claims",
    ),
    Mutant(FLOOD_MAX, "a woken node is silent", "self.on_start()\n        self.heard", "self.heard", "claims"),
    Mutant(
        FLOOD_MAX,
        "a node forgets the highest id so far",
        "max(self.highest, *self.heard.pop(self.round))",
        "max(self.heard.pop(self.round))",
        "claims",
    ),
    Mutant(FLOOD_MAX, "the round stands still", "self.round += 1", "self.round = 1", "claims"),
    twice(FLOOD_MAX, "every message is sent twice", "self.broadcast(Flood(self.round, self.highest))", "claims"),
    twice(INVITATION, "every node is asked twice", "self.send(port, AreYouCoordinator())"),
    without(INVITATION, "no node is ready", "self.send(port, Ready(msg.epoch))"),
    Mutant(
        INVITATION,
        "late answers are lost",
        "        self.found[port] = max(",
        '        if "merge" in self.armed:\n            self.found[port] = max(',
        "interleavings",
    ),
    Mutant(
        INVITATION,
        "a member passes on its own group",
        "self.send(member, msg)",
        "self.send(member, Invitation(*self.group))",
        "late",
    ),
    Mutant(INVITATION, "nothing is passed on", "(*self.members, *astray)", "()", "late"),
    Mutant(INVITATION, "any invitation is accepted", "if theirs <= self.group:", "if theirs == self.group:", "late"),
    Mutant(
        INVITATION,
        "groups are not above those found",
        "epoch + 1 if coordinator >= self.id else epoch",
        "epoch",
        "late",
    ),
    Mutant(
        INVITATION,
        "nobody takes in a node whose coordinator is suspected",
        "(0, port, *self.suspected)",
        "(0, port)",
        "claims",
    ),
    Mutant(
        INVITATION,
        "a dead coordinator is not missed",
        "if port == self.group[1]:\n            self.leave()\n        self.seek()",
        "self.seek()",
        "resilience",
    ),
    Mutant(
        INVITATION,
        "several groups have the same number",
        "return epoch * (self.n + 1) + rank",
        "return epoch",
        "late",
    ),
    twice(SUBLINEAR, "a rank is sent twice", "self.send(port, Rank(self.rank))", "claims"),
    without(SUBLINEAR, "referees are silent", "self.send(port, Best(best))", "claims"),
    Mutant(
        SUBLINEAR,
        "one referee is not asked",
        "in self.rng.sample(self.ports, _referees(self.n)):",
        "in self.rng.sample(self.ports, _referees(self.n))[1:]:",
        "claims",
    ),
    Mutant(SUBLINEAR, "a candidate is not its own referee", "[self.rank, *(rank for", "[0, *(rank for", "agreement"),
    Mutant(SUBLINEAR, "all nodes of a tie win", "if ranks.count(best) > 1:", "if False:", "agreement"),
    Mutant(SUBLINEAR, "beaten nodes win", "if self.beaten:", "if False:", "agreement"),
    Mutant(
        SUBLINEAR,
        "referees do not wait for all ranks",
        'self.set_timer("answer", 2)',
        'self.set_timer("answer", 0)',
        "agreement",
    ),
    Mutant(
        SUBLINEAR,
        "it decides before all have answered",
        "self.answers == _referees(self.n)",
        "self.answers == 1",
        "interleavings",
    ),
    Mutant(
        SUBLINEAR,
        "a node that is not a candidate does not decide",
        "self.decline()\n            return",
        "return",
        "agreement",
    ),
    Mutant(SUBLINEAR, "the one before wins", "self.elect(0)", "self.elect(1)", "agreement"),
    without(
        ZOOKEEPER_FLE,
        "a vote is not sent",
        "self.vote = vote\n        self.broadcast(Notification(self.epoch, *vote, True))",
        "claims",
    ),
    twice(ZOOKEEPER_FLE, "a vote is sent twice", "self.broadcast(Notification(self.epoch, *vote, True))", "claims"),
    Mutant(ZOOKEEPER_FLE, "the worst vote is taken over", "if vote > self.vote:", "if vote < self.vote:", "claims"),
    Mutant(ZOOKEEPER_FLE, "no node waits for a better vote", "self.patience * self.finalize_wait", "0", "claims"),
    Mutant(
        ZOOKEEPER_FLE,
        "a minority decides",
        "    def init(self)",
        "    def is_majority(self, others): return others + 2 > self.n // 2\n\n    def init(self)",
        "minority",
    ),
    without(
        ZOOKEEPER_FLE,
        "a follower does not report to its leader",
        "self.send(leader, FollowerInfo(self.epoch))",
        "claims",
    ),
    twice(
        ZOOKEEPER_FLE, "a follower reports to its leader twice", "self.send(leader, FollowerInfo(self.epoch))", "claims"
    ),
    without(ZOOKEEPER_FLE, "the leader does not announce itself", "self.broadcast(LeaderInfo(self.epoch))", "claims"),
    Mutant(
        ZOOKEEPER_FLE,
        "a woken node does not vote for itself",
        "max(vote, (self.accepted, self.id))",
        "vote if vote[1] else (self.accepted, self.id)",
        "claims",
    ),
    Mutant(ZOOKEEPER_FLE, "a suspected leader keeps its votes", "elif port == self.vote[1] or", "elif", "resilience"),
    Mutant(PAXOS, "ballots are not unique", "* self.n + rank", "* self.n", "agreement"),
    twice(PAXOS, "every node is asked twice", "self.broadcast(Prepare(self.ballot))"),
    Mutant(
        PAXOS,
        "a ballot is not higher",
        "self.epoch // self.n + 1",
        "self.epoch // self.n",
        "claims",
    ),
    Mutant(PAXOS, "nothing is promised", "self.send(port, Promise(msg.ballot))", "pass"),
    twice(PAXOS, "a promise is sent twice", "self.send(port, Promise(msg.ballot))"),
    Mutant(
        PAXOS,
        "a minority is enough",
        "    def init(self)",
        "    def is_majority(self, others): return others + 2 > self.n // 2\n\n    def init(self)",
        "minority",
    ),
    without(PAXOS, "the leader does not announce itself", "self.broadcast(Accept(self.ballot))"),
    Mutant(PAXOS, "promises are not noted", "self.promises.add(port)", "pass"),
    Mutant(PAXOS, "every node elects itself", "self.elect(port, msg.ballot)", "self.elect(self.id, msg.ballot)"),
    Mutant(
        PAXOS,
        "a suspicion is ignored",
        "not self.epoch or port == self.owner() or",
        "not self.epoch or",
        "claims",
    ),
    without(VIEWSTAMPED, "a node leaves a view silently", "self.broadcast(StartViewChange(view))"),
    twice(VIEWSTAMPED, "a node that leaves a view says so twice", "self.broadcast(StartViewChange(view))"),
    Mutant(
        VIEWSTAMPED,
        "one node does not hear that another leaves",
        "self.broadcast(StartViewChange(view))",
        "[self.send(port, StartViewChange(view)) for port in self.ports[1:]]",
    ),
    Mutant(
        VIEWSTAMPED,
        "a node hears of a view and does not leave its own",
        "self.change(msg.view)\n        late",
        "self.enter(msg.view)\n        late",
    ),
    Mutant(
        VIEWSTAMPED,
        "DoViewChange goes to the wrong node",
        "self.primary(), DoViewChange(self.epoch))\n\n",
        "self.ports[0], DoViewChange(self.epoch))\n\n",
    ),
    Mutant(
        VIEWSTAMPED,
        "DoViewChange is sent again and again",
        "self.told = True\n        if self.primary",
        "if self.primary",
    ),
    Mutant(
        VIEWSTAMPED,
        "there is a gap between views",
        "has_lost_quorum:\n            self.change(self.epoch + 1)",
        "has_lost_quorum:\n            self.change(self.epoch + 2)",
        "claims",
    ),
    without(VIEWSTAMPED, "the primary does not announce itself", "self.broadcast(StartView(self.epoch))"),
    Mutant(
        VIEWSTAMPED,
        "every node elects itself",
        "self.elect(port, self.epoch)",
        "self.elect(self.id, self.epoch)",
    ),
    Mutant(VIEWSTAMPED, "the old primary stays", "or port == self.primary()", "", "claims"),
)
