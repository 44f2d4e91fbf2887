"""Invalid and oversized Kafka requests get an error or lose their own connection, and store nothing."""

import contextlib
import gzip
import struct
import time

import pytest

import kafka_wire as kw
from copied_bytes import CopiedBytes
from ports import free_port
from status_api import Metrics

MIB = 1 << 20


def expanding_batch(mebibytes, **fields):
    return kw.raw_batch(gzip.compress(kw.records([bytes(mebibytes * MIB)]), 6), 1, kw.GZIP, **fields)


def test_invalid_batches_are_refused(broker, topic):
    broker.create(topic, config={"max.message.bytes": 1000})
    valid = kw.batch([b"a", b"b"])
    refused = [
        (valid[:-1] + b"\1", kw.CORRUPT),
        (valid + valid, kw.INVALID_RECORD),
        (kw.raw_batch(kw.records([b"a"]), 2), kw.INVALID_RECORD),
        (kw.batch([b"a"], attributes=kw.CONTROL), kw.INVALID_RECORD),
        (kw.batch([b"a"], timestamp=int(1000 * time.time()) + 2 * 3600_000), kw.INVALID_TIMESTAMP),
        (kw.batch([bytes(1000)]), kw.TOO_LARGE),
    ]
    with kw.Connection(broker.address) as client:
        assert [client.produce(topic, data)[0] for data, _ in refused] == [code for _, code in refused]
        assert client.produce(topic, valid) == (0, 0)


def test_an_unknown_version_of_api_versions_gets_the_known_ones(broker):
    with kw.Connection(broker.address) as client:
        response = client.call(kw.API_VERSIONS, 99, b"\0\1\1\0")
        assert struct.unpack_from(">h", response) == (kw.UNSUPPORTED_VERSION,)
        assert (kw.API_VERSIONS, 0) in [entry[:2] for entry in struct.iter_unpack(">hhh", response[6:])]
        assert client.call(kw.API_VERSIONS, 0)[:2] == b"\0\0"


def test_a_malformed_request_closes_only_its_connection(listener, topic):
    listener.create(topic)
    requests = [
        (999, 0, b""),
        (kw.FETCH, 99, b""),
        (kw.METADATA, 1, struct.pack(">i", 2**31 - 1)),
        (kw.METADATA, 1, struct.pack(">i", 100_001) + bytes(200_002)),
        (kw.PRODUCE, 3, kw.produce_body(topic, kw.batch([b"a"]))[:-1]),
    ]
    frames = [struct.pack(">i", -1) + bytes(8), struct.pack(">i", 2**31 - 1) + bytes(8), b"GET / HTTP/1.1\r\n\r\n"]
    with kw.Connection(listener.address) as other:
        for number, request in enumerate([*requests, *frames]):
            with kw.Connection(listener.address) as client:
                if isinstance(request, bytes):
                    client.socket.sendall(request)
                else:
                    client.send(*request)
                assert client.is_closed(), request
            assert other.produce(topic, kw.batch([b"fine"])) == (0, number)


def test_batches_that_expand_are_limited_and_keep_their_place_in_line(make_listener, topic):
    http = free_port()
    listener = make_listener({"strom.http.listen": f"localhost:{http}"})
    listener.create(topic)
    with kw.Connection(listener.address) as client:
        producer = client.new_producer()
        sent = [
            expanding_batch(33),
            expanding_batch(8, producer=(producer, 0, 0)),
            kw.batch([b"small"], producer=(producer, 0, 1)),
            expanding_batch(4, producer=(producer, 0, 2)),
            kw.batch([b"small"], producer=(producer, 0, 3)),
        ]
        in_flight = [client.begin_produce(topic, data) for data in sent]
        assert [client.end_produce(one) for one in in_flight] == [(kw.TOO_LARGE, -1), (0, 0), (0, 1), (0, 2), (0, 3)]
    assert [len(value) for value in listener.values(topic)] == [8 * MIB, 5, 4 * MIB, 5]
    assert Metrics(http).sum("kafka_partitionErrors", request="kafkaProduce") == 1


def test_batches_that_wait_for_validation_do_not_delay_a_shutdown(listener, topic):
    listener.create(topic)
    data = expanding_batch(31)
    with contextlib.ExitStack() as stack:
        for _ in range(100):
            client = stack.enter_context(kw.Connection(listener.address))
            for _ in range(10):
                client.begin_produce(topic, data)
        listener.server.stop()


def test_an_unknown_producer_cannot_skip_a_refused_batch(listener, topic):
    listener.create(topic)
    with kw.Connection(listener.address) as client:
        producer = client.new_producer()
        assert client.produce(topic, kw.batch([b"b"], producer=(producer, 0, 1))) == (0, 0)
        assert client.produce("later", kw.batch([b"a"], producer=(producer, 0, 0)))[0] == kw.UNKNOWN_TOPIC
        listener.create("later")
        assert client.produce("later", kw.batch([b"b"], producer=(producer, 0, 1)))[0] == kw.OUT_OF_ORDER


@pytest.mark.parametrize(("batch_bytes", "is_copied"), [(100_000, False), (5000, True)])
def test_large_batches_are_sent_from_their_files(listener, topic, batch_bytes, is_copied):
    listener.create(topic)
    data, count = kw.batch([b"x" * batch_bytes]), 1_000_000 // batch_bytes - 3
    with kw.Connection(listener.address) as client:
        for offset in range(count):
            assert client.produce(topic, data) == (0, offset)
        copied = CopiedBytes(listener.server.process.pid)
        fetched = (struct.pack(">q4si", offset, data[8:12], 0) + data[16:] for offset in range(count))  # in leader epoch 0
        assert client.fetch(topic, 0) == (0, b"".join(fetched))
        assert (copied.per_byte(count * len(data)) > 0.5) == is_copied
