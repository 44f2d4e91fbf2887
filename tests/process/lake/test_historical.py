"""Historical partitions: writes and lookups for partitions that have expired and live on in a Paimon table."""

import json
import os
import pathlib
import random
import signal

import pytest

import cli
import lake
import paimon_readers
import sql
import wire
from cli import failure, strom
from harness import error_of, expect
from partitioned import (
    COLUMNS,
    KEYED,
    LAKE,
    Java,
    alter,
    await_dropped,
    create,
    days_ago,
    lookup,
    ordered,
    partition_ids,
    rows_of,
    scan,
    write,
)
from rows import Gone, Table
from stores import STORE

HISTORICAL, RETENTION = "table.datalake.historical-partition.enabled", "table.auto-partition.num-retention"
AUTOMATIC = {
    "table.auto-partition.enabled": "true",
    "table.auto-partition.time-zone": "UTC",
    "table.auto-partition.num-precreate": "0",
    RETENTION: "30",
}
OPTIONS = {**LAKE, **AUTOMATIC, HISTORICAL: "true"}
QUICK = {"auto-partition.check.interval": "20ms"}
OLD, OLDER, NEVER, TODAY = days_ago(10), days_ago(11), days_ago(40), days_ago(0)
THROTTLED = 73


@pytest.fixture
def server(make_server):
    return make_server(QUICK).start()


def expire(target, table, *days):
    lake.sync(target, table)
    alter(target, table, RETENTION, 3)
    await_dropped(target, table, *days)


def create_expired(target, command="upsert", properties=None):
    """The table t, whose partitions OLD and OLDER have ten rows each and are only in the lake."""
    create(target, "t", *(KEYED if command == "upsert" else ()), properties={**OPTIONS, **(properties or {})})
    rows = rows_of(OLD, range(10)) + rows_of(OLDER, range(10), b="older")
    write(target, command, "t", rows)
    expire(target, "t", OLD, OLDER)
    return rows


def lookup_processes(server):
    children = (
        pid for path in pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/children") for pid in path.read_text().split()
    )
    return [int(pid) for pid in children if b"historical-lookup" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()]


ENGINES = {
    "last-row": ((), {}),
    "aggregation": (
        ("--aggregate", "a=sum", "--aggregate", "b=listagg"),
        {"table.merge-engine": "aggregation", "table.delete.behavior": "allow"},
    ),
    "deletion-vectors": ((), {"paimon.deletion-vectors.enabled": "true"}),
    "first-row": ((), {"table.merge-engine": "first_row"}),
    "versioned": ((), {"table.merge-engine": "versioned", "table.merge-engine.versioned.ver-column": "a"}),
    "results-only": ((), {"table.changelog.image": "wal", "table.log.format": "COMPACTED"}),
}


@pytest.mark.parametrize(
    "engine", [name if name == "aggregation" else pytest.param(name, marks=pytest.mark.full) for name in ENGINES]
)
def test_expired_partitions_behave_like_live_ones(server, engine):
    """The same random writes go to a table whose partitions have expired and to one whose partitions stay."""
    chance, (arguments, properties) = random.Random(engine), ENGINES[engine]
    create(server, "t", *KEYED, *arguments, properties={**OPTIONS, **properties})
    create(server, "model", *KEYED, *arguments, properties=properties)
    keys = [(number, day) for number in range(8) for day in (OLD, OLDER, NEVER, TODAY)]

    def change(among):
        rows = [(*chance.choice(among), chance.randrange(9), chance.choice("xyz")) for _ in range(12)]
        partial, gone = [(*key, chance.randrange(9)) for key in chance.sample(among, 4)], chance.sample(among, 4)
        for table in ("t", "model"):
            write(server, "upsert", table, rows)
            if engine not in ("first-row", "versioned"):  # they take neither partial updates nor deletes
                text = "".join(f"{number},{day},{a}\n" for number, day, a in partial)
                strom(server, "upsert", table, "--format", "csv", "--columns", "id,day,a", stdin="id,day,a\n" + text)
                write(server, "delete", table, gone)

    change([key for key in keys if key[1] != NEVER])
    expire(server, "t", OLD, OLDER)
    for fault in ("none", "sync", "kill", "sync", "none"):
        change(keys)
        if fault == "sync":
            lake.sync(server, "t")
        if fault == "kill":
            server.kill()
            server.start()
        assert lookup(server, "t", keys) == scan(server, "t") == scan(server, "model")
    assert scan(server, "t", "--partition", f"day={OLD}") == scan(server, "model", "--partition", f"day={OLD}")
    for condition in (f"id IN (1, 2, 3) AND day = '{OLD}'", f"id IN (1, 2, 3) AND day = '{TODAY}'", "a > 4"):
        found, expected = (
            sql.values(server, f"SELECT b FROM {table} WHERE {condition} ORDER BY id, day") for table in ("t", "model")
        )
        assert found == expected


def test_a_query_by_key_sees_the_changes_that_are_not_tiered(server):
    create_expired(server)
    write(server, "upsert", "t", [(1, OLD, 5, "late")])
    write(server, "delete", "t", [(2, OLD)])
    found = sql.values(server, f"SELECT b FROM t WHERE id IN (1, 2, 3) AND day = '{OLD}' ORDER BY id")
    assert found == [("late",), ("x",)]


def test_a_query_by_key_finds_the_lakes_rows_of_a_recreated_partition(server):
    create_expired(server, properties={HISTORICAL: "false"})
    missing = cli.run(server, "lookup", "t", f"2,{OLD}")
    assert missing.returncode == 0
    expect(missing.stderr, f"partition {OLD} does not exist on the servers; `strom sql`")
    alter(server, "t", RETENTION, 30)
    write(server, "upsert", "t", [(1, OLD, 5, "new"), (1, TODAY, 5, "today")])
    assert cli.run(server, "lookup", "t", f"2,{OLD}").stderr == f"key 2,{OLD} not found\n"
    for _ in range(2):
        for key in ("id", "id + 0"):
            query = f"SELECT b FROM t WHERE {key} IN (1, 2) AND day IN ('{OLD}', '{TODAY}') ORDER BY b"
            assert sql.values(server, query) == [("new",), ("today",), ("x",)]
        lake.sync(server, "t")


def test_late_appends_reach_their_lake_partitions(server):
    rows = create_expired(server, "append")
    late = [row for days in range(5, 25) for row in rows_of(days_ago(days), [100])] + rows_of(TODAY, [1])
    write(server, "append", "t", late)
    for _ in range(2):
        assert scan(server, "t") == ordered(rows + late)
        assert scan(server, "t", "--partition", f"day={OLD}", "--columns", "id") == ordered((n,) for n in [*range(10), 100])
        lake.sync(server, "t")
    assert strom(server, "partition", "list", "t").split() == [f"day={TODAY}"]


@pytest.mark.full
def test_java_client_writes_and_looks_up_expired_partitions(server):
    rows = {row[:2]: row for row in create_expired(server)}
    create(server, "log", properties={**OPTIONS, RETENTION: "3"})
    keys = [*rows, (1, NEVER), (99, OLD)]
    with Java(server) as java:
        java.do("connect")
        assert (java.ask("partitions t"), java.ask("all-partitions t")) == ("", "__historical__,2")
        assert java.rows("lookup", "t", keys) == ordered(rows.values())
        written = [(1, OLD, 5, "new"), (1, OLDER, 6, "new"), (1, NEVER, 7, "new")]
        java.send("upsert", "t", written)
        java.send("update-a", "t", [(2, OLDER, 8, None)])
        java.send("delete", "t", [(3, OLD, None, None), (99, OLD, None, None)])
        rows.update({row[:2]: row for row in [*written, (2, OLDER, 8, "older")]})
        del rows[3, OLD]
        appended = rows_of(OLD, range(5)) + rows_of(OLDER, range(5))
        java.send("append", "log", appended)
        for _ in range(2):
            assert java.rows("lookup", "t", keys) == scan(server, "t") == ordered(rows.values())
            assert scan(server, "log") == ordered(appended)
            lake.sync(server, "t")
            lake.sync(server, "log")
        assert java.ask("lake-offsets log") == "10"


@pytest.mark.full
def test_paimon_reads_the_changes_in_their_original_partitions(make_server, tmp_path):
    server = make_server({**QUICK, **lake.lake_options("paimon", tmp_path / "warehouse")}).start()
    rows = create_expired(server)
    write(server, "upsert", "t", [(0, OLD, 5, "new"), (1, NEVER, 7, "new")])
    write(server, "delete", "t", [(9, OLDER)])
    lake.sync(server, "t")
    location = lake.table_location("paimon", tmp_path / "warehouse", "t")
    assert {path.name for path in pathlib.Path(location).glob("day=*")} == {f"day={day}" for day in (OLD, OLDER, NEVER)}
    with paimon_readers.Reader("java") as reader:
        found = ordered(tuple(row[name] for name in ("id", "day", "a", "b")) for row in reader.read(location))
    assert found == ordered([(0, OLD, 5, "new"), (1, NEVER, 7, "new"), *rows[1:-1]])


def test_lake_rows_keep_every_type_and_follow_added_columns(server):
    columns = [
        "id STRING",
        "day DATE",
        "n DECIMAL(20, 3)",
        "t TIMESTAMP(6)",
        "z TIMESTAMP_LTZ(3)",
        "c TIME(3)",
        "f FLOAT",
        "l ARRAY<STRING>",
        "m MAP<STRING, INT>",
        "r ROW<x BYTES, y BOOLEAN>",
    ]
    create(server, "t", *KEYED, columns=columns, properties={**OPTIONS, "table.auto-partition.time-format": "yyyy-MM-dd"})
    day = f"{OLD[:4]}-{OLD[4:6]}-{OLD[6:]}"
    row = {
        "id": " é",
        "day": day,
        "n": "-12345678901234567.891",
        "t": "1969-12-31 23:59:59.999999",
        "z": "2024-02-29 12:00:00.001Z",
        "c": "23:59:59.999",
        "f": -0.5,
        "l": ["", None, " x "],
        "m": {"k": None},
        "r": {"x": "00ff", "y": True},
    }
    cli.write(server, "upsert", "t", [row, {"id": "nulls", "day": day}])

    def found():
        return [
            json.loads(line)
            for line in strom(server, "lookup", "t", f'" é",{day}', f"nulls,{day}", "--output", "json").splitlines()
        ]

    live = found()
    expire(server, "t", day)
    assert len(live) == 2 and found() == live
    strom(server, "table", "alter", "t", "--add-column", "note STRING")
    strom(server, "upsert", "t", "--format", "csv", "--columns", "id,day,note", stdin=f'id,day,note\n" é",{day},late\n')
    assert found() == [{**live[0], "note": "late"}, {**live[1], "note": None}]


def test_rows_of_the_lake_and_of_the_log_follow_column_changes(server):
    create_expired(server, properties={"strom.schema.layout-changes": "true"})
    write(server, "upsert", "t", [(0, OLD, 7, "late")])
    for change in (("--drop-column", "b"), ("--modify-column", "a BIGINT"), ("--rename-column", "a=total")):
        strom(server, "table", "alter", "t", *change)
    cli.write(server, "upsert", "t", [{"id": 2, "day": OLD, "total": 1 << 40}])
    expected = ordered([(0, OLD, 7), (1, OLD, 1), (2, OLD, 1 << 40)])
    for _ in range(2):
        assert lookup(server, "t", expected) == expected
        assert [row for row in scan(server, "t", "--partition", f"day={OLD}") if row[0] < 3] == expected
        lake.sync(server, "t")


def test_tables_that_cannot_have_a_historical_partition_are_refused(server):
    def refusal(*arguments, columns=COLUMNS, partition_by="day", **changes):
        words = [word for column in columns for word in ("--column", column)]
        words += [word for key, value in {**OPTIONS, **changes}.items() for word in ("--set", f"{key}={value}")]
        return failure(server, "table", "create", "bad", *words, "--partition-by", partition_by, *arguments)

    expect(refusal(**{"table.datalake.enabled": "false"}), "requires table.datalake.enabled=true")
    expect(refusal(**{"table.datalake.format": "iceberg"}), "requires table.datalake.format=paimon")
    expect(refusal(**{"table.auto-partition.enabled": "false"}), "requires table.auto-partition.enabled=true")
    expect(refusal(partition_by="day,b", **{"table.auto-partition.key": "day"}), "exactly one partition key")
    expect(refusal(*KEYED, "--auto-increment", "a"), "auto-increment")
    expect(refusal(*KEYED, **{"table.kv.ttl": "1d"}), "without table.kv.ttl")
    create(server, "t", *KEYED, properties=OPTIONS)
    expect(failure(server, "table", "alter", "t", "--buckets", 3), "historical partition must have the bucket count")
    expect(failure(server, "table", "alter", "t", "--set", f"{RETENTION}=31"), "cannot retain more partitions")
    expect(failure(server, "partition", "drop", "t", "day=__historical__"), "is in use")
    create(server, "rescaled", *KEYED, properties={**LAKE, **AUTOMATIC})
    strom(server, "table", "alter", "rescaled", "--buckets", 3)
    expect(failure(server, "table", "alter", "rescaled", "--set", f"{HISTORICAL}=true"), "was rescaled")


def test_the_partition_outlives_the_option_until_the_lake_has_its_rows(server):
    rows = create_expired(server)
    write(server, "upsert", "t", rows_of(OLD, [77]))
    alter(server, "t", HISTORICAL, "false")
    server.wait_for(lambda: "until the lake has its rows partition=fluss.t(p=__historical__)" in server.text(), "did not keep it")
    expect(failure(server, "table", "alter", "t", "--set", "table.datalake.enabled=false"), "cannot disable the lake")
    for change in ("--set=table.datalake.enabled=false", f"--set={RETENTION}=30", "--buckets=3"):
        expect(failure(server, "table", "alter", "t", change), "Run `strom lake sync fluss.t` and wait")
    assert lookup(server, "t", rows) == []
    assert scan(server, "t") == ordered(rows + rows_of(OLD, [77]))
    lake.sync(server, "t")
    await_dropped(server, "t", "__historical__")
    alter(server, "t", HISTORICAL, "true")
    assert lookup(server, "t", [(77, OLD)]) == rows_of(OLD, [77])


class RawTable(Table):
    """Its bucket key is a part of its primary key, so its keys are COMPACTED."""

    def __init__(self, client, buckets=1):
        columns = {"k": "INTEGER", "n": "INTEGER", "day": "STRING", "v": "STRING"}
        super().__init__(
            client,
            "fluss.raw",
            columns,
            ["k", "n", "day"],
            buckets=buckets,
            partition_keys=["day"],
            bucket_key=["k"],
            properties={**OPTIONS, RETENTION: "3"},
        )
        self.historical = partition_ids(client, "raw")["__historical__"]
        self.wait(buckets, self.historical)

    def place(self, original, number=0):
        return wire.number(1, self.historical) + wire.number(2, number) + (wire.text(4, original) if original else b"")

    def put_into(self, original, rows, writer=-1, sequence=-1, number=0):
        bucket = self.place(original, number) + wire.blob(3, self.batch(rows, writer, sequence))
        body = wire.number(1, -1) + wire.number(2, self.id) + wire.number(3, 10_000) + wire.blob(5, bucket)
        answer = wire.bucket_answer(wire.one(self.client.call(wire.PUT_KV, body, 3), 1), error=3)
        assert wire.one(answer, 7).decode() == original

    def find(self, original, key):
        body = wire.number(1, self.id) + wire.blob(2, self.place(original) + wire.blob(3, self.key(key)))
        return self.found(self.client.call(wire.LOOKUP, body, 1))[0]


def test_invalid_and_repeated_writes_change_nothing(server):
    with server.client() as client:
        table = RawTable(client)
        writer = client.init_writer("fluss.raw")
        for sequence, rows in [(0, [(1, 1, OLD, "first")]), (1, [Gone(1, 1)]), (0, [(1, 1, OLD, "first")])]:
            table.put_into(OLD, rows, writer, sequence)
        assert table.find(OLD, (1, 1)) is None
        for original, row, reason in [
            (None, (1, 1, OLD, "x"), "must name its original partition"),
            (OLD, (1, 1, OLDER, "x"), f"belongs to partition {OLDER}"),
            (TODAY, (1, 1, TODAY, "x"), "not a time past its retention"),
            ("20200230", (1, 1, "20200230", "x"), "not a time past its retention"),
            ("../x", (1, 1, "../x", "x"), "not a time past its retention"),
        ]:
            expect(error_of(lambda original=original, row=row: table.put_into(original, [row])).message, reason)
        bucket = table.place(OLD) + wire.blob(3, wire.indexed_batch([(1, OLD)]))
        body = wire.number(1, -1) + wire.number(2, table.id) + wire.number(3, 10_000) + wire.blob(4, bucket)
        expect(error_of(lambda: wire.base_offset(client.call(wire.PRODUCE_LOG, body, 1))).message, "use upserts")
        assert [change[1:] for change in table.changelog(0, table.historical)] == [
            (1, (1, 1, OLD, "first")),
            (4, (1, 1, OLD, "first")),
        ]
        client.create_partition("fluss.raw", "day", TODAY)
        expect(error_of(lambda: table.find(TODAY, (1, 1))).message, "exists, but the request is for the lake")


def test_appended_rows_must_belong_to_the_named_partition(server):
    """A batch of each log format that the client has sent to its own partition is refused for another."""

    def refusal(name, records, original):
        bucket = wire.number(1, partition_ids(client, name)["__historical__"]) + wire.number(2, 0)
        bucket += wire.blob(3, records) + wire.text(4, original)
        body = wire.number(1, -1) + wire.number(2, client.table_id(f"fluss.{name}")) + wire.number(3, 10_000)
        return error_of(lambda: wire.base_offset(client.call(wire.PRODUCE_LOG, body + wire.blob(4, bucket), 1))).message

    with server.client() as client:
        for name in ("arrow", "indexed", "compacted"):
            properties = {**OPTIONS, RETENTION: "3", "table.log.format": name.upper()}
            client.create_table(f"fluss.{name}", partition_keys=["b"], properties=properties)
            cli.write(server, "append", name, [{"a": 1, "b": OLD}])
            records = client.fetch(client.table_id(f"fluss.{name}"), 0, partition=partition_ids(client, name)["__historical__"])
            expect(refusal(name, records, OLDER), f"belongs to partition {OLD}, but the request names {OLDER}")
        for value, reason in [(None, "null partition value"), ("../x", "belongs to partition ../x")]:
            expect(refusal("indexed", wire.indexed_batch([(2, OLD), (3, value)]), OLD), reason)
    assert cli.scan(server, "indexed") == [{"a": 1, "b": OLD}]


def test_misrouted_keys_are_rejected_if_the_table_says_so(server):
    with server.client() as client:
        table = RawTable(client, buckets=2)
        alter(server, "raw", "table.kv.reject-misrouted-keys", "true")
        row = (1, 1, OLD, "x")
        cli.write(server, "upsert", "raw", [dict(zip(("k", "n", "day", "v"), row, strict=True))])
        [other] = [number for number in range(2) if not table.changelog(number, table.historical)]
        expect(error_of(lambda: table.put_into(OLD, [row], number=other)).message, "misrouted key")
        assert not table.changelog(other, table.historical)


def test_writes_are_throttled_until_the_lake_has_the_changes(make_server):
    server = make_server({"strom.lake.historical-memory": "1kb"}).start()
    with server.client() as client:
        table = RawTable(client)
        table.put_into(OLD, [(1, 1, OLD, "x" * 2000)])
        error = error_of(lambda: table.put_into(OLD, [(2, 2, OLD, "y")]))
        assert error.code == THROTTLED and "strom.lake.historical-memory" in error.message
        lake.sync(server, "raw")
        table.put_into(OLD, [(2, 2, OLD, "y")])
        assert table.find(OLD, (1, 1)) == (1, 1, OLD, "x" * 2000)


def test_a_failing_lake_gives_errors_and_never_a_missing_row(make_server, tmp_path):
    options = {**lake.lake_options("paimon", tmp_path / "warehouse"), "strom.lake.lookup.processes": 1}
    server = make_server(options).start()
    row = (1, 1, OLD, "x")
    with server.client(timeout=30) as client:
        table = RawTable(client)
        table.put_into(OLD, [row])
        lake.sync(server, "raw")
        [first] = lookup_processes(server)
        os.kill(first, signal.SIGKILL)
        assert table.find(OLD, (1, 1)) == row

        location = pathlib.Path(lake.table_location("paimon", tmp_path / "warehouse", "raw"))
        (location / "snapshot").rename(tmp_path / "snapshot")
        os.kill(lookup_processes(server)[0], signal.SIGKILL)
        expect(error_of(lambda: table.find(OLD, (1, 1))).message, "lacks the registered snapshot")
        expect(error_of(lambda: table.put_into(OLD, [Gone(1, 1)])).message, "lacks the registered snapshot")
        (tmp_path / "snapshot").rename(location / "snapshot")
        assert table.find(OLD, (1, 1)) == row

        [hung] = lookup_processes(server)
        os.kill(hung, signal.SIGSTOP)
        client.send(wire.LOOKUP, wire.number(1, table.id) + wire.blob(2, table.place(OLD) + wire.blob(3, table.key((1, 1)))), 1)
        assert client.tables("fluss") == ["raw"]  # overtakes the lookup
        server.stop()
        assert not pathlib.Path(f"/proc/{hung}").exists()


@pytest.mark.full
def test_a_lookup_process_that_hangs_is_replaced(make_server):
    server = make_server({"strom.lake.lookup.timeout": "3s"}).start()
    with server.client() as client:
        table = RawTable(client)
        assert table.find(OLD, (1, 1)) is None
        os.kill(lookup_processes(server)[0], signal.SIGSTOP)
        error = error_of(lambda: table.find(OLD, (1, 1)))
        assert error.code == THROTTLED and "strom.lake.lookup.timeout" in error.message
        assert table.find(OLD, (1, 1)) is None


@pytest.mark.full
def test_a_new_leader_knows_the_changes_that_are_not_tiered(make_cluster, tmp_path):
    cluster = make_cluster({**QUICK, **lake.lake_options("paimon", tmp_path / "warehouse"), "strom.lake.tiering": "builtin"})
    rows = create_expired(cluster, properties={"table.replication.factor": "3"})
    for number, name in enumerate(cluster.tablet_servers()):
        write(cluster, "delete", "t", [rows.pop(0)[:2]])
        rows[-1 - number] = (*rows[-1 - number][:2], 50, "changed")
        write(cluster, "upsert", "t", [rows[-1 - number]])
        cluster.kill(name)
        assert lookup(cluster, "t", [(n, day) for n in range(10) for day in (OLD, OLDER)]) == ordered(rows)
        cluster.revive(name)
        cluster.wait_until_in_sync()
    lake.sync(cluster, "t")
    assert scan(cluster, "t") == ordered(rows)


@pytest.mark.full
def test_expired_partitions_are_read_while_the_metadata_store_is_away(make_cluster, tmp_path):
    options = {**QUICK, **lake.lake_options("paimon", tmp_path / "warehouse"), "strom.lake.tiering": "builtin"}
    cluster = make_cluster({**options, "strom.shards": "1"}, servers=1)  # That shard has reserved writer IDs by then.
    rows = create_expired(cluster)
    wanted = [(n, day) for n in range(50) for day in (OLD, OLDER)]
    assert lookup(cluster, "t", wanted) == ordered(rows)
    tiered = rows_of(OLD, [30])
    write(cluster, "upsert", "t", tiered)
    lake.sync(cluster, "t")
    rows += tiered
    cluster.kill(STORE)
    assert lookup(cluster, "t", wanted) == ordered(rows)
    late = rows_of(OLD, [20])
    write(cluster, "upsert", "t", late)
    assert lookup(cluster, "t", wanted) == ordered(rows + late)
