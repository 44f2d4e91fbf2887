"""Finding older records: seeking, paging, filters, and one key's history."""

import json

import pytest
from playwright.sync_api import expect

from locators import button, column, dialog, fact, heading, link, rows
from office import READER, fill
from shop import MAX_BIGINT


@pytest.fixture(scope="module")
def numbers(office):
    """The path of a log table whose values equal their offsets, written at two times."""
    office.create("numbers", "n INT", rows=[{"n": n} for n in range(1200)])
    office.owner.write("numbers", [{"n": n} for n in range(1200, 2400)])
    return "tables/fluss/numbers"


def expect_numbers(page, values):
    expect(column(page, "Records", 5)).to_have_text([str(value) for value in values])


def enter(page, **field):
    fill(page, **field)
    page.keyboard.press("Enter")


def test_seeking_and_paging(page, office, numbers):
    office.visit(page, numbers, READER)
    expect(button(page, "Newer")).to_be_disabled()
    button(page, "Older").click()
    expect_numbers(page, range(2349, 2299, -1))
    page.get_by_label("Start at").select_option("Oldest")
    expect_numbers(page, range(50))
    page.get_by_label("Start at").select_option("Offset")
    enter(page, Start_offset="1,150")
    expect_numbers(page, range(1150, 1200))
    button(page, "Newer").click()
    page.reload()
    expect_numbers(page, range(1200, 1250))
    second_write = column(page, "Records", 2).first.locator("span").get_attribute("title")
    page.get_by_label("Start at").select_option("Time")
    expect_numbers(page, range(50))
    enter(page, Start_time=second_write)
    expect_numbers(page, range(1200, 1250))


@pytest.mark.full
def test_a_filter_searches_across_requests(page, office, numbers):
    page.route("**/rows?*", lambda route: route.continue_(url=f"{route.request.url}&max_scanned=500"))
    office.visit(page, numbers, READER)
    enter(page, Filter="n IN (3, 1300, 2399)")
    expect_numbers(page, [2399, 1300, 3])
    expect(page.get_by_role("navigation", name="Pages")).to_contain_text("Searched 2,400 records")
    enter(page, Filter="absent = 1")
    expect(page.get_by_role("alert")).to_contain_text("absent")


def test_a_filtered_tail_pages_back_without_a_gap(page, office):
    office.create("signals", "n INT", rows=[{"n": -1}])
    office.visit(page, "tables/fluss/signals?where=n >= 0&live=true", READER)
    expect(heading(page, "Waiting for matching records")).to_be_visible()
    for end in (30, 60):
        office.owner.write("signals", [{"n": value} for n in range(end - 30, end) for value in (n, -1)])
        expect_numbers(page, range(end)[::-1][:50])
    button(page, "Pause").click()
    button(page, "Older").click()
    expect_numbers(page, range(10)[::-1])


def test_a_keys_history_marks_the_changed_cells(page, office):
    first = {"k": 1, "tags": [MAX_BIGINT], "state": "placed"}
    writes = [first, first | {"k": 2}, first | {"state": "paid"}]
    office.create("parcels", "k INT, tags ARRAY<BIGINT>, state STRING", "--primary-key", "k", rows=writes)
    office.visit(page, "tables/fluss/parcels?where=state = 'paid'", READER)
    button(page, "Show row").click()
    link(page, "Key history").click()
    expect(column(page, "Records", 6)).to_have_text(["state", ""])
    expect(rows(page, "Records").locator("td > :is(ins, del)")).to_have_text(["placed", "paid"])

    button(page, "Show row").first.click()
    expect(fact(dialog(page), "Offset")).to_have_text("3")
    expect(dialog(page).get_by_role("deletion")).to_have_text("placed")
    assert column(page, "Values", 2).nth(1).inner_text().strip() == f"[\n  {MAX_BIGINT}\n]"
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    button(page, "Copy as JSON").click()
    assert json.loads(page.evaluate("navigator.clipboard.readText()")) == writes[-1]
    page.keyboard.press("Escape")

    enter(page, k=2)
    expect(column(page, "Records", 5)).to_have_text(["+I insert"])
    page.get_by_label("One key").click()
    expect(rows(page, "Records")).to_have_count(3)
