"""What each tier runs, installs and may cost, and what CI omits when it is late."""

import os
import random
import re
import shutil
import subprocess

import pytest

from pool import audit
from pool.ci import rotated
from pool.cli import select
from pool.manifest import Manifest
from pool.records import Cost, Record, write_costs, write_records
from pool.schedule import Schedule, Task
from project import PASS, Project, suite
from server import ROOT


def ran(output):
    return sorted(re.findall(r"^([\w/]+): \d+ passed", output, re.M))


def test_the_first_tier_runs_alone_and_names_the_wider_ones(tmp_path):
    jobs = [suite("{}", each=["a/1", "a/2", "b"]), suite("lint", group="ci"), suite("a", group="full")]
    project = Project(tmp_path, '[first_tier]\njobs = ["a"]\nexclude = ["a/2"]', *jobs)
    output = project.run()
    assert ran(output) == ["a/1"] and re.search(r"dev test all.*\n.*dev test due.*\n1 passed, 0 failed\n$", output)
    assert ran(project.run("all")) == ran(project.run("--no-flink")) == ["a/1", "a/2", "b"]
    assert ran(project.run("ci")) == ["a/1", "a/2", "b", "lint"]


def test_the_first_tier_gets_only_its_own_packages_installs_and_programs(tmp_path):
    project = Project(
        tmp_path,
        'setup = "touch $OUT/got-wide"\n[first_tier]\njobs = ["a"]\nsetup = "touch $OUT/got-first"\nabsent_programs = ["git"]',
        '[installs.small]\nfirst_tier = true\njobs = ["*"]\ncommands = ["touch $OUT/got-small"]',
        '[installs.large]\njobs = ["*"]\ncommands = ["touch $OUT/got-large"]',
        suite("{}", f"git --version && {PASS}", each=["a", "b"]),
    )
    assert "must not run git" in project.run("--setup", status=1)
    assert {path.name for path in tmp_path.glob("got-*")} == {"got-first", "got-small"}
    assert ran(project.run("--setup", "b")) == ["b"] and len(list(tmp_path.glob("got-*"))) == 4


@pytest.mark.parametrize(("minute", "omitted"), [(0, []), (70, ["other"])])
def test_ci_runs_each_job_once_and_only_essential_ones_when_it_is_late(tmp_path, minute, omitted):
    jobs = [suite("{}", each=["first", "loss", "other"]), suite("lint", group="ci")]
    installs = [f'[installs.{name}]\njobs = ["{name}"]\ncommands = ["touch $OUT/{name}"]' for name in ("loss", "other")]
    project = Project(tmp_path, 'essential = ["loss"]\n[first_tier]\njobs = ["first"]', *jobs, *installs)
    shutil.copytree(ROOT / ".ci", project.root / ".ci")
    shutil.copy(ROOT / "dev", project.root)
    variables = {"PATH": os.environ["PATH"], "OUT": tmp_path, "TMPDIR": tmp_path, "SECONDS": str(60 * minute)}
    output = subprocess.check_output(["bash", project.root / ".ci/run"], env=variables, text=True)
    assert ran(output) + omitted == ["first", "lint", "loss", "other"]
    assert re.findall(r"jobs did not run: (.*)", output) == omitted
    assert (tmp_path / "loss").exists() and (tmp_path / "other").exists() != bool(omitted)


def test_a_waiting_task_does_not_start_after_its_time():
    first, late, essential = Task("first", start_before_s=9), Task("late", start_before_s=9), Task("essential")
    schedule = Schedule([first, late, essential], cores=8)
    assert [schedule.start_next(elapsed_s=seconds) for seconds in (8, 9, 9)] == [first, essential, None]


def test_ci_starts_with_the_essential_jobs_and_the_changed_areas(tmp_path):
    areas = '[areas.d]\nsources = ["d"]\njobs = ["d"]\n[areas.records]\nsources = ["tests"]\njobs = []'
    project = Project(tmp_path, 'essential = ["e"]\nfirst_tier.jobs = []', suite("{}", each=list("abcdef")), areas)
    write_records(project.root, {"lint": Record(project.commit())})
    project.write({"d/file": ""})
    project.commit()
    order = "".join(job.name for job in select(Manifest(project.root), ["ci"], False))
    assert len(order) == 6 and order[:2] == "ed" and order[2:] in "abcf" * 2


def test_commits_start_the_other_jobs_at_every_place():
    draw, jobs = random.Random(int(os.environ.get("STROM_SEED", "1"))), list(range(7))
    orders = [rotated(jobs, f"{draw.getrandbits(40):010x}") for _ in range(500)]
    assert all(sorted(order) == jobs for order in orders) and {order[0] for order in orders} == set(jobs)


@pytest.mark.parametrize(
    ("jobs", "costs", "complaint"),
    [
        ('["*"]', {"a": 900, "b": 60}, None),
        ('["*"]', {"a": 900, "b": 61}, "costs 16.02 CPU minutes"),
        ('["*"]', {"a": 1}, "the cost of b is missing"),
        ('["a"]', {"a": 1, "b": 9999}, "no job of tests/process/y"),
    ],
)
def test_the_first_tier_has_every_area_within_its_budget(tmp_path, jobs, costs, complaint):
    project = Project(tmp_path, f"first_tier.jobs = {jobs}", suite("{}", files="tests/process/*/test_*.py"))
    project.write({"tests/process/x/test_a.py": "", "tests/process/y/test_b.py": ""})
    write_costs(project.root, {name: Cost(seconds, seconds) for name, seconds in costs.items()})
    assert [complaint in line for line in audit.first_tier_mistakes(Manifest(project.root))] == [True] * bool(complaint)
    project.run("b", "--record")
    assert "missing" not in "".join(audit.first_tier_mistakes(Manifest(project.root)))


def collected(command):
    output = subprocess.check_output(f"{command} --collect-only -q", shell=True, cwd=ROOT, text=True)
    return re.findall(r"^(tests/process/\S+?)::(.*)", output, re.M)


@pytest.mark.parametrize(("group", "marks"), [("default", "not full"), ("full", "full")])
def test_exactly_the_files_with_cases_in_a_tier_have_a_job_in_it(group, marks):
    parts = ["process", "full/process", "full/kafka", "full/chaos"]
    with_jobs = {job.file for job in Manifest(ROOT).group(group) if job.is_selected_by(parts)}
    with_cases = {file for file, _ in collected(f"tests/process/run -m '{marks}'")}
    assert with_jobs == with_cases, "correct `exclude` or `include` in tests/suites.toml"


def test_the_jobs_of_a_divided_file_have_each_case_once():
    main, rest = Manifest(ROOT).select(["process/kafka_groups"])
    parts = [collected(job.command) for job in (main, rest)]
    assert all(parts) and sorted(parts[0] + parts[1]) == sorted(collected(f"tests/process/run {main.file}"))
