"""Seeded properties of what keeps concurrent jobs apart: the schedule, slices and ports."""

import itertools
import random

import pytest

from pool.manifest import Manifest
from pool.schedule import Schedule, Task
from ports import Reservation, free_ports
from server import ROOT
from slices import own_slice


def random_tasks(chance, job):
    tasks = []
    for number in range(20):
        task = Task(str(number), job=chance.choice([job, None]), load=chance.uniform(0.4, 2), alone=chance.random() < 0.1)
        task.needs = chance.sample(tasks, min(number, chance.randrange(3)))
        task.locks = set(chance.sample("abcd", chance.randrange(2)))
        tasks.append(task)
    return chance.sample(tasks, len(tasks))


def test_the_schedule_keeps_its_constraints_and_runs_all_that_it_can():
    job = Manifest(ROOT).jobs[0]
    for seed in range(200):
        chance, started, passed = random.Random(seed), [], set()
        tasks = random_tasks(chance, job)
        schedule = Schedule(tasks, chance.choice([1, 2, 8]))
        while (task := schedule.start_next()) or schedule.running:
            if task:
                started.append(task)
                assert passed.issuperset(task.needs) and sum(other.load for other in schedule.running[:-1]) < schedule.cores, seed
                assert not any(a.locks & b.locks or a.alone for a, b in itertools.permutations(schedule.running, 2)), seed
            else:
                task, ok = chance.choice(schedule.running), chance.random() < 0.9
                schedule.finish(task, ok)
                passed |= {task} if ok else set()
        assert sorted(started, key=tasks.index) == [task for task in tasks if passed.issuperset(task.needs)], seed


def test_a_task_that_would_end_too_late_does_not_start():
    schedule = Schedule([Task("long", expected_s=100), Task("short", expected_s=10)], 2)
    assert schedule.start_next(50).name == "short" and not schedule.start_next(50)


def test_slices_have_every_case_once_in_any_order_of_collection(monkeypatch):
    chance = random.Random(1)
    for size, count in itertools.product(range(12), range(1, 6)):
        found = []
        for number in range(1, count + 1):
            monkeypatch.setenv("STROM_TEST_SLICE", f"{number}/{count}")
            found += own_slice(chance.sample(range(size), size), str)
        assert sorted(found) == list(range(size))


def test_reservations_never_share_a_port():
    chance, first, taken = random.Random(1), free_ports(60), []
    owners = [Reservation(range(first, first + 60, 20)) for _ in range(2)]
    with pytest.raises(AssertionError, match="every block"):
        for _ in range(60):
            count = chance.randint(1, 4)
            port = chance.choice(owners).take(count)
            taken += range(port, port + count)
    assert len(taken) == len(set(taken)) > 20
