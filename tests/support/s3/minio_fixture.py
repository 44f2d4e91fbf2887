"""Fixtures for tests with an object store: `make_server(minio.options())` keeps its remote storage on MinIO or its stand-in."""

import contextlib
import itertools
import os

import pytest

from minio_server import Minio


@pytest.fixture
def make_minio(tmp_path, monkeypatch):
    """Returns a function that starts a MinIO. Processes started afterwards get its AWS variables instead of the user's."""
    numbers = itertools.count()
    with contextlib.ExitStack() as stack:

        def make(**settings):
            store = stack.enter_context(Minio(tmp_path / f"minio-{next(numbers)}", **settings)).start()
            for name in [name for name in os.environ if name.startswith("AWS_")]:
                monkeypatch.delenv(name)
            for name, value in store.environment().items():
                monkeypatch.setenv(name, value)
            return store

        yield make


@pytest.fixture
def minio(make_minio):
    """A running MinIO with an empty bucket."""
    return make_minio()
