"""./dev test due tests the last commit, records only what happened, and always moves on."""

import random
import re
import subprocess

import pytest

from harness import poll
from pool.history import head, last_known_pass
from pool.manifest import Manifest
from pool.records import Record, read_records, write_records
from pool.rotation import choose
from project import HANG, PASS, Project, suite
from server import ROOT


def test_the_commit_is_tested_and_only_passes_are_recorded(tmp_path):
    jobs = [suite("good", f"test ! -e edit; {PASS}", "full"), suite("bad", "false", "full")]
    jobs += [suite("long", group="full", wall=9999), suite("unbuilt", group="full", build="asan x")]
    project = Project(tmp_path, 'build = "false"', *jobs)
    project.write({"edit": ""})
    assert re.search("too long for 20 minutes .*: full/long\n", project.run("due", status=1))
    assert {name: (record.passed_at, record.outcome) for name, record in read_records(project.root).items()} == {
        "full/good": (head(project.root), "passed"),
        "full/bad": ("unknown", "failed"),
        "full/long": ("unknown", "-"),
        "full/unbuilt": ("unknown", "blocked"),
    }
    assert project.run("due", "200", "long").endswith("\n1 passed, 0 failed\n")


def test_a_failed_seed_is_kept_until_it_passes(tmp_path):
    project = Project(tmp_path, suite("a", f"echo $STROM_SEED $STROM_CRASH_SEED >>$OUT/seeds; test -e fix; {PASS}", "full"))
    seed, name = re.search(r"again: STROM_SEED=(\d+) ./dev test (\S+)", project.run("due", status=1)).groups()
    project.run(name, STROM_SEED=seed, status=1)
    project.write({"fix": ""})
    for _ in range(2):
        project.commit()
        project.run("due")
    *kept, new = (tmp_path / "seeds").read_text().splitlines()
    assert kept == [f"{seed} {seed}"] * 3 and new not in kept


@pytest.mark.parametrize("build", ["", "asan x"])
def test_an_endless_job_or_build_is_stopped_and_gives_way(tmp_path, build):
    project = Project(
        tmp_path, f'build = "{HANG}"', suite("endless", HANG, "full", build=build), suite("next", group="full", wall=60)
    )
    project.run("due", "0.01")
    assert project.outcomes() == {"full/endless": "unfinished", "full/next": "-"}
    chosen = choose(Manifest(project.root).jobs, read_records(project.root), 1200, 2)
    assert [job.name for job in chosen] == ["full/next", "full/endless"]


def test_a_second_run_is_refused_and_an_interrupted_one_keeps_its_progress(tmp_path):
    project = Project(tmp_path, suite("endless", HANG, "full"), suite("quick", group="full"))
    pool = project.start("due")
    try:
        poll(project.outcomes, "nothing is recorded", 120)
        assert "already running" in project.run("due", status=2)
    finally:
        pool.terminate()
        pool.communicate()
    assert project.outcomes() == {"full/endless": "-", "full/quick": "passed"}


@pytest.mark.parametrize("seed", range(3))
def test_every_job_gets_its_turn_although_all_fail(seed):
    chance, records = random.Random(seed), {}
    jobs = [job for job in Manifest(ROOT).group("full") if job.cost.wall_seconds < 1200]
    for run in range(len(jobs)):
        chosen = choose(jobs, records, 1200, 2)
        assert len({job.preset for job in chosen} - {"", "release"}) <= 1
        records |= {job.name: Record(last_tried=f"{run:05}", outcome="failed") for job in chosen[: chance.randint(1, 3)]}
    assert len(records) == len(jobs)


def test_a_pass_at_a_lost_commit_falls_back_to_the_one_before(tmp_path):
    project = Project(tmp_path)
    first = head(project.root)
    assert last_known_pass(project.root, "lint") is None
    for commit in (first, "0123456789"):
        write_records(project.root, {"lint": Record(commit)})
        project.commit()
        assert last_known_pass(project.root, "lint") == first


def test_successive_seeds_run_until_one_fails(tmp_path):
    program = tmp_path / "simulator"
    program.write_text('#!/bin/sh\n[ "$STROM_SIM_SEED" != 43 ]\n')
    program.chmod(0o755)
    command = ["env", "STROM_SEED=40", "STROM_TEST_SLICE=1/1", ROOT / "tools/seeds", "170", program, "*"]
    output = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    assert "FAIL STROM_SIM_SEED=43 " in output and output.endswith("\n3 passed, 1 failed\n")
