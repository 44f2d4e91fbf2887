"""The benchmarks record their own rows, from which both performance pages follow. The results here are made up."""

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
import published
from paired import CONTROL, PEER, STROM

RUNS = published.read()
FACTS = {"machine": "a machine", "log": "10gb", "keyed_rows": "500,000", "many_rows": "2,000,000", "buckets": "10,000"}
WORK = [("work", "Work", "s", False)]
BENCHMARKS = {
    "./dev bench production": page.PRODUCTION_GROUPS,
    "./dev bench": page.SERVER_GROUPS,
    "./dev bench --cluster": page.CLUSTER_GROUPS,
    "./dev bench remote": {page.REMOTE: WORK},
    "./dev bench query": {page.QUERY: WORK},
}
NINE = (4, 5, 6, 7, 8, 9, 10, 12, 20)
DASH = "\u2013"


def results(groups, peer=NINE, control=2, steady=True, optimized=True):
    """Returns one pair per value of `peer`. Every figure is 2 for Strom."""
    names = [figure[0] for figures in groups.values() for figure in figures]
    values = {STROM: [2] * len(peer), PEER: peer, CONTROL: [control] * len(peer)}
    samples = {side: [dict.fromkeys(names, value) for value in listed] for side, listed in values.items()}
    workload = {"date": "2030-01-01", "steady": steady, "seconds": 5, "steal": 0.03, "samples": samples}
    return {"facts": FACTS | {"optimized": optimized}, "workloads": {"all": workload}}


def recorded(runs, command, groups=None, **settings):
    groups = groups or BENCHMARKS[command]
    return published.with_run(runs, command, groups, results(groups, **settings), "with this")


def rows_in(text):
    return re.findall(r"^\| (?!\*|Workload).*", text, re.M)


@pytest.mark.parametrize("command", BENCHMARKS)
def test_a_run_replaces_only_its_rows_and_its_description(command):
    runs = recorded(RUNS, command)
    replaced = (command, f"{command} --headlines")
    assert [run for run in runs if run["command"] != command] == [run for run in RUNS if run["command"] not in replaced]
    [run] = [run for run in runs if run["command"] == command]
    for group, figures in BENCHMARKS[command].items():
        ratios = [cells.split(" | ")[-1] for cells in run["groups"][group].values()]
        assert ratios == [f"0.25 × (0.17 {DASH} 0.40)" if more else f"4.00 × (2.50 {DASH} 6.00)" for *_, more in figures]
    description = "9 pairs on 2030-01-01, with this, on a machine. Steal time 3.0 %; controls of times and rates 1.00 to 1.00."
    assert f"## `{command}`\n\n{description}\n" in published.reference_page(runs)
    assert recorded(runs, command) == runs


def test_rows_that_were_not_measured_again_stay_with_their_run():
    more, obsolete = ("more", "More", "s", False), ("obsolete", "Obsolete", "s", False)
    runs = recorded([], "first", {"Group": [*WORK, more, obsolete]}, optimized=False)
    runs = published.with_run(runs, "second", {"Group": [*WORK, more]}, results({"Group": WORK}), "with this")
    assert [(run["optimized"], list(run["groups"]["Group"])) for run in runs] == [(True, ["Work"]), (False, ["More"])]


def test_a_partial_run_keeps_the_rows_of_other_sizes():
    runs = recorded([], "first", {"Group": [*WORK, ("scan", "Scan of 6gb", "s", False)]})
    groups = {"Group": [*WORK, ("scan", "Scan of 10gb", "s", False)]}
    runs = published.with_run(runs, "second", groups, results({"Group": WORK}), "with this", partial=True)
    assert [list(run["groups"]["Group"]) for run in runs] == [["Work"], ["Scan of 6gb"]]


@pytest.mark.parametrize("optimized", [True, False])
def test_each_figure_stands_once_and_the_main_page_needs_the_optimized_build(optimized):
    runs = recorded(RUNS, "./dev bench production", optimized=optimized)
    main, reference = published.main_page(runs), published.reference_page(runs)
    expected = [page.line(row) for run in runs for rows in run["groups"].values() for row in rows.items()]
    assert sorted(rows_in(main) + rows_in(reference)) == sorted(expected)
    assert (f"---:|\n| **{page.PRODUCTION}** |" in main) == optimized == (published.PRODUCTION_SHAPE in main)
    assert optimized or published.NOT_OPTIMIZED in reference.split("\n## `./dev bench production`")[1].split("\n## ")[0]


@pytest.mark.parametrize(("optimized", "build"), [(True, "Optimized"), (False, "Quick")])
def test_every_loss_against_duckdb_is_on_the_main_page_with_its_build(optimized, build):
    groups = {page.QUERY: [(f"query_{number}", f"Query {number}", "s", False) for number in range(12)]}
    main = published.main_page(recorded(RUNS, "./dev bench query", groups, peer=[1] * 9, optimized=optimized))
    rows = rows_in(main.split(f"| **{build} build, against DuckDB")[1])
    assert rows == [f"| Query {number} | 2.00 s | 1.00 s | 0.50 × (0.50 {DASH} 0.50) |" for number in range(12)]


@pytest.mark.parametrize("title", ["Kafka produce against a native", "Upload of one bucket", "Catch-up read through the server"])
def test_unreplicated_rows_are_not_labelled_as_production(title):
    text = published.main_page(RUNS) + published.reference_page(RUNS)
    headings = [section.split("**")[0] for section in text.split("\n| **") if f"\n| {title}" in section]
    assert headings and all("replicat" in heading and "Production" not in heading for heading in headings)


def test_the_main_page_is_short_and_names_figures_that_exist():
    runs = []
    for command in BENCHMARKS:
        runs = recorded(runs, command)
    wanted = [row[:2] for rows in published.MAIN.values() for row in rows]
    assert [row[:2] for rows in published.main_rows(runs).values() for row in rows] == wanted
    assert len(set(wanted)) == len(wanted) <= 28


@pytest.mark.parametrize(("settings", "mark"), [({"control": 2.3}, page.NOISY), ({"steady": False}, page.COLD)])
def test_doubtful_rows_are_marked_and_explained(settings, mark):
    for write in (published.main_page, published.reference_page):
        plain, marked = (write(recorded([], "./dev bench", **chosen)) for chosen in ({}, settings))
        assert f" | 2.00 s | 8.00 s | 4.00 × (2.50 {DASH} 6.00) {mark} |" in marked
        assert page.LEGEND in marked and page.LEGEND not in plain


@pytest.mark.parametrize(
    ("settings", "complaint"),
    [({}, None), ({"control": 2.3}, "1.1 in 1 of 1"), ({"control": 1.7}, "outside"), ({"peer": NINE[1:]}, "8 pairs")],
)
def test_only_a_trustworthy_run_is_recorded(settings, complaint, monkeypatch):
    written = []
    monkeypatch.setattr(published, "write", written.append)
    run, groups = comparison.Run("made-up", argparse.Namespace(baseline=None, write=True, rounds=9)), {page.KAFKA: WORK}
    run.results = results(groups, **settings)
    if complaint:
        with pytest.raises(SystemExit, match=complaint):
            run.finish("./dev bench kafka --only tables", groups, "with this")
    else:
        run.finish("./dev bench kafka --only tables", groups, "with this")
    assert written == ([] if complaint else [recorded(RUNS, "./dev bench kafka --only tables", groups)])


def test_noisy_percentiles_do_not_discard_a_run():
    tails = {page.KAFKA: [("p99", "p99", "ms", False), ("p99_9", "p99.9", "ms", False)]}
    found = results({page.KAFKA: WORK})
    found["workloads"]["latency"] = results(tails, control=5)["workloads"]["all"]
    assert page.why_rejected({page.KAFKA: WORK + tails[page.KAFKA]}, found, publishing=True) is None


@pytest.mark.parametrize(
    ("peer", "colour"), [(NINE, chart.BETTER), ([1] * 9, chart.WORSE), ((1, 1.5, *NINE[2:]), chart.UNDECIDED)]
)
def test_the_chart_draws_each_interval(peer, colour):
    drawing = published.files(recorded(RUNS, "./dev bench", peer=peer))[published.PERFORMANCE.with_suffix(".svg")]
    shapes = list(ElementTree.fromstring(drawing))
    label = next(index for index, shape in enumerate(shapes) if shape.text == "Idle memory")
    bar, whisker = shapes[label + 1 : label + 3]
    assert bar.get("fill") == colour
    assert whisker.get("d").startswith(f"M{chart.x_of(peer[1] / 2)} ") and f"H{chart.x_of(peer[-2] / 2)}m" in whisker.get("d")


def test_scaling_results_replace_only_their_table():
    before = page.BENCHMARKING.read_text()
    text = page.with_growth(before, {"Memory": {"sizes": [1, 2, 3000], "ratio": 1, "limit": None}}, "a machine", "2030-01-01")
    head, _, tail = text.partition("| Memory | 1; 2; 3,000 | 1.00 \u00d7 | \u2013 |\n\nMeasured on 2030-01-01: a machine.\n")
    assert head.endswith(page.GROWTH_HEADER) and before.startswith(head)
    assert tail.startswith("\n## ") and before.endswith(tail)


def test_the_pages_and_the_chart_follow_from_the_recorded_figures():
    for path, text in published.files(RUNS).items():
        assert path.read_text() == text, "run tests/bench/published.py"
