"""CREATE TABLE and ALTER TABLE of lake tables: what the server stamps, what it asks of the catalog, and what it refuses."""

import concurrent.futures
import pathlib

import pytest

import cli
import wire
from cluster import runs
from fake_lake import INVALID_ALTER, INVALID_CONFIG, LAKE, FakeLake, alter, error_of, properties
from harness import poll

ENABLE = {"table.datalake.enabled": "true"}
KEYED = {"table.log.format": "ARROW"}


@pytest.fixture
def lake(tmp_path):
    return FakeLake(tmp_path)


def test_a_log_table_of_the_command_line_can_choose_lance_later(make_server, lake):
    server = make_server(lake.options).start()
    cli.strom(server, "table", "create", "t", "--column", "id BIGINT", "--bucket-by", "id", "--buckets", 4)
    with server.client() as client:
        alter(client, "fluss.t", {**ENABLE, "table.datalake.format": "lance"})
        assert properties(client, "fluss.t").items() >= {**ENABLE, "table.datalake.format": "lance"}.items()


def test_one_option_makes_a_lake_table(make_server, lake):
    secrets = {"datalake.paimon.s3.secret-key": "hunter2", "datalake.paimon.token": "hunter2"}
    server = make_server({**lake.options, **secrets, "datalake.paimon.lock.enabled": "false"}).start()
    warehouse = f"{server.options['data.dir']}/remote.data/warehouse"
    with server.client() as client:
        client.create_table("fluss.plain")
        assert "table.datalake.format" not in properties(client, "fluss.plain")
        assert lake.calls() == lake.calls("tier") == []

        client.create_table("fluss.t", buckets=3, properties=ENABLE)
        stamped = {"table.datalake.format": "paimon", "table.datalake.auto-compaction": "true",
                   "table.datalake.auto-expire-snapshot": "true", **ENABLE}
        assert {key: value for key, value in properties(client, "fluss.t").items() if "datalake" in key} == {
            **stamped, "table.datalake.paimon.warehouse": warehouse,
            "table.datalake.paimon.lock.enabled": "false"}
        (call,) = lake.calls()
        assert (call["argv"], call["op"], call["table"], call["allow_data"]) == (["catalog"], "create", "t", False)
        assert call["descriptor"]["bucket_count"] == 3 and call["descriptor"]["properties"].items() >= stamped.items()
        assert call["options"].items() >= {**secrets, "datalake.paimon.warehouse": warehouse}.items()

        client.create_table("fluss.i", properties={**ENABLE, "table.datalake.format": "iceberg"})
        assert properties(client, "fluss.i")["table.datalake.iceberg.type"] == "hadoop"
    process = pathlib.Path(f"/proc/{lake.worker()['pid']}")
    assert b"hunter2" not in (process / "cmdline").read_bytes() + (process / "environ").read_bytes()
    assert "hunter2" not in server.text()


def test_alterations_reach_the_catalog_only_while_the_lake_is_enabled(make_server, lake):
    server = make_server(lake.options).start()
    with server.client() as client:
        client.create_table("fluss.t", buckets=2, properties={"table.datalake.enabled": "false"})
        alter(client, "fluss.t", {"table.datalake.freshness": "10s", "owner": "me"})
        client.add_column("fluss.t", "c")
        assert lake.calls() == []  # the lake may have an unrelated table of this name

        alter(client, "fluss.t", ENABLE)
        alter(client, "fluss.t", {"table.datalake.freshness": "5s"})
        client.add_column("fluss.t", "d")
        enable, freshness, check, column = lake.calls()
        assert (check["op"], column["op"], check["descriptor"]) == ("check", "evolve", column["descriptor"])
        assert [call["committed"]["schema_id"] for call in lake.calls()] == [2, 2, 2, 3]
        assert (enable["op"], enable["allow_data"]) == ("create", True)
        assert enable["descriptor"]["properties"]["table.datalake.format"] == "paimon"
        assert (freshness["op"], freshness["previous"]) == ("alter", enable["descriptor"])
        assert [one["name"] for one in column["descriptor"]["schema"]["columns"]] == ["a", "b", "c", "d"]

        lake.respond('{"error_code": 56, "message": "the catalog says no"}')
        error = error_of(client.add_column, "fluss.t", "e")
        assert (error.code, error.message) == (INVALID_ALTER, "the catalog says no")
        assert client.columns("fluss.t")[1] == ["a", "b", "c", "d"]
        alter(client, "fluss.t", {"table.datalake.enabled": "false"})
        assert "table.datalake.paimon.warehouse" not in properties(client, "fluss.t")


@pytest.mark.parametrize("tiering, operations", [("builtin", ["check", "evolve"]), ("external", ["alter"])])
def test_concurrent_alterations_reach_the_catalog_in_order(make_server, lake, tiering, operations):
    server = make_server({**lake.options, "strom.lake.tiering": tiering}).start()

    def add(name):
        with server.client(timeout=60) as client:
            client.add_column("fluss.t", name)

    with server.client() as client, concurrent.futures.ThreadPoolExecutor(4) as pool:
        client.create_table("fluss.t", properties=LAKE)
        list(pool.map(add, "cdef"))
        assert [call["op"] for call in lake.calls()] == ["create", *operations * 4]
        calls = [call for call in lake.calls() if call["op"] != "evolve"]
        assert [call["previous"] for call in calls[1:]] == [call["descriptor"] for call in calls[:-1]]
        assert [one["name"] for one in calls[-1]["descriptor"]["schema"]["columns"]] == client.columns("fluss.t")[1]


def test_what_cannot_be_a_lake_table_is_refused_with_the_reason(make_server, lake):
    server = make_server(lake.options).start()
    with server.client() as client:
        client.create_table("fluss.keyed", primary_key=["a"], properties=KEYED)
        client.create_table("fluss.bucketed", buckets=2, bucket_key=["a"])
        for table, reason in (("fluss.keyed", "encodes primary keys"), ("fluss.bucketed", "assigns rows to buckets")):
            error = error_of(alter, client, table, ENABLE)
            assert error.code == INVALID_ALTER and reason in error.message and "Create a new table" in error.message
        assert error_of(alter, client, "fluss.keyed", {"table.datalake.format": "paimon"}).code == INVALID_ALTER
        for reason, more, options in (
            ("only log tables", {"table.datalake.format": "lance", **KEYED}, {"primary_key": ["a"]}),
            ("exactly one column", {"table.datalake.format": "iceberg"}, {"bucket_key": ["a", "b"]}),
            ("paimon, iceberg or lance", {"table.datalake.format": "hudi"}, {}),
            ("at least 1 ms", {"table.datalake.freshness": "0s"}, {}),
        ):
            assert reason in error_of(client.create_table, "fluss.t", properties={**ENABLE, **more}, **options).message
        only_format = {"table.datalake.format": "iceberg", **KEYED}
        assert "--bucket-by" in error_of(client.create_table, "fluss.t", properties=only_format, primary_key=["a", "b"]).message
        assert lake.calls() == []

        # Lance buckets rows as a table without a lake does.
        alter(client, "fluss.bucketed", {**ENABLE, "table.datalake.format": "lance"})
        assert "schema of a Lance table" in error_of(client.add_column, "fluss.bucketed", "c").message
        client.create_table("fluss.later", primary_key=["a"], properties={"table.datalake.format": "paimon", **KEYED})
        alter(client, "fluss.later", ENABLE)

        client.alter_configs(datalake_format="iceberg")
        error = error_of(client.create_table, "fluss.t", properties={**ENABLE, "table.datalake.format": "paimon"})
        assert error.code == INVALID_CONFIG
        client.alter_configs(datalake_enabled="false")
        assert "datalake.enabled is false" in error_of(client.create_table, "fluss.t", properties=ENABLE).message


def test_a_failing_catalog_creates_no_table_and_blocks_nothing(make_server, lake):
    server = make_server({**lake.options, "strom.lake.catalog-timeout": "3s"}).start()
    with server.client() as client, server.client() as other:
        for response, reason in (("sys.exit('no such bucket')", "exited with status 1: no such bucket"),
                                 ("print('[]')", "no response"), ("os.abort()", "signal 6")):
            lake.respond(response)
            assert reason in error_of(client.create_table, "fluss.t", properties=ENABLE).message
        lake.respond("time.sleep(600)")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            hanging = pool.submit(error_of, client.create_table, "fluss.t", properties=ENABLE)
            poll(lambda: len(lake.calls()) == 4, "the catalog was not called")
            other.create_table("fluss.plain")
            assert "strom.lake.catalog-timeout" in hanging.result().message
        assert not runs(lake.calls()[-1]["pid"])
        lake.executable.unlink()
        assert f"failed to run {lake.executable}" in error_of(client.create_table, "fluss.t", properties=ENABLE).message
        assert client.tables("fluss") == ["plain"]


def test_shutdown_does_not_wait_for_the_catalog(make_server, lake):
    server = make_server({**lake.options, "strom.lake.catalog-timeout": "1h"}).start()
    lake.respond("time.sleep(600)")
    with server.client() as client, concurrent.futures.ThreadPoolExecutor(1) as pool:
        hanging = pool.submit(client.create_table, "fluss.t", properties=ENABLE)
        poll(lake.calls, "the catalog was not called")
        server.stop()
        assert isinstance(hanging.exception(), (wire.ServerError, OSError))
    assert not runs(lake.calls()[0]["pid"])


def test_tables_exposed_to_connector_faults_get_a_warning(make_server, lake):
    server = make_server(lake.options).start()

    def create(name, *arguments):
        done = cli.run(server, "table", "create", name, "--column", "id INT", "--column", "region STRING",
                       "--set", "table.datalake.enabled=true", *arguments)
        assert done.returncode == 0, done.stderr
        return done.stderr

    assert create("fine", "--partition-by", "region") == ""
    assert "return tiered rows twice" in create("numbered", "--partition-by", "id")
    assert "batch union reads" in create("keyed", "--primary-key", "id", "--set", "table.datalake.format=iceberg")
    assert "empty partition" in create("daily", "--partition-by", "region", "--set", "table.auto-partition.enabled=true")
    server.wait_for(lambda: server.text().count("exposed to a connector fault") == 3, "did not warn")
