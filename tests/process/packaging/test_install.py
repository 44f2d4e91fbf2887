"""The packages, the installed C++ client and a fresh clone work outside this checkout."""

import contextlib
import os
import pathlib
import re
import shutil

import pytest

from accounts import UNPRIVILEGED, shared_directory, unprivileged_server
from cli import scan, strom, write
from cluster import Cluster
from packages import BUILD, output_of, package
from server import ROOT


@pytest.fixture
def outside():
    with shared_directory() as directory:
        yield directory


@pytest.fixture(scope="module")
def packages(tmp_path_factory):
    directory = tmp_path_factory.mktemp("packages")
    package(directory)
    return {path.suffix: path for path in directory.iterdir()}


def assert_serves(binary, directory, *arguments):
    with unprivileged_server(binary, directory, *arguments) as server:
        strom(server, "table", "create", "t", "--column", "k INT", binary=binary)
        write(server, "append", "t", [{"k": 1}, {"k": 2}])
        assert scan(server, "t") == [{"k": 1}, {"k": 2}]
        strom(server, "table", "create", "l", "--column", "k INT", "--set", "table.datalake.enabled=true", binary=binary)
        write(server, "append", "l", [{"k": 1}, {"k": 2}])
        strom(server, "lake", "sync", "l", binary=binary)
        assert strom(server, "sql", "SELECT sum(k) AS n FROM l", "--output", "csv", binary=binary) == "n\n3\n"
        assert "unknown configuration keys" not in server.text()


@pytest.mark.full
def test_the_archive_needs_only_glibc(packages, outside):
    output_of("tar", "--extract", "--file", packages[".gz"], "--directory", outside)
    [binary] = outside.glob("strom-*/bin/strom")
    libraries = re.findall(r"=> (\S+)", output_of("ldd", binary, f"{binary}-lake"))
    system = {pathlib.Path(path).name.split(".")[0] for path in libraries if not path.startswith(str(outside))}
    assert "libc" in system
    assert system <= {"libc", "libm", "libdl", "libpthread", "librt", "libresolv"}
    assert_serves(binary, outside)


@pytest.mark.full
def test_the_deb_has_a_service_and_a_working_configuration(packages, outside):
    output_of("dpkg-deb", "--extract", packages[".deb"], outside / "root")
    assert "libjemalloc2" in output_of("dpkg-deb", "--field", packages[".deb"], "Depends")
    assert "etcd-server" in output_of("dpkg-deb", "--field", packages[".deb"], "Depends")
    _, version, _, commit = output_of(outside / "root/usr/bin/strom", "--version").strip(")\n").split()
    assert all(f"{version}+{commit}" in str(path) for path in packages.values())
    assert re.fullmatch(rf"{version}\+\d{{14}}\.{commit}\s*", output_of("dpkg-deb", "--field", packages[".deb"], "Version"))
    listing = output_of("dpkg-deb", "--contents", packages[".deb"])
    assert re.search(r"^-rw-r----- root/root .* \./etc/strom/server\.yaml$", listing, re.M)
    assert re.search(r"^-rw-r--r-- .* \./usr/share/doc/strom/copyright$", listing, re.M)
    unit = (outside / "root/lib/systemd/system/strom.service").read_text()
    binary, config = re.search(r"^ExecStart=/(\S+) \S+ --config /(\S+)$", unit, re.M).groups()
    os.chown(outside / "root" / config, -1, UNPRIVILEGED.get("group", -1))  # The maintainer script does this.
    assert_serves(outside / "root" / binary, outside, "--config", outside / "root" / config, "-D", "strom.http.listen=")


@pytest.mark.full
@pytest.mark.timeout(1200)
@pytest.mark.skipif(not shutil.which("go"), reason="Go is needed to build strom-etcd")
def test_a_package_with_strom_etcd_has_its_licenses_and_runs_a_cluster_by_itself(outside):
    output_of(ROOT / "apps/strom-etcd/build", outside / "etcd")
    package(outside, etcd=outside / "etcd")
    [deb] = outside.glob("*.deb")
    assert "etcd" not in output_of("dpkg-deb", "--field", deb, "Depends")
    output_of("dpkg-deb", "--extract", deb, outside)
    notices = (outside / "usr/share/doc/strom/copyright").read_text()
    modules = re.findall(r"\tdep\t(\S+)\t(\S+)", output_of("go", "version", "-m", outside / "usr/bin/strom-etcd"))
    assert "go.etcd.io/etcd/server/v3" in dict(modules)
    assert not [name for name, version in modules if f"\nstrom-etcd: {name}@{version}/" not in notices]
    with contextlib.ExitStack() as stack:
        cluster = stack.push(Cluster(outside, 1))
        options = ["--port", cluster.port, "-D", "strom.http.listen="]
        output_of(outside / "usr/bin/strom", "cluster", "start", 1, cluster.home, *options, env={"PATH": str(outside)})
        members = cluster.strom("metadata", "member", "list", "--config", cluster.home / "coordinator/server.yaml")
        assert re.search(r"leader .* 3\.7\.", members)


@pytest.mark.timeout(600)
def test_an_outside_project_uses_the_installed_client(server, tmp_path):
    prefix, build = tmp_path / "prefix", tmp_path / "build"
    output_of("cmake", "--install", BUILD, "--prefix", prefix)
    assert output_of(prefix / "bin/strom", "--version").startswith("strom ")
    options = ["-DCMAKE_C_COMPILER=clang-19", "-DCMAKE_CXX_COMPILER=clang++-19", f"-DCMAKE_PREFIX_PATH={prefix}"]
    output_of("cmake", "-S", ROOT / "examples/client", "-B", build, "-G", "Ninja", *options)
    output_of("cmake", "--build", build)
    assert output_of(build / "readings", "localhost", server.port).splitlines() == ['("roof", 21.5)', '("cellar", 12)']
    assert [row["sensor"] for row in scan(server, "readings")] == ["roof", "cellar"]


@pytest.mark.full
@pytest.mark.timeout(1800)
def test_a_clone_builds_and_serves(outside):
    """Builds the last commit, which ccache makes quick."""
    output_of("git", "clone", "--quiet", f"file://{ROOT}", outside / "clone")
    assert "--config" in output_of("./dev", "run", "--help", cwd=outside / "clone")
    assert not list(outside.glob("clone/build/release/**/*_test"))
    assert_serves(outside / "clone/build/release/strom", outside)


def test_the_server_does_not_load_the_lake_libraries():
    assert not re.findall(r"libarrow|libparquet|libduckdb|librdkafka|libcurl", output_of("ldd", BUILD / "strom"))


def test_the_binary_has_no_simulator():
    symbols = output_of("nm", "--demangle", BUILD / "strom")
    assert "strom::async::SystemRuntime" in symbols
    assert not re.findall(r"strom::[\w:]*(?:::Sim[A-Z]|MemoryStore)\w*", symbols)
