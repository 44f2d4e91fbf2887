"""STROM_TEST_SLICE=I/N makes a test runner run the I-th of N disjoint parts of its cases."""

import os


def own_slice(cases, name_of):
    """Returns this process's cases, in their order. The choice depends only on the names."""
    number, count = map(int, os.environ.get("STROM_TEST_SLICE", "1/1").split("/"))
    names = set(sorted(map(name_of, cases))[number - 1 :: count])
    return [case for case in cases if name_of(case) in names]
