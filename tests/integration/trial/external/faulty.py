"""A program that elects by Chang-Roberts and misbehaves at one event in one way; its file name says both.

The name is `EVENT-WAY`, such as `start-silent`; the functions below are the ways.
"""

import json
import os
import signal
import subprocess
import sys
import time

MODEL = {"topology": "unidirectional ring", "timing": "asynchronous", "channels": "reliable", "failures": "none"}
DECLARATION = {"protocol": 1, "model": MODEL, "messages": {"Election": ["id"], "Leader": ["id"]}}
FORKER = (
    "import os, signal, time; signal.signal(15, signal.SIG_IGN); os.fork() or (os.setsid(), os.fork()); time.sleep(60)"
)


def say(text):
    sys.stdout.write(text + "\n")
    sys.stdout.flush()


def ever():
    """For the event `none`: it never misbehaves."""


def ends():
    sys.exit(3)


def killed():
    os.kill(os.getpid(), signal.SIGSEGV)


def silent():
    time.sleep(60)


def deaf():
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    time.sleep(60)


def logs():
    say("node is up and running")


def effect():
    say('{"effects": [["sned", 0, ["Election", 1]]]}')


def port():
    say('{"effects": [["send", 7, ["Election", 1]]]}')


def kind():
    say('{"effects": [["send", 0, ["Vote", 1]]]}')


def field():
    say('{"effects": [["send", 0, ["Election"]]]}')


def leader():
    say('{"effects": [["elect", 99]]}')


def twice():
    say('{"effects": []}\n{"effects": []}')


def late():
    say('{"effects": []}')
    time.sleep(0.001)
    say('{"effects": []}')


def long():
    say("x" * 2_000_000)  # more would take a busy machine too long


def deep():
    say('{"state": ' + "[" * 200_000 + "]" * 200_000 + "}")
    silent()  # a further line could be read with it, and be blamed instead


def closes():
    os.close(1)
    time.sleep(60)


def parent():
    """Start children that leave the group, ignore SIGTERM, and have children of their own."""
    subprocess.Popen([sys.executable, "-c", FORKER, sys.argv[0]])


def main():
    event, way = os.path.basename(sys.argv[0]).split("-")
    misbehave = globals()[way]
    nodes, started = {}, set()
    if event == "declare":
        misbehave()
    say(json.dumps(DECLARATION))
    for line in sys.stdin:
        it, effects = json.loads(line), []
        if it["event"] == event:
            print(f"the last words\nof {way}", file=sys.stderr, flush=True)
            misbehave()
            if way != "parent":
                continue
        if it["event"] == "init":
            nodes[it["node"]] = it["id"]
            started.discard(it["node"])
        own, (kind, other) = nodes[it["node"]], it.get("message") or ("", 0)
        if it["event"] == "start" or (kind == "Election" and other < own and it["node"] not in started):
            started.add(it["node"])
            effects = [["send", 0, ["Election", own]]]
        elif it["event"] == "message":
            started.add(it["node"])
            if other == own:
                effects = [["elect", own], ["send", 0, ["Leader", own]]] if kind == "Election" else []
            elif other > own:
                effects = [["elect", other]] * (kind == "Leader") + [["send", 0, [kind, other]]]
        say(json.dumps({"effects": effects}))


main()
