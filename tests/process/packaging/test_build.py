"""The quick build's precompiled headers, catalogues and time estimate, on a small project with Strom's CMake modules."""

import os
import random
import re
import runpy
import subprocess

import pytest

from server import ROOT

FILES = {
    "CMakeLists.txt": rf"""
cmake_minimum_required(VERSION 3.25)
project(sample CXX)
foreach(name compiler pch module catalogue)
  include("{ROOT}/cmake/${{name}}.cmake")
endforeach()
strom_pch(lower CODEGEN -O1)
strom_pch(upper EXTENDS lower)
strom_catalogue_names(rows.inc names.inc [[STROM_ROW\(([^,]+),]] [[+\1]])
add_executable(sample main.cc)
target_include_directories(sample PRIVATE ${{PROJECT_BINARY_DIR}})
strom_unity(sample LEVEL COLD PCH upper)
strom_pch_code(sample lower)
""",
    "src/value.h": "constexpr int kValue = 10;\n",
    "cmake/pch/lower.h": '#include "value.h"\ninline int twice(int n) { return 2 * n; }\n',
    "cmake/pch/upper.h": "#include <stdio.h>\n",
    "rows.inc": '// STROM_ROW(number, text)\nSTROM_ROW(\n    1, "one; [or so")\n',
    "main.cc": 'int main() { printf("%d", twice(kValue)\n#include "names.inc"\n); }\n',
}


class Clone:
    def __init__(self, path):
        self.path = path
        self.env = {**os.environ, "CCACHE_DIR": str(path.parent / "ccache"), "CCACHE_STATSLOG": str(path / "stats")}
        for name, text in FILES.items():
            (path / name).parent.mkdir(parents=True, exist_ok=True)
            (path / name).write_text(text)
        self.run("cmake", "-GNinja", "-Bbuild", "-DCMAKE_CXX_COMPILER=clang++-19", "-DSTROM_QUICK_BUILD=ON")

    def run(self, *command):
        return subprocess.check_output(command, cwd=self.path, env=self.env, text=True)

    def edit(self, name, old, new):
        (self.path / name).write_text((self.path / name).read_text().replace(old, new))

    def build(self):
        """Returns what the program prints, and what ccache did for main.cc."""
        (self.path / "stats").write_text("")
        self.run(ROOT / "tools/build_progress", "build", "sample")
        stats = (self.path / "stats").read_text()
        return self.run("build/sample"), re.findall(r"^(?:\w+_cache_(?=hit)|cache_)(hit|miss)$", stats, re.M)


def test_a_second_clone_hits_the_cache_and_an_edited_header_misses(tmp_path):
    first, second = Clone(tmp_path / "first"), Clone(tmp_path / "second clone")
    assert first.build() == ("21", ["miss"])
    assert second.build() == ("21", ["hit"])
    second.edit("src/value.h", "10", "20")
    assert second.build() == ("41", ["miss"])
    assert first.build() == ("21", [])
    second.edit("src/value.h", "20", "10")
    assert second.build() == ("21", ["hit"])


def test_only_a_changed_name_in_a_catalogue_recompiles_its_users(tmp_path):
    clone = Clone(tmp_path / "clone")
    assert clone.build() == ("21", ["miss"])
    clone.edit("rows.inc", "one", "another description")
    assert clone.build() == ("21", [])
    clone.edit("rows.inc", '")', '")\nSTROM_ROW(5, "five")')
    assert clone.build() == ("26", ["miss"])
    clone.edit("main.cc", "twice", "thrice")
    with pytest.raises(subprocess.CalledProcessError) as failure:
        clone.build()
    assert "undeclared identifier 'thrice'" in failure.value.output


def test_the_estimate_follows_the_measured_speed():
    estimate = runpy.run_path(str(ROOT / "tools/build_progress"))["estimate"]
    assert estimate(0, 0, 3) == estimate(1, 100, 3) == ""
    assert estimate(100, 100, 600) == "; under 1 min left"
    draw = random.Random(1)
    for _ in range(100):
        speed, past, left = draw.uniform(0.1, 99), draw.randint(2, 20), draw.randint(2, 20)
        assert estimate(speed * past, speed * (past + left), 60 * past) == f"; about {left} min left"
