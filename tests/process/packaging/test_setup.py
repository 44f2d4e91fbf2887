"""tools/setup refuses a system that cannot build, and changes no header between the quickstart and the tests."""

import os
import shutil
import subprocess

import pytest

from server import ROOT

# As in Debian, libclang-rt needs the newest libc6-dev. `update` copies that version from `mirror` to `listed`.
APT_GET = r"""
echo "$*" >>calls
[ "$1" != update ] || exec cp mirror listed
[[ $* =~ libclang-rt|libc6-dev ]] && ! cmp -s listed headers && upgrades=1
if [[ $* == *--simulate* ]]; then
  echo "Inst libgtest-dev (1 Debian [amd64])"
  [ -z "$upgrades" ] || printf 'Inst %s [1] (2 Debian [amd64])\n' libc6-dev postgresql
  exit 0
fi
[ ! -e old-files-are-gone ] || cmp -s listed mirror || exit 100
[ -z "$upgrades" ] || cp listed headers
printf '%s\n' "$@" >>installed
"""
PROGRAMS = {
    "bin/apt-get": APT_GET,
    "bin/dpkg-query": 'mapfile -t all <installed; [[ " ${all[*]} " != *" $4 "* ]] || echo installed',
    "bin/df": 'echo Avail; echo "$(<free-mb) /a disk"',
    "bin/getconf": "cat bits",
    "bin/nproc": "echo 8",
    "bin/xargs": "cat >/dev/null",
    "bin/sudo": '"$@"',
    **dict.fromkeys(["bin/ccache", "bin/python3", "bin/rustc"], ""),
}
FILES = {
    "headers": "1", "listed": "1", "mirror": "2", "installed": "", "calls": "", "free-mb": "99000", "bits": "64",
    "os-release": "VERSION_CODENAME=bookworm", "proc/meminfo": "MemTotal: 32000000 kB\nSwapTotal: 0 kB\n",
    "proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "max\n",
}  # fmt: skip


class System:
    def __init__(self, root):
        self.root = root
        self.write(FILES | {name: f"#!/bin/bash\n{script}\n" for name, script in PROGRAMS.items()})
        (root / "tools").mkdir()
        for name in ("setup", "preflight"):
            shutil.copy(ROOT / "tools" / name, root / "tools")

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
            (self.root / name).chmod(0o755)

    def words(self, name):
        return (self.root / name).read_text().split()

    def run(self, tool, *arguments, status=0, **variables):
        variables |= {"PATH": f"{self.root}/bin:{os.defpath}", "STROM_OS_RELEASE": "./os-release", "STROM_SYSTEM_ROOT": "."}
        command = [self.root / "tools" / tool, *arguments]
        done = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
        assert done.returncode == status, done.stderr
        return done


@pytest.fixture
def system(tmp_path):
    return System(tmp_path)


@pytest.mark.parametrize("has_the_packages", [False, True])
def test_the_tests_keep_the_headers_of_the_first_build(system, has_the_packages):
    if has_the_packages:
        system.write({"installed": system.run("setup", "--list-product").stdout, "build/release/strom": ""})
    system.run("setup", "--product")
    assert not {"libgtest-dev", "postgresql"} & set(system.words("installed"))
    built_with = system.words("headers")
    system.write({"build/release/strom": "", "mirror": "3"})
    system.run("setup", "--first-tier")
    assert {"libclang-rt-19-dev", "zookeeper", "rustc-web"} & set(system.words("installed")) == {"libclang-rt-19-dev"}
    system.run("setup")
    assert "zookeeper" in system.words("installed") and system.words("headers") == built_with


def test_package_lists_that_the_mirror_no_longer_serves_are_updated(system):
    system.run("setup", "--product")
    system.write({"mirror": "3", "old-files-are-gone": ""})
    system.run("setup")
    assert "libgtest-dev" in system.words("installed")


@pytest.mark.parametrize(
    ("file", "text", "reason"),
    [
        ("os-release", "UBUNTU_CODENAME=jammy", "'jammy' lacks CMake"),
        ("bits", "32", "32-bit"),
        ("proc/meminfo", "MemTotal: 524288 kB\nSwapTotal: 262144 kB\n", "has 768 MB of memory"),
        ("sys/fs/cgroup/a/memory.max", str(512 << 20), "has 512 MB of memory"),
        ("sys/fs/cgroup/memory/memory.limit_in_bytes", str(600 << 20), "has 600 MB of memory"),
        ("free-mb", "1600", "/a disk has 1600 MB"),
    ],
)
def test_a_system_that_cannot_build_is_refused_before_any_install(system, file, text, reason):
    system.write({file: text})
    refusal = system.run("setup", "--product", status=1).stderr
    assert reason in refusal and "STROM_PREFLIGHT=warn" in refusal and not system.words("calls")
    assert reason in system.run("setup", "--product", STROM_PREFLIGHT="warn").stderr and "clang-19" in system.words("installed")


@pytest.mark.parametrize(("gigabytes", "jobs"), [(1, 1), (3, 2), (64, 8)])
def test_only_as_many_compilers_run_as_fit_into_memory(system, gigabytes, jobs):
    system.write({"sys/fs/cgroup/memory.max": str(gigabytes << 30)})
    assert system.run("preflight", "--jobs").stdout == f"{jobs}\n"
