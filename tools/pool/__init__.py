"""The test pool behind ./dev test. docs/internals/testing.md describes its use, and decision 82 its design."""
