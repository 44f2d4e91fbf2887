"""The programs that check deploy/, installed into the cache directory at first use."""

import fcntl
import shutil
import subprocess

from minio_server import CACHE


def installed(name, install):
    """Returns the directory that `install` has filled, now or earlier."""
    prefix = CACHE / name
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "ready").exists():
            shutil.rmtree(prefix, ignore_errors=True)
            install(prefix)
            (prefix / "ready").touch()
    return prefix


def prometheus_program(name):
    """From Debian's package, which is only unpacked: installing it would start a service."""

    def unpack(prefix):
        prefix.mkdir()
        subprocess.run(["apt-get", "download", "-q", "prometheus"], cwd=prefix, check=True)
        [package] = prefix.glob("*.deb")
        subprocess.run(["dpkg-deb", "--extract", package, prefix], check=True)
        package.unlink()

    return shutil.which(name) or installed("prometheus", unpack) / "usr/bin" / name


def conda_program(name, package=None):
    def create(prefix):
        assert shutil.which("micromamba"), f"{name} not found: put it or micromamba on PATH"
        command = ["micromamba", "create", "-y", "-q", "-p", prefix, "--override-channels", "-c", "conda-forge", package or name]
        subprocess.run(command, check=True)

    return shutil.which(name) or installed(name, create) / "bin" / name
