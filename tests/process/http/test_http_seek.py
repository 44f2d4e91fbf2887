"""Seeking, paging and filtering in a table's log over HTTP, and the history of a key."""

import random
import shutil

import pytest

import cli
import tiering
import wire
from harness import poll
from http_api import ANY_PORT, Api
from server import Server

OLDEST = {"from": "oldest"}
FILTERS = {
    "": lambda _: True,
    "a < 100": lambda a: a < 100,
    "NOT (a >= 20 AND a < 500)": lambda a: not 20 <= a < 500,
    "a < 0": lambda _: False,
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("seek")
    options = {**ANY_PORT, **tiering.TIERING, "remote.data.dir": directory / "remote", "log.retention.check-interval": "50ms"}
    with Server(directory).with_options(options) as server:
        yield server.start()


@pytest.fixture(scope="module")
def api(server):
    return Api(server)


def walk(api, path, start, direction, sizes=dict, **filters):
    """Pages to the end by `cursor` or `before`. Returns the rows, oldest first, and the pages in the order read."""
    pages = [api.get(path, **start, **filters, **sizes())]
    while not pages[-1]["at_end"]:
        assert pages[-1]["scanned"] != "0", pages[-1]
        pages.append(api.get(path, **{direction: pages[-1][direction]}, **filters, **sizes()))
    assert all(page["missing"] == [] for page in pages)
    return [row for page in (pages if direction == "cursor" else reversed(pages)) for row in page["rows"]], pages


def offsets(page):
    return [int(row["offset"]) for row in page["rows"]]


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.full) for seed in range(2, 8))])
def test_pages_match_a_model(server, api, seed):
    """From any start, with any filter and page sizes, both directions together return each match once. Most are remote."""
    chance, logs, path = random.Random(seed), [[], [], []], f"tables/fluss/model{seed}/rows"

    def sizes():
        return {"limit": chance.randint(1, 60), "max_scanned": chance.randint(1, 120)}

    def append(batches):
        for _ in range(batches):
            bucket, numbers = chance.choice([0, 0, 0, 1, 2]), [chance.randrange(1000) for _ in range(chance.randint(1, 9))]
            client.produce(table, wire.indexed_batch([(number, "x" * 200) for number in numbers]), bucket=bucket)
            logs[bucket] += numbers
        rows = api.get(path, limit=1000)["rows"]
        assert [[int(row["values"][0]) for row in rows if row["bucket"] == bucket] for bucket in range(3)] == logs
        return sorted(rows, key=lambda row: (row["time"], row["bucket"], int(row["offset"])))

    with server.client() as client:
        table = client.new_table(f"fluss.model{seed}", buckets=3, properties=tiering.ONE_LOCAL)
        for bucket in range(3):
            client.wait_until_served(table, bucket)
        records = append(30)
        tiering.wait_until_tiered(server.options["data.dir"], table=f"model{seed}")
        for where, matches in FILTERS.items():
            for kind in ["from", "from_offset", "from_time"]:
                chosen = chance.choice(records)
                value = {"from": "oldest", "from_offset": int(chosen["offset"]), "from_time": chosen["time"]}[kind]
                before = [row for row in records if kind != "from" and int(row[kind.removeprefix("from_")]) < value]
                wanted = [row for row in records if matches(int(row["values"][0]))]
                later, forwards = walk(api, path, {kind: value}, "cursor", sizes, where=where)
                earlier, backwards = walk(api, path, {"before": forwards[0]["before"]}, "before", sizes, where=where)
                assert earlier == [row for row in wanted if row in before]
                assert later == [row for row in wanted if row not in before]
                assert sum(int(page["scanned"]) for page in forwards + backwards) == len(records)
                for page in forwards + backwards:
                    assert sum(int(page[count]) for count in ["earlier", "scanned", "remaining"]) == len(records)
            assert walk(api, path, {}, "before", sizes, where=where)[0] == wanted
            old, records = records, append(3)
            tail, _ = walk(api, path, {"cursor": forwards[-1]["cursor"]}, "cursor", sizes, where=where)
            assert tail == [row for row in records if row not in old and matches(int(row["values"][0]))]


def test_a_rare_match_is_found_past_the_first_window(server, api):
    with server.client() as client:
        table = client.new_table("fluss.rare")
        for first in range(0, 5000, 100):
            client.produce(table, wire.indexed_batch([(number, "") for number in range(first, first + 100)]))
    for start, direction in [(OLDEST, "cursor"), ({}, "before")]:
        rows, _ = walk(api, "tables/fluss/rare/rows", start, direction, where="a IN (0, 999, 1000, 4000, 4999)")
        assert [row["offset"] for row in rows] == ["0", "999", "1000", "4000", "4999"]
    page = api.get("tables/fluss/rare/rows", where="a = 0", max_scanned=150)
    assert (page["rows"], page["scanned"], page["at_end"]) == ([], "150", False)


def test_a_filter_sees_old_records_with_the_current_columns(server, api):
    cli.strom(server, "table", "create", "evolved", "--column", "gone INT, n INT", "--set", "strom.schema.layout-changes=true")
    cli.write(server, "append", "evolved", [{"gone": 2, "n": 1}, {"gone": 1, "n": 2}])
    cursor = api.get("tables/fluss/evolved/rows", **OLDEST)["before"]
    cli.strom(server, "table", "alter", "evolved", "--drop-column", "gone", "--rename-column", "n=m")
    cli.strom(server, "table", "alter", "evolved", "--modify-column", "m BIGINT", "--add-column", "note STRING")
    cli.write(server, "append", "evolved", [{"m": 2**40, "note": "new"}])
    for where, expected in {"m >= 2": [1, 2], "note IS NULL": [0, 1], "note LIKE 'n%'": [2]}.items():
        assert offsets(api.get("tables/fluss/evolved/rows", cursor=cursor, where=where)) == expected
    assert "gone" in api.error(400, "tables/fluss/evolved/rows", where="gone = 1")


def test_the_history_of_a_key_reads_only_its_bucket(server, api):
    """The two partitions have different bucket counts."""
    path = "tables/fluss/history"
    cli.strom(
        server,
        "table",
        "create",
        "history",
        "--column",
        "v INT, id INT, region STRING",
        "--primary-key",
        "region,id",
        "--partition-by",
        "region",
        "--buckets",
        3,
    )
    cli.strom(server, "partition", "create", "history", "region=eu")
    cli.strom(server, "table", "alter", "history", "--buckets", 4)
    unborn = api.get(f"{path}/rows", key=["us", 1])
    assert (unborn["rows"], unborn["at_end"]) == ([], True)
    keys = [{"region": region, "id": number} for region in ["eu", "us"] for number in range(8)]
    cli.write(server, "upsert", "history", [{**key, "v": version} for version in (1, 2) for key in keys])
    for _ in range(2):  # The second time writes batches without records.
        cli.write(server, "delete", "history", keys)
    ends = {(one["partition"], one["bucket"]): int(one["high_watermark"]) for one in api.get(f"{path}/buckets")["buckets"]}
    for key in keys:
        rows, pages = walk(api, f"{path}/rows", {}, "before", key=list(key.values()), limit=3)
        assert [(row["change"], row["values"][0]) for row in rows] == [
            ("insert", "1"),
            ("update_before", "1"),
            ("update_after", "2"),
            ("delete", "2"),
        ]
        assert {tuple(row["values"][1:]) for row in rows} == {(str(key["id"]), key["region"])}
        assert sum(int(page["scanned"]) for page in pages) == ends[key["region"], rows[0]["bucket"]]
    assert len(api.get(f"{path}/rows", key=["us", 1], cursor=unborn["cursor"], where="v = 2")["rows"]) == 2
    assert [row["change"] for row in api.get(f"{path}/rows", limit=1)["rows"]] == ["delete"]
    assert "not of this key's bucket" in api.error(400, f"{path}/rows", key=["eu", 1], cursor=unborn["cursor"])
    for query in [{"key": "eu"}, {"key": ["eu", "x"]}, {"key": ["eu", ""]}, {"key": ["a b", 1]}, {"key": ["eu", 1], "bucket": 0}]:
        api.error(400, f"{path}/rows", **query)


def test_a_filtered_scan_says_if_it_stopped_early(server, api):
    path = "tables/fluss/current/scan"
    cli.strom(server, "table", "create", "current", "--column", "id INT", "--primary-key", "id", "--buckets", 2)
    cli.write(server, "upsert", "current", [{"id": number} for number in range(300)])
    found = api.get(path, where="id IN (7, 299)", limit=2)
    assert (sorted(found["rows"]), found["scanned"], found["truncated"]) == ([["299"], ["7"]], "300", False)
    assert api.get(path, where="id > 7", limit=2)["truncated"]
    stopped = api.get(path, where="id < 0", max_scanned=40)
    assert stopped["truncated"] and "Only 40 rows" in stopped["missing"][0]
    assert "invalid filter" in api.error(400, path, where="id =")


def test_starts_outside_the_log(server, api):
    path = "tables/fluss/expiring/rows"
    with server.client() as client:
        tiering.append(client, client.new_table("fluss.expiring"), range(20))
    first, end = api.get(path, limit=2, **OLDEST), api.get(path)["cursor"]
    for start in ["from_offset", "from_time"]:
        page = api.get(path, **{start: 2**63 - 1})
        assert (page["rows"], page["at_end"], page["cursor"]) == ([], True, end)
        api.error(400, path, **{start: -1})
    ahead = api.get(path, cursor=end + "0")
    assert not ahead["at_end"] and "truncated or restored" in ahead["missing"][0]
    assert "pass only one" in api.error(400, path, before=end, from_time=0)
    assert "primary key" in api.error(400, path, key=1)
    cli.strom(server, "table", "alter", "expiring", "--set", "table.log.ttl=1ms")
    poll(lambda: "expired before they were read" in str(api.get(path, cursor=first["cursor"])["missing"]), "no gap is reported")


def test_an_unreadable_remote_log_is_not_taken_for_the_start(make_server, tmp_path):
    remote, path = tmp_path / "remote", "tables/fluss/t/rows"
    server = make_server({**ANY_PORT, **tiering.TIERING, "remote.data.dir": remote}).start()
    with server.client() as client:
        tiering.append(client, client.new_table("fluss.t", properties=tiering.ONE_LOCAL), range(30))
    tiering.wait_until_tiered(server.options["data.dir"])
    server.stop()
    (remote / "log").rename(tmp_path / "away")
    api = Api(server.with_options({"remote.log.task-interval-duration": "1h"}).start())
    poll(lambda: api.get(path)["rows"], "the local records are not read")
    newest, oldest = api.get(path), api.get(path, **OLDEST)
    assert (newest["at_end"], oldest["at_end"], oldest["rows"]) == (False, False, [])
    assert "Failed to read" in newest["missing"][0] and "Failed to read" in oldest["missing"][0]
    shutil.copytree(tmp_path / "away", remote / "log", dirs_exist_ok=True)
    poll(lambda: offsets(api.get(path, cursor=oldest["cursor"])) == list(range(60)), "the remote records are not read")
    assert offsets(api.get(path, before=newest["before"])) + offsets(newest) == list(range(60))
