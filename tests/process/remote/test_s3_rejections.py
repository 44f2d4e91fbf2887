"""Stores that reject some requests: without STS, with a small limit on policies, full, or without conditional writes."""

import json

import pytest

from cli import failure, run, scan, strom, write
from harness import error_of, poll
from lake import FORMATS
from s3_relay import RejectingRelay
from secured import SECURED, User, start
from snapshot_steps import QUICK, expect_rows, fill, lose_store
from status_api import health, health_issues, issues_in
from test_s3_scoped_tokens import reads_through, tiered_log, token
from test_s3_tokens import GET_TOKEN
from tiering import ONE_LOCAL, TIERING, append, assert_whole, wait_until_tiered

NO_TOKENS = "client_tokens_unavailable"


def sts_error(status, code):
    return lambda request: (status, code) if request.is_sts() else None


def quota_error(status, code):
    return lambda request: (status, code) if request.method == "PUT" else None


def test_the_server_reads_remote_logs_while_no_token_can_be_issued(make_server, minio):
    """A fetch without records refers the client to the store."""
    with RejectingRelay(minio, sts_error(501, "")) as relay:
        server = make_server(relay.options() | TIERING).start()
        with server.client() as client:
            table = client.new_table("fluss.t", properties=ONE_LOCAL)
            append(client, table, range(20))
            wait_until_tiered(server.options["data.dir"])
            assert client.fetch(table, 0)
            assert_whole(client.read(table), 20)
            assert "cannot download KV snapshots" in issues_in(health(server))[NO_TOKENS]
            assert "strom.remote.read-through" in server.text()
            relay.reject = lambda _: None
            poll(lambda: not health_issues(server.port), "health does not recover", 60)
            assert not client.fetch(table, 0)
        server.stop()
        relay.requests.clear()
        with server.with_options({"strom.s3.client-tokens": "false"}).start().client() as client:
            client.wait_until_served(table)
            assert client.fetch(table, 0)
            assert "strom.s3.client-tokens" in error_of(lambda: client.call(GET_TOKEN)).message
        assert NO_TOKENS not in issues_in(health(server))
        assert not any(request.is_sts() for request in relay.requests)


def test_a_token_is_narrowed_when_sts_finds_its_policy_too_large(make_server, minio):
    """STS takes no policy with remote logs in it. Later it fails altogether, before any client has asked for a token."""

    def too_large(request):
        return (400, "PackedPolicyTooLarge") if "/log/" in request.policy() else None

    with RejectingRelay(minio, too_large) as relay:
        server = start(make_server(SECURED | relay.options() | TIERING))
        admin, table = User(server, "admin"), tiered_log(server)
        admin.fill("db.keyed", [], "--primary-key", "k")
        admin.grant("alice", "read", "--table", "db.t")
        admin.grant("alice", "read", "--table", "db.keyed")
        admin.grant("bob", "read", "--database", "db")
        admin.grant("carol", "read", "--table", "db.t")
        for _ in range(2):
            assert token(server, "alice")
            assert any("/kv/db/keyed-" in request.policy() and not too_large(request) for request in relay.requests)
            assert reads_through(server, "alice", table)
            assert reads_through(server, "bob", table)  # whose token may come from another server
            assert "grant READ on whole databases" in error_of(lambda: token(server, "carol")).message
        assert len([request for request in relay.requests if too_large(request)]) == 3
        assert "PackedPolicyTooLarge" in server.text()
        assert not issues_in(json.loads(admin.strom("cluster", "health", "--output", "json")))

        relay.reject = sts_error(403, "AccessDenied")
        admin.grant("dave", "read", "--cluster")
        assert reads_through(server, "dave", table)
        assert "AccessDenied" in issues_in(json.loads(admin.strom("cluster", "health", "--output", "json")))[NO_TOKENS]


def test_a_server_restarts_while_a_root_that_it_has_used_rejects_requests(make_server, minio):
    with RejectingRelay(minio) as relay:
        server = make_server(QUICK | relay.options()).start()
        table = fill(server)
        server.stop()

        relay.reject = quota_error(403, "QuotaExceeded")
        assert "QuotaExceeded" in server.with_options({"remote.data.dirs": minio.root("new")}).refusal()
        del server.options["remote.data.dirs"]
        server.start()
        assert "QuotaExceeded" in issues_in(health(server))["remote_storage_failing"]
        expect_rows(server, table)

        lose_store(server)  # its snapshot is now unreadable, but not lost
        relay.reject = lambda _: (403, "RequestTimeTooSkewed")
        server.start().wait_for(lambda: "snapshot is unavailable, retrying" in server.text(), "did not wait for the store")
        assert "check this machine's clock" in issues_in(health(server))["remote_storage_failing"]
        relay.reject = lambda _: None
        expect_rows(server, table)
        poll(lambda: not health_issues(server.port), "health does not recover", 60)
        assert not [key for key in minio.objects() if "probe" in key]


@pytest.mark.full
def test_a_coordinator_restarts_with_a_full_bucket(make_cluster, minio):
    with RejectingRelay(minio) as relay:
        cluster = make_cluster(relay.options(), servers=1)
        relay.reject = quota_error(400, "XMinioAdminBucketQuotaExceeded")
        cluster.end("coordinator")
        cluster.revive("coordinator")
        poll(lambda: "the coordinator cannot use remote storage" in run(cluster, "cluster", "health").stdout, "it is green", 60)
        strom(cluster, "table", "create", "t", "--column", "id INT")
        write(cluster, "append", "t", [{"id": 1}])
        assert scan(cluster, "t") == [{"id": 1}]


def test_a_store_that_rejects_conditional_writes_gets_advice(make_server, minio):
    with RejectingRelay(minio) as relay:
        server = make_server(relay.options()).start()
        for lake_format, error in zip(FORMATS, [(501, "NotImplemented"), (400, "InvalidArgument")], strict=True):
            relay.reject = lambda request, error=error: error if "\nif-none-match:" in request.head else None
            settings = ["--set", "table.datalake.enabled=true", "--set", f"table.datalake.format={lake_format}"]
            message = failure(server, "table", "create", "t", "--column", "id INT", *settings)
            assert "rejects conditional writes" in message
            assert "use an Iceberg REST catalog" in message
            assert error[1] in message
