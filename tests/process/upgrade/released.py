"""The binaries of releases, which upgrade tests start from."""

import os
import subprocess

from installs import report_use
from server import ROOT

RELEASE, FORMAT3_RELEASE = "1d96b60", "bb38b5ef"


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


def format3_binary():
    """$STROM_FORMAT3_BIN, or else a build of the first release with pipelines. Its strom-lake is beside it."""
    if given := os.environ.get("STROM_FORMAT3_BIN"):
        return given
    report_use(f"strom-{FORMAT3_RELEASE}")
    source = ROOT / f"build/strom-{FORMAT3_RELEASE}"
    if not (source / "ready").exists():
        _unpack(FORMAT3_RELEASE, source)
        subprocess.run(["./dev", "run", "--help"], cwd=source, check=True)  # It builds the product, without the tests.
        (source / "ready").touch()
    return str(source / "build/release/strom")
