"""Opens the archives of format4_writer.py. Each has the writer's record of what only the server could choose, such as IDs."""

import contextlib
import json
import shutil

import pytest

from format3 import CENTURY_MS
from format3_sites import EtcdCluster, Standalone
from restoring import restore
from upgrade_archive import FIXTURES, unpack

FACTS = "facts.json"
VAULT = "/proc/self/cwd/vault"
# Nothing expires within a century, and only `strom backup now` and DDL advance the backup.
OPTIONS = {
    "strom.backup.dir": "/proc/self/cwd/backup",
    "strom.backup.interval": "1h",
    "strom.backup.max-lag": "1h",
    "strom.drop.keep-time": f"{CENTURY_MS}ms",
    "strom.transaction.id-retention": f"{CENTURY_MS}ms",
    "strom.transaction.buckets": 1,
    "strom.group.consumer-session-timeout": "1h",
    "strom.ingest.promote.quiet-period": "100ms",
}


def archive(name):
    return FIXTURES / f"format-4-{name}.tar.xz"


def unpacked(name, directory):
    """Returns the writer's record."""
    unpack(archive(name), directory)
    return json.loads((directory / FACTS).read_text())


def restore_copy(site, directory):
    """Leaves only the copy of the backup, and restores it into other directories."""
    for name in ("data", "remote", "backup"):
        shutil.rmtree(directory / name)
    site.coordinator.with_options({"remote.data.dir": directory / "new/remote", "strom.backup.dir": directory / "new/backup"})
    restore(site.coordinator, "--from", directory / "vault")


@contextlib.contextmanager
def opened(name, kind, directory, options=None):
    """Yields a site that has not started, with the writer's record in `facts`. The kind says where its data comes from:

    `standalone` and `cluster` have all that was archived, `backup` has lost its data directory, and `copy` has only the copy.
    """
    facts = unpacked(f"{name}-cluster" if kind == "cluster" else name, directory)
    make = EtcdCluster if kind == "cluster" else Standalone
    with contextlib.chdir(directory), make(directory, OPTIONS | (options or {})) as site:
        site.facts, site.kind, site.directory = facts, kind, directory
        if kind == "cluster":
            site.load_keys()
        elif kind == "backup":
            shutil.rmtree(directory / "data")
            restore(site.coordinator)
        elif kind == "copy":
            restore_copy(site, directory)
        yield site


def on(*kinds, full=()):
    """Runs a test with the module's fixture `site` of each kind, of which some are only for the long run."""
    cases = [pytest.param(kind, marks=[pytest.mark.full] * (kind in full)) for kind in kinds]
    return pytest.mark.parametrize("site", cases, indirect=True, scope="module")


def tablets(site):
    return getattr(site, "tablets", [site.coordinator])
