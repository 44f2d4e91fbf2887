"""Column changes: what is refused, what Strom's own readers return, and what the server sends to other clients."""

import concurrent.futures
import json
import struct
import subprocess

import pytest

import wire
from cli import failure, scan, strom, write
from evolution import CHANGES, COLUMNS, FORMATS, OPT_IN, TIERED, create, create_numbers, expected, fill, project, row
from fake_lake import FakeLake
from harness import error_of, find, poll
from http_api import ANY_PORT, Api
from server import BINARY
from stores import SESSION_TIMEOUT
from tiering import download, manifest, manifest_path, wait_until_tiered

INVALID_PROJECTION = 34
ACQUIRE_LEASE, DROP_LEASE = 1056, 1058


def alter(target, table, *arguments):
    strom(target, "table", "alter", table, *arguments)


def schema_ids(batches):
    assert all(wire.crc32c(batch.checked) == batch.crc for batch in batches)
    return {struct.unpack_from("<h", batch.checked)[0] for batch in batches}


def stored_schema(server, table):
    with server.client() as client:
        return json.loads(wire.one(client.call(wire.GET_TABLE_SCHEMA, wire.blob(1, wire.path(f"fluss.{table}"))), 2))


@pytest.mark.parametrize("log_format", FORMATS)
def test_a_sequence_of_changes_survives_a_crash(make_server, log_format):
    server = make_server(ANY_PORT).start()
    create_numbers(server, "t", log_format)
    write(server, "append", "t", [{"id": 1, "a": 10, "b": 20, "c": 30}])
    alter(server, "t", "--drop-column", "a", "--rename-column", "b=x", "--modify-column", "c BIGINT FIRST")
    write(server, "append", "t", [{"id": 2, "x": 21, "c": 1 << 40}])
    alter(server, "t", "--add-column", "a INT AFTER c", "--modify-column", "x COMMENT 'was b'")
    write(server, "append", "t", [{"id": 3, "a": 12, "x": 22}])
    server.kill()
    server.start()
    rows = [(30, None, 1, 20), (1 << 40, None, 2, 21), (None, 12, 3, 22)]
    assert [tuple(values.values()) for values in scan(server, "t")] == rows
    assert scan(server, "t", "--columns", "a") == [{"a": None}, {"a": None}, {"a": 12}]
    assert scan(server, "t", "--columns", "x,c", "--where", "c < 100") == [{"x": 20, "c": 30}]
    page = Api(server).get("tables/fluss/t/rows")
    assert [found["values"] for found in page["rows"]] == [[v if v is None else str(v) for v in values] for values in rows]
    columns = stored_schema(server, "t")["columns"]
    assert [(column["name"], column["id"]) for column in columns] == [("c", 3), ("a", 4), ("id", 0), ("x", 2)]
    assert columns[3]["comment"] == "was b"


def test_unsafe_changes_are_refused_with_the_reason(server):
    columns = ["p STRING", "k INT", "n INT", "v INT", "i INT", "d DECIMAL(9, 2)", "r ROW<x INT>"]
    keys = ["--primary-key", "p,k", "--partition-by", "p", "--auto-increment", "n"]
    create(server, "keyed", columns, *keys, *OPT_IN)
    versioned = ["--set", "table.merge-engine=versioned", "--set", "table.merge-engine.versioned.ver-column=v"]
    create(server, "versioned", ["k INT", "v INT"], "--primary-key", "k", *versioned, *OPT_IN)
    summed = ["--set", "table.merge-engine=aggregation", "--aggregate", "v=sum"]
    create(server, "summed", ["k INT", "v INT"], "--primary-key", "k", *summed, *OPT_IN)
    expiring = ["--set", "table.kv.ttl=1d", "--set", "table.kv.ttl.time-column=at"]
    create(server, "expiring", ["k INT", "at BIGINT"], "--primary-key", "k", *expiring, *OPT_IN)
    named = ["--set", "table.statistics.columns=s", "--set", "schema.watermark.0.rowtime=w"]
    create(server, "log", ["k INT", "s INT", "w TIMESTAMP(3)", "v INT NOT NULL"], "--bucket-by", "k", *named)
    create(server, "single", ["v INT"], *OPT_IN)
    for table, reason, *changes in [
        ("keyed", "cannot change from INT to SMALLINT", "--modify-column=i SMALLINT"),
        ("keyed", "cannot change from INT to DOUBLE", "--modify-column=i DOUBLE"),
        ("keyed", "cannot change from DECIMAL(9, 2) to DECIMAL(12, 3)", "--modify-column=d DECIMAL(12, 3)"),
        ("keyed", "cannot become NOT NULL", "--modify-column=i INT NOT NULL"),
        ("keyed", "inside nested types", "--modify-column=r ROW<x BIGINT>"),
        ("keyed", "named twice", "--drop-column=i", "--add-column=i INT"),
        ("keyed", "named twice", "--rename-column=i=j", "--modify-column=j BIGINT"),
        ("keyed", "already exists", "--rename-column=i=v"),
        ("keyed", "is reserved", "--rename-column=i=__offset"),
        ("keyed", "'z' not found", "--modify-column=i AFTER z"),
        ("keyed", "after itself", "--modify-column=i AFTER i"),
        ("keyed", "primary key", "--modify-column=k BIGINT"),
        ("keyed", "primary key", "--modify-column=k FIRST"),
        ("keyed", "partition key", "--rename-column=p=q"),
        ("keyed", "auto-increment", "--drop-column=n"),
        ("keyed", "expected OLD=NEW", "--rename-column=i"),
        ("keyed", "--modify-column: expected a type", "--modify-column=i"),
        ("keyed", "at the end of 'i'", "--modify-column=i"),
        ("log", "must be true or false, found 'yes'", "--set=strom.schema.layout-changes=yes"),
        ("versioned", "version column", "--modify-column=v BIGINT"),
        ("summed", "is aggregated", "--modify-column=v BIGINT"),
        ("expiring", "row TTL", "--drop-column=at"),
        ("log", "bucket key", "--rename-column=k=j"),
        ("log", "table.statistics.columns", "--rename-column=s=t"),
        ("log", "schema.watermark.0.rowtime", "--rename-column=w=t"),
        ("log", "strom.schema.layout-changes", "--drop-column=v"),
        ("log", "strom.schema.layout-changes", "--modify-column=v INT"),
        ("log", "strom.schema.layout-changes", "--modify-column=v BIGINT NOT NULL"),
        ("log", "strom.schema.layout-changes", "--add-column=x INT FIRST"),
        ("single", "last column", "--drop-column=v"),
    ]:
        assert reason in failure(server, "table", "alter", table, *changes), changes
    with server.client() as client:
        assert {client.columns(f"fluss.{table}")[0] for table in client.tables("fluss")} == {1}
    alter(server, "keyed", "--modify-column", "k INT COMMENT 'key'", "--modify-column", "r ROW<x INT> COMMENT 'nested'")
    alter(server, "log", "--drop-column", "v", *OPT_IN)


def test_renames_and_drops_take_quoted_names(server):
    create(server, "t", ["a INT", "b INT", "c INT", "`d=1` INT"], *OPT_IN)
    alter(server, "t", "--rename-column", "b= b2", "--rename-column", "c=`c 2`", "--rename-column", "`d=1` = d")
    assert [column["name"] for column in stored_schema(server, "t")["columns"]] == ["a", "b2", "c 2", "d"]
    alter(server, "t", "--drop-column", "`c 2`", "--drop-column", " d")
    assert [column["name"] for column in stored_schema(server, "t")["columns"]] == ["a", "b2"]


def test_the_flink_tiering_job_allows_only_added_columns(make_server, tmp_path):
    server = make_server({**FakeLake(tmp_path).options, "strom.lake.tiering": "external"}).start()
    create_numbers(server, "t", "ARROW", "--set", "table.datalake.enabled=true")
    for name, change in CHANGES.items():
        if name != "add":
            assert "strom.lake.tiering=external" in failure(server, "table", "alter", "t", *change.arguments)
    alter(server, "t", *CHANGES["add"].arguments)


def test_a_snapshot_lease_blocks_widening(make_server):
    server = make_server({"kv.snapshot.interval": "100ms"}).start()
    create_numbers(server, "t", "ARROW", "--primary-key", "id")
    write(server, "upsert", "t", [row(1, COLUMNS)])
    with server.client() as client:
        snapshots = wire.number(1, client.table_id("fluss.t")) + wire.blob(2, wire.number(2, 0) + wire.number(3, 0))
        lease = wire.text(1, "reader") + wire.number(2, 600_000) + wire.blob(3, snapshots)
        poll(lambda: not client.call(ACQUIRE_LEASE, lease), "there is no snapshot to lease")
        assert "lease 'reader'" in failure(server, "table", "alter", "t", *CHANGES["widen"].arguments)
        alter(server, "t", *CHANGES["drop"].arguments)
        client.call(DROP_LEASE, wire.text(1, "reader"))
    alter(server, "t", *CHANGES["widen"].arguments)


def test_only_a_layout_change_ends_older_connections(server):
    with server.client() as old:
        table, other = old.new_table("fluss.t"), old.new_table("fluss.other")
        old.produce(table, wire.indexed_batch([(1, "x")]))
        alter(server, "t", "--rename-column", "a=z", "--add-column", "c INT", *OPT_IN)
        assert schema_ids(old.read(table)) == {2}
        waiting = old.send(wire.FETCH_LOG, wire.fetch_body(table, 1, wait_ms=8000))
        alter(server, "t", "--drop-column", "b")
        with server.client() as new:
            new.produce(table, wire.indexed_batch([(2, "an older writer")]))
            assert schema_ids(new.read(table)) == {3}
        response = old.receive()
        assert response[1] == waiting
        assert error_of(lambda: wire.fetched(wire.answer(response))).code == INVALID_PROJECTION
        assert "open a new connection" in error_of(lambda: old.fetch(table, 0)).message
        assert old.fetch(other, 0) == b""
    assert scan(server, "t") == [{"z": 1, "c": None}, {"z": 2, "c": None}]


def test_converted_batches_keep_the_size_limit_of_a_fetch(server):
    with server.client() as client:
        table = client.new_table("fluss.t")
        for number in range(20):
            client.produce(table, wire.indexed_batch([(number, "x")] * 500))
        alter(server, "t", *(f"--add-column=c{i} STRING" for i in range(20)))
        assert len(client.fetch(table, 0, max_bytes=100_000)) in range(50_000, 100_000)
        assert [batch.base for batch in wire.batches_of(client.fetch(table, 750, max_bytes=1))] == [500]
        assert [batch.base for batch in client.read(table)] == list(range(0, 10_000, 500))


def test_a_running_scan_keeps_its_schema_or_fails(server):
    create_numbers(server, "t")
    command = [BINARY, "scan", "t", "--follow", "--columns", "a,b", "--output", "json", "--server", f"localhost:{server.port}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as follower:
        try:
            write(server, "append", "t", [row(0, COLUMNS)])
            assert json.loads(follower.stdout.readline()) == {"a": 1000, "b": 2000}
            alter(server, "t", "--drop-column", "a", "--modify-column", "c INT NOT NULL FIRST")
            write(server, "append", "t", [row(1, ["id", "b", "c"])])
            assert json.loads(follower.stdout.readline()) == {"a": None, "b": 2001}
            alter(server, "t", "--modify-column", "b BIGINT")
            write(server, "append", "t", [row(2, ["id", "b", "c"])])
            assert "column 'b' is now BIGINT" in follower.communicate(timeout=30)[1]
        finally:
            follower.kill()


def test_statistics_of_a_narrower_type_filter_correctly(server):
    create_numbers(server, "t", "ARROW", "--set", "table.statistics.columns=*")
    fill(server, "t")
    alter(server, "t", "--modify-column", "b BIGINT FIRST")
    assert scan(server, "t", "--where", "b = 2040") == [row(40, COLUMNS)]
    assert len(scan(server, "t", "--where", f"b < {1 << 32}")) == 150


def test_only_remote_segments_of_the_newest_schema_are_downloaded(make_server, tmp_path):
    server = make_server({**TIERED, "remote.data.dir": tmp_path / "remote"}).start()
    create_numbers(server, "t")
    fill(server, "t")
    alter(server, "t", *CHANGES["insert"].arguments)
    fill(server, "t", "insert")
    wait_until_tiered(server.options["data.dir"])
    assert scan(server, "t") == expected("insert")
    assert scan(server, "t", "--columns", "d,b") == project(expected("insert"), ["d", "b"])

    def downloaded(client, offset):
        response = client.call(wire.FETCH_LOG, wire.fetch_body(table, offset))
        assert schema_ids(download(client, table, offset)) == {2}
        return 7 in wire.parse(wire.one(wire.parse(wire.one(response, 1)), 2))

    with server.client() as client:
        table = client.table_id("fluss.t")
        document, path = manifest(client, table), manifest_path(client, table)
        segments = document["remote_log_segments"]
        assert {segment["min_schema_id"] for segment in segments} == {1, 2}
        for segment in segments:
            assert downloaded(client, segment["start_offset"]) == (segment.pop("min_schema_id") == 2)
    server.stop()
    path.write_text(json.dumps(document))
    with server.start().client() as client:
        client.wait_until_served(table)
        assert not any(downloaded(client, segment["start_offset"]) for segment in segments), "unknown counts as old"


@pytest.mark.full
def test_a_layout_change_waits_for_every_server_and_followers_keep_stored_batches(make_cluster):
    cluster = make_cluster({SESSION_TIMEOUT: "20s"})
    create_numbers(cluster, "t", "INDEXED", "--set", "table.replication.factor=3")
    fill(cluster, "t")
    leader, port = cluster.leader("fluss.t")
    cluster.pause(leader)
    with concurrent.futures.ThreadPoolExecutor() as pool, cluster.client(timeout=30) as admin:
        table = admin.table_id("fluss.t")
        drop = wire.blob(1, wire.path("fluss.t")) + wire.number(2, False) + wire.blob(5, wire.text(1, "a"))
        altered = pool.submit(admin.call, wire.ALTER_TABLE, drop)
        assert not concurrent.futures.wait([altered], timeout=6).done, "other requests wait for five seconds at most"
        cluster.resume(leader)
        altered.result()
    with wire.Client(port) as client:
        assert schema_ids(client.read(table)) == {2}
    fill(cluster, "t", "drop")
    cluster.wait_until_in_sync()
    logs = [path.read_bytes() for path in find(cluster.home, "**/fluss/t-*/log-0/*.log")]
    assert len(logs) == 3
    assert logs[0] == logs[1] == logs[2]
    assert schema_ids(wire.batches_of(logs[0])) == {1, 2}
