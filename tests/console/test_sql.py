"""The SQL page: results, errors, cancellation and the CSV download."""

from playwright.sync_api import expect

from locators import button, column, download_csv, link, region, rows, visit
from shop import DECIMAL, FORMULA, MARKUP, MARKUP_NAME, MAX_BIGINT, MIN_BIGINT


def run_query(page, sql):
    page.get_by_label("SQL query").fill(sql)
    page.keyboard.press("Control+Enter")


def test_a_table_links_to_a_query_with_exact_results(page, cluster):
    visit(page, cluster, "tables/shop/events")
    link(page, "Query").click()
    button(page, "Run").click()
    expect(column(page, "Result", 2)).to_have_text([str(MAX_BIGINT), str(MIN_BIGINT)])
    expect(column(page, "Result", 4)).to_have_text([MARKUP, FORMULA])
    assert download_csv(page) == [
        ["id", "amount", MARKUP_NAME],
        [str(MAX_BIGINT), DECIMAL, MARKUP],
        [str(MIN_BIGINT), "", f"'{FORMULA}"],
    ]


def test_errors_cancellation_and_truncation(page, cluster):
    visit(page, cluster, "sql")
    run_query(page, "SELECT no_such_column FROM shop.events")
    expect(page.get_by_role("alert")).to_contain_text("no_such_column")

    with page.expect_request("**/api/v1/sql"):
        run_query(page, "SELECT sum(hash(range)) FROM range(1000000000000)")
    button(page, "Cancel").click()
    expect(page.get_by_text("Query cancelled")).to_be_visible()

    run_query(page, "SELECT * FROM range(5000)")
    expect(region(page, "Result")).to_contain_text("Truncated")
    button(page, "Last").click()
    expect(rows(page, "Result").last).to_have_text("999")
    page.reload()
    expect(page.get_by_label("SQL query")).to_have_value("SELECT * FROM range(5000)")
    expect(region(page, "Result")).to_have_count(0)


def test_column_names_a_chart_and_the_history(page, cluster):
    visit(page, cluster, "sql")
    button(page, "Show columns of shop.events").click()
    button(page, MARKUP_NAME).click()
    expect(page.get_by_label("SQL query")).to_have_value(f'SELECT "{MARKUP_NAME}"\nFROM shop.events\nLIMIT 100')
    sql = "SELECT region, max(customer) AS top FROM shop.orders GROUP BY ALL"
    run_query(page, sql)
    button(page, "Chart").click()
    page.get_by_role("img", name="top by region").hover()
    expect(page.get_by_role("list", name="Legend")).to_have_text(f"top {MAX_BIGINT}")
    link(page, "SQL").click()
    page.reload()
    button(page, sql).click()
    expect(page.get_by_label("SQL query")).to_have_value(sql)
    button(page, "Clear").click()
    expect(region(page, "History").get_by_role("button")).to_have_count(0)
