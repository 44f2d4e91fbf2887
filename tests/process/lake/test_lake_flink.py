"""Fluss's unmodified tiering job and Flink SQL 0.9.1 on Strom's lake tables, compared with a model. One JVM runs all tests."""

import contextlib
import json
import random
import subprocess
import time

import pytest

import cli
import fake_lake
from evolving import Column, Evolving
from flink_lake import HERE, ROOT, FlinkError, FlinkLake
from harness import poll
from lake import FORMATS, create_lake_table, lake_options, sync, table_location
from paimon_readers import Reader

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]
COLUMNS = ["region STRING", "id INT", "note STRING"]
BUCKETS = ["--bucket-by", "id", "--buckets", "2"]
KEY = ["--primary-key", "region,id", *BUCKETS]  # the partition key comes first on purpose
# Tables without a bucket key have one bucket: the connector's batch read of a log table hangs on an empty bucket.
KINDS = {"log": [], "bucketed": BUCKETS, "keyed": KEY,
         "partitioned_log": ["--partition-by", "region"], "partitioned_keyed": [*KEY, "--partition-by", "region"]}
FOLLOW = {"paimon": " /*+ OPTIONS('continuous.discovery-interval' = '200ms') */",
          "iceberg": " /*+ OPTIONS('streaming' = 'true', 'monitor-interval' = '200ms',"
                     " 'starting-strategy' = 'TABLE_SCAN_THEN_INCREMENTAL') */"}


@pytest.fixture(scope="module")
def jvm(tmp_path_factory):
    with FlinkLake(tmp_path_factory.mktemp("flink")) as started:
        yield started


@pytest.fixture
def flink(jvm, make_server):  # stops the job before the servers
    yield jvm
    jvm.stop_tiering()


def await_job(server):
    def is_connected():
        return json.loads(cli.strom(server, "lake", "status", "--output", "json"))["worker_last_seen"] is not None

    poll(is_connected, "the tiering job sent no heartbeat", 120)


def sync_after_handover(server, table):
    """The job fails one round to register a snapshot that the built-in worker committed while its server was stopping."""
    if "reported a failure without a reason" in cli.run(server, "lake", "sync", table).stderr:
        poll(lambda: cli.run(server, "lake", "sync", table).returncode == 0, "the job fails every round", 60)
    sync(server, table)


class Site:
    """A server with a warehouse, tiered by the built-in worker or by the Flink job."""

    def __init__(self, make_server, flink, lake_format, warehouse):
        self.flink, self.format, self.warehouse = flink, lake_format, warehouse
        self.server = make_server({**lake_options(lake_format, warehouse), "kv.snapshot.interval": "1s"})

    def tier_with(self, mode):
        self.flink.stop_tiering()
        if self.server.process is not None:
            self.server.stop()
        self.server.with_options({"strom.lake.tiering": mode}).start()
        if mode == "external":
            self.flink.start_tiering(self.server.port, self.format, self.warehouse)
            await_job(self.server)
        return self

    def session(self, mode):
        self.flink.connect(self.server.port, mode)
        return self.flink


@pytest.fixture(params=FORMATS)
def site(request, make_server, flink, tmp_path):
    return Site(make_server, flink, request.param, tmp_path / "warehouse")


class Table:
    """A lake table and its model. `rows()` and `tiered` are as Flink prints them."""

    def __init__(self, server, name, kind=None, properties=None):
        self.server, self.name, self.keyed = server, name, "keyed" in (kind or name)
        self.random, self.model, self.written, self.tiered = random.Random(name), {}, 0, []
        create_lake_table(server, name, COLUMNS, *KINDS[kind or name], properties=properties)

    def write(self, regions=("eu", "us")):
        """Inserts 12 rows; in a primary-key table some are updates, and two keys are deleted."""
        rows = []
        for _ in range(12):
            self.written += 1
            rows.append({"region": self.random.choice(regions), "id": self.random.randrange(12), "note": f"row {self.written}"})
            self.model[(rows[-1]["region"], rows[-1]["id"]) if self.keyed else self.written] = rows[-1]
        cli.write(self.server, "upsert" if self.keyed else "append", self.name, rows)
        if self.keyed:
            keys = self.random.sample(sorted(key for key in self.model if key[0] in regions), 2)
            cli.write(self.server, "delete", self.name, [{"region": key[0], "id": self.model.pop(key)["id"]} for key in keys])

    def rows(self):
        return sorted((row["region"], str(row["id"]), row["note"]) for row in self.model.values())

    def sync(self):
        sync(self.server, self.name)
        self.tiered = self.rows()

    def select(self, suffix=""):
        return f"SELECT region, id, note FROM `{self.name}{suffix}`"


def await_result(results, expected):
    """Reads a streaming query until its result is the expected one."""
    result = None
    try:
        for result in results:
            if result == expected:
                return
    except FlinkError as error:
        assert result == expected, error
    raise AssertionError(f"the query ended with {result}, expected {expected}")


def assert_batch_reads(site, tables):
    flink = site.session("batch")
    for table in tables:
        assert flink.query(table.select("$lake")) == table.tiered, table.name
        if not (table.keyed and site.format == "iceberg"):
            assert flink.query(table.select()) == table.rows(), table.name


def assert_streaming_reads(site, tables):
    flink = site.session("streaming")
    for table in tables:
        with contextlib.closing(flink.stream(table.select())) as results:
            await_result(results, table.rows())
            table.write()
            await_result(results, table.rows())


@pytest.mark.parametrize("mode", ["external", "builtin"])
def test_flink_reads_the_lake_and_the_union(site, mode):
    site.tier_with(mode)
    tables = [Table(site.server, kind) for kind in KINDS]
    for table in tables:
        for _ in range(2):
            table.write()
            table.sync()
        table.write(("eu", "asia"))  # one partition is only in the lake's snapshot, one only in the log
        assert fake_lake.status(site.server, table.name)["worker"].startswith("flink" if mode == "external" else "builtin")
    assert_batch_reads(site, tables)
    assert_streaming_reads(site, tables)
    log = tables[0]
    with contextlib.closing(site.session("streaming").stream(log.select("$lake") + FOLLOW[site.format])) as results:
        await_result(results, log.tiered)
        log.sync()
        await_result(results, log.tiered)


def test_a_union_read_fails_while_the_lake_is_partitioned_by_time(make_server, flink, tmp_path):
    site = Site(make_server, flink, "iceberg", tmp_path / "lake").tier_with("builtin")
    table = Table(site.server, "log", properties={"table.datalake.partition-by": "day(__timestamp)"})
    table.write()
    table.sync()
    table.write()
    with pytest.raises(FlinkError):
        site.session("batch").query(table.select())
    assert site.session("batch").query(table.select("$lake")) == table.tiered
    cli.strom(site.server, "table", "alter", table.name, "--unset", "table.datalake.partition-by")
    assert_batch_reads(site, [table])


def test_handover_in_both_directions_keeps_every_row_once(site):
    tables = None
    for mode in ("external", "builtin", "external", "builtin"):
        site.tier_with(mode)
        tables = tables or [Table(site.server, kind) for kind in ("log", "partitioned_keyed")]
        for table in tables:
            table.write()
            table.sync()
            table.write()
        assert_batch_reads(site, tables)
    site.flink.start_tiering(site.server.port, site.format, site.warehouse)
    site.server.wait_for(lambda: "the Flink tiering job gets no tables" in site.server.text(), "did not say why", 120)
    tables[0].sync()
    assert fake_lake.status(site.server, "log")["worker"].startswith("builtin")


@pytest.mark.parametrize("site", ["paimon"], indirect=True)
def test_handover_of_a_table_with_deletion_vectors(site):
    table = Table(site.tier_with("external").server, "keyed", properties={"paimon.deletion-vectors.enabled": "true"})
    location = table_location("paimon", site.warehouse, table.name)

    def printed(rows):
        return sorted((row["region"], str(row["id"]), row["note"]) for row in rows)

    def is_readable():
        with site.server.client() as client:
            return fake_lake.snapshot(client, "fluss.keyed", readable=True) == fake_lake.snapshot(client, "fluss.keyed")

    with Reader("java") as java:
        for turn in range(2):
            if turn > 0:
                site.tier_with("external")
            table.write()
            sync_after_handover(site.server, table.name)
            java.ask("compact", location)
            table.write()
            table.sync()
            assert not is_readable()
            assert printed(java.read(location)) != table.rows()
            assert printed(cli.scan(site.server, table.name)) == table.rows()
            site.tier_with("builtin")
            table.sync()
            assert is_readable()
            assert printed(java.read(location)) == table.rows()
    table.write()
    assert site.session("batch").query(table.select("$lake")) == table.tiered
    assert_streaming_reads(site, [table])


def test_the_job_continues_a_table_that_evolved_under_builtin_tiering(site):
    table = Evolving(site.tier_with("builtin").server, "t", [Column(name, "INT") for name in "abc"], keyed=False)
    table.write()
    sync(site.server, "t")
    table.write()
    table.drop("a")
    table.rename("b", "a")
    table.modify("c", "BIGINT")
    table.add("b", "INT", after="id")
    site.tier_with("external")
    table.write()
    sync_after_handover(site.server, "t")
    table.add("d", "INT")
    table.write()
    sync(site.server, "t")
    table.write()
    table.check_sql()
    printed = sorted(tuple("null" if value is None else str(value) for _, value in row) for row in table.expected())
    assert site.session("batch").query("SELECT * FROM t") == printed


def test_flink_creates_writes_and_alters_a_lake_table(site):
    flink = site.tier_with("external").session("batch")
    flink.query("CREATE TABLE t (id INT, note STRING, PRIMARY KEY (id) NOT ENFORCED) WITH ('bucket.num' = '3')")
    flink.query("INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c'), (1000000, 'd')")
    flink.query("ALTER TABLE t SET ('table.datalake.enabled' = 'true', 'table.datalake.freshness' = '1h')")
    assert fake_lake.status(site.server, "t").items() >= {"lag_rows": 4, "snapshot": None}.items()
    flink.query("ALTER TABLE t SET ('table.datalake.freshness' = '2s')")
    poll(lambda: fake_lake.status(site.server, "t")["lag_rows"] == 0, "the new freshness does not apply", 120)
    flink.query("ALTER TABLE t ADD amount BIGINT")
    flink = site.session("batch")
    flink.query("INSERT INTO t VALUES (2, 'B', 20), (4, 'e', 40)")
    sync(site.server, "t")
    assert flink.query("SELECT id, note, amount FROM `t$lake`") == [
        ("1", "a", "null"), ("1000000", "d", "null"), ("2", "B", "20"), ("3", "c", "null"), ("4", "e", "40")]


def test_an_expired_partition_is_read_from_the_lake(site):
    site.server.with_options({"auto-partition.check.interval": "200ms"})
    site.tier_with("external")
    automatic = {"table.auto-partition.enabled": "true", "table.auto-partition.time-unit": "YEAR",
                 "table.auto-partition.num-retention": "1000", "table.auto-partition.num-precreate": "0"}
    tables = [Table(site.server, kind, properties=automatic) for kind in ("partitioned_log", "partitioned_keyed")]
    for table in tables:
        table.write(("2001", "2999"))
        cli.strom(site.server, "table", "alter", table.name, "--set", "table.auto-partition.num-retention=1")
        site.server.wait_for(lambda name=table.name: f"its rows partition=fluss.{name}" in site.server.text(), "did not wait")
        table.sync()
        poll(lambda name=table.name: "2001" not in cli.strom(site.server, "partition", "list", name), "it did not expire")
        table.write(("2999",))
    assert_batch_reads(site, tables)
    flink = site.session("streaming")
    for table in tables:
        with contextlib.closing(flink.stream(table.select())) as results:
            await_result(results, table.rows())


def test_reads_before_the_first_snapshot_and_from_a_timestamp(site):
    table = Table(site.tier_with("builtin").server, "log")
    table.write()
    assert_streaming_reads(site, [table])
    marks = []
    for tiered in (True, False):
        earlier = table.rows()
        mark = time.time_ns() // 1_000_000 + 1
        poll(lambda mark=mark: time.time_ns() // 1_000_000 > mark, "the clock stands still")
        marks.append((mark, earlier))
        table.write()
        if tiered:
            table.sync()
    flink = site.session("streaming")
    for mark, earlier in marks:
        hint = f"/*+ OPTIONS('scan.startup.mode' = 'timestamp', 'scan.startup.timestamp' = '{mark}') */"
        with contextlib.closing(flink.stream(f"SELECT note FROM log {hint}")) as results:
            await_result(results, sorted((row[2],) for row in table.rows() if row not in earlier))


def test_a_column_added_by_another_engine_does_not_stop_other_tables(make_server, flink, tmp_path):
    site = Site(make_server, flink, "paimon", tmp_path / "warehouse").tier_with("builtin")
    changed, other = Table(site.server, "changed", "log"), Table(site.server, "other", "log")
    changed.write()
    changed.sync()
    flink = site.session("batch")
    flink.query(f"CREATE CATALOG direct WITH ('type' = 'paimon', 'warehouse' = '{site.warehouse}')")
    flink.query("ALTER TABLE direct.fluss.changed ADD extra INT AFTER note")
    for table in (changed, other):
        table.write()
    done = cli.run(site.server, "lake", "sync", "changed")
    assert done.returncode == 0 or "extra" in done.stderr
    other.sync()
    cli.strom(site.server, "table", "alter", "changed", "--add-column", "extra INT")
    changed.sync()
    assert_batch_reads(site, [changed, other])


def test_the_job_tiers_into_lance_and_pylance_reads_it(make_server, tmp_path, monkeypatch):
    command = [ROOT / "tools/python_env", HERE / "lance-requirements.txt"]
    python = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip() + "/bin/python"
    monkeypatch.setenv("STROM_LANCE_PYTHON", python)
    warehouse = tmp_path / "warehouse"
    server = make_server({"datalake.format": "lance", "datalake.lance.warehouse": str(warehouse)}).start()
    table = Table(server, "log")
    with FlinkLake(tmp_path, formats=["lance"]) as flink:
        flink.start_tiering(server.port, "lance", warehouse)
        await_job(server)
        for _ in range(2):
            table.write()
            table.sync()
    program = "import json, sys, lance; print(json.dumps(lance.dataset(sys.argv[1]).to_table().to_pylist()))"
    rows = json.loads(subprocess.run([python, "-c", program, warehouse / "fluss/log.lance"], check=True,
                                     stdout=subprocess.PIPE).stdout)
    assert sorted((row["region"], str(row["id"]), row["note"]) for row in rows) == table.rows()
