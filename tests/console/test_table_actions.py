"""Creating, altering, loading and dropping tables on a secured cluster. The command line checks the results."""

import re

import pytest
from playwright.sync_api import expect

from locators import button, column, dialog, fact, heading, link, region, rows
from office import READER, choose_file, expect_refusal, expect_unavailable, fill, submit


def column_line(page, number):
    return page.get_by_role("group", name=f"Column {number}")


def test_a_table_is_created_altered_and_dropped(page, office):
    office.visit(page, "tables")
    button(page, "Create database").click()
    fill(dialog(page), Database_name="hr")
    submit(page, "Created the database hr")
    button(page, "Create table").click()
    dialog(page).get_by_label("Database").select_option("hr")
    fill(dialog(page), Table_name="staff", Name="id", Type="BIGINT", Buckets=2, Retention="30d")
    page.get_by_label("Primary key").check()
    button(page, "Add column").click()
    fill(column_line(page, 2), Name="age", Type="NUMERAL")
    expect_refusal(page, "NUMERAL")
    fill(column_line(page, 2), Type="INT")
    submit(page, "Created hr.staff")
    office.owner.write("hr.staff", [{"id": 1, "age": 36}], "upsert")

    button(page, "Add column").click()
    fill(dialog(page), Name="note", Type="STRING")
    submit(page, "Added the column note")
    button(page, "Edit column note").click()
    fill(dialog(page), Name="remark")
    submit(page, "Changed the column remark")
    button(page, "Edit column age").click()
    fill(dialog(page), Type="BIGINT")
    submit(page, "Changed the column age", confirm="age")
    expect(column(page, "Columns", 2)).to_have_text(["BIGINT", "BIGINT", "STRING"])
    button(page, "Drop column age").click()
    submit(page, "Dropped the column age", confirm="age")
    assert office.scan("hr.staff") == [{"id": 1, "remark": None}]

    link(page, "Options").click()
    expect(fact(page, "Buckets")).to_have_text("2")
    retention = rows(page, "Table options").filter(has=button(page, "Edit table.log.ttl")).locator("> td")
    expect(retention).to_contain_text(["table.log.ttl", "30d", "Table"])
    button(page, "Edit table.log.ttl").click()
    page.get_by_label("Reset to the default").check()
    submit(page, "Reset table.log.ttl", confirm="hr.staff")
    expect(retention).to_contain_text(["table.log.ttl", "7 d", "Default"])
    button(page, "Add property").click()
    fill(dialog(page), Key="owner", Value="payroll")
    submit(page, "Set owner")
    assert "payroll" in office.owner.strom("table", "info", "hr.staff")

    button(page, "Drop table").click()
    submit(page, "Dropped hr.staff", confirm="hr.staff")
    expect(heading(page, "Tables")).to_be_visible()
    assert "hr.staff" in office.owner.failure("table", "info", "hr.staff")


def test_a_dropped_table_is_undropped_and_purged(page, office):
    office.create("mistake", "n INT", rows=[{"n": 1}])
    office.visit(page, "tables/fluss/mistake/schema")
    button(page, "Drop table").click()
    submit(page, "It can be undropped until", confirm="fluss.mistake")
    listed = rows(page, "Dropped").filter(has_text="fluss.mistake")
    button(listed, "Undrop").click()
    submit(page, "Undropped fluss.mistake")
    expect(listed).to_have_count(0)
    assert office.scan("mistake") == [{"n": 1}]

    office.owner.strom("table", "drop", "mistake")
    page.reload()
    button(listed, "Purge fluss.mistake").click()
    submit(page, "Purged fluss.mistake", confirm="fluss.mistake")
    assert "mistake" not in office.owner.strom("table", "list", "--dropped")


def test_an_overwrite_and_a_dropped_partition_are_listed_and_undone(page, office):
    old = [{"site": "eu", "n": 1}, {"site": "eu", "n": 2}]
    office.create("regret", "site STRING, n INT", "--partition-by", "site", rows=old)
    office.visit(page, "tables/fluss/regret/schema")
    link(page, "Undo").click()
    expect(heading(page, "Nothing to undo")).to_be_visible()
    office.owner.strom("sql", "--write", "INSERT OVERWRITE regret VALUES ('eu', 9)")
    page.reload()
    listed = rows(page, "Replacements")
    expect(column(page, "Replacements", 2)).to_have_text(["replaced 2 rows"])
    expect(column(page, "Replacements", 3)).to_have_text(["2"])
    expect(column(page, "Replacements", 5)).to_have_text([re.compile(r"^\d{4}-\d\d-\d\d ")])
    button(listed, "Undo").click()
    expect(dialog(page)).to_contain_text("takes back every later write to the table")
    submit(page, "replacement", confirm="fluss.regret")
    expect(listed).to_contain_text(["undid replacement"])
    expect(listed).not_to_contain_text("Running")
    assert office.scan("regret") == old

    office.owner.strom("partition", "drop", "regret", "site=eu")
    page.reload()
    button(listed.filter(has_text="dropped partition eu with 2 rows"), "Undo").click()
    expect(dialog(page)).to_contain_text("brings back the partition eu")
    submit(page, "brought back partition eu", confirm="fluss.regret")
    assert office.scan("regret") == old


def test_a_reader_sees_what_can_be_undone_but_cannot_undo_it(page, office):
    office.create("emptied", "n INT", rows=[{"n": 1}])
    office.owner.strom("sql", "--write", "TRUNCATE emptied")
    office.visit(page, "tables/fluss/emptied/undo", READER)
    expect(column(page, "Replacements", 2)).to_have_text(["removed 1 row"])
    expect_unavailable(page, "Undo", "You need the DROP permission")


@pytest.mark.full
def test_a_confirmation_does_not_drop_a_recreated_table(page, office):
    office.create("reborn", "n INT")
    office.visit(page, "tables/fluss/reborn/schema")
    button(page, "Drop table").click()
    page.route("**/tables/fluss/reborn", lambda route: route.abort())  # a refresh would close the dialog
    office.owner.strom("table", "drop", "reborn")
    office.create("reborn", "n INT", rows=[{"n": 1}])
    page.get_by_label("to confirm").fill("fluss.reborn")
    expect_refusal(page, "fluss.reborn")
    assert office.scan("reborn") == [{"n": 1}]


def test_partitions_are_created_rescaled_and_dropped(page, office):
    visits = [{"site": "eu", "n": 1}, {"site": "us", "n": 2}]
    office.create("visits", "site STRING, n INT", "--partition-by", "site", rows=visits)
    office.visit(page, "tables/fluss/visits/partitions")
    button(page, "Rescale").click()
    fill(dialog(page), Buckets_per_new_partition=2)
    submit(page, "Rescaled", confirm="fluss.visits")
    button(page, "Create partition").click()
    fill(dialog(page), site="apac")
    submit(page, "Created the partition apac")
    button(page, "Drop partition us").click()
    submit(page, "Dropped the partition us", confirm="us")
    expect(column(page, "Partitions", 4)).to_have_text(["0", "1"])  # rows
    expect(column(page, "Partitions", 5)).to_contain_text(["B", "B"])
    expect(column(page, "Partitions", 6)).to_have_text(["2", "1"])  # buckets
    assert office.scan("visits") == visits[:1]
    office.visit(page, "tables?search=visits")
    expect(column(page, "Tables", 6)).to_have_text(["2 per partition"])


def test_a_file_is_previewed_and_checked_before_its_table_is_created(page, office):
    office.visit(page, "tables")
    button(page, "Load file").click()
    choose_file(page, "Price List.csv", "id;city;net price\n1;New York;7,75\n2;Oslo\n")
    expect(dialog(page).get_by_role("alert")).to_contain_text("--pad-rows")
    page.get_by_text("File options").click()
    page.get_by_label("--pad-rows").check()
    page.get_by_label("--decimal-comma").check()
    expect(column(page, "Preview", 3)).to_have_text(["7.75", "NULL"])
    expect(column_line(page, 3).get_by_label("Type")).to_have_value("DOUBLE")
    fill(column_line(page, 3), Type="DECIMAL(6, 3)")
    column_line(page, 2).get_by_label("Partition key").check()
    expect_refusal(page, "New York")
    assert "price_list" not in office.tables()
    column_line(page, 2).get_by_label("Partition key").uncheck()
    column_line(page, 1).get_by_label("Primary key").check()
    submit(page, "Loaded 2 rows into fluss.price_list")
    expect(rows(page, "Rows")).to_have_count(2)
    assert "price_list" in office.tables()
    assert office.owner.rows("lookup", "price_list", 1) == [{"id": 1, "city": "New York", "net price": "7.750"}]


def test_a_log_table_from_a_file_keeps_its_rows(page, office):
    office.visit(page, "tables")
    button(page, "Load file").click()
    choose_file(page, "archived.csv", "n\n1\n")
    expect(column(page, "Preview", 1)).to_have_text(["1"])
    submit(page, "into fluss.archived")
    assert "table.log.ttl=0ms" in office.owner.strom("table", "describe", "archived")


def test_a_file_with_a_bad_row_loads_nothing_into_an_existing_table(page, office):
    office.create("readings", "n INT")
    office.visit(page, "tables/fluss/readings")
    button(page, "Load file").click()
    choose_file(page, "a.jsonl", '{"n": 1}\n{"n": "two"}\n')
    expect(dialog(page).get_by_role("alert")).to_contain_text("line 2")
    expect(button(page, "Load")).to_be_disabled()
    choose_file(page, "a.jsonl", '{"n": 1}\n{"n": 2}\n')
    expect(column(page, "Preview", 1)).to_have_text(["1", "2"])
    submit(page, "Loaded 2 rows")
    expect(column(page, "Records", 5)).to_have_text(["2", "1"])


def test_the_lake_is_enabled_and_synced(page, office):
    office.create("archive", "n INT", "--set", "table.datalake.freshness=1d")
    office.visit(page, "tables/fluss/archive/storage")
    button(page, "Enable lake").click()
    submit(page, "Enabled the lake")
    office.owner.write("archive", [{"n": 1}, {"n": 2}])
    button(page, "Sync now").click()
    submit(page, "Requested a sync")
    expect(region(page, "Where the data is")).to_contain_text("Lake2 records")


@pytest.mark.full
def test_the_mask_of_a_secret_cannot_be_saved_as_its_value(page, office):
    office.create("vault", "n INT", "--set", "my.password=abc")
    office.visit(page, "tables/fluss/vault/options")
    button(page, "Edit my.password").click()
    expect(dialog(page).get_by_label("Value", exact=True)).to_have_value("")
    expect(button(dialog(page), "Save")).to_be_disabled()
