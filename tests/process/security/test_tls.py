"""TLS listeners and TLS clients: certificates that are rejected, startup errors, rotation, and a cluster."""

import contextlib
import json
import re
import resource
import socket
import ssl
import threading
import time

import pytest

import cli
import wire
from certificates import Authority, Identity, TlsClient, start_secured
from harness import poll
from http_api import http_port
from server import Server
from status_api import metric

METRICS = {"strom.http.listen": "localhost:0", "strom.http.tls": "false"}


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"))


@pytest.fixture(scope="module")
def other_ca(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"), "other")


@pytest.fixture(scope="module")
def tls_server(tmp_path_factory, ca):
    options = {**ca.server_options(), **METRICS, "security.ssl.handshake.timeout": "2s"}
    with Server(tmp_path_factory.mktemp("server")).with_options(options) as server:
        yield start_secured(server)
        server.stop()


def databases(port, context):
    with TlsClient(port, context) as client:
        return client.databases()


@contextlib.contextmanager
def mock_server(identity):
    """Presents a certificate with which Strom would not start. Yields an object with a port."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity.certificate, identity.key)

    def serve(listener):
        with contextlib.suppress(OSError), context.wrap_socket(listener.accept()[0], server_side=True):
            pass

    with socket.create_server(("localhost", 0)) as listener:
        listener.settimeout(20)
        thread = threading.Thread(target=serve, args=(listener,))
        thread.port = listener.getsockname()[1]
        thread.start()
        yield thread
        thread.join()


def test_rows_of_any_size_pass_through_tls(tls_server, ca):
    trust = ["--tls-ca", ca.path]
    cli.strom(tls_server, "table", "create", "sizes", "--column", "a INT", "--column", "b STRING", "--buckets", "4", *trust)
    rows = [{"a": size, "b": "".join(map(str, range(size)))} for size in (0, 1, 4000, 300_000)]
    cli.strom(tls_server, "append", "sizes", "--format", "json", *trust, stdin="".join(json.dumps(row) + "\n" for row in rows))
    assert sorted(cli.scan(tls_server, "sizes", *trust), key=lambda row: row["a"]) == rows


def test_a_connection_moves_to_the_shard_of_its_bucket(tls_server, ca):
    context, before = ca.client_context(), metric(http_port(tls_server.text), "network_connectionMoves")
    with TlsClient(tls_server.port, context) as first, TlsClient(tls_server.port, context) as second:
        table = first.new_table("fluss.moves")
        batch = wire.indexed_batch([(1, "x")])
        offsets = [client.produce(table, batch) for _ in range(300) for client in (first, second)]
    assert offsets == list(range(600))
    assert metric(http_port(tls_server.text), "network_connectionMoves") > before


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_versions_below_tls_1_2_are_refused(tls_server, ca):
    context = ca.client_context()
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    assert "fluss" in databases(tls_server.port, context)
    context.set_ciphers("ALL:@SECLEVEL=0")
    context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_1
    with pytest.raises(ssl.SSLError, match="TLSV1_ALERT_PROTOCOL_VERSION"):
        databases(tls_server.port, context)


def test_protocols_and_cipher_suites_can_be_restricted(make_server, ca):
    suites = {"security.ssl.cipher.suites": "TLS_CHACHA20_POLY1305_SHA256"}
    server = start_secured(make_server({**ca.server_options(), **suites}))
    context = ca.client_context()
    with TlsClient(server.port, context) as client:
        assert client.socket.cipher()[0] == "TLS_CHACHA20_POLY1305_SHA256"
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    with pytest.raises(ssl.SSLError):
        databases(server.port, context)


def test_a_plaintext_client_on_a_tls_port_is_told_why(tls_server):
    with tls_server.client() as client, pytest.raises(wire.ServerError, match=r"error 46: this listener requires TLS.*proxy"):
        client.databases()
    assert "pass --tls or --tls-ca" in cli.failure(tls_server, "table", "list")


def test_a_tls_client_on_a_plaintext_port_is_told_why(server, ca):
    assert "the server responded in plaintext; disable TLS" in cli.failure(server, "table", "list", "--tls-ca", ca.path)
    poll(lambda: "the client started a TLS handshake, but this listener is not in" in server.text(), "no log line")


def test_a_stalled_handshake_is_closed_and_a_silent_probe_is_no_failure(tls_server):
    before = metric(http_port(tls_server.text), "tls_handshakeFailures")
    address = ("localhost", tls_server.port)
    with socket.create_connection(address, 20) as silent, socket.create_connection(address, 20) as stalled:
        stalled.sendall(b"\x16\x03\x01\x01\x00")
        assert silent.recv(1) == stalled.recv(1) == b""
    poll(lambda: metric(http_port(tls_server.text), "tls_handshakeFailures") > before, "the failure was not counted")
    assert metric(http_port(tls_server.text), "tls_handshakeFailures") == before + 1


@pytest.mark.full
def test_silent_connections_do_not_keep_clients_out(make_server, ca):
    server = make_server({**ca.server_options(), "security.ssl.handshake.timeout": "10min"})
    server.limits = {resource.RLIMIT_NOFILE: 400}
    start_secured(server)
    with contextlib.ExitStack() as stack:
        for _ in range(600):
            stack.enter_context(socket.create_connection(("localhost", server.port), 20))
        assert "fluss" in databases(server.port, ca.client_context())
        server.stop()


def test_the_client_rejects_bad_server_certificates(ca, other_ca):
    for identity, message in [
        (ca.issue("server", expired=True), "certificate or its CA has expired"),
        (other_ca.issue("server"), "certificate is not trusted (unable to get local issuer certificate); set --tls-ca"),
        (ca.issue("localhost", hosts=["a.example.test"]), "not valid for host localhost; its subject alternative names are [a."),
        (ca.issue("localhost", hosts=[]), "not valid for host localhost"),
    ]:
        with mock_server(identity) as mock:
            assert message in cli.failure(mock, "table", "list", "--tls-ca", ca.path)


def test_without_a_ca_file_the_system_trust_store_applies(tls_server, ca, monkeypatch):
    assert "is not trusted" in cli.failure(tls_server, "database", "list", "--tls")
    monkeypatch.setenv("SSL_CERT_FILE", str(ca.path))
    assert "fluss" in cli.strom(tls_server, "database", "list", "--tls")


def test_the_server_rejects_bad_client_certificates(make_server, ca, other_ca):
    server = start_secured(make_server({**ca.server_options(), "security.ssl.client-auth.listeners": "FLUSS"}))
    command = ["database", "list", "--tls-ca", ca.path]
    assert "fluss" in cli.strom(server, *command, *ca.issue("alice", hosts=[]).flags())
    assert "fluss" in cli.strom(server, *command, *ca.issue("", hosts=["alice.example.test"]).flags())
    assert "the server requires a client certificate" in cli.failure(server, *command)
    assert "the server rejected the client certificate" in cli.failure(server, *command, *other_ca.issue("alice").flags())
    expired = ca.issue("alice", expired=True)
    assert "that expired at 2020-01-02T00:00:00Z" in cli.failure(server, *command, *expired.flags())
    with pytest.raises(ssl.SSLError, match="CERTIFICATE_EXPIRED"):
        databases(server.port, ca.client_context(expired))
    with pytest.raises(OSError):  # a reset, or the end of the stream
        databases(server.port, ca.client_context(ca.issue("", hosts=[])))


def test_an_intermediate_ca_and_an_encrypted_key_in_one_file(make_server, ca, tmp_path):
    intermediate = Authority(tmp_path, "intermediate", parent=ca)
    identity, both = intermediate.issue("server"), tmp_path / "both.pem"
    ca.openssl("pkey", "-in", identity.key, "-aes128", "-passout", "pass:open-sesame", "-out", both)
    both.write_text(both.read_text() + identity.certificate.read_text())
    server = make_server({"security.ssl.enabled.listeners": "FLUSS", "security.ssl.certificate.path": both})
    assert "has an encrypted key, and security.ssl.key.password is not set" in server.refusal()
    refusal = server.with_options({"security.ssl.key.password": "not-this-one"}).refusal()
    assert "security.ssl.key.password is wrong" in refusal
    assert "not-this-one" not in refusal
    start_secured(server.with_options({"security.ssl.key.password": "open-sesame"}))
    for trusted in (ca, intermediate):
        assert "open-sesame" not in cli.strom(server, "cluster", "config", "--tls-ca", trusted.path)


def test_startup_errors_name_the_option(make_server, ca, tmp_path):
    good, expired = ca.issue("server"), ca.issue("server", expired=True)
    (tmp_path / "jks").write_bytes(b"\xfe\xed\xfe\xed\0\0\0\2")
    (tmp_path / "cut").write_text(good.certificate.read_text() + ca.path.read_text()[:200])
    ca.openssl("pkcs12", "-export", "-in", good.certificate, "-inkey", good.key, "-passout", "pass:x", "-out", tmp_path / "p12")
    for key, value, message in [
        ("certificate.path", "", "is not set"),
        ("certificate.path", tmp_path / "missing", "cannot be read: No such file"),
        ("certificate.path", tmp_path, "is not a regular file"),
        ("certificate.path", tmp_path / "jks", "is a Java keystore (JKS), which is not supported"),
        ("certificate.path", tmp_path / "p12", "is a DER or PKCS #12 file"),
        ("certificate.path", tmp_path / "cut", "is truncated or corrupt at certificate 2"),
        ("certificate.path", good.key, "has no certificate"),
        ("certificate.path", expired.certificate, "expired at 2020-01-02"),
        ("key.path", "", "has no private key"),
        ("key.path", good.certificate, "has no valid private key"),
        ("key.path", expired.key, "does not belong to the first certificate"),
        ("ca.path", good.key, "has no certificate"),
        ("enabled.listeners", "CLIENT", "names CLIENT, which is not in bind.listeners"),
        ("enabled.listener", "FLUSS", "unknown option"),
        ("enabled.protocols", "TLSv1.1", "valid values: TLSv1.2, TLSv1.3"),
        ("cipher.suites", "TLS_RSA_WITH_RC4_128_MD5", "valid values: TLS_AES_128_GCM_SHA256"),
        ("keystore.path", tmp_path / "jks", "Strom reads PEM files, not JKS"),
    ]:
        last_line = make_server({**ca.server_options(good), f"security.ssl.{key}": value}).refusal().splitlines()[-1]
        assert f"security.ssl.{key}" in last_line
        assert message in last_line
    client_auth = {"security.ssl.client-auth.listeners": "FLUSS"}
    assert "add it to security.ssl.enabled.listeners" in make_server(client_auth).refusal()
    without_ca = {**ca.server_options(good), **client_auth, "security.ssl.ca.path": ""}
    assert "set security.ssl.ca.path" in make_server(without_ca).refusal()


def install(identity, live):
    """Not atomically, as a careless script would do it."""
    live.certificate.write_text(identity.certificate.read_text())
    live.key.write_text(identity.key.read_text())


def test_certificates_rotate_under_load(make_server, ca, tmp_path):
    live, context = Identity(tmp_path / "live.pem", tmp_path / "live.key"), ca.client_context()
    install(ca.issue("first"), live)
    server = start_secured(make_server({**ca.server_options(live), **METRICS, "security.ssl.reload.interval": "10ms"}))

    def presented():
        with TlsClient(server.port, context) as client:
            return client.socket.getpeercert()["subject"][0][0][1]

    lasting = TlsClient(server.port, context)
    table, batch = lasting.new_table("fluss.load"), wire.indexed_batch([(1, "x" * 2000)])
    done, offsets, errors = threading.Event(), [], []

    def load():
        try:
            while not done.is_set():
                with TlsClient(server.port, context) as fresh:
                    offsets.extend(client.produce(table, batch) for client in (lasting, fresh))
        except (OSError, wire.ServerError) as error:
            errors.append(error)

    thread = threading.Thread(target=load)
    thread.start()
    try:
        for name, days in [("second", 30), ("third", 200)]:
            install(ca.issue(name, days=days), live)
            poll(lambda name=name: presented() == name, "the new certificate is not in use")
        install(ca.issue("expired", expired=True), live)
        poll(lambda: re.search("reload failed, keeping the previous one.*expired at", server.text()), "no warning")
        live.certificate.unlink()
        poll(lambda: "cannot be read" in server.text(), "no warning")
        assert presented() == "third"
        expiry = metric(http_port(server.text), "tls_certificateExpiryTime", certificate="server")
        assert round((expiry - time.time()) / 86400) == 200
        assert metric(http_port(server.text), "tls_reloadFailures") > 0
        install(ca.issue("last", days=2), live)
        poll(lambda: presented() == "last" and "certificate expires soon" in server.text(), "no reload after a failure")
    finally:
        done.set()
        thread.join()
    assert not errors
    assert offsets == list(range(len(offsets)))
    with lasting:
        assert len(lasting.read(table)) == len(offsets) > 0
    server.stop()


def test_a_changed_ca_file_applies_to_new_connections(make_server, ca, other_ca, tmp_path):
    trusted = tmp_path / "trusted.pem"
    trusted.write_text(ca.path.read_text())
    options = {"security.ssl.client-auth.listeners": "FLUSS", "security.ssl.reload.interval": "10ms"}
    server = start_secured(make_server({**ca.server_options(), **options, "security.ssl.ca.path": trusted}))
    old, new = ca.client_context(ca.issue("old")), ca.client_context(other_ca.issue("new"))
    assert "fluss" in databases(server.port, old)
    trusted.write_text(other_ca.path.read_text())
    poll(lambda: "certificate reloaded certificate=server" in server.text(), "no reload")
    assert "fluss" in databases(server.port, new)
    with pytest.raises(ssl.SSLError, match="UNKNOWN_CA"):
        databases(server.port, old)
