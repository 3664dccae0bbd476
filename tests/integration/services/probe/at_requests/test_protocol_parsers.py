"""What programs ask of their services has a name that is the same each time, and never holds a value."""

from hashlib import sha1

import pytest
from hpack import Encoder
from hypothesis import given
from hypothesis import strategies as st

from bench.services.probe.at_requests.protocol_parsers import RequestParser

SCRIPT = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call(\"pexpire\", KEYS[1], 9) end"


def redis(*words: str) -> bytes:
    return f"*{len(words)}\r\n".encode() + b"".join(f"${len(it)}\r\n{it}\r\n".encode() for it in words)


def postgres(*messages: tuple[str, bytes]) -> bytes:
    return b"".join(kind.encode() + (len(body) + 4).to_bytes(4, "big") + body for kind, body in messages)


def zookeeper(act: int, body: bytes = b"") -> bytes:
    text = (7).to_bytes(4, "big") + act.to_bytes(4, "big", signed=True) + body
    return len(text).to_bytes(4, "big") + text


def frame(kind: int, flags: int, stream: int, body: bytes) -> bytes:
    return len(body).to_bytes(3, "big") + bytes((kind, flags)) + stream.to_bytes(4, "big") + body


LOG_IN = b"\0\0\0\x15\0\3\0\0user\0secret\0\0"
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
# As nghttp2 writes "/etcdserverpb.KV/Txn"
PATH = b"\x8f`\xa9$\x88-\x9d\xcbeq\xaf\x9b\x8b\x1b\xfc\xd5"
ASKED = {
    "redis": [
        (redis("AUTH", "secret"), ["AUTH"]),
        (redis("set", "secret", "secret", "nx", "PX", "3000"), ["SET … NX PX"]),
        (redis("SET", "NX", "EX"), ["SET"]),
        (redis("MULTI") + redis("EXPIRE", "secret", "9") + redis("EXEC"), ["MULTI", "EXPIRE", "EXEC"]),
        (redis("EVAL", SCRIPT, "1", "secret"), ["EVAL GET PEXPIRE"]),
        (redis("AUTH", "secret") + redis("HELLO", "3", "AUTH", "default", "secret"), ["AUTH", "HELLO"]),
        (redis("client", "setname", "secret"), ["CLIENT SETNAME"]),
        (redis("SET", "key", redis("secret").decode() + "\x16\x03") + redis("DEL", "key"), ["SET", "DEL"]),
    ],
    "postgres": [
        (LOG_IN, ["log in"]),
        (postgres(("p", b"secret\0")), ["give a password"]),
        (postgres(("Q", b"SELECT pg_try_advisory_lock(42)\0")), ["SELECT pg_try_advisory_lock"]),
        (postgres(("Q", b"ALTER ROLE a PASSWORD 'it''s secret'\0")), ["ALTER ROLE a PASSWORD"]),
        (postgres(("Q", rb"SELECT 'a\', 'secret'" + b"\0")), ["SELECT"]),
        (postgres(("Q", b"SELECT $a$secret$a$, 'secret\0")), ["SELECT"]),
        (postgres(("P", b"s1\0UPDATE lease SET till = $1 -- secret's\0\0\0"), ("S", b"")), []),
        (postgres(("B", b"\0s1\0secret"), ("E", b"\0\0\0\0\0"), ("S", b"")), ["UPDATE lease SET till"]),
    ],
    "zookeeper": [
        (b"\0\0\0\x2c" + bytes(44), ["connect"]),
        (zookeeper(1, b"/secret\0\0\0\3"), ["create ephemeral sequential"]),
        (zookeeper(11) + zookeeper(8, b"/secret\0"), ["ping", "getChildren"]),
        (zookeeper(-11), ["closeSession"]),
    ],
    "nats": [
        (b'CONNECT {"pass": "secret"}\r\nPING\r\n', ["CONNECT", "PING"]),
        (b"SUB _INBOX.secret.* 1\r\nPUB $JS.API.STREAM.CREATE.KV_secret me 6\r\nsecret\r\nPONG\r\n", None),
        (b"PUB secret 6\r\nsecret\r\n", ["PUB …"]),
        (b"PUB a 20\r\nPUB $SECRET 1\r\nx\r\n\r\n\r\nPING\r\n", ["PUB …", "PING"]),
    ],
    "http": [
        (b"PUT /v1/kv/leader?acquire=secret&7 HTTP/1.1\r\nContent-Length: 13\r\n\r\n", ["PUT /v1/kv/leader?acquire"]),
        (b'{"secret": 1}', []),
        (
            b"PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n16\r\nGET /secret HTTP/1.1\r\n\r\n0\r\n\r\n",
            ["PUT /a"],
        ),
        (b"PUT /b HTTP/1.1\r\nToken: secret\r\ncontent-length: 22\r\n\r\nGET /secret HTTP/1.1\r\n", ["PUT /b"]),
        (b"GET /apis/coordination.k8s.io/v1/leases/a-17 HTTP/1.1\r\n", ["GET /apis/coordination.k8s.io/v1/leases/…"]),
    ],
    "grpc": [
        (PREFACE + frame(4, 0, 0, b""), []),
        (frame(1, 4, 1, b"\x83\x44" + PATH) + frame(0, 1, 1, b"secret"), ["/etcdserverpb.KV/Txn"]),
        (frame(1, 4, 3, b"\x83\xbe"), []),  # the same path, by its number
        (frame(0, 1, 3, b"secret") + frame(6, 0, 0, bytes(8)), ["/etcdserverpb.KV/Txn"]),
    ],
    "tls": [(b"\x16\x03\x01" + bytes(7), ["a message of 10 bytes"]), (b"secret", ["a message of 6 bytes"])],
    "unknown": [(b"add secret", ["a message of 10 bytes"])],
    "postgres, encrypted": [(b"\0\0\0\x08\x04\xd2\x16/", ["ask for TLS"]), (b"\x16\x03\x01", ["a message of 3 bytes"])],
}


@pytest.mark.parametrize("protocol", ASKED)
def test_a_request_is_named_without_its_values(protocol: str) -> None:
    requests = RequestParser({})
    for data, names in ASKED[protocol]:
        found = requests.read(data, waits=False)
        assert "secret" not in " ".join(found).lower()
        assert names is None or found == names


@pytest.mark.parametrize("protocol", ["redis", "postgres", "zookeeper", "nats", "http", "grpc"])
def test_names_are_the_same_wherever_the_stream_is_cut(protocol: str) -> None:
    def read(*pieces: bytes) -> list[str]:
        parser = RequestParser({})
        return [name for piece in pieces for name in parser.read(piece, waits=False)]

    messages = [data for data, _ in ASKED[protocol]]
    expected = read(*messages)
    stream = b"".join(messages)
    for cut in range(1, len(stream)):
        assert read(stream[:cut], stream[cut:]) == expected, cut
    assert read(*(bytes([byte]) for byte in stream)) == expected


def test_a_script_has_the_name_of_what_it_does_once_that_was_seen() -> None:
    requests = RequestParser({})
    name = sha1(SCRIPT.encode()).hexdigest()
    call = redis("EVALSHA", name, "1", "secret")
    assert requests.read(call, waits=False) == [f"EVALSHA {name[:8]}"]
    requests.read(redis("SCRIPT", "LOAD", SCRIPT), waits=False)
    assert requests.read(call, waits=False) == ["EVALSHA GET PEXPIRE"]


def test_what_follows_without_an_answer_belongs_to_the_same_request() -> None:
    assert RequestParser({}).read(b"more", waits=True) == []


@given(st.sampled_from([*ASKED]), st.binary(max_size=80))
def test_any_data_can_be_read(protocol: str, data: bytes) -> None:
    requests = RequestParser({})
    requests.read(ASKED[protocol][0][0], waits=False)
    for piece in (data, ASKED[protocol][-1][0] + data, ASKED[protocol][-1][0][:-3]):
        requests.read(piece, waits=False)


DATA, HEADERS, CONTINUATION = 0, 1, 9
END_STREAM, END_HEADERS, PADDED, PRIORITY = 1, 4, 8, 32
WATCH = [(":method", "POST"), (":path", "/etcdserverpb.Watch/Watch"), ("token", "secret!~")]


def read_http2(*pieces: bytes) -> list[str]:
    parser = RequestParser({})
    return [name for piece in (PREFACE, *pieces) for name in parser.read(piece, waits=False)]


def test_padding_and_priority_are_not_part_of_a_header_block() -> None:
    payload = b"\3" + bytes(5) + Encoder().encode(WATCH) + bytes(3)
    flags = END_STREAM | END_HEADERS | PADDED | PRIORITY
    assert read_http2(frame(HEADERS, flags, 1, payload)) == ["/etcdserverpb.Watch/Watch"]


def test_headers_are_decoded_wherever_frames_and_reads_split_them() -> None:
    encoder = Encoder()
    encoder.header_table_size = 1 << 16  # as a server may allow
    first = encoder.encode(WATCH)
    data = frame(HEADERS, 0, 1, first[:9]) + frame(CONTINUATION, END_HEADERS, 1, first[9:])
    data += frame(DATA, 0, 1, b"secret")
    data += frame(HEADERS, END_STREAM | END_HEADERS, 3, encoder.encode(WATCH))  # only indices
    for cut in range(len(data)):
        assert read_http2(data[:cut], data[cut:]) == ["/etcdserverpb.Watch/Watch"] * 2


def test_a_request_with_malformed_headers_is_still_an_injection_point() -> None:
    assert read_http2(frame(HEADERS, END_HEADERS, 1, b"\xff\x7f"), frame(DATA, 0, 1, b"secret")) == ["/…"]


@given(st.lists(st.binary(max_size=40), max_size=4), st.integers(0, 255))
def test_any_header_block_can_be_read(blocks: list[bytes], flags: int) -> None:
    names = read_http2(*(frame(HEADERS, flags | END_STREAM | END_HEADERS, 1, block) for block in blocks))
    assert len(names) == len(blocks)
