"""Mocks of the clouds' identity services. Each checks its requests as the service's manual describes, and records them.

`lifetime_s` is what a response says. The tokens are good for an hour in any case, so that a slow machine fails no test.
"""

import base64
import datetime
import json
import pathlib
import secrets
import subprocess
import time

import signatures
from loopback_service import Reply, Service
from simulated_store import ACCESS_KEY, SECRET_KEY, TemporaryKey

HOUR_S = 3600


def json_reply(status, **members):
    return Reply(status, json.dumps(members), {"Content-Type": "application/json"})


def oauth_error(status, code, description):
    return json_reply(status, error=code, error_description=description)


def form_of(request):
    if request.method != "POST" or request.headers.get_content_type() != "application/x-www-form-urlencoded":
        raise oauth_error(400, "invalid_request", "Expected a POST with a form.")
    return request.form()


class EntraId(Service):
    """The token endpoints of versions 1 and 2. Azurite accepts the tokens. `issued` maps each token to its client ID."""

    tenant = "7f0c2f5e-0000-4000-8000-5a1b2c3d4e5f"
    federated_token = "federated.s3cr3t.assertion"

    def __init__(self):
        super().__init__()
        self.lifetime_s, self.issued = HOUR_S, {}

    @staticmethod
    def secret_of(client):
        """It has characters that a form must escape."""
        return f"{client}~s3cr3t+/=&%"

    def token_url(self, version=1):
        return f"{self.endpoint}/{self.tenant}/oauth2/{'v2.0/' * (version == 2)}token"

    def respond(self, request):
        form, is_v2 = form_of(request), self.endpoint + request.path == self.token_url(2)
        if not is_v2 and self.endpoint + request.path != self.token_url(1):
            return oauth_error(400, "invalid_request", "AADSTS90002: Tenant not found.")
        if form.get("grant_type") != "client_credentials":
            return oauth_error(400, "unsupported_grant_type", "AADSTS70003: Unsupported grant type.")
        audience = form.get("scope", "") if is_v2 else form.get("resource", "").removesuffix("/") + "/.default"
        if audience != "https://storage.azure.com/.default":
            return oauth_error(400, "invalid_scope", "AADSTS70011: The scope or resource is not valid.")
        if (client := form.get("client_id")) not in ("server", "reader"):
            return oauth_error(400, "unauthorized_client", "AADSTS700016: Application not found.")
        assertion = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer", self.federated_token
        is_federated = (form.get("client_assertion_type"), form.get("client_assertion")) == assertion
        if is_federated == (form.get("client_secret") == self.secret_of(client)):
            return oauth_error(401, "invalid_client", "AADSTS7000215: Invalid client secret or assertion.")
        token = self._issue(client)
        if is_v2:
            return json_reply(200, token_type="Bearer", expires_in=self.lifetime_s, access_token=token)
        times = {"expires_in": str(self.lifetime_s), "expires_on": str(int(time.time()) + self.lifetime_s)}
        return json_reply(200, token_type="Bearer", **times, resource=form["resource"], access_token=token)

    def _issue(self, client):
        now = int(time.time())
        claims = {"aud": "https://storage.azure.com", "iss": f"https://sts.windows.net/{self.tenant}/", "appid": client}
        claims |= {"iat": now, "nbf": now - 300, "exp": now + HOUR_S}
        parts = [json.dumps({"typ": "JWT", "alg": "RS256"}).encode(), json.dumps(claims).encode(), secrets.token_bytes(256)]
        token = ".".join(base64.urlsafe_b64encode(part).decode().rstrip("=") for part in parts)
        self.issued[token] = client
        return token


class GoogleIdentity(Service):
    """The OAuth 2.0 token endpoint for one service account, and a metadata server. `issued` maps each token to its source."""

    account = "strom@test.iam.gserviceaccount.com"
    METADATA_PATH = "/computeMetadata/v1/instance/service-accounts/default/token"
    SCOPES = frozenset(
        f"https://www.googleapis.com/auth/{name}"
        for name in ("cloud-platform", "devstorage.read_write", "devstorage.full_control")
    )

    def __init__(self, directory):
        super().__init__()
        self.directory, self.token_url, self.lifetime_s, self.issued = (
            pathlib.Path(directory),
            f"{self.endpoint}/token",
            HOUR_S,
            {},
        )
        self.private_key, self.audiences = self.new_key(), [self.token_url]
        self.public_key = subprocess.check_output(["openssl", "pkey", "-pubout"], input=self.private_key, text=True)
        signatures.install()

    @staticmethod
    def new_key():
        command = ["openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    def key_file(self, **changes):
        """Writes the service account's key, as Google's console does, and returns the path."""
        key = {"type": "service_account", "project_id": "test", "private_key_id": "0123abcd", "private_key": self.private_key}
        key |= {"client_email": self.account, "client_id": "1", "token_uri": self.token_url}
        path = self.directory / f"key-{secrets.token_hex(4)}.json"
        path.write_text(json.dumps(key | changes, indent=2))
        return str(path)

    def respond(self, request):
        if request.path == self.METADATA_PATH:
            is_allowed = request.method == "GET" and request.headers["metadata-flavor"] == "Google"
            return self._issue("instance") if is_allowed else Reply(403, "Missing Metadata-Flavor:Google header.")
        if request.path != "/token":
            return Reply(404)
        form = form_of(request)
        if form.get("grant_type") != "urn:ietf:params:oauth:grant-type:jwt-bearer":
            return oauth_error(400, "unsupported_grant_type", "Invalid grant_type.")
        claims = signatures.jwt_claims(form.get("assertion", ""), self.public_key, self.audiences)
        if not claims or claims["iss"] != self.account or claims["exp"] - claims["iat"] > HOUR_S:
            return oauth_error(400, "invalid_grant", "Invalid JWT Signature.")
        if not self.SCOPES & set(claims.get("scope", "").split()):
            return oauth_error(400, "invalid_scope", "Invalid OAuth scope.")
        return self._issue("key")

    def _issue(self, source):
        self.issued[token := f"ya29.s3cr3t-{secrets.token_urlsafe(32)}"] = source
        reply = json_reply(200, access_token=token, expires_in=self.lifetime_s, token_type="Bearer")
        reply.headers["Metadata-Flavor"] = "Google"
        return reply


class AlibabaSts(Service):
    """AssumeRole. The role may do anything, and the simulated OSS enforces the policy of each key that was issued."""

    role = "acs:ram::1:role/clients"
    REQUIRED = ("AccessKeyId", "RoleArn", "RoleSessionName", "Signature", "SignatureNonce", "Timestamp")
    FIXED = (("Action", "AssumeRole"), ("Version", "2015-04-01"), ("SignatureMethod", "HMAC-SHA1"), ("SignatureVersion", "1.0"))
    LONGEST_POLICY = 2048

    def __init__(self, store):
        super().__init__()
        self.store, self.nonces = store, set()

    def options(self):
        return {"fs.oss.sts.endpoint": self.endpoint, "fs.oss.roleArn": self.role}

    def respond(self, request):
        parameters = request.query | (form_of(request) if request.body else {})
        if code := self._objection(request.method, parameters):
            status = {"InvalidAccessKeyId.NotFound": 404, "EntityNotExist.Role": 404}.get(code, 400)
            return json_reply(status, RequestId="1", Code=code, Message=f"The mock reports {code}.")
        everything = {"Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}
        policy = json.loads(parameters["Policy"]) if "Policy" in parameters else everything
        access, key = (
            f"STS.{secrets.token_hex(8)}",
            TemporaryKey(secrets.token_hex(16), f"CAIS+/{secrets.token_hex(32)}=", policy),
        )
        self.store.temporary_keys[access] = key
        end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + int(parameters.get("DurationSeconds", HOUR_S))))
        fields = {"AccessKeyId": access, "AccessKeySecret": key.secret, "SecurityToken": key.token, "Expiration": end}
        if parameters.get("Format") == "JSON":
            return json_reply(200, RequestId="1", Credentials=fields)
        content = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
        return Reply(200, f"<AssumeRoleResponse><Credentials>{content}</Credentials></AssumeRoleResponse>")

    def _objection(self, method, parameters):
        """Returns an error code, or None."""
        if not all(map(parameters.get, self.REQUIRED)) or not set(self.FIXED) <= parameters.items():
            return "MissingParameter"
        if parameters["AccessKeyId"] != ACCESS_KEY:
            return "InvalidAccessKeyId.NotFound"
        signed = {name: value for name, value in parameters.items() if name != "Signature"}
        if parameters["Signature"] != signatures.alibaba_signature(method, signed, SECRET_KEY):
            return "SignatureDoesNotMatch"
        is_repeated = parameters["SignatureNonce"] in self.nonces
        self.nonces.add(parameters["SignatureNonce"])
        sent = datetime.datetime.strptime(parameters["Timestamp"], "%Y-%m-%dT%H:%M:%SZ").replace(tzinfo=datetime.UTC)
        policy = parameters.get("Policy", '{"Version": "1"}')
        faults = {
            "SignatureNonceUsed": is_repeated,
            "InvalidTimeStamp.Expired": abs(time.time() - sent.timestamp()) > 900,
            "EntityNotExist.Role": parameters["RoleArn"] != self.role,
            "InvalidParameter.DurationSeconds": not 900 <= int(parameters.get("DurationSeconds", HOUR_S)) <= HOUR_S,
            "InvalidParameter.PolicySize": len(policy) > self.LONGEST_POLICY,
            "InvalidParameter.PolicyGrammar": json.loads(policy).get("Version") != "1",
        }
        return next((code for code, applies in faults.items() if applies), None)
