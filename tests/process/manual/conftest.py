"""Fixtures of the manual's tests."""

from manual_site import reader, standalone  # noqa: F401 (registers the fixtures)
