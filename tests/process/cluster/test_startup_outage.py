"""A server that loses the metadata store in the middle of its startup serves once the store is back."""

import contextlib

import pytest

from cli import scan, strom, write
from machines import Machines
from role_cluster import RoleCluster
from stores import CONNECTION_TIMEOUT, SESSION_TIMEOUT


@pytest.mark.full
@pytest.mark.timeout(200)
def test_a_starting_server_outlasts_an_outage(diskless_site):
    site = diskless_site
    options = site.minio.options("startup/remote") | {CONNECTION_TIMEOUT: "5s", SESSION_TIMEOUT: "6s"}
    with RoleCluster(site.directory / "startup", site.store, options | {"strom.s3.client-tokens": "false"}) as cluster:
        tablet = cluster.tablet(0)
        machines = cluster.enter_context(Machines(cluster.directory, [[tablet]], site.minio.port, site.store.port))
        cluster.start(cluster.coordinator)
        with contextlib.ExitStack() as outage:
            with machines.hanging_disk(0):
                tablet.launch()
                # A server opens its data directory only after it has a session.
                tablet.wait_for(lambda: any(tablet.directory.glob("data/*")), "does not open its data directory")
                outage.enter_context(machines.partition(0))
            tablet.wait_for(lambda: "during startup, retrying" in tablet.text(), "does not retry", 60)
        tablet.wait_for(lambda: "serves Fluss clients" in tablet.text(), "does not start", 60)
        strom(cluster, "table", "create", "t", "--column", "k INT", "--buckets", 1)
        write(cluster, "append", "t", [{"k": 1}])
        assert [row["k"] for row in scan(cluster, "t")] == [1]
