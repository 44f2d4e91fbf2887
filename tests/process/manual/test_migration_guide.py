"""The migration in place and the way back, on a Fluss cluster whose lake tables Fluss's Flink job has tiered."""

import contextlib
import json
import shutil
import subprocess

import pytest

import cli
from flink_lake import FlinkLake
from fluss_site import FlussSite
from harness import find, poll
from lake import FORMATS, sync
from manual import blocks, matches
from manual_site import connect, follows
from migrated_tables import KINDS, ModelTable
from server import BINARY

pytestmark = [pytest.mark.full, pytest.mark.timeout(1500)]
PAGE = "docs/operations/migration.md"
OPTIONS = {"log.segment.file-size": "6kb", "log.index.interval-size": "1kb", "kv.snapshot.interval": "2s",
           "remote.log.task-interval-duration": "2s"}


def assert_only_servers_are_in_the_way(reader, site, command):
    [block] = [block for block in blocks(PAGE) if block.code == f"strom migrate {command} --config conf/server.yaml\n"]
    reader.directory = site.home / "coordinator"
    errors = [line for line in reader.shell(f"! {block.code}").splitlines() if line.startswith("error")]
    assert len(errors) == 2 and all(" running; " in error for error in errors), errors


def check_each_server_and_compare(reader, site):
    """Runs the next example on both tablet servers, and the one after it on the coordinator's machine."""
    example = reader.pending.pop(0)
    for number in range(2):
        reader.directory = site.home / f"tablet-{number}"
        printed = reader.shell(example.code.replace("server-0", f"server-{number}"))
        assert matches(example.shown, printed), printed
        shutil.copy(reader.directory / f"server-{number}.json", site.home / "coordinator")
    reader.directory = site.home / "coordinator"
    example = reader.pending.pop(0)
    printed = reader.shell(example.code)
    assert matches(example.shown, printed), printed


def assert_a_missing_snapshot_is_found(site):
    """The snapshot before it looks like an interrupted round, because Fluss does not number its offsets files."""
    newest = max((site.warehouse / "fluss.db/log/snapshot").glob("snapshot-*"), key=lambda path: int(path.name.split("-")[1]))
    newest.rename(site.home / "snapshot")
    done = subprocess.run([BINARY, "migrate", "check", "--config", site.config("coordinator")], capture_output=True, text=True,
                          check=False)
    (site.home / "snapshot").rename(newest)
    assert done.returncode == 1 and "failed to open the lake of table fluss.log " in done.stdout, done.stdout


def await_replicas(site):
    """Waits until both tablet servers have the same last segments."""

    def ends(name):
        data = site.home / name / "data"
        last = {file.parent: file for file in sorted(find(data, "**/log-*/0*.log"))}
        return {file.relative_to(data): file.stat().st_size for file in last.values()}

    def are_equal():
        with contextlib.suppress(FileNotFoundError):
            return ends("tablet-0") == ends("tablet-1")

    poll(are_equal, "the followers have not caught up", 120, 0.5)


def start_strom(site):
    site.start("strom")
    poll(lambda: "green" in cli.run(site, "cluster", "health").stdout, "health is not green", 120, 0.5)


def tier_with_flink(flink, site, tables):
    """Gives each table at least two more snapshots."""
    flink.start_tiering(site.port, site.lake_format, site.warehouse, "200ms")
    for _ in range(2):
        for table in tables:
            table.write()
        for table in tables:
            table.await_lake()
    flink.stop_tiering()


def write_and_compare(tables):
    for table in tables:
        table.write()
        table.assert_rows()


def use_strom(site):
    """Returns new tables, and leaves what Fluss can ignore: a view, a consumer group, a dropped and a mirrored table."""
    added = [ModelTable(site, "keyed", "new_keyed"), ModelTable(site, "log", "new_log")]
    write_and_compare(added)
    cli.strom(site, "sql", "--write", "CREATE VIEW v AS FROM log; CREATE TABLE gone (k INT); DROP TABLE gone")
    cli.strom(site, "scan", "new_log", "--no-lake", "--group", "report")
    cli.strom(site, "ingest", "create", "copy", "--mode", "mirror", "--tables", "fluss.new_log",
              "--set", "table.datalake.enabled=false")
    cli.strom(site, "ingest", "promote", "copy", "--all")
    cli.strom(site, "ingest", "drop", "copy")
    return added


@follows("operations/migration")
@pytest.mark.parametrize("lake_format", FORMATS)
def test_lake_tables_move_to_strom_and_back(reader, tmp_path, lake_format):
    options = OPTIONS | {"strom.ingest.promote.quiet-period": "200ms"}
    site = FlussSite(tmp_path / "site", 2, lake_format, options)
    with site, FlinkLake(tmp_path, [lake_format], parallelism=1) as flink:
        connect(reader, site.start("fluss"))
        tables = [ModelTable(site, kind) for kind in KINDS]
        for table in tables * 2:
            table.write()
        tier_with_flink(flink, site, tables)
        write_and_compare(tables)
        positions = cli.scan(site, "log", "--no-lake", "--metadata")
        assert_only_servers_are_in_the_way(reader, site, "check")
        await_replicas(site)
        site.stop()
        if lake_format == "paimon":
            assert_a_missing_snapshot_is_found(site)
        check_each_server_and_compare(reader, site)

        for name in site.names:
            site.config(name).write_text(site.config(name).read_text() + "strom.lake.tiering: builtin\n")
        start_strom(site)
        reader.run(until="--to fluss")
        assert "[lake-worker]" not in reader.transcript
        assert sorted(map(str, cli.scan(site, "log", "--metadata"))) == sorted(map(str, positions))
        for table in tables:
            table.assert_rows()
            assert "table.datalake.auto-expire-snapshot=true" in cli.strom(site, "table", "describe", table.name)
            for _ in range(3):
                table.write()
                sync(site, table.name)
            assert table.query("$lake") == table.rows()
        logged = [line for name in site.names for line in site.log(name).splitlines() if line.split()[1] in ("warning", "error")]
        assert not [line for line in logged if line.split()[2] in ("log", "kv") or " error " in line], logged

        site.stop()  # The next coordinator has an epoch above 0.
        start_strom(site)
        tables += use_strom(site)
        copied = tables[-1].rows()
        write_and_compare(tables)
        assert_only_servers_are_in_the_way(reader, site, "check --to fluss")
        await_replicas(site)
        site.stop()
        check_each_server_and_compare(reader, site)

        site.start("fluss")
        for table in tables:
            table.assert_rows()
        assert sorted(tuple(row.values()) for row in cli.scan(site, "copy.new_log")) == copied
        write_and_compare(tables)
        tier_with_flink(flink, site, tables)
        write_and_compare(tables)
        await_replicas(site)
        site.stop()

        report = json.loads(reader.execute(BINARY, "migrate", "check", "--config", site.config("tablet-0"), "--output", "json"))
        assert report["lake_snapshots"] == len(tables)
        start_strom(site)
        write_and_compare(tables)
        for table in tables:
            sync(site, table.name)
            assert table.query("$lake") == table.query("", "--no-lake") == table.rows()
