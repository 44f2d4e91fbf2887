"""A leader whose log ends before the registered lake snapshot continues at the lake's end, with the lake's rows."""

import itertools
import json
import re
import shutil

import pytest

import lake
import partitioned
import sql
import wire
from cli import run, scan, strom, write
from cluster import SAFE
from harness import poll
from http_api import ANY_PORT, Api
from lost_logs import KEYED, SMALL_SEGMENTS, data_of, fill, keys, log_of, refusal, replace, segments
from server import command as offline_command
from status_api import health_status, wait_for_health

COLUMNS = ["k INT", "v STRING"]
QUICK_UPLOADS = {**SMALL_SEGMENTS, "remote.log.task-interval-duration": "50ms"}


@pytest.fixture
def start(make_server, tmp_path):
    def started(lake_format="paimon", options=None):
        remote = {"remote.data.dir": str(tmp_path / "remote")}
        return make_server({**lake.lake_options(lake_format, tmp_path / "lake"), **remote, **(options or {})}).start()

    return started


def lose_logs(server, *tables):
    """Restarts the server without the logs and KV stores of these tables."""
    server.stop()
    for table in tables:
        (directory,) = data_of(server).glob(f"fluss/{table}-*")
        shutil.rmtree(directory)
    server.start()


def accept_loss(target, table, bucket=0, *arguments):
    """A replica that is being opened again cannot be elected for a moment."""
    command = ("cluster", "elect", table, bucket, "--accept-loss", *arguments)
    poll(lambda: run(target, *command).returncode == 0, f"strom {command} fails", 60)


def await_refused_election(server, table, *phrases):
    def is_explained():
        done = run(server, "cluster", "elect", table, 0, "--accept-loss")
        return done.returncode == 1 and all(phrase in done.stderr for phrase in phrases)

    poll(is_explained, f"the election does not fail with {phrases}", 60)


def log_range(target, table):
    with target.client() as client:
        opened = client.table_id(f"fluss.{table}")
        return client.offset(opened, wire.EARLIEST), client.offset(opened, wire.LATEST)


def lookup(target, table, wanted):
    return [json.loads(line) for line in strom(target, "lookup", table, *wanted, "--output", "json").splitlines()]


def by_key(rows):
    return sorted(rows, key=lambda row: row["k"])


def assert_keyed_rows(target, table, rows, absent=()):
    """Lookups, the KV scan, the union scan and SQL agree."""
    assert by_key(lookup(target, table, [*(row["k"] for row in rows), *absent])) == rows
    assert by_key(scan(target, table, "--no-lake")) == rows
    assert by_key(scan(target, table)) == rows
    assert sql.values(target, f"SELECT count(*) FROM {table}") == [(len(rows),)]


def set_lake(target, table, enabled):
    strom(target, "table", "alter", table, "--set", f"table.datalake.enabled={str(enabled).lower()}")


@pytest.mark.parametrize("lake_format", lake.FORMATS)
def test_rows_after_an_accepted_loss_get_new_offsets(start, lake_format):
    server = start(lake_format)
    lake.create_lake_table(server, "t", COLUMNS)
    lake.create_lake_table(server, "keyed", ["k INT", "a INT", "b ARRAY<STRING>", "id BIGINT"], *KEYED, "--auto-increment", "id")
    fill(server, "t", 0, 100)
    upsert = ("upsert", "keyed", "--format", "json", "--columns")
    strom(server, *upsert, "k,a,b", stdin="".join(json.dumps({"k": k, "a": k, "b": [str(k)]}) + "\n" for k in range(1, 20)))
    rows = by_key(scan(server, "keyed", "--no-lake"))
    for table in ("t", "keyed"):
        lake.sync(server, table)
    _, end = log_range(server, "keyed")
    lose_logs(server, "t", "keyed")
    for table in ("t", "keyed"):
        accept_loss(server, table)
    assert (log_range(server, "t"), log_range(server, "keyed")) == ((100, 100), (end, end))

    fill(server, "t", 100, 160)
    strom(server, *upsert, "k,a", stdin='{"k": 1, "a": -1}\n{"k": 20, "a": 20}\n')
    rows[0]["a"] = -1
    rows += lookup(server, "keyed", [20])
    assert len({row["id"] for row in rows}) == 20
    assert keys(server, "t") == list(range(160))
    assert_keyed_rows(server, "keyed", rows, absent=[0])

    # The KV snapshot and the changelog are enough to rebuild the store.
    server.kill()
    shutil.rmtree(log_of(data_of(server), "keyed").with_name("kv-0"))
    server.start()
    for table in ("t", "keyed"):
        lake.sync(server, table)
    assert keys(server, "t") == list(range(160))
    assert_keyed_rows(server, "keyed", rows, absent=[0])
    wait_for_health(server, "green")


def test_the_offsets_file_is_needed_only_after_a_loss(start, tmp_path):
    """The log is rolled back by less than a checkpoint interval, and the lake is disabled."""
    server = start(options={"log.replica.high-watermark.checkpoint-interval": "1h"})
    lake.create_lake_table(server, "t", COLUMNS)
    fill(server, "t", 0, 10)
    log = log_of(data_of(server))
    shutil.copytree(log, tmp_path / "old")
    fill(server, "t", 10, 20)
    lake.sync(server, "t")
    set_lake(server, "t", False)
    server.kill()
    replace(log, tmp_path / "old")
    (offsets,) = (tmp_path / "remote").glob("lake/**/metadata")
    offsets.rename(tmp_path / "hidden")
    refusal(server.start())
    await_refused_election(server, "t", "lake offsets file", "not found")
    assert run(server, "append", "t", "--format", "json", "--timeout", "200ms", stdin='{"k": -1}\n').returncode == 1
    assert health_status(server) == "red"

    (tmp_path / "hidden").rename(offsets)
    fill(server, "t", 20, 25)  # the bucket is retried without another election
    assert log_range(server, "t") == (20, 25)
    assert [file.stat().st_size > 0 for file in data_of(server).glob("orphaned.logs/**/*.log")] == [True]

    server.stop()
    offsets.rename(tmp_path / "hidden")
    fill(server.start(), "t", 25, 30)
    (tmp_path / "hidden").rename(offsets)
    set_lake(server, "t", True)
    lake.sync(server, "t")
    assert keys(server, "t") == list(range(30))


def test_an_unreadable_lake_keeps_a_keyed_bucket_offline(start, tmp_path):
    server = start()
    for table in ("fixed", "disabled"):
        lake.create_lake_table(server, table, COLUMNS, *KEYED)
        fill(server, table, 0, 5, "upsert")
    shutil.copytree(log_of(data_of(server), "disabled"), tmp_path / "old")
    for table in ("fixed", "disabled"):
        fill(server, table, 5, 10, "upsert")
        write(server, "delete", table, [{"k": 9}])
        lake.sync(server, table)
    lose_logs(server, "fixed")
    server.stop()
    replace(log_of(data_of(server), "disabled"), tmp_path / "old")
    files = list((tmp_path / "lake").glob("**/*.parquet"))
    for file in files:
        file.rename(file.with_suffix(".hidden"))
    server.start()
    for table in ("fixed", "disabled"):
        await_refused_election(server, table, "failed to read lake snapshot", "table.datalake.enabled=false")

    set_lake(server, "disabled", False)
    accept_loss(server, "disabled")
    assert log_range(server, "disabled") == (11, 11)
    assert keys(server, "disabled") == list(range(5))

    for file in files:
        file.with_suffix(".hidden").rename(file)
    accept_loss(server, "fixed")
    assert [row["k"] for row in lookup(server, "fixed", range(10))] == list(range(9))

    set_lake(server, "disabled", True)
    assert keys(server, "disabled") == list(range(9))
    assert sql.values(server, "SELECT k FROM disabled WHERE k IN (4, 8, 9) ORDER BY k") == [(4,), (8,)]


def forget_what_release_4_did_not_record(server, export):
    server.stop()
    assert offline_command("metadata", "export", data_of(server), export)[0] == 0
    text, removed = re.subn(r',\\"(lake_only_since|harmless_losses)\\":\d+', "", export.read_text())
    assert removed == 2
    export.write_text(text)
    shutil.rmtree(data_of(server) / "metadata.store")
    assert offline_command("metadata", "import", data_of(server), export)[0] == 0
    server.start()


@pytest.mark.parametrize(("lake_format", "accepted_by"), [("paimon", "this release"), ("iceberg", "release 0.4")])
def test_queries_by_key_return_what_the_lake_kept_through_a_loss(start, tmp_path, lake_format, accepted_by):
    server = start(lake_format, ANY_PORT)
    lake.create_lake_table(server, "t", COLUMNS, *KEYED)
    write(server, "upsert", "t", [{"k": k, "v": "old"} for k in (1, 2, 3, 9)])
    shutil.copytree(log_of(data_of(server)), tmp_path / "old")
    write(server, "upsert", "t", [{"k": k, "v": "new"} for k in (2, 4)])
    write(server, "delete", "t", [{"k": 9}])
    lake.sync(server, "t")
    server.stop()
    replace(log_of(data_of(server)), tmp_path / "old")
    files = list((tmp_path / "lake").glob("**/*.parquet"))
    for file in files:
        file.rename(file.with_suffix(".hidden"))
    await_refused_election(server.start(), "t", "table.datalake.enabled=false")
    set_lake(server, "t", False)
    server.stop()
    server.start()  # A retry gives up no row without another election.
    poll(lambda: "and elect again" in run(server, "scan", "t", "--timeout", "1s").stderr, "the bucket is not refused", 60)
    accept_loss(server, "t")
    assert keys(server, "t") == [1, 2, 3, 9]
    for file in files:
        file.with_suffix(".hidden").rename(file)
    set_lake(server, "t", True)
    write(server, "upsert", "t", [{"k": 3, "v": "later"}])
    if accepted_by == "release 0.4":
        forget_what_release_4_did_not_record(server, tmp_path / "export")

    def check(expected):
        assert {row["k"]: row["v"] for row in scan(server, "t")} == expected
        for key, more in itertools.product((1, 2, 3, 4, 9), ("", " AND v = 'old'")):
            query = f"SELECT v FROM t WHERE k = {key}{more}"
            found = [expected[key]] if key in expected and (not more or expected[key] == "old") else []
            assert [v for (v,) in sql.values(server, query)] == found, query
            assert [v for [v] in Api(server).sql(query)[1]["rows"]] == found, query

    assert lookup(server, "t", [2]) == [{"k": 2, "v": "old"}]
    check({1: "old", 2: "new", 3: "later", 4: "new"})
    change = ("sql", "--write", "UPDATE t SET v = 'set' WHERE k = 1")
    assert "may have later rows than the servers" in run(server, *change).stderr

    refused = run(server, "lake", "repair", "t", "--yes")
    assert refused.returncode == 1 and "the lake's versions of 2 keys" in refused.stdout + refused.stderr
    write(server, "upsert", "t", scan(server, "t"))
    strom(server, "lake", "repair", "t", "--yes", "--accept-loss")
    check({1: "set", 2: "new", 3: "later", 4: "new", 9: "old"})
    assert "may have later rows" not in run(server, *change).stderr


@pytest.mark.full
def test_the_remote_log_resumes_after_the_gap(start):
    server = start(options=QUICK_UPLOADS)
    lake.create_lake_table(server, "t", COLUMNS)
    fill(server, "t", 0, 100, batches=5)
    lake.sync(server, "t")
    server.wait_for(lambda: "expired=0 merged=0 end=80" in server.text(), "uploaded no segments")
    lose_logs(server, "t")
    accept_loss(server, "t")
    fill(server, "t", 100, 160, batches=3)
    server.wait_for(lambda: "expired=0 merged=0 end=140" in server.text(), "uploaded nothing after the gap")
    assert log_range(server, "t") == (100, 160)
    assert keys(server, "t") == list(range(160))

    # The remote log is further than the lake now.
    lose_logs(server, "t")
    accept_loss(server, "t")
    assert log_range(server, "t") == (100, 140)
    assert keys(server, "t") == list(range(140))


@pytest.mark.full
def test_a_second_loss_keeps_the_segments_after_the_gap(start):
    server = start(options=QUICK_UPLOADS)
    lake.create_lake_table(server, "t", COLUMNS)
    fill(server, "t", 0, 60, batches=3)
    lake.sync(server, "t")
    server.wait_for(lambda: "expired=0 merged=0 end=40" in server.text(), "uploaded no segments")
    server.with_options({"remote.log.task-interval-duration": "1h"})
    lose_logs(server, "t")
    accept_loss(server, "t")
    fill(server, "t", 60, 120, batches=3)
    server.stop()
    last = segments(log_of(data_of(server)))[-1]
    last.write_bytes(last.read_bytes()[:-100])
    accept_loss(server.start(), "t")
    assert keys(server, "t") == list(range(100))


@pytest.mark.full
@pytest.mark.parametrize("lake_format", lake.FORMATS)
def test_partitions_merge_engines_and_large_buckets(start, lake_format):
    server = start(lake_format)
    properties = {**partitioned.LAKE, "table.merge-engine": "aggregation"}
    partitioned.create(server, "t", *partitioned.KEYED, "--aggregate", "a=sum", properties=properties)
    rows = partitioned.rows_of("eu", range(3000), b="x" * 1000) + partitioned.rows_of("us", range(10))
    partitioned.write(server, "upsert", "t", rows)
    lake.sync(server, "t")
    lose_logs(server, "t")
    for day in ("eu", "us"):
        for bucket in (0, 1):
            accept_loss(server, "t", bucket, "--partition", f"day={day}")
    partitioned.write(server, "upsert", "t", rows[-20:])
    rows[-20:] = [(number, day, 2, b) for number, day, _, b in rows[-20:]]
    assert partitioned.lookup(server, "t", rows[-30:]) == partitioned.ordered(rows[-30:])
    assert partitioned.scan(server, "t", "--no-lake") == partitioned.scan(server, "t") == partitioned.ordered(rows)


@pytest.mark.full
@pytest.mark.parametrize("lake_format", lake.FORMATS)
def test_expired_rows_do_not_return(start, lake_format):
    server = start(lake_format)
    lake.create_lake_table(server, "brief", COLUMNS, *KEYED, properties={"table.kv.ttl": "2s"})
    lake.create_lake_table(server, "lasting", COLUMNS, *KEYED, properties={"table.kv.ttl": "1h"})
    for table in ("brief", "lasting"):
        fill(server, table, 0, 5, "upsert")
    poll(lambda: not lookup(server, "brief", range(5)), "the rows do not expire")
    for table in ("brief", "lasting"):
        lake.sync(server, table)
    lose_logs(server, "brief", "lasting")
    for table in ("brief", "lasting"):
        accept_loss(server, table)
    assert (len(lookup(server, "brief", range(5))), len(lookup(server, "lasting", range(5)))) == (0, 5)


@pytest.mark.full
def test_the_historical_partition(start):
    server = start(options={"auto-partition.check.interval": "20ms"})
    day, automatic = partitioned.days_ago(40), "table.auto-partition"
    properties = {
        **partitioned.LAKE,
        f"{automatic}.enabled": "true",
        f"{automatic}.time-zone": "UTC",
        f"{automatic}.num-precreate": "0",
        f"{automatic}.num-retention": "3",
        "table.datalake.historical-partition.enabled": "true",
    }
    partitioned.create(server, "t", *partitioned.KEYED, buckets=1, properties=properties)
    rows = partitioned.rows_of(day, range(15))
    partitioned.write(server, "upsert", "t", rows[:10])
    lake.sync(server, "t")
    lose_logs(server, "t")
    accept_loss(server, "t", 0, "--partition", "day=__historical__")
    partitioned.write(server, "upsert", "t", rows[10:])
    assert partitioned.lookup(server, "t", rows) == partitioned.ordered(rows)
    lake.sync(server, "t")
    assert partitioned.scan(server, "t") == partitioned.ordered(rows)


@pytest.mark.full
def test_a_cluster_loses_all_its_disks(make_cluster, tmp_path):
    cluster = make_cluster({**SAFE, "strom.lake.tiering": "builtin", **lake.lake_options("paimon", tmp_path / "lake")})
    for table, arguments, command in (("t", (), "append"), ("keyed", KEYED, "upsert")):
        lake.create_lake_table(cluster, table, COLUMNS, *arguments, properties={"table.replication.factor": 3})
        fill(cluster, table, 0, 50, command)
        lake.sync(cluster, table)
    names = list(cluster.tablet_servers())
    for name in names:
        cluster.kill(name)
    for name in names:
        shutil.rmtree(cluster.home / name / "data")
        cluster.revive(name)
    poll(lambda: all(cluster.log(name).count("serves Fluss clients") == 2 for name in names), "startup has not ended", 60)
    for table, command in (("t", "append"), ("keyed", "upsert")):
        accept_loss(cluster, table)
        fill(cluster, table, 50, 60, command)
    wait_for_health(cluster, "green")
    rows = by_key(scan(cluster, "keyed"))
    assert [row["k"] for row in rows] == list(range(60))

    # Every replica has the state, and a loss that did not happen loses nothing.
    for server in range(3):
        for table in ("t", "keyed"):
            accept_loss(cluster, table, 0, "--leader", server)
        wait_for_health(cluster, "green")
        assert keys(cluster, "t") == list(range(60))
        assert_keyed_rows(cluster, "keyed", rows)
    for table in ("t", "keyed"):
        lake.sync(cluster, table)
    assert keys(cluster, "t") == list(range(60))
    assert_keyed_rows(cluster, "keyed", rows)
