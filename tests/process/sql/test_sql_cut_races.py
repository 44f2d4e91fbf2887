"""Cuts under the worst timing, on every interface: a relay changes the table between the requests of a statement."""

import itertools
import json

import psycopg
import pytest

import cli
import wire
from application_api import JSON, table_url
from cut_tables import DIFFERENCES, KINDS, NAMES, interfaces, make_table, write
from harness import poll
from key_interfaces import connect, listeners
from lake import lake_options, sync
from lost_logs import KEYED, SMALL_SEGMENTS, create, fill
from racing_relay import RacingRelay
from server import Server

LIST_TABLE_OFFSETS, INDEX_LOOKUP = 20080, 20160
READS = {LIST_TABLE_OFFSETS, INDEX_LOOKUP, wire.FETCH_LOG, wire.LOOKUP, wire.SCAN_KV}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("races")
    options = listeners() | {"strom.http.writes": "true"} | lake_options("paimon", directory / "lake")
    with Server(directory).with_options(options) as server, RacingRelay(server) as relay, interfaces(server.start()) as made:
        made.relay = relay
        yield made


@pytest.fixture
def relay(site):
    site.relay.reset()
    site.relay.raced_keys = READS
    yield site.relay
    site.relay.reset()


def put(site, table, seq):
    rows = [{"id": key, "seq": seq, "tag": (seq + key) % 3} for key in (1, 2, 3 + seq % 40)]
    assert site.api.call("POST", table_url(table, "/rows"), {}, json.dumps(rows), JSON)[0] == 200


@pytest.mark.parametrize(
    "kind", [one if one in ("log", "keys") else pytest.param(one, marks=pytest.mark.full) for one in KINDS if one != "lake wal"]
)
def test_a_write_before_every_request_is_invisible(site, relay, kind):
    table, numbers = make_table(site.target, kind), itertools.count(100)
    relay.always = lambda: put(site, table, next(numbers))
    for run, difference in itertools.product(site, DIFFERENCES):
        before = next(numbers)
        assert run(f"SELECT ({difference.format(t=table)})::BIGINT AS n") == [(0,)], (run.__name__, difference)
        assert next(numbers) > before + 1, "the statement has bypassed the relay"


def at_each_request(relay, prepare, step, run):
    """Yields the outcome of `run` with `step` before its first request, before its second, and so on."""
    for position in itertools.count():
        subject = prepare()
        relay.steps = [None] * position + [lambda subject=subject: step(subject)]
        outcome = run(subject)
        has_missed, relay.steps = bool(relay.steps), []
        if has_missed:
            assert position > 1
            return
        yield outcome


@pytest.mark.full
@pytest.mark.parametrize("name", ["shell", "port"])
@pytest.mark.parametrize("kind", ["lake log", "lake keys"])
def test_a_tiering_round_before_any_request_is_invisible(site, relay, kind, name):
    table, numbers = make_table(site.target, kind), itertools.count(100)

    def tier(_):
        put(site, table, next(numbers))
        sync(site.target, table)

    for difference in (DIFFERENCES[2], DIFFERENCES[3], DIFFERENCES[6]):
        text = f"SELECT ({difference.format(t=table)})::BIGINT AS n"
        for outcome in at_each_request(
            relay, lambda: put(site, table, next(numbers)), tier, lambda _, text=text: getattr(site, name)(text)
        ):
            assert outcome == [(0,)], difference


# Each has the sum that follows it. The sum before is 3.
LOSSES = {
    "dropped partition": ("ALTER TABLE {t} DROP PARTITION (day = 'b')", 1),
    "recreated partition": ("ALTER TABLE {t} DROP PARTITION (day = 'b'); INSERT INTO {t} VALUES (7, 'b', 7), (8, 'b', 8)", 16),
    "recreated table": ("CREATE OR REPLACE TABLE {t} AS SELECT 5 AS id, 'b' AS day, 50 AS n", 50),
    "same table again": ("DROP TABLE {t}; {create}; INSERT INTO {t} VALUES (5, 'a', 20), (6, 'b', 30), (7, 'b', 40)", 90),
    "retyped column": ("ALTER TABLE {t} ALTER n TYPE BIGINT; INSERT INTO {t} VALUES (3, 'b', 1::BIGINT << 40)", 3 + 2**40),
}


@pytest.mark.parametrize("key", ["", ", PRIMARY KEY (id, day)"], ids=["log", "keys"])
@pytest.mark.parametrize(
    ("loss", "name"),
    [
        pair if pair == ("recreated partition", "port") else pytest.param(*pair, marks=pytest.mark.full)
        for pair in [
            *itertools.product(LOSSES, ["shell", "port"]),
            *itertools.product(["recreated partition"], ["v1", "v2", "flight"]),
        ]
    ],
)
def test_a_statement_that_loses_its_cut_starts_over_or_fails(site, relay, loss, name, key):
    script, after = LOSSES[loss]

    def creation(table):
        options = "'strom.schema.layout-changes' = 'true'"
        return f"CREATE TABLE {table} (id INT, day STRING, n INT{key}) PARTITIONED BY (day) WITH ({options})"

    def prepare():
        table = next(NAMES)
        write(site.target, f"{creation(table)}; INSERT INTO {table} VALUES (1, 'a', 1), (2, 'b', 2)")
        return table

    def lose(table):
        cli.strom(site.target, "sql", "--write", script.format(t=table, create=creation(table)))

    def run(table):
        text = f"SELECT (SELECT sum(n) FROM {table} WHERE n > 0)::BIGINT AS a, sum(n)::BIGINT AS b FROM {table}"
        return getattr(site, name)(text)

    outcomes = list(at_each_request(relay, prepare, lose, run))
    # The port has translated the statement for the table's columns, so it leaves a new start with others to the client.
    may_fail = name == "port" and "partition" not in loss
    sums = {3, after, 1} if "partition" in loss else {3, after}  # A script has a state between its statements.
    for outcome in outcomes:
        assert outcome in [[(one, one)] for one in sums] or (may_fail and outcome[:5] == "40001"), outcomes


@pytest.mark.parametrize(("key", "request_key"), [("", wire.FETCH_LOG), (" PRIMARY KEY", wire.SCAN_KV)], ids=["log", "keys"])
def test_a_statement_starts_over_if_its_bucket_accepts_a_loss_during_the_read(site, relay, key, request_key):
    relay.raced_keys = {request_key}

    def prepare():
        table = next(NAMES)
        write(site.target, f"CREATE TABLE {table} (n INT{key}); INSERT INTO {table} VALUES (1), (2)")
        return table

    def lose(table):
        cli.strom(site.target, "cluster", "elect", table, 0, "--accept-loss")
        for value in (4, 8):
            write(site.target, f"INSERT INTO {table} VALUES ({value})")

    outcomes = at_each_request(relay, prepare, lose, lambda table: site.port(f"SELECT sum(n)::BIGINT FROM {table}"))
    assert next(outcomes) == [(15,)]


def begin(port, table="t"):
    port.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
    return port.execute(f"SELECT count(*), sum(k) FROM {table}").fetchall()


@pytest.mark.parametrize("layout", [(), KEYED], ids=["log", "keys"])
def test_a_transaction_fails_once_retention_has_deleted_what_it_needs(make_server, layout):
    quick = {
        "kv.snapshot.interval": "200ms",
        "log.retention.check-interval": "200ms",
        "remote.log.task-interval-duration": "200ms",
    }
    server, command = make_server(listeners() | SMALL_SEGMENTS | quick).start(), "upsert" if layout else "append"
    create(server, "t", *layout)
    fill(server, "t", 0, 20, command)
    with connect(server) as port, server.client() as client:
        assert begin(port) == [(20, 190)]
        fill(server, "t", 20, 120, command, batches=5)
        cli.strom(server, "table", "alter", "t", "--set", "table.log.ttl=1ms")
        table_id = client.whereabouts("fluss.t")[0]
        poll(lambda: client.offset(table_id, wire.EARLIEST) > 20, "retention deletes nothing", 60)
        with pytest.raises(psycopg.errors.SerializationFailure, match="retention has deleted"):
            port.execute("SELECT count(*), sum(k) FROM t")
