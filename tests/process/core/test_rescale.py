"""Changing the bucket count of a partitioned table: new partitions get it, and no client routes with the wrong one."""

import json
import random
import subprocess

import pytest

import iceberg_readers
import lake
import paimon_readers
import sql
import wire
from cli import failure, run, strom
from harness import error_of, expect, poll
from http_api import ANY_PORT, Api
from java_client import JavaClient
from partitioned import (
    INVALID_BUCKET_ROUTING,
    KEYED,
    LAKE,
    Java,
    bucket_counts,
    create,
    lookup,
    ordered,
    partition_ids,
    rows_of,
    scan,
    write,
)
from rows import Table
from server import ROOT
from stores import SESSION_TIMEOUT
from tiering import ONE_LOCAL, TIERING, remote_files

AGGREGATION = {"table.merge-engine": "aggregation"}
ICEBERG = {"table.datalake.format": "iceberg"}


def rescale(target, table, count):
    strom(target, "table", "alter", table, "--buckets", count)


def grow_and_shrink(target, table, command):
    """Returns the rows of the partitions mon (2 buckets), tue (5) and wed (3)."""
    rows = []
    for day, next_count in (("mon", 5), ("tue", 3), ("wed", 3)):
        rows += rows_of(day, range(20))
        write(target, command, table, rows[-20:])
        rescale(target, table, next_count)
    return rows


def test_partitions_keep_their_counts_across_a_crash(make_server):
    server = make_server(ANY_PORT).start()
    create(server, "t", *KEYED)
    rows = grow_and_shrink(server, "t", "upsert")
    server.kill()
    server.start()
    assert bucket_counts(server, "t") == {"mon": 2, "tue": 5, "wed": 3}
    info = json.loads(strom(server, "table", "info", "t", "--output", "json"))
    assert (info["bucket_count"], info["bucket_count_epoch"]) == (3, 2)  # the last rescale changed nothing
    changed = [(number, day, 2, "y") for number, day, *_ in rows]
    write(server, "upsert", "t", changed)
    assert scan(server, "t") == lookup(server, "t", rows) == ordered(changed)
    assert {row[1] for row in scan(server, "t", "--bucket", 4)} == {"tue"}
    expect(failure(server, "scan", "t", "--bucket", 5), "has buckets 0 to 4, found 5")
    assert sql.values(server, "SELECT count(*) FROM t WHERE id = 7 AND day IN ('mon', 'tue', 'wed')") == [(3,)]
    assert len(json.loads(strom(server, "table", "info", "t", "--buckets", "--output", "json"))) == 10
    assert "bucket-skew" not in run(server, "doctor", "--output", "json").stdout

    api = Api(server)
    assert api.get("tables/fluss/t")["rescaled"]
    assert [one["bucket_count"] for one in api.get("tables/fluss/t/partitions")["partitions"]] == [2, 5, 3]
    page = api.get("tables/fluss/t/rows", bucket=4)
    assert page["missing"] == [] and {row["partition"] for row in page["rows"]} == {"tue"}


def data_requests(table, partition, count, day="mon"):
    """Each data request for bucket 0, as (API key, body, function that raises the bucket's error)."""
    number, blob = wire.number, wire.blob
    place, key = number(1, partition) + number(2, 0), blob(3, table.key((1,)))

    def routed(field):
        return b"" if count is None else number(field, count)

    def first_bucket(error):
        return lambda response: wire.bucket_answer(wire.one(response, 1), error)

    put = blob(5, place + blob(3, table.batch([(1, day)])) + routed(5))
    fetch = number(1, table.id) + number(2, False) + blob(4, place + number(3, 0) + number(4, 1000) + routed(5))
    offsets = number(1, -1) + number(2, wire.LATEST) + number(3, table.id) + number(4, partition) + wire.packed(5, [0])
    scanned = blob(2, number(1, table.id) + number(2, partition) + number(3, 0) + routed(5)) + number(3, 0) + number(4, 1000)
    return [
        (wire.PUT_KV, number(1, -1) + number(2, table.id) + number(3, 10_000) + put, first_bucket(3)),
        (wire.LOOKUP, number(1, table.id) + blob(2, place + key + routed(5)), first_bucket(3)),
        (wire.PREFIX_LOOKUP, number(1, table.id) + blob(2, place + key + routed(4)), first_bucket(3)),
        (wire.FETCH_LOG, number(1, -1) + number(2, 1000) + blob(3, fetch), wire.fetched),
        (wire.LIST_OFFSETS, offsets + routed(7), first_bucket(2)),
        (wire.LIMIT_SCAN, number(2, table.id) + number(3, partition) + number(4, 0) + number(5, 9) + routed(6), len),
        (wire.SCAN_KV, scanned, lambda response: wire.without_error(response, 1)),
        (wire.GET_TABLE_STATS, number(1, table.id) + blob(2, place + routed(3)), first_bucket(1)),
    ]


def outcomes(client, requests):
    """The set of error codes; 0 is success."""
    codes = set()
    for key, body, check in requests:
        try:
            check(client.call(key, body))
            codes.add(0)
        except wire.ServerError as error:
            codes.add(error.code)
    return codes


def test_every_data_request_is_checked_against_its_partitions_count(server):
    with server.client() as client:
        table = Table(client, "fluss.t", {"k": "INTEGER", "v": "STRING"}, ["k", "v"], buckets=2, partition_keys=["v"])
        client.create_partition("fluss.t", "v", "mon")
        old = client.partitions("fluss.t")["mon"]
        table.wait(2, old)
        assert [outcomes(client, data_requests(table, old, count)) for count in (None, 2, 4)] == [{0}, {0}, {74}]
        rescale(server, "t", 4)
        assert [outcomes(client, data_requests(table, old, count)) for count in (None, 2, 4)] == [{74}, {0}, {74}]
        server.wait_for(lambda: "cannot use a rescaled table table=fluss.t" in server.text(), "did not log the refusal")
        client.create_partition("fluss.t", "v", "tue")
        new = client.partitions("fluss.t")["tue"]
        assert [outcomes(client, data_requests(table, new, count, "tue")) for count in (None, 2, 4)] == [{74}, {74}, {0}]


@pytest.mark.parametrize("bucket_key", [["a"], []])
def test_appends_without_a_count_are_refused_only_with_a_bucket_key(server, bucket_key):
    with server.client() as client:
        client.create_table("fluss.t", buckets=2, partition_keys=["b"], bucket_key=bucket_key)
        client.create_partition("fluss.t", "b", "mon")
        table, partition = client.table_id("fluss.t"), client.partitions("fluss.t")["mon"]
        client.wait_until_served(table, 0, partition)
        rescale(server, "t", 4)
        batch = wire.indexed_batch([(1, "mon")])
        if bucket_key:
            expect(error_of(lambda: client.produce(table, batch, 0, partition)).message, "was rescaled", "Java client 1.0.0")
        else:
            assert client.produce(table, batch, 0, partition) == 0
        bucket = wire.number(1, partition) + wire.number(2, 0) + wire.blob(3, batch) + wire.number(5, 4)
        body = wire.number(1, -1) + wire.number(2, table) + wire.number(3, 10_000) + wire.blob(4, bucket)
        assert error_of(lambda: wire.base_offset(client.call(wire.PRODUCE_LOG, body))).code == INVALID_BUCKET_ROUTING


def test_a_rescale_warns_of_the_clients_that_it_locks_out(server):
    create(server, "t")
    expect(run(server, "table", "alter", "t", "--buckets", 0).stderr, r"\b2147483647\b")
    assert run(server, "table", "alter", "t", "--buckets", 2).stderr == ""
    expect(run(server, "table", "alter", "t", "--buckets", 3).stderr, "^warning: fluss.t is rescaled", "Python and Rust")


def test_unsafe_rescales_are_refused_with_the_reason(server):
    strom(server, "table", "create", "flat", "--column", "id INT")
    create(server, "sums", *KEYED, properties=AGGREGATION)
    create(server, "iceberg", *KEYED, properties={**LAKE, **ICEBERG})
    create(server, "later", *KEYED, properties=ICEBERG)
    for table, count, reason in [
        ("flat", 2, "not partitioned"),
        ("sums", 3, "aggregation merge engine"),
        ("iceberg", 3, "partition spec of an Iceberg table"),
        ("later", 5000, "max.bucket.num"),
    ]:
        expect(failure(server, "table", "alter", table, "--buckets", count), reason)
        assert json.loads(strom(server, "table", "info", table, "--output", "json"))["bucket_count_epoch"] == 0
    expect(failure(server, "table", "alter", "later", "--set", "bucket.num=7"), "does not change the bucket count")
    rescale(server, "later", 3)
    expect(failure(server, "table", "alter", "later", "--set", "table.datalake.enabled=true"), "was rescaled", "Iceberg")
    with server.client() as client:
        head = wire.blob(1, wire.path("fluss.later")) + wire.number(2, False)
        option = wire.blob(3, wire.text(1, "owner") + wire.text(2, "ada") + wire.number(3, 0))
        for body, reason in [
            (wire.blob(8, wire.number(1, 0)), "at least 1"),
            (option + wire.blob(8, wire.number(1, 9)), "alone"),
        ]:
            expect(error_of(lambda body=body: client.call(wire.ALTER_TABLE, head + body, 1)).message, reason)


@pytest.mark.full
def test_java_client_rescales_writes_and_reads(server):
    create(server, "keyed", *KEYED)
    create(server, "log", "--bucket-by", "id")
    with Java(server) as java:
        java.do("connect")
        for table, command in (("keyed", "upsert"), ("log", "append")):
            rows = rows_of("mon", range(20))
            java.send(command, table, rows)
            java.do(f"rescale {table} 5")
            assert java.ask(f"buckets {table}") == "5 epoch 1"
            strom(server, "partition", "create", table, "day=tue")
            java.do("connect")
            later = rows_of("mon", range(20, 30)) + rows_of("tue", range(20)) + rows_of("wed", range(20))
            java.send(command, table, later)
            assert java.ask(f"partitions {table}") == "mon,2;tue,5;wed,5"
            assert java.rows("log", table) == scan(server, table) == ordered(rows + later)
            assert java.ask(f"count {table}") == "70"
        everything = ordered(rows + later)
        assert java.rows("lookup", "keyed", everything) == java.rows("scan", "keyed") == everything
        assert lookup(server, "keyed", everything) == everything

        with server.client() as client:
            listed = map(wire.parse, client.call(wire.API_VERSIONS, wire.text(1, "test") + wire.text(2, "1"))[1])
        served = {",".join(str(wire.one(api, field, 0)) for field in (1, 2, 3)) for api in listed}
        assert set(java.ask("apis").split(";")) - served == set()


@pytest.mark.full
def test_java_writer_that_predates_the_rescale_never_misroutes(server):
    create(server, "t", *KEYED)
    with Java(server) as java:
        java.do("connect")
        rows = rows_of("mon", range(20))
        java.send("upsert", "t", rows)
        rescale(server, "t", 5)
        java.send("upsert", "t", rows)
        later = rows_of("tue", range(20))
        if java.ask(f"upsert t {java.text(later)}") != "ok":  # it may have hashed them before it knew the partition
            java.do("connect")
            java.send("upsert", "t", later)
        assert scan(server, "t") == lookup(server, "t", rows + later) == ordered(rows + later)


OLD_PYTHON_WRITER = """
import asyncio, sys, fluss
async def main():
    connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": sys.argv[1]}))
    table = await connection.get_table(fluss.TablePath("fluss", "t"))
    for call in (lambda: table.new_upsert().create_writer().upsert([2, "mon"]).wait(),
                 lambda: table.new_lookup().create_lookuper().lookup([1, "mon"])):
        try:
            print(await call())
        except Exception as error:
            print(repr(str(error)))
asyncio.run(main())
"""


@pytest.mark.full
def test_clients_without_a_routing_count_get_an_error(server):
    strom(
        server,
        "table",
        "create",
        "t",
        "--column",
        "k INT",
        "--column",
        "v STRING",
        "--primary-key",
        "k,v",
        "--partition-by",
        "v",
        "--buckets",
        4,
    )
    with JavaClient("0.9.1", server.port) as java:
        java.do("connect", "open t")
        assert java.write("t", 1, "mon") == "ok"
        rescale(server, "t", 2)
        assert java.write("t", 2, "mon").startswith("error")
        assert java.ask("lookup t 1 mon").startswith("error")
    python = paimon_readers.tool_output(ROOT / "tests/compat/python/interpreter")
    done = subprocess.run(
        [python, "-c", OLD_PYTHON_WRITER, f"localhost:{server.port}"], capture_output=True, text=True, timeout=60, check=True
    )
    assert ["was rescaled" in line for line in done.stdout.splitlines()] == [True, True], done.stdout
    assert scan(server, "t") == [(1, "mon")]


@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=pytest.mark.full), pytest.param(3, marks=pytest.mark.full)])
def test_union_scan_of_a_rescaled_paimon_table_equals_a_model(server, seed):
    chance, model = random.Random(seed), {}
    create(server, "t", *KEYED, properties={**LAKE, "paimon.deletion-vectors.enabled": str(seed == 3).lower()})
    for step in range(7):
        rows = [(chance.randrange(30), f"d{chance.randrange(step + 1)}", step, "x") for _ in range(40)]
        write(server, "upsert", "t", rows)
        model.update({row[:2]: row for row in rows})
        gone = chance.sample(sorted(model), 5)
        write(server, "delete", "t", [model.pop(key)[:2] for key in gone])
        rescale(server, "t", chance.randint(1, 5))
        if step != 6:
            lake.sync(server, "t")  # compacts, too
    assert len(set(bucket_counts(server, "t").values())) > 1
    assert scan(server, "t") == ordered(model.values())
    lake.sync(server, "t")
    strom(server, "partition", "drop", "t", "day=d0")
    number = next(number for number, day in model if day == "d0")
    assert sql.values(server, f"SELECT count(*) FROM t WHERE id = {number}") == [(sum(key[0] == number for key in model),)]


@pytest.mark.parametrize("remedy", ["overwrite", "old count"])
def test_a_partition_that_returns_with_another_count_is_not_mixed_with_the_lakes(server, tmp_path, remedy):
    create(server, "t", *KEYED, properties=LAKE)
    write(server, "upsert", "t", rows_of("mon", range(20)))
    lake.sync(server, "t")
    strom(server, "partition", "drop", "t", "day=mon")
    rescale(server, "t", 5)
    write(server, "upsert", "t", rows_of("mon", range(20), a=2))
    expect(failure(server, "lake", "sync", "t"), "Paimon partition has 2 buckets, but the server's has 5")
    expect(failure(server, "scan", "t"), "has 5 buckets, but 2 in the lake")
    assert scan(server, "t", "--no-lake") == ordered(rows_of("mon", range(20), a=2))
    untiered = scan(server, "t", "--no-lake", "--partition", "day=mon")
    if remedy == "overwrite":
        expect(failure(server, "lake", "sync", "t"), "--no-lake, and replace the partition with INSERT OVERWRITE")
        exported = tmp_path / "mon.csv"
        exported.write_text(strom(server, "scan", "t", "--no-lake", "--partition", "day=mon", "--output", "csv"))
        sql.values(server, "--write", f"INSERT OVERWRITE t PARTITION (day = 'mon') SELECT id, a, b FROM '{exported}'")
    else:
        rescale(server, "t", 2)
        strom(server, "partition", "drop", "t", "day=mon")
        write(server, "upsert", "t", untiered)
    lake.sync(server, "t")
    assert scan(server, "t") == untiered


@pytest.mark.full
@pytest.mark.parametrize("kind", ["paimon-keyed", "paimon-log", "iceberg-log"])
def test_other_engines_read_a_rescaled_lake_table(make_server, tmp_path, kind):
    lake_format, keyed = kind.split("-")[0], kind.endswith("keyed")
    server = make_server(lake.lake_options(lake_format, tmp_path / "warehouse")).start()
    create(server, "t", *(KEYED if keyed else ("--bucket-by", "id") if lake_format == "paimon" else ()), properties=LAKE)
    rows = grow_and_shrink(server, "t", "upsert" if keyed else "append")
    for _ in range(6 if keyed else 1):  # enough rounds for a compaction
        if keyed:
            write(server, "upsert", "t", rows)
        lake.sync(server, "t")
    assert scan(server, "t") == ordered(rows)
    location = lake.table_location(lake_format, tmp_path / "warehouse", "t")
    with (paimon_readers if lake_format == "paimon" else iceberg_readers).Reader("java") as reader:
        assert len(reader.read(location)) == 60
        for number in range(20):  # Paimon prunes by the bucket count of each file
            assert len(reader.read(location, ["id", "eq", number])) == 3


def test_remote_log_of_a_rescaled_table(make_server, tmp_path):
    server = make_server({**TIERING, "remote.data.dir": tmp_path / "remote", "log.segment.file-size": "1kb"}).start()
    create(server, "t", "--bucket-by", "id", properties=ONE_LOCAL)
    rows = grow_and_shrink(server, "t", "append")
    for _ in range(3):
        write(server, "append", "t", rows)
    poll(lambda: len({path.parent.parent for path in remote_files(tmp_path / "remote", "log")}) == 10, "a bucket is not tiered")
    assert scan(server, "t") == ordered(rows * 4)


@pytest.mark.full
def test_counts_survive_failover_and_rebalance(make_cluster):
    cluster = make_cluster()
    create(cluster, "t", *KEYED, properties={"table.replication.factor": "2"})
    rows = grow_and_shrink(cluster, "t", "upsert")
    for name in ("coordinator", "tablet-0"):
        cluster.kill(name)
        cluster.revive(name)
        cluster.wait_until_in_sync()
    strom(cluster, "cluster", "rebalance")
    rows += rows_of("thu", range(20))
    write(cluster, "upsert", "t", rows)
    assert bucket_counts(cluster, "t") == {"mon": 2, "tue": 5, "wed": 3, "thu": 3}
    assert scan(cluster, "t") == lookup(cluster, "t", rows) == ordered(rows)


@pytest.mark.full
def test_the_count_changes_only_after_every_leader_refuses_old_clients(make_cluster):
    cluster = make_cluster({SESSION_TIMEOUT: "40s"}, servers=2)
    create(cluster, "t", *KEYED)
    write(cluster, "upsert", "t", rows_of("mon", range(20)))
    cluster.pause("tablet-1")
    with cluster.client(timeout=60) as client:
        body = wire.blob(1, wire.path("fluss.t")) + wire.number(2, False) + wire.blob(8, wire.number(1, 4))
        expect(error_of(lambda: client.call(wire.ALTER_TABLE, body, 1)).message, "to confirm a change of table fluss.t")
        assert json.loads(wire.one(client.call(wire.GET_TABLE_INFO, wire.blob(1, wire.path("fluss.t"))), 3))["bucket_count"] == 2
        cluster.resume("tablet-1")
        client.call(wire.ALTER_TABLE, body, 1)
        client.create_partition("fluss.t", "day", "tue")
        assert set(partition_ids(client, "t")) == {"mon", "tue"}
    assert bucket_counts(cluster, "t") == {"mon": 2, "tue": 4}
