"""The flights of New York in 2013, mostly on S3 only: every client reads them whole, projected and from a timestamp."""

import csv
import datetime
import io
import itertools
import os
import subprocess
import time
import types
import zipfile

import pytest

from cli import strom
from fluss_s3 import s3_class_path
from harness import find, poll
from minio_server import Minio
from s3_relay import RecordingRelay
from server import ROOT, Server
from tiering import local_bases, wait_until_tiered

pytestmark = [pytest.mark.full, pytest.mark.timeout(1200)]

COMPAT = ROOT / "tests/compat"
STRINGS, DOUBLES = {"carrier", "tailnum", "origin", "dest"}, {"dep_delay", "arr_delay", "air_time", "distance"}
PROJECTION = ["dest", "dep_delay", "flight"]
ROWS, FIRST_LATE = 336_776, 280_000


def column_type(name):
    return "STRING" if name in STRINGS else "DOUBLE" if name in DOUBLES else "TIMESTAMP_LTZ(3)" if name == "time_hour" else "INT"


def parse_time(text):
    """Milliseconds since the epoch, from those or from ISO 8601."""
    return int(text) if text.isdigit() else int(datetime.datetime.fromisoformat(text).timestamp() * 1000)


def parse_rows(lines, names):
    parsers = [{"STRING": str, "DOUBLE": float, "INT": int}.get(column_type(name), parse_time) for name in names]
    return [
        tuple(None if cell in ("", "NA", "null") else parse(cell) for parse, cell in zip(parsers, line.split(","), strict=True))
        for line in lines
    ]


def output(*command, **options):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stderr[-4000:]
    return done.stdout.strip()


def append(server, names, lines):
    text = io.StringIO()
    csv.writer(text).writerows([names, *(["" if cell == "NA" else cell for cell in line.split(",")] for line in lines)])
    strom(server, "append", "flights", "--format", "csv", stdin=text.getvalue())


def load(server, names, lines):
    """Returns a time between the commits of the rows before FIRST_LATE and those of the others."""
    columns = itertools.chain.from_iterable(("--column", f"{name} {column_type(name)}") for name in names)
    strom(server, "table", "create", "flights", *columns, "--buckets", "1", "--set", "table.log.tiered.local-segments=1")
    append(server, names, lines[:FIRST_LATE])
    between = time.time_ns() // 1_000_000 + 1
    poll(lambda: time.time_ns() // 1_000_000 > between, "the clock stands still")
    append(server, names, lines[FIRST_LATE:])
    return between


@pytest.fixture(scope="module")
def flights(tmp_path_factory):
    directory = tmp_path_factory.mktemp("flights")
    with zipfile.ZipFile(output(COMPAT / "flights/data")) as archive:
        header, *lines = archive.read("flights.csv").decode().splitlines()
    assert len(lines) == ROWS
    names = header.split(",")
    with (
        Minio(directory / "minio") as minio,
        RecordingRelay(minio) as relay,
        Server(directory) as server,
        pytest.MonkeyPatch.context() as patch,
    ):
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            patch.delenv(name)
        for name, value in minio.start().environment().items():
            patch.setenv(name, value)
        options = {"log.segment.file-size": "600kb", "remote.log.task-interval-duration": "200ms"}
        between = load(server.with_options(options | relay.options()).start(), names, lines)
        wait_until_tiered(server.options["data.dir"])
        assert local_bases(server.options["data.dir"])[0] > FIRST_LATE, "the timestamp is not in a remote segment"
        assert len(find(server.options["data.dir"], "fluss/flights-*/log-0/*.log")) == 1
        assert sum(key.endswith(".log") for key in minio.objects("root/log/")) >= 10
        yield types.SimpleNamespace(server=server, relay=relay, names=names, rows=parse_rows(lines, names), between=between)


def read_with_strom(server, scans, _):
    for _, since, columns in scans:
        start = datetime.datetime.fromtimestamp(since / 1000, datetime.UTC).isoformat(timespec="milliseconds")
        projection = ["--columns", ",".join(columns)] if columns else []
        yield strom(
            server, "scan", "flights", "--output", "csv", "--from", start if since else "earliest", *projection
        ).splitlines()[1:]


def read_with_program(command, server, scans):
    for count, since, columns in scans:
        yield output(*command, f"localhost:{server.port}", "flights", count, since, *columns).splitlines()


def read_with_java(version):
    def read(server, scans, directory):
        class_path = [output(ROOT / "tools/java_program", version, COMPAT / "remote_log"), s3_class_path(directory)]
        options = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "--add-opens=java.base/java.nio=ALL-UNNAMED"]
        command = ["java", *options, f"-Djava.io.tmpdir={directory}", "-cp", os.pathsep.join(class_path), "PrintRows"]
        return read_with_program(command, server, scans)

    return read


def read_with_python(server, scans, _):
    return read_with_program([output(COMPAT / "python/interpreter"), COMPAT / "remote_log/print_rows.py"], server, scans)


def read_with_rust(server, scans, _):
    return read_with_program([COMPAT / "rust/program", "--example", "print_rows"], server, scans)


def read_with_flink(server, scans, directory):
    scripts = directory / "scripts"
    scripts.mkdir()
    for number, (count, since, columns) in enumerate(scans):
        mode = f"'timestamp', 'scan.startup.timestamp'='{since}'" if since else "'earliest'"
        query = f"SELECT {', '.join(columns) or '*'} FROM fluss.fluss.flights /*+ OPTIONS('scan.startup.mode'={mode}) */;"
        (scripts / f"scan{number}.sql").write_text(f"--! rows {count}\n--! ordered\n--! within 900\n{query}\n")
    environment = os.environ | {"FLINK_JARS": s3_class_path(directory), "COMPAT_KEEP": "1"}
    transcript = output(COMPAT / "flink/program", "--scripts", scripts, f"localhost:{server.port}", env=environment)
    for case in transcript.split("case scan")[1:]:
        assert "\n  error" not in case, case[-300:]
        yield [line[5:-1].replace(", ", ",") for line in case.splitlines() if line.startswith("  +I[")]


# pyfluss and fluss-rs 1.0.0 drop the session token, so no store accepts their downloads (docs/guides/clients.md).
READERS = {
    "strom": (read_with_strom, "client"),
    "java-0.9.1": (read_with_java("0.9.1-incubating"), "client"),
    "java-1.0.0": (read_with_java("1.0.0"), "client"),
    "flink": (read_with_flink, "client"),
    "python": (read_with_python, "server"),
    "rust": (read_with_rust, "server"),
}


@pytest.mark.parametrize("client", READERS)
def test_flights_on_s3_read_back_equal(flights, client, tmp_path):
    read, downloader = READERS[client]
    flights.relay.take_readers()
    scans = [(ROWS, 0, []), (ROWS, 0, PROJECTION), (ROWS - FIRST_LATE, flights.between, [])]
    for (count, _, columns), lines in zip(scans, read(flights.server, scans, tmp_path), strict=True):
        names = columns or flights.names
        positions = [flights.names.index(name) for name in names]
        found = parse_rows(lines, names)
        assert len(found) == count
        for row, source in zip(found, flights.rows[-count:], strict=True):
            assert row == tuple(source[position] for position in positions)
    readers = flights.relay.take_readers()
    if downloader == "client":
        assert "client" in readers
    else:  # the server may have the segments in its cache
        assert readers <= {"server"}
