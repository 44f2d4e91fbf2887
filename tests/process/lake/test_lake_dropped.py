"""The lake table of a dropped table: it makes way for a new one, comes back with an undrop, and goes with a purge."""

import json
import re
import shlex
import subprocess

import pytest

import cli
import sql
import wire
from lake import FORMATS, create_lake_table, drop_without_entry, lake_options, sync, table_location
from lake_site import FULL_LOG, KEYED, started_site
from rest_catalogs import CatalogSite, store_and_tool, store_at
from s3_gate import Gate
from server import BINARY

FULL = pytest.mark.full
DROP_DATABASE = 1002
SCRIPT = """DROP TABLE IF EXISTS t; CREATE TABLE t (k INT, v STRING{more}) WITH ('table.datalake.enabled' = true);
    INSERT INTO t (k) VALUES ({key})"""


@pytest.fixture(params=FORMATS)
def site(make_server, other_engines, tmp_path, request):
    yield from started_site(make_server, other_engines, tmp_path, request)


def mainly(lake_format):
    """Runs a test with the other format only in a full run."""
    formats = [pytest.param(one, marks=[] if one == lake_format else FULL) for one in FORMATS]
    return pytest.mark.parametrize("site", formats, indirect=True)


def strom_table(server, *arguments):
    return cli.strom(server, "table", *arguments)


def dropped_ids(server):
    """The oldest drop comes first."""
    return [one["id"] for one in reversed(json.loads(strom_table(server, "list", "--dropped", "--output", "json")))]


def files_below(directory):
    return {path.relative_to(directory): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def run_advice(server, error, command):
    [advice] = re.findall(rf"`strom ({command} [^`]*)`", error)
    cli.strom(server, *shlex.split(advice))


def failed_creation(server):
    return cli.failure(server, "table", "create", "t", "--column", "other INT", "--set", "table.datalake.enabled=true")


def test_a_script_that_drops_and_creates_runs_any_number_of_times(site):
    """The second table has no snapshot and no owner stamp, and the third has other columns."""
    for key, more in enumerate(["", "", ", extra INT", ""]):
        sql.rows(site.server, "--write", SCRIPT.format(more=more, key=key))
        if key != 1:
            site.sync()
            assert site.lake_keys() == [key]
    for key, table in enumerate(dropped_ids(site.server)):
        strom_table(site.server, "drop", "t")
        strom_table(site.server, "undrop", "t", "--id", table)
        site.round([10])
        assert site.keys() == site.lake_keys() == [key, 10]
    strom_table(site.server, "purge", "t")
    assert site.lake_keys() == [2, 10] and not files_below(site.warehouse / ".dropped")
    strom_table(site.server, "drop", "t", "--purge")
    assert not site.location.exists() and not files_below(site.warehouse) and not dropped_ids(site.server)


@mainly("paimon")
@pytest.mark.parametrize("keyed", [FULL_LOG, KEYED])
def test_an_undrop_returns_the_rows_of_lake_and_log_after_a_replacement_and_a_restart(site, keyed):
    site.create(keyed).round(range(3))
    if not keyed:
        site.release_log(3)
    site.write([3])
    cli.strom(site.server, "sql", "--write",
              "CREATE OR REPLACE TABLE t WITH ('table.datalake.enabled' = true) AS SELECT k + 100 AS k, v FROM t")
    site.sync()
    assert site.lake_keys() == [100, 101, 102, 103]
    [old] = dropped_ids(site.server)
    site.server.kill()
    site.server.start()
    assert "until `strom table purge`" in cli.run(site.server, "table", "drop", "t").stderr
    assert site.lake_keys() == [100, 101, 102, 103]
    strom_table(site.server, "undrop", "t", "--id", old)
    assert (site.keys(), site.lake_keys()) == ([0, 1, 2, 3], [0, 1, 2])
    site.round([4])
    assert site.keys() == site.lake_keys() == list(range(5))
    assert not site.issues()


@FULL
def test_the_lake_table_of_an_expired_drop_is_moved_and_purged_too(site):
    site.server.stop()
    site.server.with_options({"strom.drop.keep-time": "0s"}).start()
    for key in range(2):
        site.create().round([key])
        assert site.lake_keys() == [key]
        strom_table(site.server, "drop", "t")
    assert strom_table(site.server, "list", "--dropped").count("expired") == 2
    assert cli.failure(site.server, "table", "undrop", "t")
    first, _ = dropped_ids(site.server)
    strom_table(site.server, "purge", "t", "--id", first)
    assert site.lake_keys() == [1] and not files_below(site.warehouse / ".dropped")
    strom_table(site.server, "purge", "t")
    assert not files_below(site.warehouse) and not dropped_ids(site.server)


@mainly("iceberg")
@pytest.mark.parametrize("cascade", [False, True], ids=["table", "database"])
def test_the_lake_table_that_a_fluss_client_drops_makes_way(site, cascade):
    for key in range(2):
        sql.rows(site.server, "--write", f"""CREATE DATABASE IF NOT EXISTS d; CREATE TABLE IF NOT EXISTS d.plain (k INT);
            CREATE TABLE d.t WITH ('table.datalake.enabled' = true) AS SELECT {key} AS k, 'a' AS v""")
        sync(site.server, "d.t")
        with site.server.client() as client:
            if cascade:
                client.call(DROP_DATABASE, wire.text(1, "d") + wire.number(2, False) + wire.number(3, True))
            else:
                client.drop_table("d.t")
        found = site.engine.ask("read", table_location(site.engine.format, site.warehouse, "t", "d"))
        assert [row["k"] for row in found] == [key]
    assert strom_table(site.server, "list", "--dropped").count("expired") == len(dropped_ids(site.server)) == 2
    assert any(path.suffix == ".parquet" for path in files_below(site.warehouse / ".dropped"))
    strom_table(site.server, "purge", "d.t")
    assert not files_below(site.warehouse) and not dropped_ids(site.server)


@mainly("iceberg")
def test_both_remedies_for_a_lake_table_without_an_entry_work(site):
    site.create().round([1])
    drop_without_entry(site.server, "t", site.location)
    error = failed_creation(site.server)
    sql.create(site.server, "t", ["k INT", "v STRING"], "--set", re.search(r"table\.datalake\.format=\w+", error)[0])
    run_advice(site.server, error, "lake repair")
    site.alter("table.datalake.enabled=true")
    site.round([2])
    assert site.keys() == site.lake_keys() == [1, 2]
    assert "not found" in cli.failure(site.server, "table", "purge", "t")
    drop_without_entry(site.server, "t", site.location)
    run_advice(site.server, failed_creation(site.server), "table purge")
    assert not files_below(site.warehouse)
    site.create().round([3])
    assert site.lake_keys() == [3]


@FULL
def test_an_undrop_says_how_to_purge_the_lake_table_that_is_in_its_way(site):
    site.create().round([1])
    strom_table(site.server, "drop", "t")
    site.create().round([2])
    drop_without_entry(site.server, "t", site.location)
    run_advice(site.server, cli.failure(site.server, "table", "undrop", "t"), "table purge")
    strom_table(site.server, "undrop", "t")
    assert site.keys() == site.lake_keys() == [1]


@mainly("paimon")
def test_a_purge_spares_a_lake_table_of_another_owner(site, make_server):
    """The other cluster takes it over, and its table has the same ID."""
    site.create().round([1])
    strom_table(site.server, "drop", "t")
    other = make_server(lake_options(site.engine.format, site.warehouse)).start()
    assert "not known to belong to this cluster" in failed_creation(other)
    assert "not found" in cli.failure(other, "table", "purge", "t")
    sql.create(other, "t", ["k INT", "v STRING"])
    cli.strom(other, "lake", "repair", "t", "--take-over", "--yes")
    before = files_below(site.warehouse)
    assert "already exists" in failed_creation(site.server)
    strom_table(site.server, "purge", "t")
    assert files_below(site.warehouse) == before and site.lake_keys() == [1]


@FULL
def test_a_superseded_cluster_neither_moves_nor_purges(site):
    """A restore records its epoch in the remote directory, and the restored cluster still has the table."""
    site.create().round([1])
    strom_table(site.server, "drop", "t")
    record = site.data / "remote.data/wal/restores" / f"{99:012}"
    record.parent.mkdir(parents=True, exist_ok=True)
    record.touch()
    before = files_below(site.warehouse)
    assert "newer copy of this cluster" in failed_creation(site.server)
    assert "newer copy of this cluster" in cli.failure(site.server, "table", "purge", "t")
    assert files_below(site.warehouse) == before


@FULL
def test_a_copy_of_the_data_directory_does_not_purge_a_later_table_of_the_original(site, make_server):
    copy = make_server(lake_options(site.engine.format, site.warehouse))
    site.back_up(copy.directory / "data")
    site.create().round([1])
    assert "not found" in cli.failure(copy.start(), "table", "purge", "t")
    assert site.lake_keys() == [1]


class StoreSite:
    """A server whose warehouse is on MinIO, which it reaches through a gate."""

    def __init__(self, make_server, minio, gate, lake_format):
        self.gate = gate
        self.server = make_server(gate.options() | lake_options(lake_format, minio.root("lake"))).start()
        self.flags = [word for key, value in gate.options().items() if key.startswith("s3.") for word in ("-D", f"{key}={value}")]

    def fill(self, keys):
        create_lake_table(self.server, "t", ["k INT", "day STRING"], "--partition-by", "day")
        for key in keys:
            cli.write(self.server, "append", "t", [{"k": key, "day": f"d{key}"}])
            sync(self.server, "t")
            cli.strom(self.server, "partition", "drop", "t", f"day=d{key}")  # Now only the lake has the row.

    def keys(self):
        return sorted(row["k"] for row in cli.scan(self.server, "t", *self.flags))

    def kill_during(self, pattern, *arguments, restart=True):
        """Kills the server, and with it the process that moves the files, while the store holds such a request."""
        command = [BINARY, *map(str, arguments), "--server", f"localhost:{self.server.port}"]
        started = []
        with self.gate.holding(pattern, False, lambda: started.append(subprocess.Popen(command, stderr=subprocess.DEVNULL))):
            started[0].kill()
            started[0].wait()
            self.server.kill()
        if restart:
            self.server.start()


@pytest.fixture
def make_store_site(make_server, minio):
    with Gate(minio) as gate:
        yield lambda lake_format: StoreSite(make_server, minio, gate, lake_format)


@pytest.mark.parametrize("lake_format", [FORMATS[0], pytest.param(FORMATS[1], marks=FULL)])
def test_a_lake_table_on_s3_is_copied_away_and_back(make_store_site, minio, lake_format):
    site = make_store_site(lake_format)
    site.fill([1, 2])
    strom_table(site.server, "drop", "t")
    large = f"/{minio.bucket}/{table_location(lake_format, 'lake', 't')}/large"  # It is copied in chunks.
    content = bytes(range(251)) * 40_000
    assert minio.request("PUT", large, body=content)[0] == 200
    [old] = dropped_ids(site.server)
    site.fill([3])
    assert site.keys() == [3] and minio.request("GET", large)[0] == 404
    strom_table(site.server, "drop", "t", "--purge")
    strom_table(site.server, "undrop", "t", "--id", old)
    assert site.keys() == [1, 2] and minio.request("GET", large)[1] == content
    assert not minio.objects("lake/.dropped")
    strom_table(site.server, "drop", "t", "--purge")
    assert not minio.objects("lake/")


@FULL
@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_move_or_a_purge_that_is_killed_is_completed_by_the_next_command(make_store_site, minio, lake_format):
    site = make_store_site(lake_format)
    site.fill([1, 2])
    create = ["table", "create", "t", "--column", "other INT", "--set", "table.datalake.enabled=true"]
    copies, deletes = rb"PUT \S*/lake/\S*\.parquet[ ?]", rb"DELETE \S*/lake/\S*\.parquet[ ?]"
    last_delete = rb"DELETE \S*/lake/\S*/(schema-\d+|v\d+\.metadata\.json)[ ?]"
    for step in (copies, deletes, last_delete):
        strom_table(site.server, "drop", "t")
        site.kill_during(step, *create)
        strom_table(site.server, "undrop", "t")
        assert site.keys() == [1, 2], step
        strom_table(site.server, "drop", "t")
        site.kill_during(step, *create)
        cli.strom(site.server, *create)
        strom_table(site.server, "drop", "t", "--purge")
        site.kill_during(step, "table", "undrop", "t")
        strom_table(site.server, "undrop", "t")
        assert site.keys() == [1, 2] and not minio.objects("lake/.dropped"), step
    site.kill_during(deletes, "table", "drop", "t", "--purge")
    strom_table(site.server, "purge", "t")
    assert not minio.objects("lake/") and not dropped_ids(site.server)


@pytest.mark.parametrize("lake_format", [FORMATS[0], pytest.param(FORMATS[1], marks=FULL)])
def test_no_engine_finds_a_table_while_a_switch_moves_it_and_the_server_finishes_that(make_store_site, minio, lake_format):
    site = make_store_site(lake_format)
    site.fill([1, 2])
    replace = "CREATE OR REPLACE TABLE t WITH ('table.datalake.enabled' = true) AS SELECT 3 AS k"

    def is_readable():
        prefix = table_location(lake_format, "lake", "t") + "/"
        return any(re.fullmatch(r"schema/schema-\d+|metadata/v\d+\.metadata\.json", name.removeprefix(prefix))
                   for name in minio.objects(prefix))

    for method, arguments, keys in [("DELETE", ["sql", "--write", replace], [3]), ("PUT", ["table", "undo", "t"], [1, 2]),
                                    ("DELETE", ["table", "undo", "t"], [3]), ("PUT", ["sql", "--write", replace], [3])]:
        site.kill_during(method.encode() + rb" \S*/lake/fluss\S*\.parquet[ ?]", *arguments, restart=False)
        assert not is_readable(), arguments
        site.server.start()
        sync(site.server, "t")
        assert is_readable() and site.keys() == keys
    strom_table(site.server, "drop", "t", "--purge")
    strom_table(site.server, "purge", "t")
    assert not minio.objects("lake/")


@pytest.fixture(scope="module")
def services(tmp_path_factory):
    with store_and_tool(tmp_path_factory.mktemp("catalogs")) as started:
        yield started


@pytest.mark.parametrize("flavor", ["polaris", pytest.param("unity", marks=FULL)])
def test_a_rest_catalog_renames_the_lake_table(services, make_server, flavor):
    """With a base location, the new table must not share the dropped one's directory. Unity chooses locations itself."""
    minio, tool = services
    store = store_at(minio.endpoint)
    address = tool.send({"op": "start", "flavor": flavor, "store": store, "identities": {}, "tls": None})
    location = {"strom.base-location": "s3://chosen/base"} if flavor == "polaris" else {}
    site = CatalogSite(make_server(), tool, address, store, {"token": "personal-token"} | location)
    site.create().round([1])
    locations = {site.other("metadata")["location"]}
    for key in (2, 3):
        strom_table(site.server, "drop", "t")
        site.create().round([key])
        assert site.lake_keys() == [key]
        locations.add(site.other("metadata")["location"])
    assert len(locations) == 3
    first, _ = dropped_ids(site.server)
    strom_table(site.server, "drop", "t")
    strom_table(site.server, "undrop", "t", "--id", first)
    site.round([4])
    assert site.union_keys() == site.lake_keys() == [1, 4]
    strom_table(site.server, "purge", "t")
    assert site.mock("names") == ["t"] and site.lake_keys() == [1, 4]
    strom_table(site.server, "rebuild", "t", "--buckets", 3)
    site.round([5])
    assert site.union_keys() == site.lake_keys() == [1, 4, 5] and len(site.mock("names")) == 2
    strom_table(site.server, "undo", "t")
    site.round([6])
    strom_table(site.server, "purge", "t")
    assert site.mock("names") == ["t"] and site.lake_keys() == [1, 4, 6]
