"""The benchmarks' pairing and statistics, on simulated hosts whose true ratio is known. Nothing here reads a clock."""

import math
import random
import statistics
import sys

import pytest

from server import ROOT

sys.path.append(str(ROOT / "tests/bench"))

import paired
from paired import CONTROL, PEER, STROM

TRUE_RATIO = 2


class Host:
    """Slices cost Strom 1 and the peer TRUE_RATIO, times slowness(number of earlier slices), times lognormal noise."""

    def __init__(self, slowness, noise=0.0, seed=0):
        self.slowness, self.noise, self.random, self.order = slowness, noise, random.Random(seed), []

    def run_slice(self, side):
        cost = (TRUE_RATIO if side == PEER else 1) * self.slowness(len(self.order)) * self.random.lognormvariate(0, self.noise)
        self.order.append(side)
        return {"cost": cost, "rate": 1 / cost}

    def compare(self):
        return paired.compare(paired.take_rounds(self.run_slice, paired.DEFAULT_PAIRS), "cost", False)

    def one_after_the_other(self):
        """Returns the ratio that the same number of slices gives without pairing."""
        medians = [statistics.median(self.run_slice(side)["cost"] for _ in range(paired.DEFAULT_PAIRS)) for side in (STROM, PEER)]
        return medians[1] / medians[0]


def wandering(seed):
    """A host whose speed takes a random walk of 5 % per slice, and changes by a further 30 % at one moment."""
    chosen = random.Random(f"host {seed}")
    jump, logs = chosen.randrange(30), [0.0]
    for number in range(30):
        logs.append(logs[-1] + chosen.gauss(0, 0.05) + (math.log(1.3) if number == jump else 0))
    return lambda number: math.exp(logs[number])


def test_both_comparisons_alternate_and_are_adjacent():
    host = Host(lambda _: 1)
    samples = paired.take_rounds(host.run_slice, 4)
    assert host.order == [PEER, STROM, CONTROL, CONTROL, STROM, PEER] * 2
    assert [len(samples[side]) for side in paired.SIDES] == [4, 4, 4]


@pytest.mark.parametrize("per_slice", [0.95, 1.03, 1.1])
def test_steady_drift_cancels_but_biases_an_unpaired_run(per_slice):
    found = Host(lambda number: per_slice**number).compare()
    assert found.estimate.ratio == pytest.approx(TRUE_RATIO)
    assert found.control.ratio == pytest.approx(1)
    assert found.estimate.low < TRUE_RATIO < found.estimate.high
    assert Host(lambda number: per_slice**number).one_after_the_other() == pytest.approx(TRUE_RATIO * per_slice**10)


@pytest.mark.parametrize("moment", range(30))
def test_a_sudden_slowdown_moves_neither_the_ratio_nor_the_interval(moment):
    assert Host(lambda number: 1 if number < moment else 3).compare().estimate == pytest.approx((TRUE_RATIO,) * 3)


def test_a_wandering_noisy_host_gives_unbiased_ratios_and_honest_intervals():
    seeds = range(500)
    found = [Host(wandering(seed), 0.05, seed).compare() for seed in seeds]
    errors = [math.log(each.estimate.ratio / TRUE_RATIO) for each in found]
    unpaired = [math.log(Host(wandering(seed), 0.05, seed).one_after_the_other() / TRUE_RATIO) for seed in seeds]
    assert abs(statistics.mean(errors)) < 0.005 < 0.05 < statistics.mean(unpaired)
    assert 4 * statistics.stdev(errors) < statistics.stdev(unpaired)
    assert sum(each.estimate.low <= TRUE_RATIO <= each.estimate.high for each in found) >= paired.CONFIDENCE * len(seeds)
    assert sum(each.noisy for each in found) <= 0.02 * len(seeds)


def test_the_control_exposes_an_advantage_of_the_middle_position():
    found = Host(lambda number: 0.8 if number % 3 == 1 else 1).compare()
    assert found.noisy and found.control.ratio == pytest.approx(1.25)


@pytest.mark.parametrize("count", range(1, 61))
def test_the_interval_is_the_narrowest_with_enough_confidence(count):
    def coverage(rank):
        return sum(math.comb(count, below) for below in range(rank, count - rank + 1)) / 2**count

    rank = paired.interval_rank(count)
    assert coverage(rank) >= paired.CONFIDENCE > coverage(rank + 1)


def test_known_intervals():
    assert paired.estimate([9, 1, 8, 2, 7, 3, 6, 4, 5]) == (5, 2, 8)
    assert paired.estimate([1, 2, 4, 9, 10, 11]) == (6, 1, 11)
    assert paired.estimate([1, 2, 3, 4, 5]) == (3, None, None)


@pytest.mark.parametrize("seed", range(20))
def test_rates_agree_with_costs_and_swapped_sides_give_reciprocals(seed):
    samples = paired.take_rounds(Host(wandering(seed), 0.3, seed).run_slice, 9 + seed % 2)
    ratio, low, high = paired.compare(samples, "cost", False).estimate
    assert paired.compare(samples, "rate", True).estimate == pytest.approx((ratio, low, high))
    swapped = samples | {STROM: samples[PEER], PEER: samples[STROM]}
    assert paired.compare(swapped, "cost", False).estimate == pytest.approx((1 / ratio, 1 / high, 1 / low))


@pytest.mark.parametrize("outlier", [-1, 0, 1e9])
def test_one_wild_sample_changes_nothing(outlier):
    samples = paired.take_rounds(Host(lambda _: 1).run_slice, paired.MIN_PAIRS)
    samples[STROM][4]["cost"] = outlier
    assert paired.compare(samples, "cost", False).estimate == (TRUE_RATIO,) * 3


def test_a_target_is_decided_only_outside_the_interval():
    verdicts = [paired.Estimate(2, 1.5, 3).verdict(target) for target in (1.4, 1.5, 1.8, 3, 3.1)]
    assert verdicts == ["met", "undecided", "undecided", "undecided", "missed"]
    assert paired.Estimate(100).verdict(1) == "undecided"


@pytest.mark.parametrize(
    ("limit", "timely", "warm", "slices"), [(10, 10, True, 4), (4, 4, True, 4), (3, 10, False, 3), (10, 2, False, 2)]
)
def test_the_warm_up_ends_when_the_jit_compilers_are_idle(limit, timely, warm, slices):
    shares = [0.4, 0.1, 0.02, 0.019, 0]
    assert paired.warm_up(lambda: shares.pop(0), limit, lambda: 5 - len(shares) < timely) == warm
    assert 5 - len(shares) == slices


@pytest.mark.parametrize(("timely", "pairs"), [(0, paired.FEWEST_PAIRS), (8, 8), (20, 10)])
def test_a_time_budget_leaves_enough_pairs_for_an_interval(timely, pairs):
    host = Host(lambda _: 1)
    samples = paired.take_rounds(host.run_slice, 10, lambda: len(host.order) < 3 * timely)
    assert [len(samples[side]) for side in paired.SIDES] == [pairs] * 3
    assert paired.compare(samples, "cost", False).estimate == (TRUE_RATIO,) * 3
