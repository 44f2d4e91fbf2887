"""Which jobs a command line or a change selects, and which omissions tools/check refuses."""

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
    return {job.name.rpartition("/")[0] if job.slice[1] > 1 else job.name for job in jobs}


def test_the_released_part_names_select_jobs():
    default = "check unit process cluster zookeeper console java restarts python rust strom flights flink"
    full = """headers micro fuzz zookeeper java-0.9.1 java-0.7 flights flink-2.2 asan tsan asan-cluster tsan-cluster sim model
        cluster shards process kafka chaos console hostile crash compat optimized fresh bench flink"""
    assert {job.group for job in select(MANIFEST, default.split(), False)} == {"default"}
    assert {job.group for job in select(MANIFEST, ["full", *full.split()], False)} == {"full"}
    assert names(select(MANIFEST, ["micro"], False)) == {"full/micro"}
    assert names(select(MANIFEST, [], False)) - names(select(MANIFEST, [], True)) == {"flink/sql", "flink/changes"}
    with pytest.raises(UsageError, match="valid values: check unit"):
        select(MANIFEST, ["unit", "typo"], False)


@pytest.mark.parametrize(
    ("path", "selected", "omitted"),
    [
        ("src/sql/direct/new.cc", {"unit/sql", "process/sql_direct", "check"}, {"process/kafka_data"}),
        ("src/server/kafka/new.h", {"unit/server", "process/kafka_data"}, {"process/sql"}),
        ("src/log/new_test.cc", {"unit/log"}, {"cluster/crash"}),
        ("src/log/README.md", {"check"}, {"unit/log"}),
        ("tests/process/security/test_access_cluster.py", {"process/access_cluster", "zookeeper/access_cluster"}, {"process/sql"}),
        ("tests/support/chaos_faults.py", {"process/chaos"}, {"process/sql"}),
        ("tests/console/test_sql.py", {"console/browser"}, {"process/kafka_data"}),
    ],
)
def test_a_change_selects_its_area(path, selected, omitted):
    assert names(affected_jobs(MANIFEST, [path])) & (selected | omitted) == selected


@pytest.mark.parametrize("path", ["src/log/new.cc", "src/new/a.cc", "tests/support/wire.py", "tests/support/s3/minio_stand_in.py"])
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
