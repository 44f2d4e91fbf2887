"""What a server does when a machine has no more to give: disk space, file handles; and how much it needs for many buckets."""
import contextlib
import json
import os
import pathlib
import re
import resource
import subprocess
import time
import urllib.error
import urllib.request

import wire
from cases_damage import SMALL, contents, files, fill, wait_until_synced
from cases_load import cpu_s
from harness import Skipped, case, expect, scaled
from server import Server, free_port

BUCKETS = scaled(150, 10_000)
MEGABYTE = 1 << 20


@contextlib.contextmanager
def small_disk(directory, megabytes):
    """A file system of its own."""
    path = pathlib.Path(directory) / "disk"
    path.mkdir()
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "strom-test", str(path)],
                             capture_output=True, text=True, check=False)
    if mounted.returncode != 0:
        raise Skipped(f"can't mount a small disk: {mounted.stderr.strip()}")
    try:
        yield path
    finally:
        subprocess.run(["umount", "--lazy", str(path)], check=True)


def use_of(path):
    disk = os.statvfs(path)
    return 1 - disk.f_bavail / disk.f_blocks


def use_up(disk):
    """Fills what is left; room comes back when the file that is returned is removed."""
    ballast = disk / "ballast"
    with contextlib.suppress(OSError), open(ballast, "wb", buffering=0) as file:
        while file.write(bytes(65536)):
            pass
    return ballast


def produce_until_refused(client, table_id, batch):
    """How many were taken, and the error."""
    for taken in range(10_000):
        try:
            client.produce(table_id, batch)
        except wire.ServerError as error:
            return taken, error
    raise AssertionError("the disk does not get full")


@case(limit_s=120)
def nearly_full_disk(directory):
    """D-6, D-7: at the limit writes are refused, however fast they come, reads go on; with room again they are taken."""
    with small_disk(directory, 64) as disk, Server(directory).with_options({
            "data.dir": str(disk / "data"), "server.data-disk.check-interval": "300 ms", "log.segment.file-size": "4mb",
            "server.data-disk.write-limit-ratio": "0.85", "server.data-disk.write-recover-ratio": "0.8"}) as server:
        server.start()
        batch = wire.indexed_batch([(1, "x" * (MEGABYTE // 2))])
        with server.client() as client, server.client() as reader:
            client.create_database("db")
            kept, dropped = client.new_table("db.kept"), client.new_table("db.dropped")
            for _ in range(20):
                client.produce(dropped, batch)
            taken, error = produce_until_refused(client, kept, batch)
            assert error.code == wire.DISK_WRITE_LOCKED, error
            # A shard has taken its part of what was left, perhaps just before the disk is looked at again.
            assert 0.8 < use_of(disk) < 0.95, use_of(disk)
            assert contents(reader, kept) == [batch[25:]] * taken
            client.drop_table("db.dropped")
            server.wait_for(lambda: accepts(client, kept, batch), "takes no writes though there is room")
            assert contents(reader, kept) == [batch[25:]] * (taken + 1)
        assert "data directory is offline" not in server.text()
        server.stop()


def accepts(client, table_id, batch):
    try:
        client.produce(table_id, batch)
        return True
    except wire.ServerError as error:
        assert error.code == wire.DISK_WRITE_LOCKED, error
        time.sleep(0.05)
        return False


@case(limit_s=120)
def full_disk(directory):
    """D-5, D-6: when something else fills the disk, writes fail, readers see no damage, and a start with room has all that
    was acknowledged."""
    port = free_port()
    with small_disk(directory, 32) as disk, Server(directory).with_options({
            "data.dir": str(disk / "data"), "strom.http.listen": f"localhost:{port}"}) as server:
        server.start()
        batch = wire.indexed_batch([(1, "x" * 10_000)])
        with server.client() as client, server.client() as reader:
            client.create_database("db")
            table = client.new_table("db.t")
            for _ in range(100):
                client.produce(table, batch)
            ballast = use_up(disk)
            taken, error = produce_until_refused(client, table, batch)
            assert error.code in (wire.LOG_STORAGE, wire.DISK_WRITE_LOCKED), error
            expect(server.text(), "data directory is offline reason=.*No space left on device")
            assert contents(reader, table) == [batch[25:]] * (100 + taken)
            assert health(port) == 503
        server.kill()
        ballast.unlink()
        server.start()
        with server.client() as client:
            assert contents(client, table) == [batch[25:]] * (100 + taken)
            client.produce(table, batch)
        assert health(port) == 200
        server.stop()


@case(limit_s=120)
def one_of_two_disks(directory):
    """A disk that gets full takes no more rows for the buckets that are on it; the others go on. So it is without that disk: its
    buckets are not begun anew, and are there again when it is."""
    with small_disk(directory, 32) as disk, Server(directory).with_options({
            "data.dirs": f"{directory}/first,{disk}/second"}) as server:
        server.start()
        batch = wire.indexed_batch([(1, "x" * 10_000)])
        with server.client() as client:
            client.create_database("db")
            kept, filled = client.new_table("db.kept"), client.new_table("db.filled")
            ballast = use_up(disk)
            taken, error = produce_until_refused(client, filled, batch)
            assert error.code in (wire.LOG_STORAGE, wire.DISK_WRITE_LOCKED), error
            for _ in range(100):
                client.produce(kept, batch)
            assert contents(client, filled) == [batch[25:]] * taken
        server.kill()
        ballast.unlink()
        (disk / "second").rename(disk / "away")
        (disk / "second").touch()
        server.start()
        expect(server.text(), "data directory is offline at startup path=.*/second ")
        with server.client() as client:
            assert contents(client, kept) == [batch[25:]] * 100
            client.produce(client.new_table("db.more"), batch)
            refused, error = produce_until_refused(client, filled, batch)
            assert refused == 0 and error.code == wire.STORAGE, (refused, error)
            expect(error.message, "/second, which is offline")
        server.stop()
        (disk / "second").unlink()
        (disk / "away").rename(disk / "second")
        server.start()
        with server.client() as client:
            assert contents(client, filled) == [batch[25:]] * taken
            client.produce(filled, batch)
        server.stop()


def health(port):
    try:
        with urllib.request.urlopen(f"http://localhost:{port}/health", timeout=10) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code


@case()
def file_that_may_not_grow(directory):
    """A write that the system refuses takes the directory offline, not the process; the next start has all."""
    with Server(directory) as server:
        server.limits = {resource.RLIMIT_FSIZE: 4 * MEGABYTE}
        server.start()
        batch = wire.indexed_batch([(1, "x" * 100_000)])
        with server.client() as client:
            client.create_database("db")
            table = client.new_table("db.t")
            taken, error = produce_until_refused(client, table, batch)
            assert error.code == wire.LOG_STORAGE and taken > 20, (taken, error)
            expect(error.message, "File too large")
            assert contents(client, table) == [batch[25:]] * taken
        server.kill()
        server.limits = {}
        server.start()
        with server.client() as client:
            assert contents(client, table) == [batch[25:]] * taken
            client.produce(table, batch)
        server.stop()


def handles(server):
    return len(os.listdir(f"/proc/{server.process.pid}/fd"))


def handle_targets(server):
    targets = []
    for file in pathlib.Path(f"/proc/{server.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # closed since it was listed
            targets.append(os.readlink(file))
    return targets


def sockets(server):
    return sum(target.startswith("socket:") for target in handle_targets(server))


@case()
def few_file_handles(directory):
    """Handles are shared out: with many more files and connections than there are, appends and reads go on. When the system
    takes handles away, files are closed, which the server says."""
    with Server(directory).with_options(SMALL) as server:
        server.limits = {resource.RLIMIT_NOFILE: 256}
        server.start()
        expect(server.text(), r"ulimit=256 open_segment_files=128 preferred=8192 max_connections=96")
        batch = wire.indexed_batch([(1, "x" * 1000)])

        def use(client, rounds):
            for _ in range(rounds):
                for bucket in range(60):
                    client.produce(table, batch, bucket)
            return [len(client.read(table, bucket)) for bucket in range(60)]

        with server.client() as client:
            client.create_database("db")
            table = client.new_table("db.t", buckets=60)
            with contextlib.ExitStack() as others:
                for _ in range(256):
                    others.enter_context(server.client())
                server.wait_for(lambda: "connection refused" in server.text(), "takes any number of connections")
                assert use(client, 10) == [10] * 60
            server.wait_for(lambda: sockets(server) < 10, "keeps connections that have ended")
            # The burst of connections may have shrunk the cache already, so the limit counts from the other handles.
            others = sum("/db/t-" not in target for target in handle_targets(server))
            resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (others + 40, 256))
            assert use(client, 10) == [20] * 60
            expect(server.text(), "out of file descriptors, shrinking the segment file cache")
        assert "offline" not in server.text()
        server.stop()


@case()
def no_file_handles(directory):
    """A connection that can't be taken waits, which costs no processor time and one line; it is served when there are handles."""
    quiet = {key: "1 h" for key in ("log.flush.offset.checkpoint-interval", "log.replica.high-watermark.checkpoint-interval")}
    with Server(directory).with_options(quiet) as server:
        server.start()
        limits = resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        with server.client(timeout=30) as client:
            server.wait_for(lambda: "failed to accept" in server.text(), "did not run out of handles")
            busy = cpu_s(server.process)
            time.sleep(1)
            assert cpu_s(server.process) - busy < 0.5, "it is busy with accepting"
            assert server.text().count("failed to accept") == 1, server.tail()
            resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, limits)
            assert "fluss" in client.databases()
        server.stop()


@case(limit_s=60 + BUCKETS // 10)
def many_buckets(directory):
    """With twice as many file handles as buckets, each bucket of three files is written to, read, and recovered."""
    with Server(directory) as server:
        server.limits = {resource.RLIMIT_NOFILE: 2 * BUCKETS}
        server.start()
        batch = wire.indexed_batch([(1, "x" * 100)])
        with server.client(timeout=120) as client:
            client.create_database("db")
            tables = {}
            while (left := BUCKETS - sum(tables.values())) > 0:
                count = min(left, 1000)
                client.create_table(f"db.t{len(tables)}", buckets=count)
                tables[client.table_id(f"db.t{len(tables)}")] = count
            all_buckets = [(table, bucket) for table, count in tables.items() for bucket in range(count)]
            for table, bucket in all_buckets:
                client.wait_until_served(table, bucket, limit_s=120)
                client.produce(table, batch, bucket)
            look(server, "written")
            for kill in (False, True):
                server.kill() if kill else server.stop()
                begin = time.monotonic()
                server.start()
                with server.client(timeout=120) as again:
                    answered = time.monotonic() - begin
                    for table, bucket in all_buckets:
                        again.wait_until_served(table, bucket, limit_s=120)
                    look(server, f"after {'kill -9' if kill else 'a stop'}: answers in {answered:.1f} s, "
                                 f"all served in {time.monotonic() - begin:.1f} s")
                    for table, bucket in all_buckets[::17]:
                        assert len(again.read(table, bucket)) == 1, (table, bucket)
        server.stop()


def look(server, when):
    assert handles(server) <= 2 * BUCKETS, handles(server)
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    megabytes = int(re.search(r"VmRSS:\s+(\d+)", status)[1]) // 1024
    print(f"     {BUCKETS} buckets, {when}: {handles(server)} file handles, {megabytes} MB", flush=True)


def on_another_boot(server):
    """Makes the next start believe that the machine went down: what was not synced may be gone."""
    file, = files(server, ".strom_incarnation")
    document = json.loads(file.read_text())
    file.write_text(json.dumps(document | {"boot_id": "another"}))


@case()
def recovery_reads_what_was_not_synced(directory):
    """D-9, D-10: after a power loss only what follows the recovery points is checked, however many segments there are; after
    kill -9 and an orderly stop nothing is."""
    def checked(server):
        return {int(table): (int(size), int(segments)) for table, size, segments in
                re.findall(r"recovered bucket=(\d+)/b0 checked_bytes=(\d+) checked_segments=(\d+)", server.text())}

    with Server(directory).with_options(SMALL) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            tables = [client.new_table(f"db.t{number}") for number in range(5)]
            sent = {table: fill(client, table, 500) for table in tables}
            for table in tables:
                wait_until_synced(server, table, 500)
        server.kill()
        assert len(files(server, "db/t0-*/log-0/*.log")) > 15
        server.start()
        with server.client() as client:
            assert contents(client, tables[0]) == sent[tables[0]]
        assert checked(server) == {}, checked(server)
        server.kill()
        server.options["log.flush.offset.checkpoint-interval"] = "1 h"
        on_another_boot(server)
        server.start()
        with server.client() as client:
            for table in tables:
                client.wait_until_served(table)
            found = checked(server)
            assert found.keys() == set(tables), found
            assert all(size < 4096 and segments <= 1 for size, segments in found.values()), found
            more = fill(client, tables[0], 20)  # less than two segments
        server.kill()
        on_another_boot(server)
        server.start()
        with server.client() as client:
            assert contents(client, tables[0]) == sent[tables[0]] + more
            for table in tables[1:]:
                assert contents(client, table) == sent[table]
            size, segments = checked(server)[tables[0]]
            assert sum(map(len, more)) < size < 3 * 4096 and segments <= 3, (size, segments)
        server.stop()
        server.start()
        with server.client() as client:
            for table in tables:
                assert contents(client, table) == sent[table] + (more if table == tables[0] else [])
        assert checked(server) == {}
        server.stop()
