"""Verifies Strom's signatures with the libraries of requirements.txt, which have an environment of their own."""

import functools
import pathlib
import subprocess
import sys
import urllib.parse

HERE = pathlib.Path(__file__).resolve().parent


@functools.cache
def install():
    """Makes the libraries importable."""
    command = [HERE.parents[2] / "tools/python_env", HERE / "requirements.txt"]
    prefix = subprocess.check_output(command, text=True).strip()
    sys.path.append("{}/lib/python{}.{}/site-packages".format(prefix, *sys.version_info))


def aws_signature(request, signed_headers, secret, region):
    """Returns botocore's Signature Version 4 of a request to S3."""
    install()
    from botocore.auth import S3SigV4Auth
    from botocore.awsrequest import AWSRequest
    from botocore.credentials import Credentials

    url = f"http://{request.headers['host']}{urllib.parse.quote(request.path)}"
    headers = {name: request.headers.get(name, "") for name in signed_headers}
    canonical = AWSRequest(request.method, url, headers, params=request.query)
    canonical.context["timestamp"] = request.headers["x-amz-date"]
    signer = S3SigV4Auth(Credentials("", secret), "s3", region)
    return signer.signature(signer.string_to_sign(canonical, signer.canonical_request(canonical)), canonical)


def alibaba_signature(method, parameters, secret):
    """Returns the signature that Alibaba's SDK gives to a request in the RPC style."""
    install()
    from aliyunsdkcore.auth.algorithm import sha_hmac1
    from aliyunsdkcore.auth.composer import rpc_signature_composer

    text = getattr(rpc_signature_composer, "__compose_string_to_sign")(method, parameters)
    return sha_hmac1.get_sign_string(text, f"{secret}&")


def jwt_claims(token, public_key, audience):
    """Returns the claims of a JSON Web Token that is signed with RS256 and has not expired, or else None."""
    install()
    import jwt

    try:
        return jwt.decode(token, public_key, ["RS256"], {"require": ["iss", "iat", "exp"]}, audience=audience, leeway=5)
    except jwt.InvalidTokenError:
        return None
