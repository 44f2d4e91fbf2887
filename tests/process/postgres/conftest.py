"""Fixtures for the tests of the PostgreSQL port."""

from twin_shops import shops  # noqa: F401 (registers the fixture)
