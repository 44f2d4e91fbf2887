"""Damage and left-overs in a data directory: what is served, what is not, and what the server says (INV-8)."""
import pathlib
import shutil

import wire
from cases_test import set_clock
from harness import case, error_of, expect
from server import Server, free_port, read_page

SMALL = {"log.segment.file-size": "4kb", "log.index.interval-size": "256b",
         "log.flush.offset.checkpoint-interval": "100 ms"}
DAY_MS = 86_400_000


def fill(client, table_id, batches=100):
    """Appends batches of one row, each its own text; returns what a reader must find."""
    sent = [wire.indexed_batch([(number, f"{table_id}/{number}" + "x" * 100)]) for number in range(batches)]
    for batch in sent:
        client.produce(table_id, batch)
    return [batch[25:] for batch in sent]


def contents(client, table_id):
    client.wait_until_served(table_id)
    return [batch.checked for batch in client.read(table_id)]


def files(server, pattern):
    return sorted(pathlib.Path(server.options["data.dir"]).glob(pattern))


def flip_bit(file, at):
    data = bytearray(file.read_bytes())
    data[at] ^= 4
    with file.open("r+b") as stream:  # a running server must not see it truncated
        stream.write(data)


def wait_until_synced(server, table_id, end):
    """The recovery point of the table's bucket is in its file."""
    checkpoint = pathlib.Path(server.options["data.dir"]) / "recovery-point-offset-checkpoint"
    server.wait_for(lambda: f"\n{table_id} 0 {end}\n" in (checkpoint.read_text() if checkpoint.exists() else ""),
                    "did not write the recovery point")


@case()
def closed_segment(directory):
    """A flipped bit in a closed segment is found though nobody reads it; that segment is not served, all others are."""
    port = free_port()
    options = {"strom.scrub.interval": "200 ms", "strom.http.listen": f"localhost:{port}"}
    with Server(directory).with_options({**SMALL, **options}) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            hurt, well = client.new_table("db.hurt"), client.new_table("db.well")
            fill(client, hurt)
            sent = fill(client, well)
            segments = files(server, "db/hurt-*/log-0/*.log")
            flip_bit(segments[1], 100)
            server.wait_for(lambda: f"{segments[1].name} is corrupt at byte" in server.text(), "did not find the damage")
            second, third = int(segments[1].stem), int(segments[2].stem)
            error = error_of(lambda: client.fetch(hurt, second))
            assert error.code == wire.LOG_STORAGE and segments[1].name in error.message, error
            assert wire.batches_of(client.fetch(hurt, 0))[0].base == 0
            assert wire.batches_of(client.fetch(hurt, third))[0].base == third
            client.produce(hurt, wire.indexed_batch([(1, "x")]))
            assert contents(client, well) == sent
            damaged = 'fluss_tabletserver_damagedSegmentCount{server_id="0"} 1'
            server.wait_for(lambda: damaged in read_page(port, "metrics"), "does not count the damaged segment")
            expect(read_page(port, "health"), '"up"')
        server.stop()


@case()
def segment_that_was_synced(directory):
    """Damage before the recovery point after a crash: that bucket is offline with the reason; the rest is served."""
    with Server(directory).with_options({**SMALL, "log.segment.file-size": "1mb"}) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            hurt, well = client.new_table("db.hurt"), client.new_table("db.well")
            fill(client, hurt)
            sent = fill(client, well)
            wait_until_synced(server, hurt, 100)
        server.kill()
        segment = files(server, "db/hurt-*/log-0/*.log")[0]
        for index in files(server, "db/*/log-0/*index"):
            index.write_bytes(b"")  # which has the whole segment read
        whole = segment.read_bytes()
        flip_bit(segment, 1000)
        server.start()
        with server.client() as client:
            assert contents(client, well) == sent
            server.wait_for(lambda: "bucket is offline" in server.text(), "did not say that the bucket is offline")
            error = error_of(lambda: client.offset(hurt, wire.LATEST))
            assert error.code == wire.STORAGE, error
            expect(error.message, segment.name, "before the recovery point 100", "restore them")
            client.produce(well, wire.indexed_batch([(1, "x")]))
        server.stop()
        segment.write_bytes(whole)  # as the message says
        server.start()
        with server.client() as client:
            assert len(contents(client, hurt)) == 100
        server.stop()


@case()
def metadata_store(directory):
    """A damaged metadata store stops the start, which says so; nothing else is touched."""
    with Server(directory).with_options(SMALL) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            table = client.new_table("db.t")
            sent = fill(client, table)
        server.stop()
        for file in files(server, "metadata.store/*.sst"):
            whole = file.read_bytes()
            flip_bit(file, len(whole) // 4)
            expect(server.refusal(), r"metadata store .*metadata\.store", "Corruption")
            file.write_bytes(whole)
        server.start()
        with server.client() as client:
            assert contents(client, table) == sent
        server.stop()


@case()
def lost_metadata(directory):
    """Metadata that were lost, or are older than the data, stop the start: no log is deleted or given to a new table."""
    data = pathlib.Path(directory) / "data"
    store, old, newest = data / "metadata.store", pathlib.Path(directory) / "old", pathlib.Path(directory) / "newest"
    with Server(directory).with_options(SMALL) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            first = client.new_table("db.first")
            sent = fill(client, first)
        server.stop()
        shutil.copytree(store, old)
        server.start()
        with server.client() as client:
            second = client.new_table("db.second")
            fill(client, second)
        server.stop()
        store.rename(newest)
        expect(server.refusal(), "belongs to cluster", "has no cluster ID", "strom cluster restore")
        shutil.rmtree(store)
        shutil.copytree(old, store)
        expect(server.refusal(), "1 logs in", rf"db/second-{second}/log-0", "unknown to the metadata store")
        (data / f"db/second-{second}").rename(pathlib.Path(directory) / "second")  # as the message says
        shutil.rmtree(data / "remote.data/strom/descriptors")  # This keeps the older metadata.
        server.start()
        with server.client() as client:
            assert contents(client, first) == sent
            again = client.new_table("db.second")
            assert again == second and contents(client, again) == []
        server.stop()


@case()
def dropped_tables(directory):
    """D-3, D-4: logs of a table and of a partition that were dropped don't hinder a start, are not recovered, and are
    removed a week later."""
    clock = pathlib.Path(directory) / "clock"
    set_clock(clock, 1_000 * DAY_MS)
    kept = pathlib.Path(directory) / "kept"
    with Server(directory).with_options({**SMALL, "strom.test.clock-file": str(clock)}) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            table = client.new_table("db.t")
            fill(client, table)
            client.create_table("db.p", partition_keys=["b"])
            parted = client.table_id("db.p")
            for name in ("gone", "left"):
                client.create_partition("db.p", "b", name)
            partitions = client.partitions("db.p")
            for name, partition in partitions.items():
                client.wait_until_served(parted, partition=partition)
                client.produce(parted, wire.indexed_batch([(1, name)]), partition=partition)
            server.kill()
        shutil.copytree(server.options["data.dir"], kept)
        server.start()
        with server.client() as client:
            client.wait_until_served(table)
            client.drop_table("db.t")
            client.drop_partition("db.p", "b", "gone")
            server.wait_for(lambda: not files(server, "db/t-*") and not files(server, "db/p-*/gone-*"), "did not delete")
            server.wait_for(lambda: server.text().count("replicas stopped done") == 2, "did not note the deletions")
        server.kill()
        orphans = [f"db/t-{table}", f"db/p-{parted}/gone-p{partitions['gone']}"]
        for orphan in orphans:
            shutil.copytree(kept / orphan, pathlib.Path(server.options["data.dir"]) / orphan)
        server.start()
        expect(server.text(), r"moved orphaned logs of dropped tables count=2 .*orphaned\.logs")
        assert f"recovered bucket={table}/" not in server.text()
        assert all((pathlib.Path(server.options["data.dir"]) / "orphaned.logs/1972-09-27" / orphan).is_dir() for orphan in orphans)
        with server.client() as client:
            client.wait_until_served(parted, partition=partitions["left"])
        server.stop()
        set_clock(clock, 1_006 * DAY_MS)
        server.start()
        expect(server.text(), "clean=true")
        server.stop()
        assert len(files(server, "orphaned.logs/*")) == 1
        set_clock(clock, 1_008 * DAY_MS)
        server.start()
        server.wait_for(lambda: not files(server, "orphaned.logs/*"), "did not remove what was set aside")
        server.stop()
