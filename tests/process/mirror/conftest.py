"""The fixtures of mirrors: a source and a target, each a standalone server with a Kafka listener."""

from mirror_fixtures import make_site, new_site, old_site  # noqa: F401 (registers the fixtures)
