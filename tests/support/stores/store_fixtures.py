"""Fixtures for tests on the stores of other clouds: `make_server(azurite.options())` keeps its remote storage on Azurite."""

import contextlib
import itertools
import os

import pytest

from azurite import Azurite
from emulator import CLOUD_VARIABLES
from fake_gcs import FakeGcs

EMULATORS = {kind.name: kind for kind in (Azurite, FakeGcs)}


@pytest.fixture
def make_store(tmp_path, monkeypatch):
    """Returns a function that starts the store of that name. Processes started afterwards lack the user's cloud variables."""
    numbers = itertools.count()
    for name in [name for name in os.environ if name.startswith(CLOUD_VARIABLES)]:
        monkeypatch.delenv(name)
    with contextlib.ExitStack() as stack:

        def make(name, **settings):
            if reason := EMULATORS[name].why_unavailable():
                pytest.skip(reason)
            return stack.enter_context(EMULATORS[name](tmp_path / f"{name}-{next(numbers)}", **settings)).start()

        yield make


@pytest.fixture
def azurite(make_store):
    """A running Azurite with an empty container."""
    return make_store("azurite")


@pytest.fixture
def fake_gcs(make_store):
    """A running fake-gcs-server with an empty bucket."""
    return make_store("fake-gcs")


@pytest.fixture(params=list(EMULATORS))
def emulator(request, make_store):
    """Each of the two in turn."""
    return make_store(request.param)
