"""The benchmarks update their own rows of docs/performance.md and keep its shape. The results here are made up."""

import argparse
import re
import sys
from xml.etree import ElementTree

import pytest

from server import ROOT

sys.path.append(str(ROOT / "tests/bench"))

import chart
import comparison
import page
from paired import CONTROL, PEER, STROM

PAGE = page.PERFORMANCE.read_text()
FACTS = {"machine": "a machine", "log": "10gb", "keyed_rows": "500,000", "many_rows": "2,000,000", "buckets": "10,000"}
WORK = [("work", "Work", "s", False)]
OTHERS = {
    "./dev bench remote": page.REMOTE,
    "./dev bench lake": page.LAKE,
    "./dev bench ingest": page.INGEST,
    "./dev bench query": page.QUERY,
    "./dev bench kafka --only tables": page.KAFKA,
    "./dev bench kafka --only topics": page.TOPICS,
    "tests/bench/tls_cost.py": page.TLS,
}
NINE = (4, 5, 6, 7, 8, 9, 10, 12, 20)
DASH = "\u2013"


def results(groups, peer=NINE, control=2, steady=True):
    """Returns one pair per value of `peer`. Every figure is 2 for Strom."""
    names = [figure[0] for figures in groups.values() for figure in figures]
    values = {STROM: [2] * len(peer), PEER: peer, CONTROL: [control] * len(peer)}
    samples = {side: [dict.fromkeys(names, value) for value in listed] for side, listed in values.items()}
    workload = {"date": "2030-01-01", "steady": steady, "seconds": 5, "steal": 0.03, "samples": samples}
    return {"facts": FACTS, "workloads": {"all": workload}}


def written(text, command, groups, **settings):
    return page.with_results(text, command, groups, results(groups, **settings), "with this")


def without(text, command, groups):
    """Returns the rows and the run descriptions that do not belong to this benchmark."""
    for group in groups:
        text = page.replaced(page.find_group(text, group), "")
    return [line for line in text.splitlines() if line.startswith(("|", "- `")) and not line.startswith(f"- `{command}`:")]


def all_written():
    text = written(written(PAGE, "./dev bench", page.SERVER_GROUPS), "./dev bench --cluster", page.CLUSTER_GROUPS)
    for command, group in OTHERS.items():
        text = written(text, command, {group: WORK})
    return text


@pytest.mark.parametrize(
    ("command", "groups"),
    [("./dev bench", page.SERVER_GROUPS), ("./dev bench --cluster", page.CLUSTER_GROUPS)]
    + [(command, {group: WORK}) for command, group in OTHERS.items()],
)
def test_a_run_replaces_only_its_rows_and_its_description(command, groups):
    text = written(PAGE, command, groups)
    assert without(text, command, groups) == without(PAGE, command, groups)
    for group, figures in groups.items():
        cells = [row.split("|")[4].strip() for row in page.find_group(text, group)[1].splitlines()]
        assert cells == [f"0.25 × (0.17 {DASH} 0.40)" if more else f"4.00 × (2.50 {DASH} 6.00)" for *_, more in figures]
    description = "9 pairs on 2030-01-01, with this, on a machine. Steal time 3.0 %; controls of times and rates 1.00 to 1.00."
    assert f"- `{command}`: {description}\n" in text
    assert written(text, command, groups) == text


def test_the_warning_about_unpaired_rows_lasts_as_long_as_they_do():
    text = all_written()
    assert page.INTRODUCTION in text and page.METHOD in text and len(re.findall(r"^\|---", text, re.M)) == 1
    assert page.UNPAIRED not in text
    assert page.UNPAIRED in page.with_text(text.replace(f" (2.50 {DASH} 6.00)", "", 1))


@pytest.mark.parametrize(("settings", "mark"), [({"control": 2.3}, page.NOISY), ({"steady": False}, page.COLD)])
def test_doubtful_rows_are_marked_and_explained(settings, mark):
    plain, command, groups = all_written(), "./dev bench kafka --only tables", {page.KAFKA: WORK}
    marked = written(plain, command, groups, **settings)
    assert f"| Work | 2.00 s | 8.00 s | 4.00 × (2.50 {DASH} 6.00) {mark} |" in marked
    assert page.LEGEND in marked and page.LEGEND not in plain
    assert written(marked, command, groups) == plain


def test_a_missing_group_is_an_error():
    with pytest.raises(ValueError, match="no match for"):
        written(PAGE, "./dev bench", {"Unknown": WORK})


@pytest.mark.parametrize(
    ("settings", "complaint"),
    [({}, None), ({"control": 2.3}, "1.1 in 1 of 1"), ({"control": 1.7}, "outside"), ({"peer": NINE[1:]}, "8 pairs")],
)
def test_only_a_trustworthy_run_reaches_the_page(settings, complaint, tmp_path, monkeypatch):
    monkeypatch.setattr(page, "PERFORMANCE", tmp_path / "performance.md")
    page.PERFORMANCE.write_text(PAGE)
    run, groups = comparison.Run("made-up", argparse.Namespace(baseline=None, write=True, rounds=9)), {page.KAFKA: WORK}
    run.results = results(groups, **settings)
    if complaint:
        with pytest.raises(SystemExit, match=complaint):
            run.finish("./dev bench kafka --only tables", groups, "with this")
    else:
        run.finish("./dev bench kafka --only tables", groups, "with this")
    assert (page.PERFORMANCE.read_text() == PAGE) == bool(complaint)


def test_noisy_percentiles_do_not_discard_a_run():
    tails = {page.KAFKA: [("p99", "p99", "ms", False), ("p99_9", "p99.9", "ms", False)]}
    found = results({page.KAFKA: WORK})
    found["workloads"]["latency"] = results(tails, control=5)["workloads"]["all"]
    assert page.why_rejected({page.KAFKA: WORK + tails[page.KAFKA]}, found, publishing=True) is None


@pytest.mark.parametrize(
    ("peer", "colour"), [(NINE, chart.BETTER), ([1] * 9, chart.WORSE), ((1, 1.5, *NINE[2:]), chart.UNDECIDED)]
)
def test_the_chart_draws_each_interval(peer, colour):
    text = written(PAGE, "./dev bench", page.SERVER_GROUPS, peer=peer)
    _, low, high = page.parse_ratio(chart.row_of(text, page.SERVER, "Idle memory"))
    assert (low, high) == (peer[1] / 2, peer[-2] / 2)
    shapes = list(ElementTree.fromstring(chart.draw(text)))
    label = next(index for index, shape in enumerate(shapes) if shape.text == "Idle memory")
    bar, whisker = shapes[label + 1 : label + 3]
    assert bar.get("fill") == colour
    assert whisker.get("d").startswith(f"M{chart.x_of(low)} ") and f"H{chart.x_of(high)}m" in whisker.get("d")


def test_scaling_results_replace_only_their_table():
    before = page.BENCHMARKING.read_text()
    text = page.with_growth(before, {"Memory": {"sizes": [1, 2, 3000], "ratio": 1, "limit": None}}, "a machine", "2030-01-01")
    head, _, tail = text.partition("| Memory | 1; 2; 3,000 | 1.00 \u00d7 | \u2013 |\n\nMeasured on 2030-01-01: a machine.\n")
    assert head.endswith(page.GROWTH_HEADER) and before.startswith(head)
    assert tail.startswith("\n## ") and before.endswith(tail)


def test_the_page_has_one_table_from_which_the_chart_was_drawn():
    assert len(re.findall(r"^\|---", PAGE, re.M)) == 1
    assert chart.draw(PAGE) == page.PERFORMANCE.with_suffix(".svg").read_text()
