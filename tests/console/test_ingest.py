"""The pages of ingest pipelines."""

from playwright.sync_api import expect

from cli import write
from ingest_fixtures import Pipeline
from locators import column, heading, link, visit
from postgres import Postgres

MARKUP = "<b>bold</b>"


def test_a_pipeline_shows_its_tables_and_errors(page, make_server):
    server = make_server()
    visit(page, server, "ingest")
    expect(heading(page, "No pipelines")).to_be_visible()
    with Postgres() as postgres, Pipeline(server, "shop") as pipeline:
        source = postgres.start().database("shop")
        source.execute("CREATE TABLE orders (id text PRIMARY KEY, day date)")
        source.execute("INSERT INTO orders SELECT generate_series(1, 1200)")
        pipeline.create(*source.arguments)
        expect(column(page, "Pipelines", 2)).to_have_text(["Streaming"])
        link(page, "shop").click()
        expect(column(page, "Ingested tables", 4)).to_have_text(["1,200"])
        write(server, "upsert", "shop.orders", [{"id": "stray", "day": None}])
        pipeline.failure("verify", "--full-speed")
        expect(column(page, "Comparisons", 2)).to_have_text(["Differs"])
        expect(column(page, "Comparisons", 6)).to_have_text(["1"])
        pipeline.run("resync")
        expect(column(page, "Comparisons", 2)).to_have_text(["Repaired"])
        source.execute(f"INSERT INTO orders VALUES ('{MARKUP}', 'infinity')")
        expect(page.get_by_role("alert").filter(has_text="shop.orders is stopped")).to_contain_text(MARKUP)
    expect(heading(page, "No pipeline has this name")).to_be_visible()
