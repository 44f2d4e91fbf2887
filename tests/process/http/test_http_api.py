"""The JSON API of a standalone server. The client validates each response against the OpenAPI file."""

import random

import pytest

import cli
import fake_lake
import tiering
import wire
from harness import poll
from http_api import ANY_PORT, Api
from ports import free_port
from server import Server

MARKUP = '<img src=x onerror="alert(1)">'


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Shared by the tests of this file, each of which has tables of its own."""
    options = {**ANY_PORT, "s3.secret-key": "hunter2", "s3.access-key": "hunter2", "strom.http.sql.max-rows": "7"}
    with Server(tmp_path_factory.mktemp("api")).with_options(options) as server:
        yield server.start()
        server.stop()


@pytest.fixture(scope="module")
def api(server):
    return Api(server)


def create(server, table, columns, *arguments):
    """Returns the table's path in the API."""
    cli.strom(server, "table", "create", table, *(word for column in columns for word in ("--column", column)), *arguments)
    return f"tables/fluss/{table}"


def values(page):
    return [row["values"] for row in page["rows"]]


def test_cluster(server, api):
    poll(lambda: api.get("cluster")["health"]["status"] == "green", "the server is not green")
    cluster = api.get("cluster")
    [own] = cluster["servers"]
    assert (cluster["standalone"], cluster["health"]["reasons"], cluster["missing"]) == (True, [], [])
    assert (own["state"], own["address"]) == ("up", f"localhost:{server.port}")
    assert 0 < own["disks"][0]["used_bytes"] <= own["disks"][0]["total_bytes"]
    assert api.get("rebalance")["id"] is None


def test_traffic_is_cumulative(server, api):
    def read():
        [own] = api.get("traffic")["servers"]
        [writes] = [request for request in own["requests"] if request["request"] == "write"]
        assert len(writes["latency"]["counts"]) == len(writes["latency"]["bounds_ms"]) + 1
        return own["rows_in"], writes["count"]

    with server.client() as client:
        table = client.new_table("fluss.counted")
        rows, writes = read()
        client.produce(table, wire.indexed_batch([(1, "a"), (2, "b"), (3, "c")]))
    poll(lambda: read() == (rows + 3, writes + 1), "the append is not counted")


def test_configuration_hides_secrets(server, api):
    cli.strom(server, "cluster", "config", "--set", "kv.snapshot.interval=17min")

    def options():
        return {option["key"]: (option["value"], option["source"], option["secret"]) for option in api.get("config")["options"]}

    poll(lambda: options()["kv.snapshot.interval"] == ("17min", "dynamic", False), "the dynamic option is not shown")
    assert options()["s3.secret-key"] == ("******", "server", True)
    assert options()["strom.http.sql.max-rows"] == ("7", "server", False)
    assert options()["strom.http.max-connections"] == ("128", "default", False)
    assert "hunter2" not in str(api.get("config"))


def test_tables_are_searched_and_paged(server, api):
    with server.client() as client:
        for database in ["shop", "Archive"]:
            client.create_database(database)
            for number in range(5):
                client.create_table(f"{database}.Orders{number}")

    def names(**query):
        page = api.get("tables", **query)
        return page["total"], [f"{table['database']}.{table['table']}" for table in page["tables"]]

    assert api.get("databases")["databases"] == ["Archive", "fluss", "shop"]
    assert names(search="oRDERS", offset=4, limit=2) == (10, ["Archive.Orders4", "shop.Orders0"])
    assert names(search="p.orders3") == (1, ["shop.Orders3"])
    assert names(database="shop", offset=99) == (5, [])


def test_definition_and_schema_history(server, api):
    path = create(server, "defined", ["region STRING", "shop INT", "id BIGINT", "price DECIMAL(10, 2) COMMENT 'net'"],
                  "--primary-key", "region,shop,id", "--partition-by", "region", "--bucket-by", "shop", "--buckets", 3,
                  "--comment", MARKUP, "--set", "table.log.ttl=3d", "--set", "jdbc.password=hunter2",
                  "--set", "a=jdbc:mysql://db/x?password=hunter2", "--set", "b=https://me:hunter2@db", "--set", "c=s3://tokens:1/x")
    cli.strom(server, "table", "alter", "defined", "--add-column", "note STRING")
    for region in ["us", "eu", "eu2"]:
        cli.strom(server, "partition", "create", "defined", f"region={region}")
    table = api.get(path)
    assert (table["kind"], table["comment"], table["bucket_count"], table["schema_id"]) == ("primary_key", MARKUP, 3, 2)
    assert (table["primary_key"], table["prefix_key"]) == (["region", "shop", "id"], ["region", "shop"])
    assert [(column["type"], column["nullable"], column["comment"]) for column in table["columns"][2:4]] == [
        ("BIGINT", False, None), ("DECIMAL(10, 2)", True, "net")]
    assert table["options"]["table.log.ttl"] == "3d"
    assert table["custom_properties"] == {"a": "******", "b": "******", "c": "s3://tokens:1/x", "jdbc.password": "******"}
    assert [(schema["id"], len(schema["columns"])) for schema in api.get(f"{path}/schemas")["schemas"]] == [(2, 5), (1, 4)]
    assert [one["values"] for one in api.get(f"{path}/partitions", search="E")["partitions"]] == [["eu"], ["eu2"]]
    buckets = api.get(f"{path}/buckets", offset=2, limit=2)
    assert (buckets["total"], [(one["partition"], one["bucket"]) for one in buckets["buckets"]]) == (9, [("eu", 2), ("eu2", 0)])


def test_buckets_show_offsets_size_and_skew(server, api):
    with server.client() as client:
        table = client.new_table("fluss.skewed", buckets=4)
        client.wait_until_served(table, 2)
        client.produce(table, wire.indexed_batch([(number, "x") for number in range(10)]), bucket=2)
    poll(lambda: api.get("tables/fluss/skewed/buckets")["missing"] == [], "some buckets have no leader")
    page = api.get("tables/fluss/skewed/buckets", sort="size")
    assert [one["bucket"] for one in page["buckets"]] == [2, 0, 1, 3]
    largest = page["buckets"][0]
    assert [largest[key] for key in ["state", "leader", "isr", "start_offset", "high_watermark", "rows", "skew"]] == [
        "ok", 0, [0], "0", "10", "10", 4]
    assert (page["summary"]["skew"], page["summary"]["size_bytes"]) == (4, largest["size_bytes"])
    assert api.get("tables/fluss/skewed/buckets", state="unhealthy")["total"] == 0
    assert [api.get("tables/fluss/skewed/buckets", server=number)["total"] for number in (0, 1)] == [4, 0]


def test_values_keep_every_digit(server, api):
    path = create(server, "digits", ["n BIGINT", "d DECIMAL(38, 10)", "s STRING", "a ARRAY<BIGINT>", "b BYTES"])
    decimal = "1234567890123456789012345678.0123456789"
    cli.write(server, "append", "digits", [{"n": 2**63 - 1, "d": decimal, "s": MARKUP, "a": [2**53 + 1, None], "b": "00ff"}])
    cli.strom(server, "table", "alter", "digits", "--add-column", "later INT")
    cli.write(server, "append", "digits", [{"s": "x" + "é" * 20_000, "later": 1}])
    assert values(api.get(f"{path}/rows")) == [
        [str(2**63 - 1), decimal, MARKUP, "[9007199254740993,null]", "00ff", None],
        [None, None, "x" + "é" * 8191 + "…", None, None, "1"]]


def test_newest_rows_and_tail_match_a_model(server, api):
    """Random batches in three buckets, read with random limits: the tail returns each record once and in order."""
    chance = random.Random(37)
    logs = [[], [], []]
    path = "tables/fluss/tailed/rows"
    with server.client() as client:
        table = client.new_table("fluss.tailed", buckets=3)
        for bucket in range(3):
            client.wait_until_served(table, bucket)
        cursor = api.get(path)["cursor"]
        tailed = [[], [], []]
        for _ in range(25):
            for _ in range(chance.randrange(4)):
                bucket = chance.randrange(3)
                rows = [(chance.randrange(1000), "x") for _ in range(chance.randint(1, 12))]
                client.produce(table, wire.indexed_batch(rows), bucket=bucket)
                logs[bucket] += [str(number) for number, _ in rows]
            limit, total = chance.randint(1, 30), sum(map(len, logs))
            newest = api.get(path, limit=limit)["rows"]
            everything = api.get(path, limit=1000)["rows"]
            assert len(everything) == total and len(newest) == min(limit, total)
            assert [row["time"] for row in newest] == sorted(row["time"] for row in everything)[total - len(newest) :]
            assert all(logs[row["bucket"]][int(row["offset"])] == row["values"][0] for row in newest)

            unread = total - sum(map(len, tailed))
            page = api.get(path, cursor=cursor, limit=limit)
            assert (len(page["rows"]), int(page["remaining"])) == (min(limit, unread), max(unread - limit, 0))
            for row in page["rows"]:
                assert int(row["offset"]) == len(tailed[row["bucket"]])
                tailed[row["bucket"]].append(row["values"][0])
            cursor = page["cursor"]
    assert all(log[: len(seen)] == seen for log, seen in zip(logs, tailed, strict=True))
    assert [row["values"][0] for row in api.get(path, bucket=1, limit=5)["rows"]] == logs[1][-5:]


def test_the_tail_follows_new_partitions(server, api):
    path = create(server, "days", ["day STRING", "n INT"], "--partition-by", "day")
    cli.write(server, "append", "days", [{"day": "mon", "n": 1}])
    cursors = [api.get(f"{path}/rows")["cursor"], api.get(f"{path}/rows", partition="mon")["cursor"]]
    cli.write(server, "append", "days", [{"day": "mon", "n": 2}, {"day": "tue", "n": 3}])
    everywhere, monday = (api.get(f"{path}/rows", cursor=cursor) for cursor in cursors)
    assert sorted((row["partition"], row["values"][1]) for row in everywhere["rows"]) == [("mon", "2"), ("tue", "3")]
    assert values(monday) == [["mon", "2"]]
    cli.strom(server, "table", "drop", "days")
    create(server, "days", ["day STRING", "n INT"], "--partition-by", "day")
    assert "start again without a cursor" in api.error(400, f"{path}/rows", cursor=cursors[0])


@pytest.mark.full
def test_large_rows_are_spread_over_responses(server, api):
    path = create(server, "wide", [f"c{number} STRING" for number in range(10)])
    cursor = api.get(f"{path}/rows")["cursor"]
    cli.write(server, "append", "wide", [{f"c{number}": "x" * 16_000 for number in range(10)}] * 60)
    newest = [int(row["offset"]) for row in api.get(f"{path}/rows")["rows"]]
    assert 1 < len(newest) < 60 and newest == list(range(60 - len(newest), 60))
    first = api.get(f"{path}/rows", cursor=cursor)
    second = api.get(f"{path}/rows", cursor=first["cursor"])
    assert second["rows"] and [int(row["offset"]) for row in first["rows"] + second["rows"]] == list(range(60))


def test_changelog_lookup_and_scan(server, api):
    path = create(server, "keyed", ["shop STRING", "id BIGINT", "v INT"], "--primary-key", "shop,id", "--bucket-by", "shop")
    shop, big = "a&b=c, d", 2**62 + 1
    cli.write(server, "upsert", "keyed", [{"shop": shop, "id": key, "v": 1} for key in (1, 2, big)])
    cli.write(server, "upsert", "keyed", [{"shop": shop, "id": big, "v": 2}])
    cursor = api.get(f"{path}/rows")["cursor"]
    cli.write(server, "delete", "keyed", [{"shop": "absent", "id": 1}])  # an empty batch, which takes an offset
    cli.write(server, "delete", "keyed", [{"shop": shop, "id": 1}])
    changes = [row["change"] for row in api.get(f"{path}/rows")["rows"]]
    assert changes == ["insert", "insert", "insert", "update_before", "update_after", "delete"]
    tail = api.get(f"{path}/rows", cursor=cursor)
    assert (values(tail), tail["remaining"]) == ([[shop, "1", "1"]], "0")

    current = [[shop, "2", "1"], [shop, str(big), "2"]]
    assert api.get(f"{path}/lookup", key=[shop, big])["rows"] == current[1:]
    assert api.get(f"{path}/lookup", key=[shop, 1])["rows"] == []
    assert sorted(api.get(f"{path}/lookup", key=shop, prefix="true")["rows"]) == current
    assert sorted(api.get(f"{path}/scan")["rows"]) == current
    assert [api.get(f"{path}/scan", limit=limit)["truncated"] for limit in (1, 2)] == [True, False]
    assert "one key parameter for each of shop, id" in api.error(400, f"{path}/lookup", key=shop)
    assert "invalid key column id" in api.error(400, f"{path}/lookup", key=[shop, "seven"])


def test_scan_of_partitions(server, api):
    path = create(server, "regions", ["region STRING", "id INT"], "--primary-key", "region,id", "--partition-by", "region",
                  "--buckets", 2)
    rows = [[region, str(number)] for region in ["eu", "us"] for number in range(4)]
    cli.write(server, "upsert", "regions", [{"region": region, "id": int(number)} for region, number in rows])
    assert sorted(api.get(f"{path}/scan")["rows"]) == rows
    assert sorted(api.get(f"{path}/scan", partition="us")["rows"]) == rows[4:]


def test_errors_name_the_cause(server, api):
    path = create(server, "plain", ["n INT"])
    for route in ["", "/schemas", "/partitions", "/buckets", "/storage", "/engines", "/rows", "/scan", "/lookup"]:
        assert "fluss.absent" in api.error(404, f"tables/fluss/absent{route}")
        api.error(400, f"tables/fluss/a%2F..%00{route}")
    assert "absent" in api.error(404, "tables", database="absent")
    for limit in [0, 1001, "ten", "1e2", 2**40]:
        assert "expected an integer from 1 to 1000" in api.error(400, "tables", limit=limit)
    assert "valid values: bucket, size, rows" in api.error(400, f"{path}/buckets", sort="name")
    assert "from 0 to 0" in api.error(400, f"{path}/rows", bucket=1)
    assert "invalid cursor" in api.error(400, f"{path}/rows", cursor="1.2")
    assert "primary key" in api.error(400, f"{path}/lookup", key=1)
    assert "primary key" in api.error(400, f"{path}/scan")
    api.error(404, f"{path}/rows", partition="absent")


def test_storage_shows_the_remote_log(make_server, tmp_path):
    server = make_server({**ANY_PORT, **tiering.TIERING, "remote.data.dir": tmp_path / "remote"}).start()
    api = Api(server)
    with server.client() as client:
        tiering.append(client, client.new_table("fluss.tiered", properties=tiering.ONE_LOCAL), range(30))
    tiering.wait_until_tiered(server.options["data.dir"])
    storage = api.get("tables/fluss/tiered/storage")
    local, remote = int(storage["local"]["records"]), int(storage["remote"]["records"])
    assert (storage["records"], local + remote, storage["lake"]) == ("60", 60, None)
    assert (storage["expired_records"], storage["remote"]["enabled"]) == ("0", True)
    [listed] = api.get("tables", usage="true", database="fluss")["tables"]
    assert (listed["state"], listed["rows"], listed["size_bytes"]) == ("ok", "60", storage["local"]["log_bytes"])
    assert 0 < local < remote and storage["remote"]["log_bytes"] > storage["local"]["log_bytes"] > 0
    assert [int(row["offset"]) for row in api.get("tables/fluss/tiered/rows")["rows"]] == list(range(60))


def test_storage_shows_lake_tiering(make_server, tmp_path):
    """The test is the tiering worker: one round commits two of three records, the next one fails."""
    server = make_server({**ANY_PORT, **fake_lake.FakeLake(tmp_path).options}).start()
    api = Api(server)

    def lake(*keys):
        storage = api.get("tables/fluss/t/storage")
        assert storage["missing"] == []
        return [storage["lake"][key] for key in keys]

    with server.client() as client:
        table = client.new_table("fluss.t", properties=fake_lake.LAKE)
        assert lake("format", "state", "snapshot_id", "lag_records", "lag_ms") == ["paimon", "scheduled", None, "0", 0]
        client.produce(table, wire.indexed_batch([(1, "a"), (2, "b"), (3, "c")]))
        fake_lake.request_sync(client, "fluss.t")
        claim = fake_lake.take(client, "w1")
        assert lake("state", "worker", "lag_records") == ["tiering", "w1", "3"]
        fake_lake.tier(client, table, 2**62 + 1, {0: 2})
        fake_lake.heartbeat(client, "w1", finished=[claim])
        poll(lambda: lake("snapshot_id", "records", "lag_records") == [str(2**62 + 1), "2", "1"], "the commit is not shown")
        fake_lake.request_sync(client, "fluss.t")
        fake_lake.heartbeat(client, "w1", failed=[fake_lake.take(client, "w1")], reason="disk full")
    assert lake("failures", "last_error") == [1, "disk full"]
    poll(lambda: lake("lag_ms")[0] > 0, "the lag has no age")
    assert api.get("tables")["tables"][0]["lake_format"] == "paimon"


def test_the_api_works_if_the_advertised_address_is_not_reachable(make_server):
    """As behind a container's port mapping. Nothing listens on the advertised port."""
    server = make_server(ANY_PORT).start()
    create(server, "t", ["id INT"], "--primary-key", "id")
    cli.write(server, "upsert", "t", [{"id": 1}])
    server.stop()
    api = Api(server.with_options({"advertised.listeners": f"FLUSS://localhost:{free_port()}"}).start())
    assert api.get("tables/fluss/t/lookup", key=1)["rows"] == [["1"]]
    poll(lambda: values(api.get("tables/fluss/t/rows")) == [["1"]], "the row is not listed")
