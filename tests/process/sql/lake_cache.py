"""The files of the lake cache, a `strom sql` that lives through changes of a test, and rollbacks of lake tables on MinIO."""

import contextlib
import json
import os
import pathlib
import re
import subprocess

from harness import poll
from lake import table_location
from server import BINARY
from sql_reference import END


def cache_directory():
    return pathlib.Path(os.environ["STROM_LAKE_CACHE_DIR"]) / f"strom-lake-cache-{os.geteuid()}"


def cached_files():
    return sorted(cache_directory().glob("*.blocks"))


def corrupt_cache(rng):
    """Flips a bit in each file, truncates it, or gives it the content of another."""
    contents = {file: file.read_bytes() for file in [*cached_files(), cache_directory() / "usage"]}
    assert len(contents) > 1, "nothing is cached"
    for file, content in contents.items():
        at = rng.randrange(len(content)) if content else 0
        flipped = content[:at] + bytes(byte ^ 1 << rng.randrange(8) for byte in content[at:at + 1]) + content[at + 1:]
        file.write_bytes(rng.choice([flipped, flipped, content[:at], rng.choice(list(contents.values()))]))


class Session:
    """One process that runs `statements` at its start, and again after each `with session.paused()`, up to `pauses` times."""

    def __init__(self, server, directory, statements, pauses, environment=None):
        self.pipes = [directory / f"pause-{os.urandom(4).hex()}" for _ in range(pauses)]
        script = once = "".join(f"{statement}; SELECT true AS end_of_result;" for statement in statements)
        for pipe in self.pipes:
            os.mkfifo(pipe)
            script += f"FROM read_csv('{pipe}', columns = {{a: 'INT'}}, auto_detect = false) WHERE a = 0; {once}"
        command = [BINARY, "sql", "--output", "json", "--server", f"localhost:{server.port}", script]
        self.process = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    @contextlib.contextmanager
    def paused(self):
        pipe, opened = self.pipes.pop(0), []

        def has_reader():
            assert self.process.poll() is None, self.process.communicate()[1]
            with contextlib.suppress(OSError):
                opened.append(os.open(pipe, os.O_WRONLY | os.O_NONBLOCK))
            return opened

        poll(has_reader, "strom sql does not reach its pause", 120)
        with os.fdopen(opened[0], "w") as writer:
            yield
            writer.write("1\n")

    def finish(self):
        """Returns the rows of each statement that succeeded, as lists, and the standard error."""
        output, errors = self.process.communicate(timeout=120)
        return [[list(json.loads(line).values()) for line in rows.splitlines()] for rows in output.split(END)[:-1]], errors


def lake_keys(minio, lake_format, table):
    """Returns the keys of a table's objects in the warehouse `lake`."""
    return minio.objects(table_location(lake_format, "lake", table) + "/")


def roll_back(minio, lake_format, table, snapshot):
    """Does what a rollback in the format's own library does. Paimon then reuses the names of the later snapshots."""
    root = f"/{minio.bucket}/{table_location(lake_format, 'lake', table)}"
    pattern = r"/snapshot/snapshot-(\d+)$" if lake_format == "paimon" else r"/metadata/v(\d+)\.metadata\.json$"
    last = max(int(found[1]) for key in lake_keys(minio, lake_format, table) if (found := re.search(pattern, key)))
    if lake_format == "paimon":
        assert last > snapshot
        for later in range(last, snapshot, -1):
            assert minio.request("DELETE", f"{root}/snapshot/snapshot-{later}")[0] == 204
        assert minio.request("PUT", f"{root}/snapshot/LATEST", body=str(snapshot).encode())[0] == 200
        return
    metadata = json.loads(minio.request("GET", f"{root}/metadata/v{last}.metadata.json")[1])
    assert metadata["current-snapshot-id"] != snapshot
    metadata["current-snapshot-id"] = metadata["refs"]["main"]["snapshot-id"] = snapshot
    assert minio.request("PUT", f"{root}/metadata/v{last + 1}.metadata.json", body=json.dumps(metadata).encode())[0] == 200
