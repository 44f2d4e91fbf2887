"""Fixtures for tests of real processes: a standalone server and a cluster, stopped when the test ends."""

import contextlib
import itertools
import os
import pathlib
import sys

import pytest

from cluster import Cluster
from diskless_site import diskless_site, make_diskless  # noqa: F401 (registers the fixtures)
from harness import poll
from ingest_fixtures import ingest_server  # noqa: F401 (registers the fixture)
from kafka_acls import guarded, guarded_kafka, guarded_kafka_process, guarded_strom, make_guarded  # noqa: F401 (fixtures)
from kafka_fixtures import broker, kafka_cluster, kafka_process, listener, make_listener, oracle, topic  # noqa: F401 (fixtures)
from minio_fixture import make_minio, minio  # noqa: F401 (registers the fixtures)
from minio_server import why_no_minio
from server import Server
from store_fixtures import azurite, emulator, entra_id, fake_gcs, google_identity, make_store, shared_emulator  # noqa: F401

LAKE_CACHES = itertools.count()


@pytest.fixture(scope="session", autouse=True)
def session_lake_cache(tmp_path_factory):
    """Keeps the processes of fixtures with a wider scope away from the user's lake cache."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("STROM_LAKE_CACHE_DIR", str(tmp_path_factory.getbasetemp() / "lake-cache"))
        yield


@pytest.fixture(scope="session", autouse=True)
def globs_skip_vanished_directories():
    """Running servers delete directories during a test's glob. Python 3.11 raises an error then, and later versions skip them."""

    def scandir(path):
        try:
            return os.scandir(path)
        except FileNotFoundError:
            return contextlib.nullcontext(())

    with pytest.MonkeyPatch.context() as patch:
        if sys.version_info < (3, 12):
            patch.setattr(pathlib.Path, "_scandir", scandir)
        yield


@pytest.fixture(autouse=True)
def own_lake_cache(tmp_path_factory):
    """Every test starts with an empty lake cache, outside its `tmp_path`."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("STROM_LAKE_CACHE_DIR", str(tmp_path_factory.getbasetemp() / f"lake-cache-{next(LAKE_CACHES)}"))
        yield


@pytest.fixture
def make_server(tmp_path):
    """Returns a function that takes options and creates a Server in its own directory, without starting it."""
    numbers = itertools.count()
    with contextlib.ExitStack() as stack:

        def make(options=None):
            directory = tmp_path / f"server-{next(numbers)}"
            directory.mkdir()
            return stack.enter_context(Server(directory).with_options(options or {}))

        yield make


@pytest.fixture
def server(make_server):
    """A running standalone server."""
    return make_server().start()


@pytest.fixture
def make_cluster(tmp_path):
    """Returns a function that takes options and starts a metadata store, a coordinator and `servers` tablet servers."""
    numbers = itertools.count()
    with contextlib.ExitStack() as stack:

        def make(options=None, servers=3):
            cluster = Cluster(tmp_path / f"cluster-{next(numbers)}", servers, **(options or {}))
            stack.push(cluster)  # also stops the processes of a failed start
            stack.callback(lambda: print(cluster.logs(30)))  # pytest shows this only for a failed test
            cluster.start()
            names = ["coordinator", *cluster.tablet_servers()]  # until its startup ends, SIGTERM kills a process
            poll(lambda: all("serves Fluss clients" in cluster.log(name) for name in names), "startup has not ended")
            return cluster

        yield make


@pytest.fixture
def cluster(make_cluster):
    """A running cluster of three tablet servers."""
    return make_cluster()


def pytest_collection_modifyitems(items):
    """A long test without a limit of its own may take as long as a long job, since the rotation shares a busy machine."""
    for item in items:
        if item.get_closest_marker("full") and not item.get_closest_marker("timeout"):
            item.add_marker(pytest.mark.timeout(600))


def pytest_runtest_setup(item):
    if (marker := item.get_closest_marker("needs_minio")) and (reason := why_no_minio()):
        pytest.skip(f"MinIO is needed for {marker.args[0]}; {reason}")
