"""The limits of tools/check on classes, layers and the manual."""

import collections
import os
import random

import pytest

from limits.classes import large_classes, method_lines
from limits.discards import unlisted_discards
from limits.layers import misplaced_includes
from limits.manual import excess_words

FORWARD_DECLARATION = "namespace strom::fs {\nclass F;\n}\n\n"
METHODS = [
    "int NAME::size() const { return size_; }",
    "NAME::~NAME() { stop(); }  // It waits.",
    "NAME::NAME(int a)\n    : a_(a), b_{a} {\n  start();\n}",
    "async::Task<Result<Other::Row>> NAME::read(Other::Key key,\n          int n) {\n  if (n) {\n    f();\n  }\n\n  g();\n}",
    "NAME::NAME(int a)\n    : a_{a},\n      b_(a) {}",
    "bool NAME::operator==(const NAME& other) const {\n  return true;\n}",
    "void NAME<T>::put(T value) {\n  auto f = [] {\n  };\n}",
]
MEMBERS = ["  int get() { return 1; }", "  void set(int a,\n           Options b = {}) {\n    if (a) {\n    }\n  }"]
OTHER = [
    "int free_function(NAME::Key key) {\n  return NAME::make(key);\n}",
    "const auto kDefault = NAME::make({\n    1,\n});",
    "// NAME::comment() {",
    "NAME::NAME() = default;",
    "struct Plain {\n  int a{0};\n  void declared(Options b = {});\n  enum Kind {\n    kA,\n  };\n};",
]


def test_methods_are_counted_in_every_form_and_across_files():
    draw = random.Random(int(os.environ.get("STROM_SEED", "1")))
    sources, expected = {}, collections.Counter()
    for number in range(100):
        namespace, name = draw.choice(["log", "sql::views"]), draw.choice(["A", "B", "A::State"])
        methods, members = draw.choices(METHODS, k=4), draw.choices(MEMBERS, k=2)
        parts = [*methods, *OTHER, "\n".join(["class NAME final : public Base {\n public:", *members, "  int a_{0};\n};"])]
        draw.shuffle(parts)
        text = "\n".join(parts).replace("::NAME", "::New").replace("~NAME", "~New").replace("NAME", name)
        sources[f"{number}.cc"] = f"{FORWARD_DECLARATION}namespace strom::{namespace} {{\n\n{text}\n\n}}  // namespace\n"
        expected[f"{namespace}::{name}"] += sum(len(method.splitlines()) for method in methods + members)
    assert method_lines(sources) == expected


def assert_complaint(complaints, expected):
    found = list(complaints)
    assert len(found) == bool(expected) and expected in "".join(found)


@pytest.mark.parametrize(
    ("size", "exception", "expected"),
    [(5, 0, ""), (6, 0, "at most 5"), (7, 7, ""), (8, 7, "at most 7"), (6, 7, "lower"), (5, 7, "remove"), (0, 7, "remove")],
)
def test_a_large_class_may_only_shrink(size, exception, expected):
    sources = {"a.cc": "namespace strom::m {\n" + "void A::f() {}\n" * size}
    assert_complaint(large_classes(sources, 5, {"m::A": exception} if exception else {}), expected)


@pytest.mark.parametrize(
    ("path", "header", "is_listed", "expected"),
    [
        ("m/high/a.cc", "m/low/b.h", False, ""),
        ("m/low/a.cc", "m/high/b.h", False, "a.cc:2: it may not include"),
        ("m/low/a.cc", "m/high/b.h", True, ""),
        ("m/low/a.cc", "m/b.h", True, "unused exception"),
        ("m/new/a.cc", "m/b.h", False, "not a layer"),
        ("flat/new/a.cc", "m/b.h", False, "not a layer"),
        ("strict/low/a.cc", "strict/b.h", False, "may not include"),
        ("strict/a.cc", "strict/high/b.h", False, "may not include"),
    ],
)
def test_a_layer_includes_only_earlier_ones(path, header, is_listed, expected):
    sources, exceptions = {f"src/{path}": f'\n#include "{header}"\n'}, [f"src/{path} includes {header}"] * is_listed
    assert_complaint(misplaced_includes("m/: low high\nstrict/: low . high", sources, exceptions), expected)


@pytest.mark.parametrize(
    ("words", "total", "expected"),
    [(900, 1000, ""), (901, 1001, "901 words"), (900, 999, "1000 words")],
)
def test_each_page_and_the_manual_have_a_budget(words, total, expected):
    pages = {"docs/guides/a.md": "word\n" * words, "docs/install.md": "word " * 100, "docs/reference/b.md": "word " * 9999}
    assert_complaint(excess_words(pages, per_page=900, total=total), expected)


@pytest.mark.parametrize("call", ["log_->truncate_to(0)", "disk().remove_all(path)", "disk_.remove(path)", "fs::release(permit)"])
def test_a_call_that_deletes_must_be_listed(call):
    record = "| `kv/a.cc` (1) | Temporary files |"
    assert not list(unlisted_discards({"src/kv/a.cc": f"{call};  // {call}", "src/kv/b.cc": "changes.remove(key);"}, record))
    for sources in ({"src/kv/a.cc": f"{call}; {call};"}, {"src/kv/a.cc": call, "src/replica/b.cc": call}, {}):
        assert len(list(unlisted_discards(sources, record))) == 1
