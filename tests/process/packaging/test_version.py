"""The programs and the image name their version and commit."""

import os
import re
import shutil
import subprocess

import pytest

from pool.history import git
from server import BINARY, ROOT

[VERSION] = re.findall(r"project\(strom VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())


@pytest.fixture
def tree(tmp_path):
    for name in ("tools/commit", "tools/image", "cmake/commit.cmake", "CMakeLists.txt"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    return tmp_path


def commit(tree):
    git(tree, "init")
    git(tree, "add", "--all")
    git(tree, "-c", "user.name=Test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false", "commit", "-m", "change")
    return git(tree, "rev-parse", "HEAD")[:10]


def embedded(tree, **variables):
    subprocess.run(["cmake", "-DOUTPUT=commit.cc", "-P", "cmake/commit.cmake"], cwd=tree, env=os.environ | variables, check=True)
    return re.search(r'return "(.*)"', (tree / "commit.cc").read_text())[1]


@pytest.mark.parametrize(("suffix", "argument"), [("", "--version"), ("", "version"), ("-lake", "--version")])
def test_the_version_is_the_second_word_of_one_line_with_a_commit_of_this_repository(suffix, argument):
    output = subprocess.check_output([f"{BINARY}{suffix}", argument], text=True)
    found = re.fullmatch(rf"strom{suffix} {VERSION} \(commit (\w{{10}})(\.modified)?\)\n", output)
    assert found and git(ROOT, "cat-file", "-t", found[1]) == "commit", output


def test_the_chart_and_the_page_on_upgrading_have_the_version():
    assert re.findall(r"^(?:appV|v)ersion: (.*)", (ROOT / "deploy/helm/strom/Chart.yaml").read_text(), re.M) == [VERSION] * 2
    assert VERSION in (ROOT / "docs/operations/upgrading.md").read_text()


def test_a_build_follows_commits_and_edits(tree):
    assert embedded(tree, STROM_COMMIT="") == "unknown"
    assert embedded(tree, STROM_COMMIT="0123abc") == "0123abc"
    with pytest.raises(subprocess.CalledProcessError):
        embedded(tree, STROM_COMMIT='a"b')
    first = commit(tree)
    assert embedded(tree) == first
    os.utime(tree / "commit.cc", (1, 1))
    assert embedded(tree) == first and (tree / "commit.cc").stat().st_mtime == 1
    (tree / "cmake/new.cmake").touch()
    assert embedded(tree) == f"{first}.modified"
    assert commit(tree) == embedded(tree) != first


def test_the_image_is_tagged_with_the_commit_that_its_build_gets(tree):
    (tree / "docker").write_text('#!/bin/sh\necho "$@" >arguments\n')
    (tree / "docker").chmod(0o755)
    head = commit(tree)
    printed = subprocess.check_output([tree / "tools/image"], env={"PATH": f"{tree}:{os.environ['PATH']}"}, text=True)
    arguments = (tree / "arguments").read_text()
    assert re.findall(r"--tag (\S+)", arguments) == ["strom", f"strom:{VERSION}", printed.strip()]
    assert printed == f"strom:{VERSION}-{head}\n" and f"--build-arg STROM_COMMIT={head} " in arguments
    assert "ARG STROM_COMMIT\nRUN ./dev package" in (ROOT / "deploy/Dockerfile").read_text()
