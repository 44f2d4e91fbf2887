"""Fetch sessions of FETCH_LOG on the wire: what a response contains, what ends a session, and the limits."""

import contextlib

import pytest

import wire
from access import with_http
from fetch_session import Bucket, Session
from harness import poll
from status_api import metric

ROW = wire.indexed_batch([(1, "a")])
BUCKETS = range(8)
LONG_MS = 60_000  # longer than the client's patience
OUT_OF_RANGE, UNKNOWN_BUCKET = 19, 21


class Site:
    def __init__(self, server, stack):
        self.server, self.stack = server, stack
        self.writer = self.connect()
        self.writer.create_database("db")
        self.table_id = self.writer.new_table("db.t", buckets=len(BUCKETS))

    def connect(self):
        return self.stack.enter_context(self.server.client())

    def session(self):
        return Session(self.connect(), self.table_id)

    def append(self, bucket):
        return self.writer.produce(self.table_id, ROW, bucket)

    def metric(self, name):
        return metric(self.server.http_port, f"strom_fetch_{name}")


@pytest.fixture
def make_site(make_server):
    with contextlib.ExitStack() as stack:
        yield lambda options=None: Site(with_http(make_server(options)).start(), stack)


@pytest.fixture
def site(make_site):
    return make_site()


def test_a_response_has_only_the_buckets_that_were_named_or_have_news(site):
    session = site.session()
    assert session.open(BUCKETS) == dict.fromkeys(BUCKETS, Bucket([], 0, None))
    reads = site.metric("bucket_reads_total")
    assert session.fetch() == session.fetch(wait_ms=20) == {}
    assert site.metric("bucket_reads_total") == reads

    session.send(wait_ms=LONG_MS)
    site.append(3)
    assert session.receive() == {3: Bucket([0], 1, None)}
    assert site.metric("bucket_reads_total") == reads + 1
    assert session.fetch() == {3: Bucket([0], 1, None)}, "only the reader advances an offset"
    assert session.fetch({3: 1}) == {3: Bucket([], 1, None)}
    assert session.fetch() == {}

    assert session.fetch(forget=[3, 99]) == {}
    site.append(3)
    site.append(4)
    assert session.fetch() == {4: Bucket([0], 1, None)}
    assert session.fetch({3: 1}, forget=[4]) == {3: Bucket([1], 2, None)}


def test_an_error_is_repeated_until_the_bucket_is_forgotten_or_moved(site):
    session = site.session()
    session.open(BUCKETS)
    for named in ({0: 5, 99: 0}, None):
        assert {bucket: found.error for bucket, found in session.fetch(named, wait_ms=LONG_MS).items()} == {
            0: OUT_OF_RANGE,
            99: UNKNOWN_BUCKET,
        }
    assert session.fetch({0: 0}, forget=[99]) == {0: Bucket([], 0, None)}
    site.writer.drop_table("db.t")

    def all_are_gone():
        errors = {bucket for bucket, found in session.fetch().items() if found.error}
        return errors == set(BUCKETS)

    poll(all_are_gone, "the session does not report the drop")


def test_any_doubt_ends_the_session(site):
    session = site.session()
    site.append(0)
    assert session.fetch({0: 0}) is None, "it was never opened"
    assert session.buckets == {}
    for step in (-1, 1):
        assert session.open(BUCKETS) is not None
        session.epoch += step
        assert session.fetch() is None, "a request was repeated or lost"
        assert session.fetch() is None

    assert session.open(BUCKETS) is not None
    other = site.session()
    other.epoch = session.epoch
    assert other.fetch() is None, "it belongs to its connection"
    assert session.fetch({0: 1}) is not None

    session.send(wait_ms=LONG_MS)
    session.send({0: 0}, full=True)
    responses = {request: wire.parse(body) for _, request, body in (session.client.receive() for _ in range(2))}
    assert [wire.one(responses[request], 1021) for request in sorted(responses)] == [None, session.epoch]
    assert session.fetch() == {0: Bucket([0], 1, None)}


def test_a_session_moves_with_its_connection(site):
    """A connection moves to the shard that 16 requests in a row have read, and consecutive buckets have different shards."""
    session = site.session()
    session.open(BUCKETS)
    for bucket in (0, 1, 2):
        for offset in range(40):
            session.send({bucket: offset}, wait_ms=LONG_MS)
            site.append(bucket)
            assert session.receive() == {bucket: Bucket([offset], offset + 1, None)}
        session.fetch({bucket: 40})
    assert site.metric("sessions_opened_total") == 1


def test_full_responses_starve_no_bucket(site):
    for _ in range(3):
        for bucket in BUCKETS:
            site.append(bucket)
    session, served = site.session(), []
    response = session.fetch(dict.fromkeys(BUCKETS, 0), full=True, max_bytes=1)
    for _ in range(3 * len(BUCKETS)):
        [(bucket, [offset])] = [(bucket, found.offsets) for bucket, found in response.items() if found.offsets]
        served.append((offset, bucket))
        response = session.fetch({bucket: offset + 1}, max_bytes=1)
    assert sorted(served) == [(offset, bucket) for offset in range(3) for bucket in BUCKETS]
    assert [offset for offset, _ in served] == sorted(offset for offset, _ in served)


def test_memory_is_bounded_and_returned(make_site):
    """A session of eight buckets takes 4,480 bytes, and clients may use three quarters of the budget."""
    site = make_site({"strom.memory.fetch-sessions": "14kb"})
    site.append(0)
    first, second, third = (site.session() for _ in range(3))
    assert first.open(BUCKETS)
    assert second.open(BUCKETS)
    assert third.open(BUCKETS) is None
    assert third.buckets[0] == Bucket([0], 1, None), "a full request is served without a session"
    assert site.metric("session_bytes") == 2 * 4480

    assert second.fetch(dict.fromkeys(range(100, 110), 0)) is None, "it has outgrown the budget"
    assert site.metric("sessions_refused_total") == 2
    assert third.open(BUCKETS)
    assert third.fetch(full=True) is None
    assert site.metric("session_bytes") == 4480
    first.send({0: 1}, wait_ms=LONG_MS)
    first.client.socket.close()
    poll(lambda: site.metric("session_bytes") == 0, "the session outlives its connection")


def test_a_connection_has_at_most_64_sessions(site):
    client = site.connect()
    sessions = [Session(client, site.table_id, number) for number in range(1, 66)]
    assert [session.open([0]) is not None for session in sessions] == [True] * 64 + [False]
    assert sessions[0].fetch() == {}


def test_sessions_can_be_turned_off(make_site):
    site = make_site({"strom.memory.fetch-sessions": "0"})
    session = site.session()
    assert session.open(BUCKETS) is None
    assert session.buckets.keys() == set(BUCKETS)


def test_a_waiting_session_does_not_delay_a_shutdown(site):
    session = site.session()
    session.open(BUCKETS)
    session.send(wait_ms=LONG_MS)
    assert session.client.tables("db") == ["t"]  # Requests start in order, so the fetch is waiting now.
    site.server.stop()
    assert "stopped clean=true" in site.server.text()
