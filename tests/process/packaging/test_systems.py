"""tools/setup chooses the packages of each supported system, and each downloaded dependency is pinned in one file."""

import os
import re
import shutil
import subprocess

import pytest

import cli
from server import BINARY, ROOT

DEBIAN_12 = {"libboost1.81-dev", "libicu72", "openjdk-17-jdk-headless", "chromium-headless-shell", "rustc-web", "cargo-web"}
DEBIAN_13 = {"libboost1.83-dev", "libicu76", "openjdk-21-jdk-headless", "chromium-headless-shell", "rustc-web", "cargo-web"}
UBUNTU_24 = {"libboost1.83-dev", "libicu74", "openjdk-21-jdk-headless", "chromium-browser", "rustc-1.91", "cargo-1.91"}
DEBIAN_13.add("tzdata-legacy")
UBUNTU_24.add("tzdata-legacy")
DEFAULTS = {"libboost-dev", "libicu-dev", "default-jdk-headless", "chromium", "rustc", "cargo"}
SYSTEMS = {
    "debian-12": ('ID=debian\nVERSION_ID="12"\nVERSION_CODENAME=bookworm', DEBIAN_12),
    "debian-13": ('ID=debian\nVERSION_ID="13"\nVERSION_CODENAME=trixie', DEBIAN_13),
    "ubuntu-24.04": ('ID=ubuntu\nVERSION_ID="24.04"\nVERSION_CODENAME=noble\nUBUNTU_CODENAME=noble', UBUNTU_24),
    "mint-22": ('ID=linuxmint\nVERSION_CODENAME="wilma"\nUBUNTU_CODENAME="noble"', UBUNTU_24),
    "lmde-6": ("ID=linuxmint\nVERSION_CODENAME=faye\nDEBIAN_CODENAME=bookworm", DEBIAN_12),
    "debian-14": ("ID=debian\nVERSION_CODENAME=forky", DEFAULTS),
    "unnamed": ("ID=linux", DEFAULTS),
}


@pytest.fixture
def bare_setup(tmp_path):
    """Runs tools/setup with a PATH on which nothing is installed, and whose apt-get only prints what it should install."""
    for name in ("bash", "cut", "df", "dirname", "env", "getconf", "id", "sed"):
        (tmp_path / name).symlink_to(shutil.which(name))
    for name, script in {"apt-get": '[ "$1" = update ] || { echo "$@"; exit 100; }', "sudo": '"$@"'}.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)

    def run(os_release, *arguments):
        (tmp_path / "os-release").write_text(os_release)
        environment = {"PATH": tmp_path, "STROM_OS_RELEASE": tmp_path / "os-release"}
        return subprocess.run([ROOT / "tools/setup", *arguments], env=environment, capture_output=True, text=True, check=False)

    return run


def requested(done):
    return done.stdout.split("--no-install-recommends")[1].splitlines()[0].split()


@pytest.mark.parametrize(("os_release", "expected"), SYSTEMS.values(), ids=SYSTEMS)
def test_setup_installs_and_lists_the_packages_of_the_release(bare_setup, os_release, expected):
    done = bare_setup(os_release)
    assert set(requested(done)) & (DEBIAN_12 | DEBIAN_13 | UBUNTU_24 | DEFAULTS) == expected
    assert ("warning: setup supports" in done.stderr) == (expected == DEFAULTS)
    assert bare_setup(os_release, "--list").stdout.split() == requested(done)
    assert bare_setup(os_release, "--list-product").stdout.split() == requested(bare_setup(os_release, "--product"))


@pytest.mark.parametrize("name", ["arrow", "awscrt", "duckdb", "rdkafka", "rocksdb"])
def test_a_pinned_version_is_only_in_its_script(name):
    [version] = re.findall(r"^version=(\S+)", (ROOT / f"tools/fetch_{name}").read_text(), re.M)
    pages = ["docs/install.md", "docs/reference/deployment.md"]
    paths = ["CMake*", "cmake", "dev", "tools", "src", *pages, ":!*requirements.txt", ":!*_test.cc"]
    pattern = rf"(^|[^0-9.]){re.escape(version)}"
    found = subprocess.check_output(["git", "grep", "-lE", pattern, "--", *paths], cwd=ROOT, text=True)
    assert found.split() == [f"tools/fetch_{name}"]


@pytest.mark.parametrize("zone", ["US/Pacific", "Asia/Calcutta"])
def test_tables_accept_the_older_names_of_time_zones(server, zone):
    options = ["--set", "table.auto-partition.enabled=true", "--set", f"table.auto-partition.time-zone={zone}"]
    cli.strom(server, "table", "create", "t", "--column", "day STRING", "--column", "v INT", "--partition-by", "day", *options)
    assert zone in cli.strom(server, "table", "info", "t")


def test_flight_refuses_another_build_of_arrow(server, tmp_path):
    [pinned] = ROOT.glob("build/arrow/lib/libarrow_flight.so.*")
    [build_id] = re.findall(r"Build ID: (\w+)", subprocess.check_output(["readelf", "--notes", pinned], text=True))
    library = tmp_path / pinned.name
    environment = {**os.environ, "LD_PRELOAD": library, "LD_LIBRARY_PATH": pinned.parent}
    command = [BINARY, "flight", "--listen", "127.0.0.1:0", "--server", f"localhost:{server.port}"]

    def first_line(content):
        library.write_bytes(content)
        with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            try:
                return process.stdout.readline()
            finally:
                process.kill()

    refusal = first_line(pinned.read_bytes().replace(bytes.fromhex(build_id), bytes.fromhex(build_id)[::-1]))
    assert f"cannot limit Flight requests with {library}: " in refusal
    assert build_id in refusal
    assert "grpc://127.0.0.1:" in first_line(pinned.read_bytes())
