"""Fixtures of the lake tests."""

from lake_site import other_engines  # noqa: F401 (registers the fixture)
