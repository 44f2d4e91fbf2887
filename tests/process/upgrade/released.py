"""The binaries of releases, which upgrade tests start from."""

import os
import subprocess

from installs import report_use
from server import ROOT

RELEASE, FORMAT3_RELEASE, FORMAT4_RELEASE = "1d96b60", "bb38b5ef", "f35fdb89"


def _unpack(commit, source):
    source.mkdir(parents=True, exist_ok=True)
    archive = subprocess.run(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(["tar", "-x", "-C", source], input=archive, check=True)


def released_binary():
    """$STROM_RELEASED_BIN, or else a build of that commit in build/, which takes as long as a first build."""
    if given := os.environ.get("STROM_RELEASED_BIN"):
        return given
    report_use(f"strom-{RELEASE}")
    source = ROOT / f"build/strom-{RELEASE}"
    binary = source / "build/release/strom"
    if not binary.exists():
        _unpack(RELEASE, source)
        shared = ["-DSTROM_ROCKSDB_SOURCE=", f"-DSTROM_AWSCRT_SOURCE={max(ROOT.glob('build/awscrt-*/'))}"]
        subprocess.run(["cmake", "--preset", "release", *shared], cwd=source, check=True)
        subprocess.run(["cmake", "--build", "build/release", "--target", "strom"], cwd=source, check=True)
    return str(binary)


def _product_of(commit, variable):
    """The binary in this variable, or else a build of the commit. Its strom-lake is beside it."""
    if given := os.environ.get(variable):
        return given
    report_use(f"strom-{commit}")
    source = ROOT / f"build/strom-{commit}"
    if not (source / "ready").exists():
        _unpack(commit, source)
        subprocess.run(["./dev", "run", "--help"], cwd=source, check=True)  # It builds the product, without the tests.
        (source / "ready").touch()
    return str(source / "build/release/strom")


def format3_binary():
    """The first release with pipelines."""
    return _product_of(FORMAT3_RELEASE, "STROM_FORMAT3_BIN")


def format4_binary():
    """The first release with transactions and indexes."""
    return _product_of(FORMAT4_RELEASE, "STROM_FORMAT4_BIN")
