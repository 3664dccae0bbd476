"""Matrices of round trips, square or with a row for each pair, as people and programs save them."""

import pytest

from bench.trial.network.latency import read_file
from bench.trial.network.table_reader import parse_table

TRIPS = ((0, 30, 200), (30, 0, 190), (200, 190, 0))
ROWS = "Oslo,0,30,200\nRome,30,0,190\nLima,200,190,0\n"
CLEAN = "from,Oslo,Rome,Lima\n" + ROWS
NUMBERED = ",site,Oslo,Rome,Lima\n0,Oslo,0,30,200\n1,Rome,30,0,190\n2,Lima,200,190,0\n"
BARE = "0,30,200\n30,0,190\n200,190,0\n"
LONG = "source,destination,rtt_ms\nOslo,Rome,30\nLima,Oslo,200\nRome,Lima,190\n"


MICROS = "0,30000,200000\n30000,0,190000\n200000,190000,0\n"


def label(*names, corner="", headings=None, rows=BARE):
    lines = [f"{name},{row}\n" for name, row in zip(names, rows.split(), strict=True)]
    return ",".join([corner, *(headings or names)]) + "\n" + "".join(lines)


FORMS = {
    "clean": CLEAN,
    "row numbers": NUMBERED,
    "row numbers twice": ",Unnamed: 0,site,Oslo,Rome,Lima\n"
    + "".join(f"{n},{n},{it}\n" for n, it in enumerate(ROWS.split())),
    "remarks": "site,Oslo,Rome,Lima,why\nOslo,0,30,200,new\nRome,30,0,190,\nLima,200,190,0,rented\n",
    "remarks without a title": CLEAN.replace("200\n", "200,new\n"),
    "countries before the values": "site,land,Oslo,Rome,Lima\nOslo,NO,0,30,200\nRome,IT,30,0,190\nLima,PE,200,190,0\n",
    "means": "site,Oslo,Rome,Lima,mean\nOslo,0,30,200,77\nRome,30,0,190,73\nLima,200,190,0,130\n",
    "names last": "Oslo,Rome,Lima,site\n0,30,200,Oslo\n30,0,190,Rome\n200,190,0,Lima\n",
    "a remark below": CLEAN + "measured by Kim,,,\n",
    "title": "Round trips in March\n\n" + CLEAN,
    "title with a comma and no unit": "RTTs of US sites, 2026\n" + CLEAN,
    "padded title": "2026 round trips,,,\nby Kim,,,\n,,,\n" + CLEAN,
    "title without header": "Round trips\n" + BARE,
    "unit in the title": "Round trips in us\n"
    + label("a", "b", "c", rows=BARE.replace("0,", "0000,").replace("0\n", "0000\n")),
    "sep": "sep=;\n" + CLEAN.replace(",", ";"),
    "case": "FROM,OSLO,ROME,LIMA\n" + ROWS,
    "order": "from,Lima,Oslo,Rome\nOslo,200,0,30\nRome,190,30,0\nLima,0,200,190\n",
    "empty rows": CLEAN.replace("\n", "\n,,,\n"),
    "trailing separator": CLEAN.replace("\n", ",\n"),
    "trailing separator and an empty row": BARE.replace("\n", ",\n") + ",,,\n",
    "empty first column": "".join("," + line for line in CLEAN.splitlines(True)),
    "no corner": "Oslo,Rome,Lima\n" + ROWS,
    "no header": ROWS,
    "blanks": CLEAN.replace(",", "  "),
    "empty diagonal": ",30,200\n30,,190\n200,190,\n",
    "lower half": ",,\n30,,\n200,190,\n",
    "upper half": ",30,200\n,,190\n,,\n",
    "upper half with headings": "a,b,c\n,30,200\n,,190\n,,\n",
    "lower half without a corner": "a,b,c\na,,,\nb,30,,\nc,200,190,\n",
    "zeros in the lower half": "0,30,200\n0,0,190\n0,0,0\n",
    "unit in the headings": label("a", "b", "c", headings=["a (us)", "b (us)", "c (us)"], rows=MICROS),
    "unit in the second comment": "# by Kim\n# Round trips in Microseconds\n" + MICROS,
    "unit after a slash": "RTT/us\n" + MICROS,
    "regions that end like a unit": "east_us,west_us,central_us\n" + BARE,
    "long with a column of units": "from,to,rtt,unit\na,b,30000,us\na,c,0.2,s\nb,c,190,ms\n",
    "long with zeros": LONG + "Rome,Oslo,0\nRome,Lima,0\nRome,Lima,0\n",
    "Turin": label("TO", "MI", "RM", corner="from"),
    "labels as floats": label("0.0", "1.0", "2.0"),
    "labels of pandas": label("0", "1", "2"),
    "labels of pandas and no diagonal": label("0", "1", "2", rows=",30,200 30,,190 200,190,"),
    "headings of pandas": "0,1,2\n" + BARE,
    "index of pandas": label("0", "1", "2", headings=["a", "b", "c"]),
    "named index": label("a", "b", "c", headings=["0", "1", "2"]),
    "numbers": label("10", "20", "40"),
    "numbers and a corner": label("7", "3", "5", corner="rack"),
    "addresses": label("10.0.0.1", "10.0.0.2", "10.0.0.3"),
    "North America": label("EU", "NA", "SA"),
    "long": LONG,
    "long without header": LONG.partition("\n")[2],
    "long with an index": ",Src Region,DST_REGION,latency_s\n0,a,b,0.03\n1,a,c,0.2\n2,B,c,0.19\n3,c,c,\n",
    "long with numbers": "from,to,rtt\n5,1,30\n5,2,200\n1,2,190\n",
    "long with repeats": LONG + "Oslo,Rome,29\nOslo,Rome,900\nOslo,Rome,lost\n",
}


@pytest.mark.parametrize("form", FORMS)
def test_each_form_gives_the_same_matrix(form):
    assert parse_table(FORMS[form]).measurement.round_trip_ms == TRIPS


def test_each_direction_of_a_pair_keeps_its_own_round_trip():
    reading = parse_table("source,destination,rtt_ms\na,b,3\nb,a,5\nb,b,1\nb,b,2\na,b,\n")
    assert reading.measurement.round_trip_ms == ((0, 3), (5, 1.5))
    assert "(the median of up to 2 rows), 1 row without a value left out, 2 places" in reading.describe()


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (label("1", "2", "3", rows=",30,200 30,,190 200,190,"), "may be labels or round trips"),
        (label("0", "1", "2", headings=["5", "6", "7"]), "may be labels or round trips"),
        (CLEAN.replace("Lima,200", "Kiel,200"), "the row 'Kiel' does not have exactly one column"),
        ("One-way delays\n" + CLEAN, "no round trip"),
        (CLEAN.replace("from", "one-way ms"), "no round trip"),
        ("site;a;b\na;0;20,5\nb;1.200;0", "1.200 among decimal commas, which is ambiguous; write 1200"),
        ("rtt_ms\n" + "18,5\n" * 12 + "1.200\n", "1.200 among decimal commas"),
        (",,,\n30,,,\n200,190,,\n", "may be a part of the matrix"),
        (LONG + "Oslo,Kiel,9\n", "no round trip between 'Rome' and 'Kiel'"),
        (LONG.replace("190", "-1"), "line 4 has '-1'"),
        ("from,to,rtt\na,b,0.03\nb,a,0.04", "may be s or ms"),
        ("from,to,min_rtt,max_rtt\na,b,3,4\nb,a,3,4", "2 of its columns"),
        ("from,to,stat,rtt\na,b,p50,3\na,b,p99,9\nb,a,p50,3", "lines 2 and 3 are of one pair, but 'stat'"),
    ],
)
def test_a_refusal_names_the_cause(text, says):
    with pytest.raises(ValueError, match=says):
        parse_table(text)


PROBES = "".join(f"{k},{18 + k % 3}\n" for k in range(12))


@pytest.mark.parametrize(
    "text",
    [
        "Pings of db2\nseq,rtt_ms\n" + PROBES,
        "rtt,unit\n" + "18000,us\n19000,us\n20000,us\n" * 4,
        "sep=,\nseq,rtt_ms\n" + PROBES,
        "seq,rtt_ms\n" + PROBES.replace("\n", "\n,\n") + ",\n",
        "Pings of db2\n\nrtt_ms\n" + "18\n19\n20\n" * 4,
        "source,target,rtt_ms\n" + "a,b,18\na,b,19\na,b,20\n" * 4,
    ],
)
def test_a_table_of_probes_is_read_as_the_clean_one(text):
    assert parse_table(text).measurement.in_order == [18, 19, 20] * 4


def test_an_empty_row_is_a_lost_probe_if_nothing_numbers_the_probes():
    assert parse_table("ttl,rtt\n" + "64,18\n,\n64,19\n" * 5).measurement.in_order == [18, None, 19] * 5


def test_zeros_are_filled_in_or_reported(tmp_path):
    path = tmp_path / "sites.toml"
    path.write_text('places = ["a", "b", "c"]\nround_trip_ms = [[0, 20, 0], [0, 0, 0], [0, 8, 0]]')
    reading = read_file(str(path))
    assert reading.measurement.round_trip_ms == ((0, 20, 0), (20, 0, 8), (0, 8, 0))
    assert reading.describe().endswith("; 2 zeros replaced by the other direction; 0 ms between the places 'a' and 'c'")


def test_what_lies_beside_the_named_square_is_named():
    reading = parse_table(NUMBERED + "by Kim\n")
    assert reading.measurement.places == ("Oslo", "Rome", "Lima")
    assert reading.notes == ("left out: column 1, line 5",)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (NUMBERED.replace("2,Lima,200,190,0\n", ""), "the column 'Lima' has numbers, but no row"),
        (NUMBERED + "3,Bonn,9,9,9\n", "the row 'Bonn' has numbers, but no column"),
        (NUMBERED.replace("2,Lima", "2,Lmia"), "the row 'Lmia' does not have exactly one column"),
    ],
)
def test_no_site_is_left_out(text, reason):
    with pytest.raises(ValueError, match=reason):
        parse_table(text)


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ("| from | a | b |\n|---|---|---|\n| a | | 3 |\n| b | 3 | |\n", "a Markdown table"),
        ("# Sites\r\n\r\nfrom | a | b\r\n:-- | --: | --:\r\na | 0 | 3\r\nb | 3 | 0\r\n", "a Markdown table"),
        ('{"a": {"b": 3}, "b": {"a": 3}}', "JSON"),
        ("[\n [0, 3],\n [3, 0]\n]\n", "JSON"),
        ("[3.1, 3.2, 3]\n", "JSON"),
    ],
)
def test_a_format_of_others_is_refused_with_what_to_save(tmp_path, text, kind):
    (tmp_path / "sites.txt").write_bytes(text.encode())
    with pytest.raises(ValueError, match=f"it is {kind}; save it as CSV"):
        read_file(str(tmp_path / "sites.txt"))


@pytest.mark.parametrize("text", [",site,1,2\n0,1,0,20\n1,2,20,0\n", "site,1,2,remarks\n1,0,20,new\n2,20,0,\n"])
def test_sites_with_numbers_for_names_define_a_square_too(text):
    assert parse_table(text).measurement == parse_table("site,1,2\n1,0,20\n2,20,0\n").measurement
