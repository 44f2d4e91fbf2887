"""The order in which a comparison takes its samples, and their statistics. Nothing here does I/O or reads a clock.

A round runs one short slice of a workload on each side, and every other round runs in reverse:

    peer strom control | control strom peer | peer strom control | ...

Strom's slice is adjacent to both others, so each round gives two pairs, and both comparisons alternate as A B B A. The control is
a second Strom, which gets the peer's treatment. docs/decisions/0052-paired-benchmarks.md has the reasons.
"""

import math
import statistics
from typing import NamedTuple

PEER, STROM, CONTROL = SIDES = ("peer", "strom", "control")
# The default is even, so that each side runs first equally often and a steady drift cancels in the median.
MIN_PAIRS, DEFAULT_PAIRS = 9, 10
# A run with a time budget may stop at this count, the smallest that gives a confidence interval.
FEWEST_PAIRS = 6
CONFIDENCE = 0.95
CONTROL_LOW, CONTROL_HIGH = 0.9, 1.1
# A JVM is warm once its JIT compilers take less than this share of its CPU time in a slice.
WARM_JIT_SHARE = 0.02
# A difference of two readings, such as memory per bucket, can be zero or negative. It then counts as this cost, which is
# below the resolution of every figure.
SMALLEST = 1e-4


class Estimate(NamedTuple):
    """A median ratio and its confidence interval. Fewer than six pairs give no interval, and both bounds are None."""

    ratio: float
    low: float | None = None
    high: float | None = None

    def verdict(self, target):
        """A target is met or missed only if the interval excludes it."""
        if self.low is None or self.low <= target <= self.high:
            return "undecided"
        return "met" if self.low > target else "missed"


class Comparison(NamedTuple):
    """One figure: the median value of each side, Strom against the peer, and Strom against the control."""

    strom: float
    peer: float
    estimate: Estimate
    control: Estimate

    @property
    def noisy(self):
        return not CONTROL_LOW <= self.control.ratio <= CONTROL_HIGH


def take_rounds(run_slice, rounds, has_time=lambda: True, run_all=map):
    """Calls run_slice(side) once per side and round, through `run_all`. Returns {side: [its result in each round]}.

    After FEWEST_PAIRS rounds, it continues only while has_time().
    """
    samples = {side: [] for side in SIDES}
    for number in range(rounds):
        if number >= FEWEST_PAIRS and not has_time():
            break
        order = SIDES[::-1] if number % 2 else SIDES
        for side, result in zip(order, run_all(run_slice, order), strict=True):
            samples[side].append(result)
    return samples


def warm_up(jit_share_of_slice, limit, has_time=lambda: True):
    """Runs slices until one's JIT share is below WARM_JIT_SHARE. Returns False if `limit` slices or the time end first."""
    for _ in range(limit):
        if jit_share_of_slice() < WARM_JIT_SHARE:
            return True
        if not has_time():
            break
    return False


def jit_share(samples):
    return statistics.median(sample.get("jit_share", 0) for sample in samples[PEER])


def interval_rank(count):
    """Returns the largest k for which the k-th smallest and k-th largest of `count` samples enclose the median with CONFIDENCE.

    Each sample is below the true median with probability 1/2, whatever the distribution. Returns 0 if there is no such k.
    """
    rank, tail = 0, 1
    while 2 * tail / 2**count <= 1 - CONFIDENCE:
        rank += 1
        tail += math.comb(count, rank)
    return rank


def estimate(ratios):
    """The two middle ratios of an even count are averaged geometrically, so that swapping the sides gives the reciprocal."""
    ordered, rank = sorted(ratios), interval_rank(len(ratios))
    median = math.sqrt(statistics.median_low(ordered) * statistics.median_high(ordered))
    return Estimate(median, ordered[rank - 1], ordered[-rank]) if rank else Estimate(median)


def compare(samples, figure, more_is_better):
    """Compares one figure of the result of take_rounds(). A ratio above 1 favours Strom."""
    values = {side: [max(sample[figure], SMALLEST) for sample in samples[side]] for side in SIDES}

    def against(side):
        pairs = zip(values[STROM], values[side], strict=True)
        return estimate([ours / theirs if more_is_better else theirs / ours for ours, theirs in pairs])

    return Comparison(statistics.median(values[STROM]), statistics.median(values[PEER]), against(PEER), against(CONTROL))
