"""The benchmarks update their own rows of docs/performance.md and keep its shape. The results here are made up."""

import re
import sys

import pytest

from server import ROOT

sys.path.append(str(ROOT / "tests/bench"))

import chart
import page

PAGE = page.PERFORMANCE.read_text()
FACTS = {"version": "9.9", "java": "Java 99", "machine": "a machine", "date": "2030-01-01"}
FACTS |= {"log": "10gb", "keyed_rows": "500,000", "many_rows": "2,000,000", "buckets": "10,000"}


def results(groups, *peer_values):
    """Returns one run per value, in which every figure is 2 for Strom and that value for Fluss."""
    names = [figure[0] for figures in groups.values() for figure in figures]
    rounds = [{"Strom": dict.fromkeys(names, 2), "Fluss": dict.fromkeys(names, value)} for value in peer_values]
    return {"facts": FACTS, "rounds": [{server: found | {"busy": 0.03} for server, found in each.items()} for each in rounds]}


def changed_lines(text):
    return [new for old, new in zip(PAGE.splitlines(), text.splitlines(), strict=True) if old != new]


@pytest.mark.parametrize(
    ("write", "groups"), [(page.with_servers, page.SERVER_GROUPS), (page.with_clusters, page.CLUSTER_GROUPS)]
)
def test_a_run_replaces_only_its_rows_and_its_description(write, groups):
    *rows, description = changed_lines(write(PAGE, results(groups, 8)))
    assert len(rows) == sum(map(len, groups.values()))
    assert all(row.endswith(("| 4.00 \u00d7 |", "| 0.25 \u00d7 |")) for row in rows)
    assert description.endswith("`: one run on 2030-01-01, with Strom 9.9 and Java 99, on a machine, at 3 % background CPU load.")


def test_several_runs_give_the_median_and_the_range():
    text = page.with_servers(PAGE, results(page.SERVER_GROUPS, 4, 8, 20))
    assert "| Idle memory | 2.00 MB | 8.00 MB | 4.00 \u00d7 (2.00 \u2013 10.0) |" in text
    assert "- `./dev bench`: medians of 3 runs on " in text
    assert chart.ratio(text, page.SERVER, "Idle memory") == 4


@pytest.mark.parametrize(
    ("name", "group"), [("remote", page.REMOTE), ("lake", page.LAKE), ("query", page.QUERY), ("kafka", page.KAFKA)]
)
def test_a_group_can_change_its_number_of_rows(name, group):
    text = page.with_run(PAGE, f"./dev bench {name}", {group: [page.cost_row("Work", "s", 4, 1)]}, 1, "here", "2030-01-01")
    row, description = "| Work | 4.00 s | 1.00 s | 0.25 \u00d7 |", f"- `./dev bench {name}`: one run on 2030-01-01, here."
    assert page.find_group(text, group)[1] == row + "\n"
    assert set(text.splitlines()) - set(PAGE.splitlines()) == {row, description}
    assert len(PAGE.splitlines()) - len(text.splitlines()) == page.find_group(PAGE, group)[1].count("\n") - 1


def test_a_missing_group_is_an_error():
    with pytest.raises(ValueError, match="no match for"):
        page.with_run(PAGE, "./dev bench", {"Unknown": []}, 1, "here")


def test_scaling_results_replace_only_their_table():
    before = page.BENCHMARKING.read_text()
    text = page.with_growth(before, {"Memory": {"sizes": [1, 2, 3000], "ratio": 1, "limit": None}}, "a machine", "2030-01-01")
    head, _, tail = text.partition("| Memory | 1; 2; 3,000 | 1.00 \u00d7 | \u2013 |\n\nMeasured on 2030-01-01: a machine.\n")
    assert head.endswith(page.GROWTH_HEADER) and before.startswith(head)
    assert tail.startswith("\n## ") and before.endswith(tail)


def test_the_page_has_one_table_from_which_the_chart_was_drawn():
    assert len(re.findall(r"^\|---", PAGE, re.M)) == 1
    assert chart.draw(PAGE) == page.PERFORMANCE.with_suffix(".svg").read_text()
