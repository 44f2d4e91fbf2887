"""The product builds with only what `tools/setup --product` installs on a bare system.

This machine has more, so its build succeeding proves nothing. The tests look up the package of every file that the build read.
"""

import os
import pathlib
import re
import subprocess

import pytest

from packages import BUILD, output_of
from server import ROOT


@pytest.fixture(scope="module")
def product_packages():
    """The packages that apt installs without recommendations. Of alternatives it takes the first."""
    fields = "${db:Status-Status}\t${Package}\t${Essential}\t${Provides}\t${Depends},${Pre-Depends}\n"
    depends, providers, pending = {}, {}, output_of(ROOT / "tools/setup", "--list-product").split()
    for line in output_of("dpkg-query", "--show", f"--showformat={fields}").splitlines():
        status, name, essential, provides, needs = line.split("\t")
        if status != "installed":
            continue
        depends[name] = re.findall(r"(?:^|,)\s*([\w.+-]+)", needs)
        for virtual in re.findall(r"(?:^|,)\s*([\w.+-]+)", provides):
            providers.setdefault(virtual, []).append(name)
        if essential == "yes":
            pending.append(name)
    found = set()
    while pending:
        name = pending.pop()
        if name not in found:
            found.add(name)
            # Which of several providers a bare system would get is unknown, so none of them counts.
            pending += depends.get(name, providers[name] if len(providers.get(name, ())) == 1 else [])
    return found


def owners(paths):
    """Maps each path to its packages. dpkg knows some files only by the name that they had before /usr was merged."""
    names = {name: path for path in paths for name in (path, path.removeprefix("/usr"))}
    listed = subprocess.run(["dpkg-query", "--search", *names], capture_output=True, text=True, check=False).stdout
    found = {path: set() for path in paths}
    for packages, name in re.findall(r"^(?!diversion )(.*): (/.*)$", listed, re.M):
        found[names[name]] |= {package.split(":")[0] for package in packages.split(", ")}
    return found


def foreign(paths, packages):
    return {path: sorted(found) for path, found in owners(paths).items() if not found & packages}


def system_files(paths):
    """Drops the files of this checkout, and resolves the links among the directories of the others."""
    files = (pathlib.Path(path) for path in set(paths) if path.startswith("/"))
    resolved = {os.path.join(os.path.realpath(file.parent), file.name) for file in files}
    return {path for path in resolved if not path.startswith((f"{ROOT}/", f"{BUILD.resolve()}/"))}


def test_every_header_belongs_to_a_product_package(product_packages):
    objects = [name for name in output_of("ninja", "-C", BUILD, "-t", "inputs", "strom_product").split() if name.endswith(".o")]
    read = output_of("ninja", "-C", BUILD, "-t", "deps", *objects) + output_of("ninja", "-C", BUILD / "awscrt", "-t", "deps")
    headers = system_files(read.split())
    assert {"/usr/include/rocksdb/db.h", "/usr/include/histedit.h", "/usr/include/openssl/evp.h"} <= headers
    # libstdc++ 14 only asks whether this header exists, which clang records as a dependency too.
    probed = "sanitizer/tsan_interface.h"
    if subprocess.run(["grep", "-rqF", probed, "src", "apps", "cmake"], cwd=ROOT, check=False).returncode == 1:
        headers = {path for path in headers if not path.endswith(probed)}
    assert not foreign(headers, product_packages)


def test_every_library_belongs_to_a_product_package(product_packages):
    words = []
    for executable in ("strom", "strom-lake"):
        words += re.split(r"[\s,]+", output_of("ninja", "-C", BUILD, "-t", "commands", "-s", executable))
        words += re.findall(r"=> (/\S+)", output_of("ldd", BUILD / executable))
    words += [output_of("clang++-19", f"-print-file-name=lib{word[2:]}.so").strip() for word in words if word.startswith("-l")]
    libraries = system_files(word for word in words if re.search(r"\.(a|so[.\d]*)$", word))
    assert any(path.endswith("/librocksdb.a") for path in libraries)
    assert not foreign(libraries, product_packages)


def test_files_of_the_test_packages_are_noticed(product_packages):
    resources = output_of("clang++-19", "-print-resource-dir").strip()
    planted = system_files([f"{resources}/include/sanitizer/asan_interface.h", "/usr/include/gtest/gtest.h"])
    assert sorted(foreign(planted, product_packages).values()) == [["libclang-rt-19-dev"], ["libgtest-dev"]]
