"""The fixtures of mirrored databases. Only this directory loads their drivers."""

from mirrored import mirror, shared_source, source_kind  # noqa: F401 (registers the fixtures)
