"""Fixtures for tests on the stores of other clouds: `make_server(azurite.options())` keeps its remote storage on Azurite."""

import collections
import contextlib
import functools
import os

import pytest

from azurite import Azurite
from emulator import CLOUD_VARIABLES
from fake_gcs import FakeGcs
from identity_mocks import EntraId, GoogleIdentity
from simulated_store import DIALECTS, SimulatedStore

EMULATORS = {kind.name: kind for kind in (Azurite, FakeGcs)}


@pytest.fixture(scope="session")
def shared_emulator(tmp_path_factory):
    """Returns a function that starts an emulator once for all tests, because Azurite's startup takes seconds of CPU time."""
    with contextlib.ExitStack() as stack:

        @functools.cache
        def get(name, _number, **settings):
            if reason := EMULATORS[name].why_unavailable():
                pytest.skip(reason)
            return stack.enter_context(EMULATORS[name](tmp_path_factory.mktemp(name), **settings)).start()

        yield get


@pytest.fixture
def make_store(shared_emulator, monkeypatch):
    """Returns a function that gives an empty store of that name. Processes started afterwards lack the user's cloud variables."""
    counts = collections.Counter()
    for name in [name for name in os.environ if name.startswith(CLOUD_VARIABLES)]:
        monkeypatch.delenv(name)
    with contextlib.ExitStack() as stack:

        def make(name, **settings):
            if name in DIALECTS:
                return stack.enter_context(SimulatedStore(name, **settings)).start()
            counts[name] += 1
            return shared_emulator(name, counts[name], **settings).reset()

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


@pytest.fixture
def entra_id():
    with EntraId() as service:
        yield service.start()


@pytest.fixture
def google_identity(tmp_path):
    with GoogleIdentity(tmp_path) as service:
        yield service.start()
