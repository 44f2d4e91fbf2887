"""The rules of tools/check that limit the growth of code and pages. tools/limits.toml has their figures."""
