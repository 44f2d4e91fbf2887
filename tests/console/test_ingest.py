"""The pages of ingest pipelines."""

from playwright.sync_api import expect

from cli import scan, strom, write
from ingest_fixtures import Pipeline
from locators import button, column, dialog, heading, link, visit
from office import fill, submit
from postgres import Postgres

MARKUP = "<b>bold</b>"


def test_a_pipeline_shows_its_tables_and_errors(page, make_server):
    server = make_server({"strom.http.writes": "true"})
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
        button(page, "Resync").click()
        submit(page, "Started to resync shop", confirm="shop")
        expect(column(page, "Comparisons", 2)).to_have_text(["Repaired"])
        source.execute(f"INSERT INTO orders VALUES ('{MARKUP}', 'infinity')")
        expect(page.get_by_role("alert").filter(has_text="shop.orders is stopped")).to_contain_text(MARKUP)
    expect(heading(page, "No pipeline has this name")).to_be_visible()


def test_a_pipeline_is_created_paused_and_dropped(page, make_server):
    server = make_server({"strom.http.writes": "true"})
    with Postgres() as postgres:
        source = postgres.start().database("shop")
        source.execute("CREATE TABLE orders (id int PRIMARY KEY, v int, card text); CREATE TABLE secrets (id int PRIMARY KEY)")
        source.execute("INSERT INTO orders VALUES (1)")
        flags = dict(zip(source.arguments[::2], source.arguments[1::2], strict=True))
        visit(page, server, "ingest")
        button(page, "Create pipeline").click()
        fill(dialog(page), Name="shop", Source=flags["--from"], Password_file=flags["--password-file"], Tables="public.orders")
        fill(dialog(page), Allowed_columns="orders.id, orders.v")
        submit(page, "Created the pipeline shop")
        expect(column(page, "Ingested tables", 3)).to_have_text(["Streaming"])
        button(page, "Pause").click()
        submit(page, "Paused shop")
        assert "paused" in strom(server, "ingest", "list")
        source.execute("INSERT INTO orders VALUES (2)")
        button(page, "Resume").click()
        submit(page, "Resumed shop")
        strom(server, "ingest", "sync", "shop")
        button(page, "Drop pipeline").click()
        submit(page, "Dropped the pipeline shop", confirm="shop")
        expect(heading(page, "No pipelines")).to_be_visible()
        assert sorted(row["id"] for row in scan(server, "shop.orders")) == [1, 2]
        assert list(scan(server, "shop.orders")[0]) == ["id", "v"]


def test_a_mirror_shows_its_readiness_and_is_promoted(page, make_server):
    server = make_server({"strom.http.writes": "true", "strom.ingest.promote.quiet-period": "100ms"})
    strom(server, "table", "create", "fluss.users", "--column", "id INT", "--primary-key", "id")
    write(server, "upsert", "fluss.users", [{"id": 1}])
    strom(server, "ingest", "create", "wider", "--tables", "fluss.users", "--mode", "mirror", "--buckets", "4")
    visit(page, server, "ingest")
    expect(column(page, "Pipelines", 7)).to_have_text(["1 ready, 0 promoted"])
    link(page, "wider").click()
    expect(column(page, "Mirrored targets", 7)).to_have_text(["Ready"])
    button(page, "Resync").click()
    submit(page, "Started to resync wider", confirm="wider")
    strom(server, "ingest", "sync", "wider")
    button(page, "Promote").click()
    submit(page, "Promoted fluss.users", confirm="fluss.users")
    expect(column(page, "Mirrored targets", 7)).to_have_text(["Promoted"])
    write(server, "upsert", "wider.users", [{"id": 2}])
    write(server, "upsert", "fluss.users", [{"id": 3}])
    expect(column(page, "Mirrored targets", 8)).to_contain_text(["only the source has bucket 0 offset 1"])
    button(page, "Accept late records").click()
    submit(page, "Accepted the late records")
    expect(column(page, "Mirrored targets", 7)).to_have_text(["Promoted"])
    assert sorted(row["id"] for row in scan(server, "wider.users")) == [1, 2]
