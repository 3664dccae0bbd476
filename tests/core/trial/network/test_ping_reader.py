"""Latency files: the output of ping, a column of round trips, or a matrix."""

from random import Random

import pytest

from bench.runs.options.settings import make_settings
from bench.trial.network.latency import choose_delta, make_link_sampler, read_file
from tests.helpers.in_process import refusal
from tests.helpers.latency_files import save

PROBES = [None if k in (3, 8, 9) else 18.0 + k * 7 % 5 for k in range(20)]
LINUX = "64 bytes from 192.0.2.7: icmp_seq={k} ttl=64 time={t} ms"
HEAD = "PING db2 (192.0.2.7) 56(84) bytes of data.\n"
TAIL = "20 packets transmitted, 17 received, 15% packet loss, time 3800ms\n"


def lines(reply, lost="", first=1):
    forms = [(lost if trip is None else reply, trip or 0) for trip in PROBES]
    return "".join(form.format(k=k % 65536, t=f"{t:g}") + "\n" for k, (form, t) in enumerate(forms, first) if form)


def read_measurement(path):
    return read_file(path).measurement


def newest_first(text):
    return "".join(reversed(text.splitlines(True)))


FORMS = {
    "whole": HEAD + lines(LINUX) + TAIL,
    "end of a long log": lines(LINUX, first=2981) + TAIL.replace("20 ", "3000 ").replace("17", "2940"),
    "wrap": lines(LINUX, first=65530),
    "duplicates": lines(f"{LINUX}\n{LINUX} (DUP!)"),
    "German": lines("64 Bytes von db2: icmp_seq={k} ttl=61 Zeit={t},0 ms") + "20 Pakete übertragen, 17 empfangen",
    "macOS": lines(LINUX, "Request timeout for icmp_seq {k}", first=0),
    "Windows": lines("Antwort von 192.0.2.7: Bytes=32 Zeit={t}ms TTL=125", "Zeitüberschreitung der Anforderung."),
    "fping": lines("db2 : [{k}], 64 bytes, {t} ms (20.0 avg, 0% loss)", "db2 : [{k}], timed out (20.0 avg, 2% loss)"),
    "column": lines("{t} ms  # a note", "lost"),
    "seconds": "rtt_seconds\n" + lines("0.0{t}", "#N/A"),
    "unit after a comma": "rtt, s\n" + lines("0.0{t}", "lost"),
    "region": "ping to us-east\n" + lines("{t}", "lost"),
    "quoted": '"Latency (us)"\n' + lines('"{t}000"', '""'),
    "decimal comma": lines("{t},0", "lost"),
    "second column": lines("{k},{t}", "{k},"),
    "dates": "time,rtt\n" + lines("2026-01-31 23:{k}:00,{t}", first=10),
    "newest first": "time,rtt\n" + newest_first(lines("17672256{k}000,{t}", first=10)),
    "zero": "status,rtt\n" + lines("Success,{t}", "TimedOut,0"),
    "counter titled ping": "ping,time_ms\n" + lines("{k},{t}", "{k},lost"),
    "loss column": "avg_ms,ping_loss\n" + lines("{t},0", ",100"),
    "ping -c 1": lines(f"{HEAD}{LINUX.replace('{k}', '1')}", HEAD + "1 packets transmitted, 0 received, time 0ms"),
    "ping -c 1 through grep": lines("2026-01-31T23:{k}:00+01:00 " + LINUX.replace("{k}", "1"), first=10),
    "success column": "success,rtt\n" + lines("1,{t}", "0,"),
    "sequence column": "seq;ttl;rtt\n" + lines("{k};64;{t},0"),
}


@pytest.mark.parametrize("form", FORMS)
def test_each_form_gives_the_same_probes_in_order(tmp_path, form):
    assert read_measurement(save(tmp_path, FORMS[form])).in_order == pytest.approx(PROBES)


@pytest.mark.parametrize("head", [HEAD, ""])
def test_a_second_start_of_ping_is_no_loss(tmp_path, head):
    assert read_measurement(save(tmp_path, 2 * (head + lines(LINUX)))).in_order == 2 * PROBES


def test_the_summary_gives_the_interval_and_an_outage_at_the_end(tmp_path):
    measured = read_measurement(save(tmp_path, lines(LINUX) + TAIL.replace("20 ", "39 ")))
    assert (measured.in_order, measured.interval_s) == (PROBES + [None] * 19, 0.1)


@pytest.mark.parametrize("text", [",a,b\na,0.2,60\nb,60,0.2", "0.2\t60\n60\t0.2", "us;a;b\na;200;\nb;60000;200"])
def test_a_matrix_may_come_from_a_spreadsheet(tmp_path, text):
    assert read_measurement(save(tmp_path, text)).round_trip_ms == ((0.2, 60), (60, 0.2))


def test_a_hop_is_half_of_a_measured_round_trip(tmp_path):
    path = save(tmp_path, "2\n" * 5 + "0.03s\n" * 5)
    sample = make_link_sampler(path, 1.0, Random(1))
    assert {sample(0, 1) for _ in range(50)} == {1_000_000, 15_000_000}
    assert choose_delta(path) == 0.015


def test_the_measured_loss_applies_each_way_unless_another_is_given(tmp_path):
    options = {"algorithms": "raft", "nodes": 3, "engine": "simulate", "faults": "leader-crash"}
    options["latency"] = save(tmp_path, "4\n" * 16 + "lost\n" * 9)
    assert make_settings(options, "").faults == ("leader-crash+loss:0.2",)
    assert make_settings(options | {"loss": 0.5}, "").faults == ("leader-crash+loss:0.5",)


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("1\n2\n-3", "line 3"),
        ("1\n#DIV/0!", "line 2"),
        ("1\n" * 9, "9 replies"),
        ("rtt (ticks)\n1", "unit 'ticks'"),
        (lines("{t},{t},5"), "3 of its columns"),
        (HEAD + TAIL, "without -q"),
        (lines(LINUX) + TAIL.replace("20 ", "4000000000 "), "more than 1,000,000 probes"),
        ("host,rtt\n" + lines("db2,{t}") + lines("db3,1"), "'db2' and 'db3'"),
        ("probe,rtt\n" + lines("{k},{t}") + "Total,340", "'Total'"),
        ("date,rtt\n" + lines("1/{k}/2026,{t}"), "write dates as"),
        ("time,rtt\n" + lines("17672256{k},{t}\n17672256{k},1", first=10), "repeat or go back"),
        ("rtt\n" + lines("{t}", " "), "line 5 is empty"),
        (lines("0.0{t}"), "may be s or ms"),
        ("duration_ms,success\n" + lines("{t},1", "5000,0"), "'success' shows failures"),
        ("average_ms,percent_packet_loss\n" + lines("{t},20"), "'percent_packet_loss' shows failures"),
        ("seq,rtt\n0,\n1,\n" + lines("{k},{t}", first=2), "begins or ends"),
        ("rtt\n" + lines("{t}") + "null\nnull", "begins or ends"),
        ("time,rtt\n" + lines("2026-03-29 01:59:{k},{t}", first=40) + "2026-03-29 03:00:00,20", "summer time"),
        ("one_way_ms\n" + lines("{t}"), "no round trip"),
        (lines(LINUX) + lines(LINUX.replace("2.7", "2.8")), "several hosts"),
    ],
)
def test_a_refusal_names_the_cause(tmp_path, text, says):
    assert says in refusal("run", "-a", "bully", "-f", f"delay:{save(tmp_path, text)}", cwd=tmp_path)


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (FORMS["dates"], "'rtt' in ms (assumed), 20 probes, median 20 ms, 3 lost (15%), longest gap 2 probes (120 s)"),
        ("rtt_us\n" + lines("{t}"), "in us, 17 probes, median 0.02 ms; loss and gaps cannot be known"),
        (lines("[2026-01-31 23:{k}:00] " + LINUX, first=10), "longest gap 2 probes (120 s)"),
        ("time,rtt\n" + lines("2026-03-29T01:59:{k}Z,{t}", first=40) + "2026-03-29T03:00:00Z,20", "(3,600 s)"),
        ("0\n1\n0\n" * 5, "15 probes, median 0 ms; loss"),
        ("seq,rtt_ms,time\n" + "".join(f"{k},5.5,{1798300000 + 60 * k}\n" for k in [*range(20), 80]), "(3,600 s)"),
    ],
)
def test_what_was_read_is_printed_once(tmp_path, capsys, text, says):
    make_settings({"algorithms": "raft", "nodes": 3, "engine": "simulate", "latency": save(tmp_path, text)}, "")
    (line,) = capsys.readouterr().err.splitlines()
    assert says in line


def test_the_counts_of_a_histogram_are_no_round_trips(tmp_path):
    text = "rtt_ms,count\n" + "".join(f"{k},{400 - (k - 20) ** 2}\n" for k in range(1, 40))
    assert "0 of its columns" in refusal("run", "-a", "bully", "--latency", save(tmp_path, text), cwd=tmp_path)
