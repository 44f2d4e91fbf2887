"""Follows docs/guides/build-a-dashboard.md with a real Superset, and compares what Chromium shows with `strom sql`."""

import contextlib
import json
import os
import re
import shutil
import socket
import subprocess

import pytest
from playwright.sync_api import expect

import cli
import sql
from harness import poll
from installs import cached
from ports import free_port
from postgres_programs import CLIENTS, superset_programs
from server import ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(1200)]

REVENUE = {"expressionType": "SIMPLE", "aggregate": "SUM", "column": {"column_name": "total"}, "label": "SUM(total)"}
CHARTS = {
    "Orders": {"viz_type": "big_number_total", "metric": "count", "y_axis_format": "d"},
    "Revenue per hour": {
        "viz_type": "echarts_timeseries_line", "metrics": [REVENUE], "x_axis": "placed_at", "time_grain_sqla": "PT1H",
    },
    "Revenue by category": {"viz_type": "pie", "metric": REVENUE, "groupby": ["category"]},
    "Orders by country": {"viz_type": "table", "query_mode": "aggregate", "metrics": ["count"], "groupby": ["country"]},
}


def accepts(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def running_superset(home):
    program, port = superset_programs() / "superset", free_port()
    config = CLIENTS / "superset/superset_config.py"
    environment = os.environ | {"SUPERSET_HOME": str(home), "SUPERSET_CONFIG_PATH": str(config), "SCARF_ANALYTICS": "false"}
    admin = ["--username=admin", "--password=admin", "--firstname=A", "--lastname=B", "--email=admin@example.com"]

    def initialize(prefix):
        for arguments in (["db", "upgrade"], ["fab", "create-admin", *admin], ["init"]):
            subprocess.run([program, *arguments], env=environment | {"SUPERSET_HOME": str(prefix)}, check=True)

    shutil.copytree(cached(f"superset-{program.parents[1].name}", initialize), home)
    command = [program, "run", "--host=127.0.0.1", f"--port={port}", "--with-threads"]
    with (home / "log").open("w") as log, subprocess.Popen(command, env=environment, stdout=log, stderr=log) as process:
        try:
            poll(lambda: accepts(port) or process.poll() is not None, "Superset does not start", 300, 0.2)
            yield f"http://localhost:{port}"
        finally:
            process.kill()
            print(re.sub(r".*INFO:werkzeug.*\n", "", (home / "log").read_text())[-5000:])


class Superset:
    """The API that Superset's own forms call, with the page's login."""

    def __init__(self, page):
        page.goto("/login/")
        page.locator("#username").fill("admin")
        page.locator("#password").fill("admin")
        page.locator("[type=submit]").click()
        page.wait_for_url("**/welcome/")
        self.requests, self.headers = page.request, {}
        self.headers["X-CSRFToken"] = self.call("GET", "security/csrf_token/")["result"]

    def call(self, method, path, **body):
        response = self.requests.fetch(f"/api/v1/{path}", method=method, headers=self.headers, data=body or None, timeout=120_000)
        assert response.ok, response.text()
        return response.json()


def layout(chart_ids):
    """Returns a dashboard's tree with two charts in each row."""
    tree = {"DASHBOARD_VERSION_KEY": "v2"}

    def add(kind, name, children, **meta):
        tree[name] = {"type": kind, "id": name, "children": children, "meta": meta}
        return name

    widths = zip(chart_ids, [4, 8, 7, 5], strict=True)
    charts = [add("CHART", f"CHART-{n}", [], chartId=n, width=width, height=42) for n, width in widths]
    rows = [add("ROW", f"ROW-{n}", charts[n : n + 2], background="BACKGROUND_TRANSPARENT") for n in (0, 2)]
    add("ROOT", "ROOT_ID", [add("GRID", "GRID_ID", rows)])
    return json.dumps(tree)


def create_dashboard(superset, database):
    dataset = superset.call("POST", "dataset/", database=database, schema="demo", table_name="sales")["id"]
    dashboard = superset.call("POST", "dashboard/", dashboard_title="Shop", published=True)["id"]
    source = {"datasource_id": dataset, "datasource_type": "table", "dashboards": [dashboard]}
    charts = [
        superset.call("POST", "chart/", slice_name=name, viz_type=form["viz_type"], params=json.dumps(form), **source)["id"]
        for name, form in CHARTS.items()
    ]
    superset.call("PUT", f"dashboard/{dashboard}", position_json=layout(charts))
    return dashboard


def check_sql_lab(superset, server, database):
    assert "demo" in superset.call("GET", f"database/{database}/schemas/")["result"]
    tables = superset.call("GET", f"database/{database}/tables/?q=(schema_name:demo)")["result"]
    assert {table["value"]: table["type"] for table in tables} == {
        "customers": "table", "orders": "table", "page_views": "table", "products": "table", "sales": "view",
    }
    orders = superset.call("GET", f"database/{database}/table_metadata/?name=orders&schema=demo")
    types = {column["name"]: column["longType"] for column in orders["columns"]}
    assert (types["order_id"], types["total"], types["status"]) == ("BIGINT", "NUMERIC(10, 2)", "TEXT")
    preview = superset.call("POST", "sqllab/execute/", database_id=database, schema="demo", sql=orders["selectStar"])
    # SQL Lab replaces the statement's LIMIT with its own, which is above the table's size.
    expected = sql.values(server, "SELECT order_id, status FROM demo.orders")
    assert expected and sorted((row["order_id"], row["status"]) for row in preview["data"]) == sorted(expected)


def check_charts(page, server, dashboard):
    responses = []
    page.on("response", lambda response: "/api/v1/chart/data" in response.url and responses.append(response))
    page.goto(f"/superset/dashboard/{dashboard}/?standalone=1")
    countries = sql.values(server, "SELECT country, count(*) FROM demo.sales GROUP BY ALL")
    expect(page.locator(".header-line")).to_have_text(str(sum(count for _, count in countries)), timeout=180_000)
    expect(page.locator(".dashboard canvas")).to_have_count(2, timeout=180_000)
    for country, count in countries:
        expect(page.get_by_role("row").filter(has_text=re.compile(f"^{country}{count}$"))).to_have_count(1, timeout=180_000)

    # The other two charts are pixels, so their data is checked.
    drawn = {result["colnames"][0]: result["data"] for response in responses for result in response.json()["result"]}
    for column, group in [("category", "category"), ("placed_at", "epoch_ms(date_trunc('hour', placed_at))")]:
        expected = dict(sql.values(server, f"SELECT {group}, sum(total)::DOUBLE FROM demo.sales GROUP BY ALL"))
        assert len(expected) > 1 and {row[column]: row["SUM(total)"] for row in drawn[column]} == pytest.approx(expected)


def test_superset_draws_the_demo(browser, make_server, tmp_path):
    port = free_port()
    server = make_server({"strom.postgres.listen": f"localhost:{port}"})
    cli.strom(server, "demo", "--history", "20000", "--rows", "0", "--seed", "1")
    guide = (ROOT / "docs/guides/build-a-dashboard.md").read_text()
    cli.strom(server, "sql", "--write", re.search(r'"(CREATE VIEW[^"]*)"', guide)[1])
    uri = re.search(r"`(postgresql://.*?)`", guide)[1].replace(":5433", f":{port}")

    window = {"width": 1280, "height": 860}
    with running_superset(tmp_path / "superset") as url, browser.new_context(base_url=url, viewport=window) as context:
        context.set_default_timeout(180_000)
        page = context.new_page()
        superset = Superset(page)
        superset.call("POST", "database/test_connection/", sqlalchemy_uri=uri)
        database = superset.call("POST", "database/", database_name="Strom", sqlalchemy_uri=uri)["id"]
        check_sql_lab(superset, server, database)
        try:
            check_charts(page, server, create_dashboard(superset, database))
        finally:
            page.screenshot(path=tmp_path / "dashboard.png")  # docs/dashboard.png is such a picture.
