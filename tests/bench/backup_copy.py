"""Times `strom backup copy` and `strom cluster restore --from` on MinIO against a plain copy of the same objects.

Prints Markdown. The plain copy reads and writes each object through 16 connections, without signatures or checksums.
"""

import argparse
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import statistics
import subprocess
import tempfile
import time

import search_path  # noqa: F401

from cli import strom
from minio_server import Minio
from server import BINARY, Server

CONNECTIONS = 16
BLOCK_BYTES = 1 << 20


def allow_anonymous_access(minio: Minio) -> None:
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": f"arn:aws:s3:::{minio.bucket}/*"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]}).encode()
    status, body = minio.request("PUT", f"/{minio.bucket}", {"policy": ""}, policy)
    assert status in (200, 204), body


def copy_objects(minio: Minio, keys: list[str]) -> None:
    with (
        contextlib.closing(http.client.HTTPConnection("127.0.0.1", minio.port)) as source,
        contextlib.closing(http.client.HTTPConnection("127.0.0.1", minio.port, blocksize=BLOCK_BYTES)) as target,
    ):
        while True:
            try:
                key = keys.pop()
            except IndexError:
                return
            source.request("GET", f"/{minio.bucket}/{key}")
            content = source.getresponse()
            target.request("PUT", f"/{minio.bucket}/plain/{key}", content, {"Content-Length": content.headers["Content-Length"]})
            written = target.getresponse()
            assert (content.status, written.status, written.read()) == (200, 200, b"")


def time_plain_copy(minio: Minio) -> float:
    keys, began = minio.objects("vault/files/"), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        for worker in [pool.submit(copy_objects, minio, keys) for _ in range(CONNECTIONS)]:
            worker.result()
    return time.monotonic() - began


def measure(*arguments: object) -> tuple[float, float, str]:
    """Returns the seconds, the peak memory in MiB and the output of a command."""
    began, peak_kib = time.monotonic(), 0
    with subprocess.Popen([BINARY, *map(str, arguments), "--output", "json"], stdout=subprocess.PIPE, text=True) as process:
        while process.poll() is None:
            found = re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())
            peak_kib = max(peak_kib, int(found[1]) if found else 0)
            time.sleep(0.01)
        output, _ = process.communicate()
    assert process.returncode == 0, arguments
    return time.monotonic() - began, peak_kib / 1024, output


def configure(minio: Minio, directory: pathlib.Path, name: str, segment: str) -> tuple[Server, pathlib.Path]:
    (directory / name).mkdir()
    options = {**minio.options(f"{name}/data"), "strom.backup.dir": minio.root(f"{name}/backup")}
    options["log.segment.file-size"] = segment
    server, config = Server(directory / name).with_options(options), directory / f"{name}.yaml"
    config.write_text("".join(f"{key}: {value}\n" for key, value in server.options.items() if value))
    config.chmod(0o600)
    return server, config


def row_count(server: Server) -> str:
    return str(strom(server, "sql", "SELECT count(*) FROM bench.rows"))


def run_round(megabytes: int, segment: str) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as name, Minio(pathlib.Path(name) / "minio") as minio:
        minio.start()
        for variable in [variable for variable in os.environ if variable.startswith("AWS_")]:
            del os.environ[variable]
        os.environ.update(minio.environment())
        allow_anonymous_access(minio)
        original, config = configure(minio, pathlib.Path(name), "original", segment)
        with original:
            strom(original.start(), "bench", "append", "--bytes", f"{megabytes}mb", "--buckets", 4)
            strom(original, "backup", "now")
            rows = row_count(original)
            server = f"localhost:{original.port}"
            copy_s, copy_mib, output = measure("backup", "copy", minio.root("vault"), "--config", config, "--server", server)
        plain_s = time_plain_copy(minio)
        new, config = configure(minio, pathlib.Path(name), "new", segment)
        restore_s, restore_mib, _ = measure("cluster", "restore", "--from", minio.root("vault"), "--config", config)
        with new:
            assert row_count(new.start()) == rows
    summary = json.loads(output)
    return {
        "MB": summary["bytes"] / 1e6,
        "Files": summary["files"],
        "Plain copy, MB/s": summary["bytes"] / 1e6 / plain_s,
        "Copy's speed, % of that": 100 * plain_s / copy_s,
        "Restore's speed, % of that": 100 * plain_s / restore_s,
        "Copy's peak memory, MiB": copy_mib,
        "Restore's peak memory, MiB": restore_mib,
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--mb", type=int, nargs="+", default=[400, 4000], help="sizes of the table before compression")
    parser.add_argument("--segment", default="32mb", help="size of a log segment")
    parser.add_argument("--rounds", type=int, default=3, help="repetitions of each size; the medians are printed")
    arguments = parser.parse_args()
    for number, megabytes in enumerate(arguments.mb):
        rounds = [run_round(megabytes, arguments.segment) for _ in range(arguments.rounds)]
        if number == 0:
            print(f"| {' | '.join(rounds[0])} |\n|{'--:|' * len(rounds[0])}")
        print(f"| {' | '.join(f'{statistics.median(one[key] for one in rounds):.0f}' for key in rounds[0])} |", flush=True)


if __name__ == "__main__":
    main()
