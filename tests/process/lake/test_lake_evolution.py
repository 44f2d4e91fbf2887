"""Lake tables follow column changes by field ID, whatever step of an ALTER is interrupted."""

import concurrent.futures
import json
import pathlib
import subprocess
import sys

import pytest

import cli
import iceberg_readers
import paimon_readers
import sql
from evolving import LAYOUT_CHANGES, Column, Evolving, lake_schema, remove_column_map
from fake_lake import status
from harness import poll
from lake import FORMATS, create_lake_table, drop_without_entry, lake_options, sync, table_location
from server import BINARY, Server

pytestmark = pytest.mark.timeout(900)  # the first test downloads the readers
FULL = pytest.mark.full
EAGER_COMPACTION = {"paimon": {"paimon.num-sorted-run.compaction-trigger": "2", "paimon.compaction.min.file-num": "2"},
                    "iceberg": {}}
# Stands between the server and strom-lake. While a file of its name exists, an operation fails and the worker waits.
GATE = """#!{python} -SE
import json, os, subprocess, sys, time
closed = lambda name: os.path.exists(os.path.join(os.path.dirname(__file__), name))
if sys.argv[1] != "catalog":
    server = os.getppid()
    while closed("tier"):
        time.sleep(0.01)
        if os.getppid() != server:
            sys.exit()
    os.execv("{real}", ["{real}", *sys.argv[1:]])
line = sys.stdin.readline()
if closed(json.loads(line)["op"]):
    sys.exit("interrupted")
sys.exit(subprocess.run(["{real}", "catalog"], input=line, text=True).returncode)
"""


class Site(Server):
    def __init__(self, directory, lake_format, options=None):
        super().__init__(directory)
        self.format = lake_format
        self.with_options({**lake_options(lake_format, self.directory / "warehouse"), **(options or {})})

    def location(self, table):
        return pathlib.Path(table_location(self.format, self.directory / "warehouse", table))

    def lake_names(self, table):
        return list(lake_schema(self.format, self.location(table))[0])


@pytest.fixture(scope="module", params=FORMATS)
def site(request, tmp_path_factory):
    with Site(tmp_path_factory.mktemp("evolution"), request.param) as server:
        yield server.start()


@pytest.fixture(scope="module")
def reader(site):
    with paimon_readers.Reader("java") if site.format == "paimon" else iceberg_readers.Reader("pyiceberg") as opened:
        yield opened


def integers(*names):
    return [Column(name, "INT") for name in names]


def evolve_in_every_way(site, name, keyed, check):
    """Each round writes files of another schema. The columns a, b and c have one type, so a shift shows."""
    narrow = [Column("tiny", "TINYINT", required=True), Column("real", "FLOAT"), Column("money", "DECIMAL(5, 2)"),
              Column("code", "CHAR(4)"), Column("raw", "BINARY(2)")]
    table = Evolving(site, name, integers(*"abc") + narrow, keyed=keyed)
    wider = {"a": "BIGINT", "tiny": "INT", "real": "DOUBLE", "money": "DECIMAL(30, 2)", "code": "STRING", "raw": "BYTES"}

    def swap_names():
        for old, new in ("ax", "ba", "xb"):
            table.rename(old, new)

    def reuse_a_name():
        table.drop("c")
        table.add("c", "INT", after="b")
        table.move_first("a")

    def widen():
        table.alter(*(word for column, kind in wider.items() for word in ("--modify-column", f"{column} {kind}")))
        for column, kind in wider.items():
            table[column].kind, table[column].required = kind, False

    for change in (swap_names, reuse_a_name, widen):
        table.write()
        sync(site, name)
        table.write()  # tiered only after the change
        change()
        assert site.lake_names(name) == table.names()
        table.write()
        sync(site, name)
        check(table)
    return table


@pytest.mark.parametrize("keyed", [True, pytest.param(False, marks=FULL)])
def test_other_engines_and_the_union_scan_see_the_evolved_table(site, reader, keyed):
    name = f"every_{keyed:d}"
    table = evolve_in_every_way(site, name, keyed, lambda table: table.check_reader(reader, site.location(name)))
    table.write()
    table.check_sql()
    table.check_scan()


@FULL
@pytest.mark.parametrize("keyed", [True, False])
def test_more_engines_see_the_evolved_table(site, keyed):
    name = f"more_{keyed:d}"
    with paimon_readers.Reader("pypaimon") if site.format == "paimon" else iceberg_readers.Reader("java") as other:
        evolve_in_every_way(site, name, keyed, lambda table: table.check_reader(other, site.location(name)))


def test_comments_and_nullability_reach_the_lake_with_a_snapshot(site, reader):
    create_lake_table(site, "noted", ["id INT NOT NULL", "place ROW<x INT, y INT> NOT NULL"], properties=LAYOUT_CHANGES)
    cli.write(site, "append", "noted", [{"id": 1, "place": {"x": 2, "y": 3}}])
    sync(site, "noted")
    before, snapshot = lake_schema(site.format, site.location("noted"))[0], status(site, "noted")["snapshot"]
    cli.strom(site, "table", "alter", "noted", "--modify-column", "id INT NOT NULL COMMENT 'the order'",
              "--modify-column", "place ROW<x INT, y INT>")
    poll(lambda: status(site, "noted")["snapshot"] != snapshot, "no snapshot has the new schema")
    after = lake_schema(site.format, site.location("noted"))[0]
    assert after["id"] == {**before["id"], "description" if site.format == "paimon" else "doc": "the order"}
    assert after["place"]["type"]["fields"] == before["place"]["type"]["fields"]
    cli.write(site, "append", "noted", [{"id": 2, "place": None}])
    sync(site, "noted")
    assert {row["id"]: row["place"] for row in reader.read(site.location("noted"))} == {1: [2, 3], 2: None}


def test_a_change_that_the_format_cannot_take_changes_nothing(site):
    option, name, reason = {"paimon": ("paimon.file-index.bloom-filter.columns", "_VALUE_KIND", "is reserved"),
                            "iceberg": ("iceberg.write.metadata.metrics.column.b", "id_bucket", "partition field")}[site.format]
    value = "b" if site.format == "paimon" else "full"
    table = Evolving(site, "refused", integers(*"ab"), keyed=True, properties={option: value})
    fields = lake_schema(site.format, site.location("refused"))[0]
    assert reason in cli.failure(site, "table", "alter", "refused", "--rename-column", f"a={name}")
    assert f"reset the property {option}" in cli.failure(site, "table", "alter", "refused", "--drop-column", "b")
    assert "strom.columns" in cli.failure(site, "table", "alter", "refused", "--set", f"{site.format}.strom.columns=x")
    assert lake_schema(site.format, site.location("refused"))[0] == fields
    table.write()
    table.check_scan()
    table.alter("--unset", option)
    table.drop("b")
    assert site.lake_names("refused") == ["a", "id"]


@pytest.mark.parametrize("mapped", [False, pytest.param(True, marks=FULL)])
def test_enabling_the_lake_applies_the_changes_that_it_missed(site, reader, mapped):
    """Without a column map, the lake table is like one of an earlier release or of the Flink job."""
    name = f"paused_{mapped:d}"
    table = Evolving(site, name, integers(*"abc"), keyed=True)
    if mapped:
        table.rename("c", "d")
        table.rename("d", "c")
    table.write()
    sync(site, name)
    table.alter("--set", "table.datalake.enabled=false")
    if not mapped:
        remove_column_map(site.format, site.location(name))
    table.rename("a", "x")
    table.rename("b", "a")
    table.drop("c")
    table.add("c", "INT")
    table.modify("x", "BIGINT")
    table.write(3)
    assert site.lake_names(name) == ["a", "id", "b", "c"]
    table.alter("--set", "table.datalake.enabled=true")
    table.check_sql()
    sync(site, name)
    table.check_reader(reader, site.location(name))


@FULL
def test_a_table_that_evolved_before_it_had_a_lake(site, reader):
    table = Evolving(site, "late", integers(*"ab"), keyed=True,
                     properties={"table.datalake.enabled": "false", "table.datalake.format": site.format})
    table.write()
    table.drop("a")
    table.rename("b", "a")
    table.alter("--set", "table.datalake.enabled=true")
    sync(site, "late")
    table.alter("--set", "table.datalake.enabled=false")
    table.rename("a", "b")
    table.alter("--set", "table.datalake.enabled=true")
    table.check_reader(reader, site.location("late"))


@FULL
def test_the_lake_table_of_a_dropped_table_keeps_its_columns(site):
    old = Evolving(site, "reborn", integers(*"ab"), keyed=False)
    old.write()
    sync(site, "reborn")
    drop_without_entry(site, "reborn", site.location("reborn"))
    new = Evolving(site, "reborn", integers(*"ab"), keyed=False,
                   properties={"table.datalake.enabled": "false", "table.datalake.format": site.format})
    new.drop("b")
    cli.run(site, "table", "alter", "reborn", "--set", "table.datalake.enabled=true")
    assert site.lake_names("reborn") == old.names()


@pytest.mark.parametrize("lake_format, healer", [("paimon", "worker"), ("iceberg", "coordinator"),
                                                 pytest.param("paimon", "coordinator", marks=FULL),
                                                 pytest.param("iceberg", "worker", marks=FULL)])
def test_a_crash_between_the_two_schema_changes_heals(tmp_path, lake_format, healer):
    gate = tmp_path / "gate"
    gate.write_text(GATE.format(python=sys.executable, real=sql.STROM_LAKE))
    gate.chmod(0o755)
    with Site(tmp_path, lake_format, {"strom.lake.executable": gate}) as site:
        table = Evolving(site.start(), "t", integers(*"abc"), keyed=True)
        table.write(20)
        sync(site, "t")
        site.kill()
        for step in ("evolve", "tier"):
            (tmp_path / step).touch()
        site.start()
        table.alter("--rename-column", "a=x", "--drop-column", "b", "--modify-column", "c BIGINT", "--add-column", "y INT")
        table["a"].name, table["c"].kind = "x", "BIGINT"
        table.columns = [table["x"], table.id, table["c"], Column("y", "INT")]
        table.write(3)
        assert site.lake_names("t") == ["a", "id", "b", "c"]
        table.check_sql()
        site.kill()
        (tmp_path / ("tier" if healer == "worker" else "evolve")).unlink()
        site.with_options({"strom.lake.tiering": "builtin" if healer == "worker" else "external"}).start()
        if healer == "worker":
            sync(site, "t")
        poll(lambda: site.lake_names("t") == table.names(), "the lake table has the old columns")
        table.check_sql()


@FULL
def test_a_scan_that_an_alter_overtakes_says_so(site):
    table = Evolving(site, "followed", integers(*"ab"), keyed=False)
    table.write(1)
    command = [BINARY, "scan", "followed", "--follow", "--output", "json", "--server", f"localhost:{site.port}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as scan:
        try:
            assert json.loads(scan.stdout.readline())["id"] == 0
            table.rename("a", "x")
            table.write(1)
            assert json.loads(scan.stdout.readline())["a"] == table.rows[1].get(table["x"])
            table.modify("x", "BIGINT")
            table.write(1)
            assert "was altered during the scan" in scan.communicate(timeout=60)[1]
        finally:
            scan.kill()


@FULL
def test_flight_sql_reads_an_evolved_table(site):
    table = evolve_in_every_way(site, "flown", True, lambda table: None)
    table.write()
    query = ("import sys, json, adbc_driver_flightsql.dbapi as f; c = f.connect(sys.argv[1], autocommit=True).cursor(); "
             "c.execute('FROM flown'); print(json.dumps(c.fetch_arrow_table().to_pylist(), "
             "default=lambda v: v.hex() if isinstance(v, bytes) else str(v)))")
    command = [BINARY, "flight", "--listen", "127.0.0.1:0", "--server", f"localhost:{site.port}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as flight:
        try:
            rows = subprocess.check_output([sql.client_python(), "-c", query, flight.stdout.readline().split()[-1]])
        finally:
            flight.terminate()
    assert table.found(json.loads(rows)) == table.expected()


@pytest.mark.parametrize("lake_format, kind, seed, steps", [
    ("paimon", "ttl", 1, 4), ("iceberg", "log", 2, 4),
    *(pytest.param(lake_format, kind, seed, 16, marks=FULL)
      for lake_format in FORMATS for seed, kind in enumerate(("keyed", "log", "ttl"), 3))])
def test_reads_match_a_model_through_alters_expiry_and_restarts(tmp_path, lake_format, kind, seed, steps):
    """Each ALTER races with a round. The log is deleted once it is tiered, so old rows can only come from the lake."""
    retention = {"log.retention.check-interval": "100ms", "log.retention.roll-active-segment.enabled": "true"}
    properties = {"table.log.ttl": "1ms", "table.datalake.freshness": "300ms", **EAGER_COMPACTION[lake_format]}
    columns = [Column("a", "TINYINT", required=True), Column("b", "INT"), Column("c", "INT"), Column("d", "DECIMAL(5, 2)")]
    with Site(tmp_path, lake_format, retention) as site, concurrent.futures.ThreadPoolExecutor(1) as pool:
        table = Evolving(site.start(), "t", columns, keyed=kind != "log", seed=seed, ttl=kind == "ttl", properties=properties)
        for step in range(steps):
            table.write()
            tiering = pool.submit(sync, site, "t")
            table.alter_at_random()
            table.write()
            table.alter_at_random()
            tiering.result()
            if step % 4 == 1:
                site.kill()
                site.start()
            table.check_sql(*(["--merge-memory", "32kb"] if step % 2 else []))
        table.check_scan()
        if table.keyed:
            table.check_sql("--no-lake")
        assert site.lake_names("t") == table.names()


def test_expired_rows_stay_in_the_union_whatever_the_plan(site):
    table = Evolving(site, "expiring", integers("a"), keyed=True, ttl=True)
    table.write(30)
    assert table.expected() != table.expected(expired=False)
    table.check_sql()
    sync(site, "expiring")
    table.write(30)
    table.check_sql("--merge-memory", "8kb")  # several passes over each bucket's tail
    table.check_sql("--no-lake")
    assert "--merge-memory" in cli.failure(site, "sql", "FROM expiring", "--merge-memory", "1b")
