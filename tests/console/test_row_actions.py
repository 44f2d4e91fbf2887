"""Adding, editing and deleting rows on a secured cluster. An edit changes nothing but what the user has typed."""

import pytest
from playwright.sync_api import expect

from locators import button, column, dialog, heading
from office import OWNER, choose_file, expect_refusal, expect_unavailable, fill, submit
from secured import basic
from shop import DECIMAL, MARKUP, MAX_BIGINT

LONG = "é" * 20_000
FRAGILE = [
    ("BIGINT", MAX_BIGINT),
    ("DECIMAL(38, 10)", DECIMAL),
    ("DOUBLE", 0.1 + 0.2),
    ("DOUBLE", "NaN"),
    ("DOUBLE", -0.0),
    ("FLOAT", 1.234),
    ("STRING", ""),
    ("STRING", None),
    ("STRING", " a\r\nb\0 "),
    ("CHAR(4)", "a "),
    ("BYTES", "00ff"),
    ("BYTES", ""),
    ("TIME(3)", "01:02:03.004"),
    ("TIMESTAMP_LTZ(9)", "2030-03-17 01:02:03.123456789Z"),
    ("MAP<INT, ROW<a ARRAY<BIGINT>, b STRING>>", {"2": {"a": [MAX_BIGINT, None], "b": ""}, "1": None}),
]


def open_editor(page, office, table):
    office.visit(page, f"tables/fluss/{table}")
    button(page, "Show row").click()
    button(page, "Edit").click()


def test_a_row_is_added_edited_and_deleted(page, office):
    office.create("people", "id BIGINT, name STRING, tags ARRAY<BIGINT>, age INT", "--primary-key", "id")
    office.visit(page, "tables/fluss/people")
    button(page, "Add row").click()
    fill(dialog(page), id=MAX_BIGINT, name=MARKUP, tags=f"[\n{MAX_BIGINT}]", age="old")
    expect_refusal(page, "old")
    fill(dialog(page), age="")
    submit(page, "Wrote a row")
    button(page, "Add row").click()
    fill(dialog(page), id=MAX_BIGINT)
    expect_refusal(page, "already exists")
    page.keyboard.press("Escape")
    assert office.scan("people") == [{"id": MAX_BIGINT, "name": MARKUP, "tags": [MAX_BIGINT], "age": None}]

    open_editor(page, office, "people")
    fill(dialog(page), name="", age=36)
    page.get_by_label("tags is null").check()
    submit(page, "Saved the row")
    expect(column(page, "Rows", 5)).to_have_text(["36"])
    assert office.scan("people") == [{"id": MAX_BIGINT, "name": "", "tags": None, "age": 36}]

    button(page, "Show row").click()
    button(page, "Delete").click()
    submit(page, "Deleted the row", confirm="fluss.people")
    expect(heading(page, "No rows")).to_be_visible()


@pytest.mark.parametrize("table", ["partial", "whole"])
def test_an_edit_keeps_the_other_cells_and_another_writers_change(page, office, table):
    """A NOT NULL column rules out partial updates, so the console must write the whole row."""
    cells = dict(enumerate([*FRAGILE, ("STRING", LONG) if table == "partial" else ("INT NOT NULL", 1)]))
    row = {"k": 1, "mine": "one\r\ntwo", "theirs": 1} | {f"c{index}": value for index, (_, value) in cells.items()}
    columns = ", ".join(f"c{index} {kind}" for index, (kind, _) in cells.items())
    office.create(table, f"k INT, mine STRING, theirs INT, {columns}", "--primary-key", "k", rows=[row])
    open_editor(page, office, table)
    office.owner.write(table, [row | {"theirs": 2}], "upsert")
    before = office.owner.strom("scan", table, "--output", "json")
    fill(dialog(page), mine="one\nthree", theirs=3)
    expect_refusal(page, "Another writer has changed theirs")
    fill(dialog(page), theirs=1)
    submit(page, "Saved the row")
    assert office.owner.strom("scan", table, "--output", "json") == before.replace("two", "three")


def test_a_truncated_cell_is_never_written_back(page, office):
    row = {"k": 1, "n": 1, "text": LONG}
    office.create("essays", "k INT, n INT NOT NULL, text STRING", "--primary-key", "k", rows=[row])
    open_editor(page, office, "essays")
    expect(dialog(page).get_by_label("text", exact=True)).to_have_value("")
    fill(dialog(page), n=2)
    expect_refusal(page, "text is truncated")
    assert office.scan("essays") == [row]
    office.owner.strom("delete", "essays", 1)
    expect_refusal(page, "has been deleted")


def test_a_change_between_the_lookup_and_the_write_is_not_overwritten(page, office):
    office.create("raced", "k INT, mine INT NOT NULL, theirs INT", "--primary-key", "k", rows=[{"k": 1, "mine": 1, "theirs": 1}])

    def race(row):
        def write_first(route):
            office.owner.write("raced", [row], "upsert")
            route.continue_()

        page.route(lambda url: url.endswith(("/raced/rows", "/raced/rows/delete")), write_first, times=1)

    open_editor(page, office, "raced")
    fill(dialog(page), mine=2)
    race({"k": 1, "mine": 1, "theirs": 2})
    submit(page, "Saved the row")
    assert office.scan("raced") == [{"k": 1, "mine": 2, "theirs": 2}]

    expect(column(page, "Rows", 3)).to_have_text(["2"])
    button(page, "Show row").click()
    button(page, "Delete").click()
    race({"k": 1, "mine": 2, "theirs": 3})
    dialog(page).get_by_label("to confirm").fill("fluss.raced")
    expect_refusal(page, "Another writer has changed theirs")
    expect(dialog(page)).to_contain_text("Conflict: nothing was changed")
    assert office.scan("raced") == [{"k": 1, "mine": 2, "theirs": 3}]


def lose_response(route, **request):
    assert route.fetch(headers=route.request.headers | basic(OWNER), **request).ok
    route.abort()


@pytest.mark.full
@pytest.mark.parametrize(("table", "key"), [("payments", []), ("payers", ["--primary-key", "n"])])
def test_a_retry_after_a_lost_response_writes_once(page, office, table, key):
    office.create(table, "n INT", *key)
    office.visit(page, f"tables/fluss/{table}")
    page.route(f"**/{table}/rows", lose_response, times=1)
    button(page, "Add row").click()
    fill(dialog(page), n=1)
    expect_refusal(page, "Not confirmed")
    submit(page, "Wrote a row")
    assert office.scan(table) == [{"n": 1}]


@pytest.mark.full
def test_an_unconfirmed_load_is_not_repeated_from_a_new_dialog(page, office):
    text = "n\n1\n"
    office.create("refunds", "n INT")
    office.visit(page, "tables/fluss/refunds")
    page.route(lambda url: url.endswith("rows?filename=a.csv"), lambda route: lose_response(route, post_data=text), times=1)
    button(page, "Load file").click()
    choose_file(page, "a.csv", text)
    expect_refusal(page, "Not confirmed")
    button(dialog(page), "Cancel").click()
    expect(button(page, "Show row")).to_have_count(1)
    button(page, "Load file").click()
    choose_file(page, "renamed.csv", text)
    submit(page, "Loaded 1 row")
    assert office.scan("refunds") == [{"n": 1}]


@pytest.mark.full
def test_adding_to_an_aggregated_row_keeps_its_other_cells(page, office):
    engine = ["--set", "table.merge-engine=aggregation", "--aggregate", "n=sum", "--aggregate", "v=last_value"]
    office.create("sums", "k INT, n INT, v STRING", "--primary-key", "k", *engine, rows=[{"k": 1, "n": 5, "v": "paid"}])
    office.visit(page, "tables/fluss/sums")
    button(page, "Add row").click()
    fill(dialog(page), k=1, n=2)
    submit(page, "Wrote a row")
    assert office.scan("sums") == [{"k": 1, "n": 7, "v": "paid"}]


@pytest.mark.full
def test_an_aggregated_row_cannot_be_edited(page, office):
    engine = ["--set", "table.merge-engine=aggregation", "--aggregate", "n=sum"]
    office.create("totals", "k INT, n INT", "--primary-key", "k", *engine, rows=[{"k": 1, "n": 1}])
    office.visit(page, "tables/fluss/totals")
    button(page, "Show row").click()
    expect_unavailable(page, "Edit", "aggregation merge engine")
    expect_unavailable(page, "Delete", "table.delete.behavior")


@pytest.mark.full
def test_an_edit_keeps_the_auto_increment_value(page, office):
    office.create("tickets", "k INT, serial BIGINT, v STRING", "--primary-key", "k", "--auto-increment", "serial")
    office.visit(page, "tables/fluss/tickets")
    button(page, "Add row").click()
    fill(dialog(page), k=7, v="new")
    submit(page, "Wrote a row")
    open_editor(page, office, "tickets")
    fill(dialog(page), v="done")
    submit(page, "Saved the row")
    assert office.scan("tickets") == [{"k": 7, "serial": 1, "v": "done"}]
