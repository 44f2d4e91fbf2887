"""A cut asks only for the buckets that the statement reads. A relay sees the requests, and the buckets in them."""

import collections
import struct

import pytest

import cli
import sql
import wire
from counting_relay import CountedConnection, CountingRelay
from cut_tables import interfaces
from http_api import http_port
from key_interfaces import in_worker, listeners
from server import Server
from status_api import Metrics

LIST_TABLE_OFFSETS = 20080
PARTITIONS, BUCKETS = 50, 8


class ListingConnection(CountedConnection):
    def on_request(self, frame):
        if struct.unpack_from(">h", frame, 4) == (LIST_TABLE_OFFSETS,):
            request = wire.parse(frame[12:])
            buckets = [wire.parse(one) for one in request[2]]
            self.server.listed += [(wire.one(request, 1), wire.one(one, 1), wire.one(one, 2)) for one in buckets]
        return super().on_request(frame)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """The tables `narrow` and `wide` differ only in their idle partitions."""
    with Server(tmp_path_factory.mktemp("costs")).with_options(listeners()) as server, CountingRelay(server) as relay:
        relay.RequestHandlerClass, relay.listed = ListingConnection, []
        server.start()
        for table, partitions in {"narrow": 1, "wide": PARTITIONS}.items():
            layout = ["--partition-by", "p", "--bucket-by", "k", "--buckets", BUCKETS]
            sql.create(server, table, ["p INT", "k INT", "v BIGINT"], "--primary-key", "p,k", *layout)
            cli.write(
                server, "upsert", table, [{"p": p, "k": k, "v": k} for p in range(partitions) for k in range(40 if p == 0 else 1)]
            )
        with interfaces(server) as made:
            made.relay = relay
            yield made


def cost(site, run, text, expected):
    """Returns the requests by API key, and the listed buckets, once connections and caches exist."""
    assert run(text) == expected, text
    site.relay.take()
    site.relay.listed.clear()
    assert run(text) == expected, text
    return site.relay.take(), list(site.relay.listed)


@pytest.mark.parametrize("name", ["shell", "v1", "v2", "flight", "port"])
def test_idle_partitions_and_buckets_are_not_asked(site, name):
    queries = {
        "SELECT sum(a.v + b.v)::BIGINT FROM {t} a JOIN {t} b USING (k) WHERE a.p = 0 AND b.p = 0": (1560, BUCKETS),
        "SELECT sum(v)::BIGINT - (SELECT v FROM {t} WHERE p = 0 AND k = 7) FROM {t} WHERE p = 0 AND k = 7": (0, 1),
    }
    for text, (value, buckets) in queries.items():
        _, listed = cost(site, getattr(site, name), text.format(t="wide"), [(value,)])
        assert len(set(listed)) == buckets and len(listed) <= 4 * buckets, (text, listed)


def test_a_transaction_asks_only_for_what_it_reads(site):
    with site.connection.transaction():
        site.connection.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        site.relay.listed.clear()
        assert site.port("SELECT 1") == [(1,)] and site.relay.listed == []
        assert site.port("SELECT v FROM wide WHERE p = 0 AND k = 7") == [(7,)]
        assert len(set(site.relay.listed)) == 1
        assert site.port("SELECT count(*) FROM wide WHERE p = 3") == [(1,)]
        assert len(set(site.relay.listed)) == 1 + BUCKETS


@pytest.mark.parametrize("name", ["v1", "v2", "flight", "port"])
def test_a_query_by_key_makes_no_request_but_its_lookups(site, name):
    def requests():
        found = Metrics(http_port(site.target.text)).all("request_totalTimeMs_count")
        return collections.Counter({labels["request"]: count for labels, count in found})

    # The server's own requests bypass the relay. Flight fetches the table to prepare a statement, and to run it.
    for keys, expected in {"7": [(7,)], "7, 8, 9": [(7,), (8,), (9,)]}.items():
        run, text = getattr(site, name), f"SELECT v FROM wide WHERE p = 0 AND k IN ({keys}) ORDER BY v"
        assert run(text) == expected
        before = requests()
        assert [run(text) for _ in range(20)] == [expected] * 20
        made = requests() - before
        assert made["lookup"] <= 20 * len(expected) and (made["lookup"] > 0 or len(expected) == 1)
        assert (made.total() - made["lookup"]) // 20 == (2 if name == "flight" else 0), made


def test_a_workers_only_lookup_lists_its_bucket_once(site):
    counts, listed = cost(site, site.port, in_worker("SELECT v FROM wide WHERE p = 0 AND k = 7"), [(7,)])
    assert (len(listed), counts[wire.LOOKUP], counts[wire.FETCH_LOG]) == (1, 1, 0)
