"""Queries of a lake on S3 fetch concurrently and cache what they fetch, as a relay counts. Only queries use that relay."""

import json
import os
import resource
import shutil
import stat
import subprocess
from typing import NamedTuple

import pytest

import cli
import sql
from flight_endpoint import FLIGHT_CLIENT, flight
from harness import poll
from http_api import ANY_PORT, Api
from lake import FORMATS, TierWorker, lake_options, sync
from lake_cache import Session, cache_directory, cached_files, lake_keys
from minio_server import ROOT_KEYS, Minio
from query_relay import QueryRelay
from server import BINARY, Server

LAKE = "'table.datalake.enabled' = 'true', 'table.datalake.freshness' = '1h'"
QUERY = "SELECT count(*)::INT, sum(n)::INT, count(DISTINCT text)::INT FROM t"
ONE_FORMAT = ["paimon", pytest.param("iceberg", marks=pytest.mark.full)]


class Site(NamedTuple):
    server: Server
    minio: Minio
    relay: QueryRelay
    worker: TierWorker

    def commit(self, statement):
        cli.strom(self.server, "sql", "--write", statement)
        sync(self.server, "t")

    def fill(self, *, keyed=True, rows=400, commits=2, buckets=2, options=""):
        """Returns the result of QUERY. The later commits of a primary-key table also update rows."""
        cli.strom(self.server, "sql", "--write", f"""CREATE TABLE t (k INT {'PRIMARY KEY' if keyed else ''}, n INT, text VARCHAR)
                  DISTRIBUTED BY (k) INTO {buckets} BUCKETS WITH ({LAKE}{options})""")
        share, again = rows // commits, 20 if keyed else 0
        for first in range(0, rows, share):
            self.commit(f"INSERT INTO t SELECT range, range % 2, md5(range::VARCHAR) FROM range({first}, {first + share}) "
                        f"UNION ALL SELECT range, range % 2, md5(range::VARCHAR) FROM range({min(first, again)})")
        self.worker.stop()  # It would compact the table.
        self.relay.take()
        return [(rows, rows // 2, rows)]

    def query(self, *arguments):
        """Returns the result of QUERY in a new process, and its requests."""
        self.relay.take()
        return sql.values(self.server, QUERY, *arguments), self.relay.take()


@pytest.fixture
def make_site(make_server, minio, monkeypatch, request, tmp_path):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", ROOT_KEYS.access)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", ROOT_KEYS.secret)
    with QueryRelay(minio) as relay:

        def make(lake_format, options=None):
            endpoint = f"datalake.{lake_format}.s3.endpoint"
            own = {endpoint: relay.endpoint, "strom.lake.tiering": "external", "strom.lake.verify": "false",
                   "strom.schema.layout-changes": "true"}
            server = make_server(ANY_PORT | lake_options(lake_format, minio.root("lake")) | own | (options or {})).start()
            worker = TierWorker(server, tmp_path / "worker.log", {endpoint: minio.endpoint})
            request.addfinalizer(worker.kill)
            return Site(server, minio, relay, worker)

        yield make


def assert_cached(requests):
    assert 1 <= len(requests) <= 5, requests
    assert not [request for request in requests if request.is_parquet() or "/manifest" in request.target
                or request.target.endswith(".avro")]


@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_repeated_query_only_checks_the_lineage(make_site, tmp_path, lake_format):
    site = make_site(lake_format)
    expected = site.fill()
    rows, requests = site.query()
    assert rows == expected and any(request.is_parquet() for request in requests)
    rows, requests = site.query()
    assert rows == expected
    assert_cached(requests)

    status, document = Api(site.server).sql(QUERY)
    assert (status, document["rows"]) == (200, [list(map(str, expected[0]))])
    assert_cached(site.relay.take())

    # A process keeps what it has read even without the disk.
    with Session(site.server, tmp_path, [QUERY], 1, os.environ | {"STROM_LAKE_CACHE_DIR": os.devnull}) as session:
        with session.paused():
            assert any(request.is_parquet() for request in site.relay.take())
        results, errors = session.finish()
    assert results == [[list(expected[0])]] * 2 and errors.count("cannot write the lake cache") == 1
    assert_cached(site.relay.take())


@pytest.mark.full
@pytest.mark.parametrize("lake_format", FORMATS)
def test_flight_sql_fills_and_uses_the_cache(make_site, lake_format):
    site = make_site(lake_format)
    expected = site.fill()
    with flight(site.server) as endpoint:
        for _ in range(2):
            site.relay.take()
            output = subprocess.check_output([sql.client_python(), "-c", FLIGHT_CLIENT, endpoint.uri, QUERY])
            assert json.loads(output) == [list(expected[0])]
    assert_cached(site.relay.take())


def first_query_round_trips(site, expected):
    """The process has one core, and so one thread that reads."""
    command = [BINARY, "sql", QUERY, "--output", "json", "--server", f"localhost:{site.server.port}"]
    command = ["taskset", "-c", str(min(os.sched_getaffinity(0))), *command]
    process, rounds = site.relay.round_trips(lambda: subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
    output, errors = process.communicate()
    assert [tuple(json.loads(output).values())] == expected and b"warning" not in errors, errors
    print(f"requests per round trip: {rounds}")
    return rounds


@pytest.mark.parametrize("lake_format", ONE_FORMAT)
def test_the_first_query_takes_at_most_20_round_trips(make_site, lake_format):
    site = make_site(lake_format)
    rounds = first_query_round_trips(site, site.fill(rows=3000, commits=3, buckets=12))
    assert len(rounds) <= 20 and sum(rounds) > 40, rounds


@pytest.mark.full
@pytest.mark.parametrize(("lake_format", "keyed", "options"), [
    ("paimon", False, ""), ("paimon", True, ""), ("paimon", True, ", 'paimon.deletion-vectors.enabled' = 'true'"),
    ("iceberg", False, ""), ("iceberg", True, ""), ("iceberg", True, ", 'iceberg.format-version' = '3'"),
])
def test_column_chunks_are_fetched_concurrently_and_once(make_site, lake_format, keyed, options):
    site = make_site(lake_format)
    expected = site.fill(keyed=keyed, rows=400_000, commits=2, buckets=10, options=options)
    rounds = first_query_round_trips(site, expected)
    requests = site.relay.take()
    assert len(rounds) <= 20 and sum(rounds) > 30, rounds
    assert len(set(requests)) == len(requests)
    rows, requests = site.query()
    assert rows == expected
    assert_cached(requests)


@pytest.mark.full
@pytest.mark.parametrize("lake_format", FORMATS)
def test_many_schemas_and_manifests_add_no_round_trips(make_site, lake_format):
    site = make_site(lake_format)
    cli.strom(site.server, "sql", "--write", f"CREATE TABLE t (k INT, n INT, text VARCHAR) PARTITIONED BY (k) WITH ({LAKE})")
    for k in range(16):
        site.commit(f"ALTER TABLE t ADD COLUMN c{k} INT; INSERT INTO t (k, n, text) VALUES ({k}, 1, '{k}')")
    site.worker.stop()
    assert len(first_query_round_trips(site, [(16, 16, 16)])) <= 20
    assert_cached(site.query()[1])


@pytest.mark.full
def test_the_cache_is_private_bounded_optional_and_never_fails_a_query(make_site, tmp_path):
    site = make_site("paimon")
    expected = site.fill(buckets=4)
    assert site.query("-D", "strom.lake.cache.size=0")[0] == expected and not cache_directory().exists()
    assert site.query("-D", "strom.lake.cache.size=160kb")[0] == expected
    assert 0 < sum(file.stat().st_blocks * 512 for file in cached_files()) <= 160 << 10

    # No file can grow past 1,000 bytes, as on a disk that fills up.
    shutil.rmtree(cache_directory())
    command = [BINARY, "sql", QUERY, "--output", "json", "--server", f"localhost:{site.server.port}"]
    output = subprocess.check_output(command, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000)))
    assert [tuple(json.loads(output).values())] == expected and cached_files()

    # Without a writable home, processes share a cache in the temporary directory.
    (tmp_path / "home").mkdir()
    (tmp_path / "home/.cache").touch()
    homeless = {name: value for name, value in os.environ.items() if name not in ("STROM_LAKE_CACHE_DIR", "XDG_CACHE_HOME")}
    homeless |= {"HOME": str(tmp_path / "home"), "TMPDIR": str(tmp_path)}
    for process in [subprocess.Popen(command, env=homeless, stdout=subprocess.PIPE) for _ in range(3)]:
        assert process.communicate()[0] == output
    rows, requests = site.query("-D", f"strom.lake.cache.dir={tmp_path}")
    assert rows == expected
    assert_cached(requests)

    assert subprocess.check_output([*command, "-D", "strom.lake.cache.dir=~/x"], env=homeless) == output
    assert list((tmp_path / "home/x" / cache_directory().name).glob("*.blocks"))

    directory = tmp_path / cache_directory().name
    file = next(directory.glob("*.blocks"))
    assert (stat.S_IMODE(directory.stat().st_mode), stat.S_IMODE(file.stat().st_mode)) == (0o700, 0o600)
    assert "strom.lake.cache.size" in cli.failure(site.server, "sql", QUERY, "-D", "strom.lake.cache.size=lots")
    assert "valid keys" in cli.failure(site.server, "sql", QUERY, "-D", "strom.lake.cache.enabled=false")


@pytest.mark.parametrize("lake_format", ONE_FORMAT)
def test_the_sandbox_cannot_open_the_cache_and_a_repair_does_not_trust_it(make_site, lake_format):
    site = make_site(lake_format)
    expected, api = site.fill(), Api(site.server)
    assert api.sql(QUERY)[0] == 200
    for statement in (f"FROM read_blob('{cached_files()[0]}')", f"FROM glob('{cache_directory()}/*')"):
        assert "Permission Error" in api.sql(statement)[1]["error"]["message"]

    def needs_repair():
        return json.loads(cli.run(site.server, "lake", "repair", "t", "--output", "json").stdout)["needed"]

    assert not needs_repair()
    for key in lake_keys(site.minio, lake_format, "t"):
        if key.endswith(".parquet"):
            site.minio.request("DELETE", f"/{site.minio.bucket}/{key}")
    assert site.query()[0] == expected
    assert needs_repair()
    assert "not found" in cli.failure(site.server, "scan", "t")


@pytest.mark.parametrize("expirer", ["server", *(pytest.param(one, marks=pytest.mark.full) for one in ("sql", "flight"))])
def test_expiry_deletes_cached_bytes_without_another_query_of_them(make_site, expirer):
    site = make_site("paimon", {"strom.lake.cache.ttl": "1s"} if expirer == "server" else {})
    site.fill(commits=1)
    assert any(request.is_parquet() for request in site.query()[1])
    assert (cache_directory() / "usage").exists()
    if expirer == "server":
        poll(lambda: not cached_files(), "the server does not delete expired files")
    elif expirer == "sql":
        assert cached_files()
        assert sql.values(site.server, "SELECT 1", "-D", "strom.lake.cache.ttl=1ms") == [(1,)] and not cached_files()
    else:
        with flight(site.server, "-D", "strom.lake.cache.ttl=1s"):
            poll(lambda: not cached_files(), "strom flight does not delete expired files")
