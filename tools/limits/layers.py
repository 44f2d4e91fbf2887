"""Holds the includes between the directories of each module against their order in src/MODULES."""

import posixpath
import re
from collections.abc import Collection, Iterator, Mapping


def misplaced_includes(modules: str, sources: Mapping[str, str], exceptions: Collection[str]) -> Iterator[str]:
    """`sources` has the files of src/. An exception is written `FILE includes HEADER`, and must still occur."""
    orders = {module: names.split() for module, names in re.findall(r"^(\w+)/:(.*)", modules, re.M)}
    unused = set(exceptions)
    for path, source in sources.items():
        module, _, layer = posixpath.dirname(path).removeprefix("src/").partition("/")
        order = orders.get(module, [])
        if (layer or ".") not in order:
            if layer:
                yield f"{path}:1: {module}/{layer} is not a layer in src/MODULES"
            continue
        later = {posixpath.normpath(f"{module}/{name}") for name in order[order.index(layer or ".") + 1 :]}
        for found in re.finditer(r'^ *# *include ["<](.*)[">]', source, re.M):
            if posixpath.dirname(found[1]) in later:
                unused.discard(entry := f"{path} includes {found[1]}")
                if entry not in exceptions:
                    line = source.count("\n", 0, found.start()) + 1
                    yield f"{path}:{line}: it may not include {found[1]}, which is in a later layer of src/MODULES"
    yield from (f"tools/limits.toml: remove the unused exception '{entry}'" for entry in sorted(unused))
