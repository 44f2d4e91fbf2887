"""Limits the lines of each C++ class's methods, in however many files they are. It relies on clang-format's layout."""

import collections
import re
from collections.abc import Iterator, Mapping

NAMESPACE = re.compile(r"^namespace strom::([\w:]+) \{", re.M)
# A definition starts in the first column. It has the indented lines that follow, and its closing brace.
DEFINITION = re.compile(r"^(?!namespace\b)[\w\[].*(?:\n(?: .*|#.*(?=\n[ }])|\}(?!  // namespace).*|(?=\n )))*", re.M)
MEMBER = re.compile(r"^  [\w\[~].*(?:\n(?:   .*|  \}.*|(?=\n   )))*", re.M)
BODY_END = re.compile(r"\}(?: *//.*)?$")
CLASS = re.compile(r"(?:class|struct) (?:\[\[\w+\]\] )?([\w:]+)")
METHOD = re.compile(r"((?:\b[A-Z]\w*(?:<[\w, .]*>)?::)+)(?:~?\w+|operator[^(]*)\(")


def methods_of(source: str) -> Iterator[tuple[str, str]]:
    """Yields the class and the text of each method that the source defines, inside or outside its class."""
    for text in DEFINITION.findall(source):
        if found := CLASS.match(text):
            yield from ((found[1], member) for member in MEMBER.findall(text) if BODY_END.search(member))
        elif (found := METHOD.search(text.partition("{")[0])) and BODY_END.search(text):
            yield re.sub(r"<.*?>", "", found[1]).removesuffix("::"), text


def method_lines(sources: Mapping[str, str]) -> collections.Counter[str]:
    sizes: collections.Counter[str] = collections.Counter()
    for source in sources.values():
        parts = ["strom", *NAMESPACE.split(source)]
        for namespace, code in zip(parts[::2], parts[1::2], strict=True):
            for name, text in methods_of(code):
                sizes[f"{namespace}::{name}"] += text.count("\n") + 1
    return sizes


def large_classes(sources: Mapping[str, str], limit: int, exceptions: Mapping[str, int]) -> Iterator[str]:
    """An exception states its class's exact size, so a class that has shrunk cannot grow back."""
    sizes = method_lines(sources)
    for name in sorted({*sizes, *exceptions}):
        size, allowed = sizes[name], exceptions.get(name, limit)
        if size > allowed:
            yield f"{name}: {size} lines of methods, expected at most {allowed}; move a job and its state into another class"
        elif name in exceptions and size < allowed:
            yield f"tools/limits.toml: {name} has shrunk to {size} lines; {'lower' if size > limit else 'remove'} its exception"
