"""Installs what tests need into the cache directory. The pool does so before the tests: see [installs] in tests/suites.toml."""

import fcntl
import os
import pathlib
import re
import shutil
import subprocess

CACHE = pathlib.Path(os.environ.get("STROM_CACHE", pathlib.Path.home() / ".cache/strom"))


def report_use(name):
    """Tells the pool, which fails a job that uses an undeclared install even if the cache has it."""
    with open(os.environ.get("STROM_INSTALL_LOG", os.devnull), "a") as log:
        print(name, file=log)


def installed(name, fill):
    """Returns the directory that `fill` has created, now or earlier."""
    report_use(name)
    return cached(name, fill)


def cached(name, fill):
    """It is like installed(), for a directory that takes only seconds and no download, and so needs no declaration."""
    prefix = CACHE / name
    prefix.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{prefix}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "ready").exists():
            shutil.rmtree(prefix, ignore_errors=True)
            fill(prefix)
            (prefix / "ready").touch()
    return prefix


def conda_prefix(name, *packages):
    """Returns an environment with these packages of conda-forge. Raises FileNotFoundError if that needs a missing micromamba."""
    command = ["micromamba", "create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", *packages]
    return installed(name, lambda prefix: subprocess.run([*command, "--prefix", prefix], check=True))


def debian_prefix(*packages):
    """Returns a directory into which these packages are unpacked. Installing them might start a service."""
    fetch = pathlib.Path(__file__).resolve().parents[2] / "tools/fetch_debian_package"
    return pathlib.Path(subprocess.check_output([fetch, *packages], text=True).strip())


def maven_prefix(name, *arguments):
    """Returns the output directory of a goal of Maven's dependency plugin."""

    def fill(prefix):
        command = ["mvn", "-q", "-B", *arguments, f"-DoutputDirectory={prefix}"]
        done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
        print(done.stdout, end="")
        done.check_returncode()

    return installed(f"java/{name}", fill)


def maven_jar(artifact):
    """Returns the jar GROUP:NAME:VERSION, without its dependencies."""
    goal = "org.apache.maven.plugins:maven-dependency-plugin:2.8:copy"
    return next(maven_prefix(artifact.replace(":", "-"), goal, f"-Dartifact={artifact}").glob("*.jar"))


def is_missing_artifact(failure):
    """Returns whether a failure of maven_jar() means that the repository lacks the artifact."""
    return re.search("Could not find artifact|was not found in", failure.stdout) is not None


def optional_maven_jar(artifact):
    """It is like maven_jar(), but returns None if the repository lacks the artifact, as a mirror may."""
    try:
        return maven_jar(artifact)
    except subprocess.CalledProcessError as failure:
        if is_missing_artifact(failure):
            return None
        raise
