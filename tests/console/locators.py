"""Finds things in the console by role and name, as a user or a screen reader does."""

import csv
import io

from cluster import Cluster


def visit(page, target, path="", name="coordinator"):
    """Opens a page of the console of a standalone server, or of one process of a cluster."""
    address = target.http_address(name) if isinstance(target, Cluster) else target.options["strom.http.listen"]
    page.goto(f"http://{address}/#/{path}")


def rows(page, table):
    return page.get_by_role("table", name=table, exact=True).locator("tbody tr")


def column(page, table, position):
    """The cells of a column, counted from 1."""
    return rows(page, table).locator(f"td:nth-child({position})")


def cell(page, text):
    return page.get_by_role("cell", name=text, exact=True)


def button(page, name):
    return page.get_by_role("button", name=name, exact=True)


def link(page, name):
    return page.get_by_role("link", name=name, exact=True)


def heading(page, name):
    return page.get_by_role("heading", name=name, exact=True)


def region(page, name):
    return page.get_by_role("region", name=name, exact=True)


def dialog(page):
    """The topmost dialog."""
    return page.get_by_role("dialog").last


def fact(scope, label):
    """The value of a label in a description list."""
    return scope.locator(f'dt:text-is("{label}") + dd')


def health(page):
    return page.get_by_role("status", name="Cluster health")


def download_csv(page):
    with page.expect_download() as download:
        button(page, "Download CSV").click()
    return list(csv.reader(io.StringIO(download.value.path().read_text(encoding="utf-8-sig"))))
