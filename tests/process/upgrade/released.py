"""The binary of the last release, which upgrade tests start from."""

import os
import subprocess

from installs import report_use
from server import ROOT

RELEASE = "1d96b60"


def released_binary():
    """$STROM_RELEASED_BIN, or else a build of that commit in build/, which takes as long as a first build."""
    if given := os.environ.get("STROM_RELEASED_BIN"):
        return given
    report_use(f"strom-{RELEASE}")
    source = ROOT / f"build/strom-{RELEASE}"
    binary = source / "build/release/strom"
    if not binary.exists():
        source.mkdir(parents=True, exist_ok=True)
        archive = subprocess.run(["git", "-C", ROOT, "archive", RELEASE], stdout=subprocess.PIPE, check=True).stdout
        subprocess.run(["tar", "-x", "-C", source], input=archive, check=True)
        shared = ["-DSTROM_ROCKSDB_SOURCE=", f"-DSTROM_AWSCRT_SOURCE={max(ROOT.glob('build/awscrt-*/'))}"]
        subprocess.run(["cmake", "--preset", "release", *shared], cwd=source, check=True)
        subprocess.run(["cmake", "--build", "build/release", "--target", "strom"], cwd=source, check=True)
    return str(binary)
