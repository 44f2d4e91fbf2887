"""Tables of a real Fluss 0.9.1, which cannot scan a bucket, and serves older data only through its remote directory."""

import signal

import pytest

import cli
import table_mirrors as tables
import wire
from fluss_site import FlussSite
from harness import find, poll
from ingest_fixtures import LIMIT_S, repeating
from mirror_fixtures import Mirror
from table_mirrors import KEY, KINDS, Workload, create, describe, rows
from tiering import wait_until_tiered

ONE_LOCAL = ["--set", "table.log.tiered.local-segments=1"]


@pytest.fixture(scope="module")
def fluss(tmp_path_factory):
    options = {
        "log.segment.file-size": "16kb",
        "remote.log.task-interval-duration": "1s",
        "kv.snapshot.interval": "2s",
        "zookeeper.client.session-timeout": "15s",
        "log.replica.high-watermark.checkpoint-interval": "500ms",
    }
    with FlussSite(tmp_path_factory.mktemp("fluss"), options=options) as site:
        yield site.start("fluss")


def numbered(first, end, version=0):
    return [{"id": i, "v": f"{(i + version + 1) ** 9:x}"} for i in range(first, end)]


def test_a_table_that_is_older_than_its_changelog_and_a_remote_log_arrive(fluss, new_site):
    new = new_site.server
    create(fluss, "aged.kv", *KEY, *ONE_LOCAL, "--set", "table.log.ttl=1s")
    create(fluss, "aged.log", *ONE_LOCAL)
    for first in range(0, 6000, 1000):
        cli.write(fluss, "upsert", "aged.kv", numbered(first, first + 1000))
        cli.write(fluss, "append", "aged.log", numbered(first, first + 1000))
    cli.write(fluss, "delete", "aged.kv", [{"id": i} for i in range(100)])
    wait_until_tiered(fluss.home / "tablet-0/data", table="log")
    with wire.Client(fluss.port + 1) as client:
        table = describe(fluss, "aged.kv")["id"]
        poll(lambda: client.offset(table, wire.EARLIEST) > 0, "the changelog is still complete", LIMIT_S, 0.2)
    cli.strom(fluss, "table", "alter", "aged.kv", "--add-column", "note STRING")

    mirror, origin = Mirror(new, "aged"), ["--from", f"fluss://localhost:{fluss.port}", "--tables", "aged.log"]
    (segment,) = find(fluss.home / "remote/log/aged", f"log-*/0/*/{0:020}.log")
    hidden = segment.rename(segment.with_suffix(".hidden"))
    refusal = tables.findings(mirror, *origin)[2]["table aged.log", "remote_storage"]
    hidden.rename(segment)
    assert refusal["blocks"] and "strom migrate" in refusal["remedy"]

    with mirror.of_tables(fluss, "aged.*", "--buckets", 8):
        mirror.sync()
        cli.write(fluss, "upsert", "aged.kv", [{"id": 0, "note": "new"}])
        mirror.promote("--all")
    expected = [{"id": 0, "v": None, "note": "new"}, *(row | {"note": None} for row in numbered(100, 6000))]
    assert sorted(cli.scan(new, "aged.kv"), key=lambda row: row["id"]) == expected
    assert sorted(cli.scan(new, "aged.log"), key=lambda row: row["id"]) == numbered(0, 6000)
    assert describe(new, "aged.log")["properties"]["table.log.ttl"] == "0ms"


@pytest.mark.full
def test_every_format_and_type_arrives(fluss, new_site):
    # Fluss 0.9.1 takes no INDEXED rows into a primary-key table.
    new, formats = new_site.server, {name: flags for name, flags in tables.FORMATS.items() if name != "indexed_kv"}
    written = tables.fill_formats(fluss, "formats", formats, 0)
    with Mirror(new, "formats").of_tables(fluss, "formats.*", "--buckets", 2) as mirror:
        mirror.sync()
        for name in formats:
            assert rows(new, f"formats.{name}") == written, name


@pytest.mark.full
def test_every_kind_of_table_survives_kills_of_the_worker_and_the_tablet_server(fluss, new_site):
    new, load = new_site.server, Workload(fluss, "shop", KINDS, scans=False)
    load.change_all()
    with Mirror(new, "move") as mirror:
        with repeating(load.change_one, 0.1):
            mirror.of_tables(fluss, "shop.*", "--buckets", 8).sync()
            mirror.signal_worker(signal.SIGKILL)
            mirror.sync()
        # A restarted server truncates its logs to these offsets, and the mirror would stop for that loss.
        watermarks, versions = fluss.home / "tablet-0/data/high-watermark-checkpoint", set()
        poll(lambda: versions.add(watermarks.stat().st_mtime_ns) or len(versions) > 2, "no checkpoint is written", LIMIT_S)
        fluss.processes["tablet-0"].kill()
        fluss.processes["tablet-0"].wait()
        mirror.wait_for(lambda status: "failed to read the source" in (status["error"] or ""))
        fluss.launch("tablet-0", fluss.command("fluss", "tablet-0"))
        mirror.sync()
        load.change_all()
        mirror.promote("--all")
    load.assert_mirrored(new)
