"""The pool as a process: what it counts, what it prepares, and what it leaves behind."""

import os
import re
import signal

import pytest

from cluster import runs
from harness import poll
from pool.history import head
from pool.records import read_costs, read_records
from project import HANG, PASS, Project, suite

DAEMON = f"(trap '' INT TERM; setsid {HANG} & echo $! >$OUT/partial; mv $OUT/partial $OUT/pid)"


def test_every_kind_of_failure_is_counted(tmp_path):
    project = Project(
        tmp_path,
        suite("a/good", "echo 9 passed, 9 failed; echo java: 2 passed, 0 failed, 1 skipped"),
        suite("a/gtest", "echo '[  PASSED  ] 10 tests.'"),
        suite("a/style", counted=False),
        suite("a/bad", "echo 100 passed, 2 failed"),
        suite("a/crash", f"{PASS}; kill -9 $$"),
        suite("a/silent", "true"),
        suite("a/empty", "echo 0 passed, 0 failed"),
        suite("a/deselected", "echo 0 passed, 0 failed", files="tools/run_parts"),
        suite("a/hung", HANG, timeout_minutes=0.001),
    )
    output = project.run("a", status=1)
    assert output.endswith("\n113 passed, 7 failed, 1 skipped\n")
    assert sorted(re.findall(r"^FAILED a/(\w+)", output, re.M)) == ["bad", "crash", "deselected", "empty", "hung", "silent"]


def test_jobs_run_at_the_same_time(tmp_path):
    meet = f"touch $OUT/{{}}; until [ -e $OUT/a -a -e $OUT/b ]; do sleep 0.05; done; {PASS}"
    assert Project(tmp_path, suite("{}", meet, each=["a", "b"])).run().endswith("\n2 passed, 0 failed\n")


def test_only_low_priority_jobs_share_the_session_of_the_pool(tmp_path):
    job = suite("{}", f"cut -d ' ' -f 6 /proc/$$/stat >$OUT/{{}}; {PASS}", each=["a", "b", "low"])
    Project(tmp_path, 'low_priority = ["low"]', job).run()
    sessions = [int((tmp_path / name).read_text()) for name in ("a", "b", "low")]
    assert len(set(sessions)) == 3 and sessions[2] == os.getsid(0)


@pytest.mark.parametrize("number", [None, signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_no_process_outlives_the_pool(tmp_path, number):
    pool = Project(tmp_path, suite("a", f"{DAEMON}; {HANG if number else PASS}")).start()
    poll((tmp_path / "pid").exists, "the job has not started", 120)
    daemon = int((tmp_path / "pid").read_text())
    if number:
        assert runs(daemon)
        pool.send_signal(number)
    output = pool.communicate()[0]
    if number == signal.SIGKILL:
        poll(lambda: not runs(daemon), "the daemon still runs", 120)
    else:
        assert not runs(daemon) and not list(tmp_path.glob("strom.*"))
        assert output.endswith("interrupted\n0 passed, 1 failed\n" if number else "1 passed, 0 failed\n")


def test_an_install_precedes_its_jobs_and_no_other_job_may_use_it(tmp_path):
    use = "echo tool >>$STROM_INSTALL_LOG"
    install = f'[installs.tool]\njobs = ["declared"]\ncommands = ["{use}", "! mkdir $OUT/tried && touch $OUT/tool"]'
    install += "\nfirst_tier = true"
    project = Project(tmp_path, suite("{}", f"{use}; test -e $OUT/tool; {PASS}", each=["declared", "other"]), install)
    assert project.run("declared").endswith("\n1 passed, 0 failed\n")
    assert "other: 1 passed, 1 failed (undeclared install: tool;" in project.run("other", "declared", status=1)


def test_a_failed_build_fails_the_run_and_stops_only_its_jobs(tmp_path):
    output = Project(tmp_path, 'build = "false"', suite("a", build="release x"), suite("b")).run(status=1)
    assert "1 jobs did not run" in output and output.endswith("\n1 passed, 1 failed\n")


def test_a_rebuild_does_not_change_the_executables_of_a_run(tmp_path):
    build = 'build = "mkdir -p build/release; echo old | tee build/release/strom{,-lake}"'
    job = f'echo new | tee build/release/strom*; cat "$STROM_BIN" "$STROM_BIN-lake" >$OUT/seen; {PASS}'
    Project(tmp_path, build, suite("a", job, build="release strom_product")).run()
    assert (tmp_path / "seen").read_text() == "old\nold\n"


def test_a_failure_is_final_and_its_cause_is_repeated_at_the_end(tmp_path):
    output = Project(tmp_path, suite("a", f"if mkdir $OUT/ran; then echo FAIL the cause; exit 1; fi; {PASS}")).run(status=1)
    assert output.endswith("see build/test-logs/a.log\n  | FAIL the cause\n0 passed, 1 failed\n")


def test_the_costliest_jobs_and_an_exceeded_budget_are_reported(tmp_path):
    output = Project(tmp_path, "first_tier.budget_cpu_minutes = 1e-9", suite("sliced", slices=2)).run()
    assert re.search(r"in CPU seconds:\n +\d+  sliced\n.*\nwarning: .* budget", output)


def test_a_pass_is_recorded_only_for_a_committed_tree(tmp_path):
    project = Project(tmp_path, suite("a", group="full"))
    project.write({"new": ""})
    project.run("a", "--record")
    assert list(read_costs(project.root)) == ["full/a"] and not read_records(project.root)
    project.commit()
    project.run("a", "--record")
    assert read_records(project.root)["full/a"].passed_at == head(project.root)
