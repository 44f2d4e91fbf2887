"""Certificates for tests, made with the openssl program, and servers that use them."""

import dataclasses
import ipaddress
import itertools
import pathlib
import ssl
import subprocess

import wire

CONFIG = """
[ca]
default_ca = test
[test]
database = index.txt
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = policy
copy_extensions = copy
[policy]
commonName = optional
organizationName = optional
[req]
distinguished_name = policy
"""
NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
CA_EXTENSIONS = ["-addext", "basicConstraints=critical,CA:TRUE", "-addext", "keyUsage=critical,keyCertSign"]


@dataclasses.dataclass(frozen=True)
class Identity:
    certificate: pathlib.Path
    key: pathlib.Path

    def flags(self):
        return ["--tls-cert", self.certificate, "--tls-key", self.key]


def alternative_name(host):
    try:
        return f"IP:{ipaddress.ip_address(host)}"
    except ValueError:
        return f"DNS:{host}"


class Authority:
    """A CA in its own directory below `directory`; with `parent`, an intermediate one. `path` is its certificate."""

    def __init__(self, directory, name="ca", parent=None, days=400):
        self.home = pathlib.Path(directory) / name
        self.home.mkdir()
        (self.home / "index.txt").touch()
        (self.home / "config").write_text(CONFIG)
        self.path, self.numbers, self.chain = self.home / "ca.pem", itertools.count(), ""
        request = ["req", "-config", "config", *NEW_KEY, *CA_EXTENSIONS, "-subj", f"/CN=test {name}", "-keyout", "ca.key"]
        if parent is None:
            self.openssl(*request, "-x509", "-days", days, "-addext", "subjectKeyIdentifier=hash", "-out", self.path)
        else:
            self.openssl(*request, "-out", "ca.csr")
            parent.sign(self.home / "ca.csr", self.path, ["-days", "300"])
            self.chain = self.path.read_text()

    def openssl(self, *arguments):
        done = subprocess.run(["openssl", *map(str, arguments)], cwd=self.home, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr

    def sign(self, request, certificate, validity):
        signer = ["-config", "config", "-cert", "ca.pem", "-keyfile", "ca.key"]
        self.openssl("ca", "-batch", "-notext", *signer, *validity, "-in", request, "-out", certificate)

    def issue(self, name, hosts=("localhost", "127.0.0.1", "::1"), days=90, expired=False):
        """A certificate for servers and clients with the common name `name`, followed by the intermediate CA."""
        stem = self.home / f"issued-{next(self.numbers)}"
        made = Identity(stem.with_suffix(".pem"), stem.with_suffix(".key"))
        extensions = ["-addext", "extendedKeyUsage=serverAuth,clientAuth"]
        if hosts:
            extensions += ["-addext", "subjectAltName=" + ",".join(map(alternative_name, hosts))]
        subject = f"/CN={name}" if name else "/O=test"
        self.openssl("req", "-config", "config", *NEW_KEY, *extensions, "-subj", subject, "-keyout", made.key, "-out", "csr")
        past = ["-startdate", "20200101000000Z", "-enddate", "20200102000000Z"]
        self.sign("csr", made.certificate, past if expired else ["-days", days])
        made.certificate.write_text(made.certificate.read_text() + self.chain)
        return made

    def server_options(self, identity=None, listeners="FLUSS"):
        identity = identity or self.issue("server")
        return {
            "security.ssl.enabled.listeners": listeners,
            "security.ssl.certificate.path": str(identity.certificate),
            "security.ssl.key.path": str(identity.key),
            "security.ssl.ca.path": str(self.path),
        }

    def client_context(self, identity=None):
        context = ssl.create_default_context(cafile=self.path)
        if identity is not None:
            context.load_cert_chain(identity.certificate, identity.key)
        return context


class TlsClient(wire.Client):
    def __init__(self, port, context, timeout=10):
        super().__init__(port, timeout)
        self.socket = context.wrap_socket(self.socket, server_hostname="localhost")


def start_secured(server):
    """Server.start() for a listener that does not answer anonymous plaintext requests."""
    server.launch()
    server.wait_for(lambda: "serves Fluss clients" in server.text(), "did not start")
    return server
