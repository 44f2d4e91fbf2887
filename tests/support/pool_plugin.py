"""The pytest plugin through which the pool divides a file into slices and counts its results."""

import collections
import os

import pytest

from slices import own_slice


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    items[:] = own_slice(items, lambda item: item.nodeid)


def pytest_sessionfinish(session, exitstatus):
    """A slice of a file may select nothing. The pool fails any other job that does."""
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and "STROM_TEST_SLICE" in os.environ and "deselected" in reporter.stats:
        session.exitstatus = pytest.ExitCode.OK


def pytest_unconfigure(config):
    """Prints the reasons for skipped tests, which the pool shows, and the summary line that it counts."""
    reporter = config.pluginmanager.get_plugin("terminalreporter")
    if reporter is None:
        return
    reasons = collections.Counter(report.longrepr[2].removeprefix("Skipped: ") for report in reporter.stats.get("skipped", ()))
    for reason, count in reasons.items():
        reporter.write_line(f"skipped: {reason} (tests: {count})")
    passed, failed, errors, skipped = (len(reporter.stats.get(kind, ())) for kind in ("passed", "failed", "error", "skipped"))
    reporter.write_line(f"{passed} passed, {failed + errors} failed" + (f", {skipped} skipped" if skipped else ""))
