"""Keep the readers of requests that took bytes, where today's take a `Stream`."""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice

from hpack.huffman_table import decode_huffman

from bench.services.probe.at_requests import protocol_parsers as parsers
from bench.services.probe.at_requests.protocol_parsers import Names, Stream

Reader = Callable[[bytes], Iterator[str]]


def feed(stream: Stream, names: Names, data: bytes) -> Iterator[str]:
    """Add `data` to a stream, and yield the names of the requests that it completes."""
    stream.buffer += data
    while (name := next(names, None)) is not None:
        yield name


def open_reader(parse: Callable[[Stream], Names]) -> Reader:
    stream = Stream()
    return partial(feed, stream, parse(stream))


def find_protocol(data: bytes, scripts: dict[str, str]) -> Reader | None:
    stream = Stream()
    stream.buffer += data
    # A parser that knows the protocol asks for more data, and any other returns
    if None not in parsers.detect_protocol(stream, dict(scripts)):
        return None
    return open_reader(partial(parsers.detect_protocol, scripts=scripts))


def read_http(data: bytes) -> Iterator[str]:
    return open_reader(parsers.read_http)(data)


def read_nats(data: bytes) -> Iterator[str]:
    return open_reader(parsers.read_nats)(data)


def read_zookeeper(data: bytes) -> Iterator[str]:
    read = open_reader(parsers.read_zookeeper)
    is_connect = data[4:8] == bytes(4)
    # Today's parser starts with a connect request, so it gets an empty one
    return read(data) if is_connect else islice(read(bytes(4) + data), 1, None)


def unpack(text: bytes) -> str:
    return decode_huffman(text).decode("latin-1")
