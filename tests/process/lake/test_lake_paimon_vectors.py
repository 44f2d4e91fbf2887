"""Paimon tables with deletion vectors. Paimon's Java library and pypaimon read Strom's vectors, and Strom reads Java's."""

import json
import pathlib
import random
import shutil

import pytest

import cli
import fake_lake
from harness import find, poll
from lake import create_lake_table, lake_options, sync, table_location
from paimon_readers import Reader

pytestmark = pytest.mark.timeout(900)  # the first test downloads the readers

VECTORS = "paimon.deletion-vectors.enabled"
KEY = ("--primary-key", "id")
WIDE = {"paimon.deletion-vectors.bitmap64": "true", "paimon.index-file-in-data-file-dir": "true"}
WIDTHS = pytest.mark.parametrize("options", [{}, WIDE], ids=["32", "64"])


@pytest.fixture(scope="module")
def pypaimon():
    with Reader("pypaimon") as reader:
        yield reader


@pytest.fixture(scope="module")
def java():
    with Reader("java") as reader:
        yield reader


class Table:
    """The table `t` and its model."""

    def __init__(self, server, warehouse):
        self.server, self.location = server, pathlib.Path(table_location("paimon", warehouse, "t"))
        self.model, self.random = {}, random.Random(1)

    def create(self, *arguments, options=None):
        create_lake_table(self.server, "t", ["id BIGINT", "v STRING"], *arguments,
                          properties={VECTORS: "true", **(options or {})})

    def rows(self, keys):
        written = {key: str(self.random.random()) for key in keys}
        self.model |= written
        return [{"id": key, "v": value} for key, value in written.items()]

    def write(self, keys, command="upsert"):
        cli.write(self.server, command, "t", self.rows(keys))

    def change(self):
        self.write(self.random.sample(range(120), 12))
        keys = self.random.sample(sorted(key for key in self.model if key < 120), 4)
        cli.write(self.server, "delete", "t", [{"id": key} for key in keys])
        for key in keys:
            del self.model[key]

    def sync(self):
        sync(self.server, "t")
        poll(lambda: fake_lake.status(self.server, "t")["state"] == "scheduled", "the round does not end", 60)

    def start_with_vectors(self, options=None, buckets=2, rows=100):
        self.create(*KEY, "--buckets", buckets, options=options)
        self.write(range(rows))
        self.sync()
        self.change()
        self.sync()
        assert list(self.location.glob("*/index-strom-*"))

    def matches(self, rows):
        return sorted((row["id"], row["v"]) for row in rows) == sorted(self.model.items())

    def check(self, *readers):
        for reader in readers:
            assert self.matches(reader.read(self.location)), reader.name
        assert self.matches(cli.scan(self.server, "t"))

    def check_sql(self):
        for column, expected in (("count(*)", len(self.model)), ("sum(id)", sum(self.model))):
            output = cli.strom(self.server, "sql", f"SELECT {column} AS n FROM t", "--output", "csv")
            assert output.split() == ["n", str(expected)]


@pytest.fixture
def table(make_server, tmp_path):
    return Table(make_server(lake_options("paimon", tmp_path / "lake")).start(), tmp_path / "lake")


def test_every_round_is_readable(table, pypaimon):
    table.start_with_vectors()
    for _ in range(4):
        table.check(pypaimon)
        table.change()
        table.sync()
    table.check(pypaimon)
    with table.server.client() as client:
        assert fake_lake.snapshot(client, "fluss.t", readable=True) == fake_lake.snapshot(client, "fluss.t")
    table.change()
    table.check_sql()
    assert "copy the rows into a new table" in cli.run(table.server, "table", "alter", "t", "--set", f"{VECTORS}=false").stderr


def test_a_lost_index_file_is_reported_and_repaired(table, pypaimon):
    table.start_with_vectors()
    shutil.rmtree(table.location / "index")
    assert "index-strom-" in cli.run(table.server, "lake", "sync", "t").stderr
    cli.strom(table.server, "lake", "repair", "t", "--yes", "--accept-loss")
    table.check(pypaimon)


def test_a_lost_bucket_recovers_without_its_deleted_rows(table):
    table.start_with_vectors(buckets=1)
    table.server.stop()
    for directory in find(pathlib.Path(table.server.options["data.dir"]), "fluss/t-*/*-0"):
        shutil.rmtree(directory)
    table.server.start()
    poll(lambda: cli.run(table.server, "cluster", "elect", "t", "0", "--accept-loss").returncode == 0, "no leader", 60)
    assert table.matches(cli.scan(table.server, "t", "--no-lake"))


@pytest.mark.full
@WIDTHS
def test_java_reads_every_kind_of_container(table, java, options):
    table.start_with_vectors(options, buckets=1, rows=140_000)
    table.write([*range(70_000, 80_000, 2), *range(135_000, 136_000)])
    table.sync()
    table.check(java)
    table.check_sql()


@pytest.mark.full
def test_a_streaming_reader_gets_every_change_once(table, java):
    table.start_with_vectors()
    for _ in range(5):
        table.change()
        table.sync()
    replayed = {}
    for change in java.ask("stream", table.location):
        if change["__kind"] in ("-U", "-D"):
            assert replayed.pop(change["id"]) == change["v"]
        else:
            assert change["id"] not in replayed
            replayed[change["id"]] = change["v"]
    assert replayed == table.model


@pytest.mark.full
@WIDTHS
def test_java_and_strom_take_turns(table, java, options):
    table.start_with_vectors(options | {"paimon.snapshot.num-retained.min": "1", "paimon.snapshot.num-retained.max": "2"})
    for step in range(6):
        rows = table.rows(table.random.sample(range(200, 220), 10))
        java.ask("write", table.location, rows=rows, options={"write-only": json.dumps(step % 3 == 2)})
        if step == 3:
            java.ask("compact", table.location)
        if step % 2 == 0:
            table.change()
        table.sync()
        table.check(java)


@pytest.mark.full
def test_a_compaction_that_overlaps_a_round_revives_no_row_for_long(table, java):
    table.start_with_vectors(buckets=1)
    java.ask("compact", table.location, hold=True)
    table.change()
    table.sync()
    java.ask("commit", table.location)
    assert not table.matches(java.read(table.location)), "Java has detected the conflict"
    table.check()
    table.sync()
    table.check(java)


@pytest.mark.full
@pytest.mark.parametrize(("arguments", "options"), [((), {}), (("--bucket-by", "id"), WIDE)], ids=["unaware", "bucketed"])
def test_java_deletes_from_a_log_table(table, java, pypaimon, arguments, options):
    table.create("--buckets", 2, *arguments, options=options)
    for step in range(7):
        table.write(range(step * 20, step * 20 + 20), "append")
        table.sync()
        java.ask("delete", table.location, filter=["id", "lt", step * 7 + 3])
        table.model = {key: value for key, value in table.model.items() if key >= step * 7 + 3}
        table.sync()
        table.check(*([java] if options else [java, pypaimon]))
    table.check_sql()
    assert any('"COMPACT"' in path.read_text() for path in table.location.glob("snapshot/snapshot-*"))


def test_create_warns_of_batch_union_reads(make_server):
    server = make_server().start()
    table = ["--column", "id INT", "--set", "table.datalake.enabled=true", "--set", f"{VECTORS}=true"]
    keyed, log = cli.run(server, "table", "create", "keyed", *KEY, *table), cli.run(server, "table", "create", "log", *table)
    assert keyed.returncode == log.returncode == 0
    assert "old rows next to new ones" in keyed.stderr
    assert "old rows" not in log.stderr
