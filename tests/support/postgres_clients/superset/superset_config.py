"""Superset's settings for the tests. Its pages may load nothing from other hosts, which also stops its telemetry pixel."""

SECRET_KEY = "only-for-tests-on-the-loopback-interface"
TALISMAN_CONFIG = {
    "content_security_policy": {"default-src": ["'self'", "'unsafe-inline'", "'unsafe-eval'", "blob:", "data:"]},
    "force_https": False,
    "session_cookie_secure": False,
}
