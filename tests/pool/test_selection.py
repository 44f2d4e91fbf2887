"""Which jobs a command line or a change selects, and which omissions tools/check refuses."""

import re

import pytest

from pool import audit
from pool.changes import affected_jobs
from pool.cli import select
from pool.history import git
from pool.manifest import Manifest, UsageError
from project import Project, suite
from server import ROOT

MANIFEST = Manifest(ROOT)


def names(jobs):
    return {re.sub(r"/(\d+|main|rest)$", "", job.name) for job in jobs}


def test_the_released_part_names_select_jobs():
    default = "check unit process cluster zookeeper console java restarts python rust strom flights flink"
    full = """headers micro fuzz zookeeper java-0.9.1 java-0.7 flights flink-2.2 asan tsan asan-cluster tsan-cluster sim model
        cluster shards process kafka chaos console hostile crash compat optimized fresh bench flink"""
    assert {job.group for job in select(MANIFEST, default.split(), False)} == {"default"}
    assert {job.group for job in select(MANIFEST, ["full", *full.split()], False)} == {"full"}
    assert names(select(MANIFEST, ["micro"], False)) == {"full/micro"}
    assert names(select(MANIFEST, ["all"], False)) - names(select(MANIFEST, [], True)) == {"flink/sql", "flink/changes"}
    with pytest.raises(UsageError, match="valid values: check unit"):
        select(MANIFEST, ["unit", "typo"], False)


@pytest.mark.parametrize(
    ("path", "selected", "omitted"),
    [
        ("src/sql/direct/new.cc", {"unit/sql", "process/sql_direct", "check"}, {"process/kafka_data"}),
        ("src/server/kafka/new.h", {"unit/server", "process/kafka_data"}, {"process/sql"}),
        ("src/log/new_test.cc", {"unit/log"}, {"cluster/crash"}),
        ("src/log/README.md", {"check"}, {"unit/log"}),
        (
            "tests/process/security/test_access_cluster.py",
            {"process/access_cluster", "zookeeper/access_cluster"},
            {"process/sql", "process/acls"},
        ),
        ("tests/support/chaos_faults.py", {"process/chaos"}, {"process/sql"}),
        ("tests/process/cluster/etcd_relay.py", {"process/etcd_faults"}, {"process/membership"}),
        ("tests/process/cluster/resolver_mock.c", {"process/membership"}, {"process/sql"}),
        ("tests/process/lake/conftest.py", {"process/lake_repair"}, {"process/sql"}),
        ("tests/console/test_sql.py", {"console/browser"}, {"process/kafka_data"}),
    ],
)
def test_a_change_selects_its_area(path, selected, omitted):
    assert names(affected_jobs(MANIFEST, [path])) & (selected | omitted) == selected


@pytest.mark.parametrize("path", ["src/log/a.cc", "src/new/a.cc", "tests/support/wire.py", "tests/support/s3/minio_stand_in.py"])
def test_core_and_unknown_paths_select_everything(path):
    assert affected_jobs(MANIFEST, [path]) == MANIFEST.group("default")


def test_changes_include_commits_moves_and_new_files(tmp_path):
    areas = [f'[areas.{name}]\nsources = ["{name}"]\njobs = ["{name}"]' for name in "abcde"]
    project = Project(tmp_path, suite("{}", each=list("abcde")), *areas)
    project.write({"a/file": "moved", "b/other": ""})
    base = project.commit()
    project.write({"c/file": ""})
    project.commit()
    git(project.root, "mv", "a/file", "b")
    project.write({"d/néw file": ""})
    manifest = Manifest(project.root)
    assert names(select(manifest, ["changed"], False)) == set("abd")
    assert names(select(manifest, ["changed", base], False)) == set("abcd")


def test_tests_without_a_job_and_hidden_installs_are_refused(tmp_path):
    jobs = [suite("p/{}", files="tests/process/test_*.py"), suite("unit", "tools/unit release log")]
    project = Project(tmp_path, 'smoke = ["typo"]', *jobs)
    good = {"tests/process/test_a.py": 'run(["mvn", "-q"])', "src/log/a_test.cc": ""}
    bad = dict.fromkeys(["tests/process/deep/test_b.py", "src/lo/a_test.cc", "tests/new/run", "tests/compat/go/program"], "")
    bad |= {"tests/process/test_c.py": "@pytest.mark." + "full", "src/log/CMakeLists.txt": "add_test(NAME more COMMAND x)"}
    project.write(good | bad)
    manifest, paths = Manifest(project.root), list(good | bad)
    assert {line.split(":")[0] for line in audit.unselected_tests(manifest, paths)} == set(bad)
    assert [line.split(":")[0] for line in audit.hidden_installs(manifest, paths)] == ["tests/process/test_a.py"]
    assert list(audit.manifest_mistakes(manifest, paths)) == ["tests/suites.toml: no job matches typo"]


def test_a_new_file_in_an_area_needs_no_entry(tmp_path):
    jobs = [suite("p/{}", "run {file}", group, files="tests/process/*/test_*.py") for group in ("default", "full")]
    project = Project(tmp_path, *jobs, '[areas.a]\nsources = ["src/a"]\njobs = ["tests/process/a"]')
    project.write({"tests/process/a/test_new.py": "", "tests/process/ab/test_other.py": ""})
    manifest = Manifest(project.root)
    assert [job.command for job in affected_jobs(manifest, ["src/a/b.cc"])] == ["run tests/process/a/test_new.py"]
    assert names(select(manifest, ["tests/process/a/"], False)) == {"p/new"}
    assert names(select(manifest, ["full", "tests/process/a"], False)) == {"full/p/new"}


def test_a_listed_file_must_exist(tmp_path):
    project = Project(tmp_path, suite("p/{}", files="tests/test_{}.py", each=["typo"]))
    with pytest.raises(UsageError, match="no file matches tests/test_typo"):
        Manifest(project.root)


@pytest.mark.parametrize(
    ("path", "text", "complaint"),
    [
        ("tests/process/test_loose.py", "", "move it to"),
        ("tests/process/b/test_a.py", "", "duplicate module name"),
        ("tests/support/own.py", "", "duplicate module name"),
        ("tests/process/b/test_b.py", "def f():\n    from test_a import g", "outside that area"),
        ("tests/support/more.py", "import own", "outside that area"),
        ("tests/process/conftest.py", "import own", "outside that area"),
    ],
)
def test_a_file_that_breaks_the_layout_is_refused(tmp_path, path, text, complaint):
    files = {f"tests/process/{name}": "" for name in ("run", "a/own.py", "a/conftest.py", "b/conftest.py", "b/program/own.py")}
    files |= {"tests/support/shared.py": "", "tests/process/a/test_a.py": "import own\nimport shared", path: text}
    project = Project(tmp_path)
    project.write(files | {"pyproject.toml": 'tool.pytest.ini_options.pythonpath = ["tests/support"]'})
    [found] = audit.layout_mistakes(Manifest(project.root), list(files))
    assert found.startswith(f"{path}:1: ") and complaint in found
