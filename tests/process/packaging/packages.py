"""The build that the package tests use: $STROM_BUILD, or else the quick one."""

import os
import pathlib
import subprocess

from server import ROOT

BUILD = pathlib.Path(os.environ.get("STROM_BUILD", ROOT / "build/release")).absolute()
EXECUTABLES = ["strom", "strom-lake"]


def output_of(*command, **options):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, f"{command}:\n{done.stdout[-4000:]}{done.stderr[-4000:]}"
    return done.stdout


def package(*arguments, etcd="/nonexistent"):
    """`etcd` is a directory that apps/strom-etcd/build has filled. By default, the packages have no strom-etcd."""
    output_of(ROOT / "tools/package", *arguments, env={**os.environ, "STROM_BUILD": str(BUILD), "STROM_ETCD_BUILD": str(etcd)})
