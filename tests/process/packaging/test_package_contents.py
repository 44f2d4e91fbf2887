"""What the packages contain, checked on their trees before compression."""

import fnmatch
import os
import pathlib
import re
import shutil
import stat
import subprocess

import pytest

from packages import BUILD, EXECUTABLES, output_of, package
from server import ROOT

# A string that reveals a component in a bundled library, and a phrase of that component's notice.
COMPONENTS = {
    "libduckdb.so": {
        "duckdb_re2": "The RE2 Authors", "mbedtls": "DuckDB: third_party/mbedtls", "yyjson": "YaoYuan", "jemalloc": "Jason Evans",
        "miniz": "Rich Geldreich", "utf8proc": "Public Software Group", "httplib": "yhirose", "Brotli": "Brotli Authors",
    },
    "libarrow.so.*": {
        "mimalloc": "Daan Leijen", "simdjson": "Geoff Langdale", "xsimd": "QuantStack", "libbzip2": "Julian",
        "libcurl": "Daniel Stenberg", "absl": "The Abseil Authors", "opentelemetry": "opentelemetry-cpp",
    },
    "libarrow_flight.so.*": {"grpc": "gRPC authors", "c-ares": "c-ares has the following license"},
    "librdkafka-*.so.1": {
        "rd_kafka": "Magnus Edenhill", "OpenSSL 3": "librdkafka: OpenSSL 3", "libcurl": "librdkafka: curl",
        "Mark Adler": "librdkafka: zlib", "ZSTD": "librdkafka: zstd",
    },
}


@pytest.fixture(scope="module")
def trees(tmp_path_factory):
    directory = tmp_path_factory.mktemp("trees")
    package("--unpacked", directory)
    [archive] = directory.glob("strom-*")
    yield {"deb": directory / "deb/usr", "archive": archive}
    shutil.rmtree(directory)


@pytest.fixture(params=["deb", "archive"])
def prefix(trees, request):
    return trees[request.param]


@pytest.fixture(scope="module")
def notices(trees):
    deb, archive = ((tree / "share/doc/strom/copyright").read_text() for tree in trees.values())
    assert deb == archive
    return deb


def packages_of(paths):
    """Returns the Debian packages that own the files. dpkg knows some files below /usr/lib as /lib."""
    real = {os.path.realpath(path) for path in paths}
    names = [name for path in real for name in (path, path.removeprefix("/usr"))]
    listed = subprocess.run(["dpkg-query", "--search", *names], capture_output=True, text=True, check=False).stdout
    found = re.findall(r"^([\w.+-]+)(?::\w+)?: (/.*)$", listed, re.M)
    assert {os.path.realpath(path) for _, path in found} == real
    return {name for name, _ in found}


def assert_covers(notices, packages):
    for name in packages:
        assert f"\n{name}\n" in notices, name
        assert pathlib.Path(f"/usr/share/doc/{name}/copyright").read_text().strip() in notices, name


def ninja(*arguments):
    return output_of("ninja", "-n", "-C", BUILD, "-t", *arguments).split()


def test_the_copyright_file_covers_every_header_and_static_library(notices):
    commands = ninja("commands", *EXECUTABLES)
    headers = ninja("deps", *{os.path.relpath(BUILD / word, BUILD) for word in commands if word.endswith(".o")})
    used = {os.path.realpath(BUILD / word) for word in {*headers, *(word for word in commands if word.endswith(".a"))}}
    packages = packages_of(path for path in used if path.startswith(("/usr/include/", "/usr/lib/")))
    assert {"nlohmann-json3-dev", "libcli11-dev", "libprotozero-dev", "libre2-dev"} <= packages
    assert fnmatch.filter(packages, "libboost1.*-dev")
    assert_covers(notices, packages)
    assert "The libbacktrace library is licensed" in notices
    assert "The LevelDB Authors" in notices
    assert "RocksDB: xxHash" in notices

    download = re.compile(r".*/build/(arrow|duckdb|rdkafka|awscrt-[\d.]+/[^/]+|rocksdb-[\d.]+)/")
    fetched = {found[0] for path in used if (found := download.match(path))}
    assert len(fetched) >= 3
    for directory in map(pathlib.Path, fetched):
        texts = [path for pattern in ("LICENSE*", "NOTICE*", "licenses/*") for path in directory.glob(pattern)]
        assert texts, directory
        assert not [path for path in texts if path.read_text().strip() not in notices]


def test_the_copyright_file_covers_strom_and_the_console(notices):
    assert (ROOT / "LICENSE").read_text().strip() in notices
    source = "".join(path.read_text() for path in ROOT.glob("console/src/**/*.ts*"))
    imported = set(re.findall(r'from "([a-z][\w-]*)', source))
    assert "preact" in imported
    assert not [name for name in imported if not re.search(rf"^{name} [\d.]+\n\n.*MIT", notices, re.M)]


def test_the_copyright_file_covers_the_components_of_the_pinned_libraries(trees, notices):
    for pattern, components in COMPONENTS.items():
        [library] = (trees["archive"] / "lib/strom").glob(pattern)
        content = library.read_bytes()
        for marker, phrase in components.items():
            assert marker.encode() in content, f"{library.name} no longer contains {marker}"
            assert phrase in notices, marker


def test_the_copyright_file_covers_every_bundled_library_and_says_where_its_source_is(trees, notices):
    def loaded(tree):
        return dict(re.findall(r"(\S+) => (\S+)", output_of("ldd", *tree.glob("bin/*"))))

    own = {path.name for path in (trees["deb"] / "lib/strom").iterdir()}
    bundled = {path.name for path in (trees["archive"] / "lib/strom").iterdir()} - own
    assert packages_of(path for name, path in loaded(trees["archive"]).items() if name not in bundled | own) == {"libc6"}
    packages = packages_of(path for name, path in loaded(trees["deb"]).items() if name in bundled)
    assert {"libgnutls30", "libgmp10"} <= {name.removesuffix("t64") for name in packages}
    assert_covers(notices, packages)
    for source in output_of("dpkg-query", "--show", "--showformat", "${source:Package}=${source:Version} ", *packages).split():
        assert f"apt-get source {source}`" in notices


def test_the_archive_has_the_libraries_and_plugins_of_ingest(trees):
    patterns = ["libpq.so.*", "libmariadb.so.*", "librdkafka-*.so.1", "libprotobuf.so.*"]
    patterns.append("libmariadb3/plugin/caching_sha2_password.so")
    assert not [pattern for pattern in patterns if not list((trees["archive"] / "lib/strom").glob(pattern))]


def test_librdkafka_is_the_bundled_one_and_exports_only_its_own_symbols(prefix):
    """Its copies of OpenSSL, curl and zlib must not replace the system's in the same process."""
    [library] = re.findall(r"librdkafka\S* => (\S+)", output_of("ldd", prefix / "bin/strom-lake"))
    assert pathlib.Path(library).parent.samefile(prefix / "lib/strom")
    exported = output_of("nm", "--dynamic", "--defined-only", "--just-symbols", library).split()
    assert "rd_kafka_new" in exported
    assert not [name for name in exported if not name.startswith("rd_kafka_")]


def test_the_copyright_file_has_the_license_texts_that_it_refers_to(notices):
    referred = {pathlib.Path(path) for path in re.findall(r"/usr/share/common-licenses/[\w.-]*\w", notices)}
    assert {"LGPL-2.1", "LGPL-3", "GPL-3"} <= {path.name for path in referred}
    assert not [path for path in referred if path.exists() and path.read_text().strip() not in notices]


def test_the_image_keeps_the_copyright_file(trees):
    """Debian's slim image drops all documentation except /usr/share/doc/*/copyright."""
    assert (trees["deb"] / "share/doc/strom/copyright").is_file()
    assert not re.search(r"/usr/share|path-exclude", (ROOT / "deploy/Dockerfile").read_text())
    ignored = (ROOT / "deploy/Dockerfile.dockerignore").read_text().split()
    assert not [pattern for pattern in ignored if fnmatch.filter(["LICENSE", "packaging", "packaging/licenses"], pattern)]


def test_the_packages_have_the_deployment_files(prefix, tmp_path):
    for name in ["grafana/strom.json", "prometheus/alerts.yml", "prometheus/prometheus.yml"]:
        assert (prefix / "share/strom" / name).read_bytes() == (ROOT / "deploy" / name).read_bytes()
    output_of(prefix / "share/strom/make_secrets", "secrets", "localhost", cwd=tmp_path)
    output_of("openssl", "verify", "-CAfile", "ca.crt", "-verify_hostname", "localhost", "tls.crt", cwd=tmp_path / "secrets")


@pytest.mark.parametrize("host", ["localhost:9123", "a,DNS:b", "", "300.1.1.1"])
def test_make_secrets_leaves_nothing_after_an_invalid_host(host, tmp_path):
    command = [ROOT / "deploy/make_secrets", tmp_path / "secrets"]
    assert subprocess.run([*command, "localhost", host], capture_output=True, check=False).returncode != 0
    assert not list(tmp_path.iterdir())
    output_of(*command, "localhost", "*.strom.example", "127.0.0.1", "::1")


def test_the_packaged_manual_has_no_dead_links(prefix):
    manual = prefix / "share/doc/strom"
    links = [(page, target) for page in manual.rglob("*.md") for target in re.findall(r"\]\(([^)#\s:]+)[)#]", page.read_text())]
    assert len(links) > 100
    targets = {f"{page.relative_to(manual)}: {target}": (page.parent / target).resolve() for page, target in links}
    assert not [link for link, path in targets.items() if not (path.exists() and path.is_relative_to(prefix.resolve()))]


def test_the_sample_configuration_is_private_and_points_to_the_security_guide(trees):
    config = trees["deb"].parent / "etc/strom/server.yaml"
    assert stat.S_IMODE(config.stat().st_mode) == 0o640
    assert "no authentication" not in config.read_text()
    pages = ["docs/operations/security.md", "docs/reference/kafka.md", "docs/reference/postgres.md"]
    assert re.findall(r"docs/\S+\.md", config.read_text()) == pages
    assert (trees["deb"] / "share/doc/strom/docs/operations/security.md").exists()


def test_the_service_has_a_private_state_directory_and_survives_a_killed_child(trees):
    unit = dict(re.findall(r"^(\w+)=(.*)$", (trees["deb"].parent / "lib/systemd/system/strom.service").read_text(), re.M))
    assert (unit.get("StateDirectoryMode"), unit.get("OOMPolicy")) == ("0750", "continue")
    assert "UMask" not in unit  # Clients of other users open the files of a remote.data.dir outside the state directory.


def test_the_metadata_service_keeps_its_data_in_its_private_state_directory(trees):
    root = trees["deb"].parent
    unit = dict(re.findall(r"^(\w+)=(.*)$", (root / "lib/systemd/system/strom-metadata.service").read_text(), re.M))
    configs = "".join((root / path).read_text() for path in re.findall(r"--config /(\S+)", unit["ExecStart"]))
    assert re.findall(r"^strom.etcd.data.dir: /var/lib/(.*)", configs, re.M) == [unit["StateDirectory"]]
    assert unit["StateDirectoryMode"] == "0700"
    assert (trees["archive"] / "share/strom/strom-metadata.service").exists()


def test_the_outdated_etcd_of_the_build_directory_is_not_packaged(prefix):
    assert sorted(path.name for path in prefix.glob("bin/*")) == EXECUTABLES


@pytest.mark.parametrize("name", EXECUTABLES)
def test_the_executables_are_hardened(name):
    headers = output_of("readelf", "--wide", "--program-headers", "--dynamic", "--dyn-syms", BUILD / name)
    assert "GNU_RELRO" in headers
    assert re.search(r"\(FLAGS\) .*BIND_NOW", headers)
    assert re.search(r"GNU_STACK .* RW ", headers)
    # A static library may have the stack protector by itself, so this looks at a function of Strom's.
    assert "__stack_chk_fail" in output_of("objdump", "--disassemble=main", BUILD / name)
