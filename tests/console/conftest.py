"""Fixtures for the browser tests: Chromium, a read-only cluster with the tables of shop.py, and the secured one of office.py."""

import contextlib
import os
import pathlib
import shutil
import urllib.parse

import pytest
from playwright.sync_api import expect, sync_playwright

import shop
from cluster import Cluster
from office import CLUSTER_OPTIONS, Office
from ports import free_port
from secured import SecuredCluster
from server import Server

# Only loopback resolves, so the browser's own background requests go nowhere.
BROWSER_FLAGS = ["--disable-gpu", "--disable-quic", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost"]
TIMEOUT_MS = int(os.environ.get("STROM_CONSOLE_TIMEOUT_MS", "30000"))


@pytest.fixture(scope="session")
def browser():
    # The headless shell has no browser window to draw, and so needs far less CPU time.
    program = shutil.which(os.environ.get("STROM_CHROMIUM") or shutil.which("chromium-headless-shell") or "chromium")
    assert program, "chromium not found: run tools/setup, or set STROM_CHROMIUM"
    expect.set_options(timeout=TIMEOUT_MS)
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=program, args=BROWSER_FLAGS)


def serve_local_assets(context, directory):
    """Replaces the embedded console with a bundle on disk. The page keeps the server's content security policy."""

    def replace(route):
        name = urllib.parse.urlsplit(route.request.url).path[1:]
        route.fulfill(path=pathlib.Path(directory) / name)

    context.route("**/app.{js,css}", replace)


@pytest.fixture
def page(browser):
    """Fails its test after a script error, a violation of the content security policy, or a request to another host."""
    problems = []

    def check_message(message):
        if message.type == "error" and not message.text.startswith("Failed to load resource"):
            problems.append(message.text)

    def check_request(request):
        if urllib.parse.urlsplit(request.url.removeprefix("blob:")).hostname != "localhost":
            problems.append(f"request to {request.url}")

    # The secured cluster has its own CA.
    with browser.new_context(viewport={"width": 1360, "height": 860}, ignore_https_errors=True) as context:
        context.set_default_timeout(TIMEOUT_MS)
        if directory := os.environ.get("STROM_CONSOLE_ASSETS"):
            serve_local_assets(context, directory)
        page = context.new_page()
        page.on("pageerror", lambda error: problems.append(str(error)))
        page.on("console", check_message)
        page.on("request", check_request)
        yield page
        print(page.url, page.locator("body").inner_text()[:3000], sep="\n")  # pytest shows this only for a failed test
    assert not problems


@pytest.fixture(scope="session")
def shared_cluster(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(tmp_path_factory.mktemp("console"), **shop.CLUSTER_OPTIONS)
        stack.push(cluster)  # also stops the processes of a failed start
        cluster.start()
        shop.create(cluster)
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    """The cluster with all servers running, whatever an earlier test left."""
    for name in list(shared_cluster.commands):
        shared_cluster.revive(name)
    shared_cluster.wait_until_in_sync()
    return shared_cluster


@pytest.fixture(scope="session")
def office(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        cluster = SecuredCluster(tmp_path_factory.mktemp("office"), **CLUSTER_OPTIONS)
        stack.push(cluster)
        cluster.start()
        yield Office(cluster)


@pytest.fixture
def make_server(tmp_path):
    """Returns a function that takes options and starts the test's standalone server."""
    with Server(tmp_path).with_options({"strom.http.listen": f"localhost:{free_port()}"}) as server:
        yield lambda options=None: server.with_options(options or {}).start()
