"""Limits the words of the pages that users read from start to end, as `wc -w` counts them."""

import re
from collections.abc import Iterator, Mapping

BUDGETED = re.compile(r"docs/(install|getting-started|concepts|(guides|operations)/.*)\.md")


def excess_words(pages: Mapping[str, str], per_page: int, total: int) -> Iterator[str]:
    counts = {path: len(text.split()) for path, text in pages.items() if BUDGETED.fullmatch(path)}
    for path, count in counts.items():
        if count > per_page:
            yield f"{path}:1: {count} words, expected at most {per_page}; move its rare cases to docs/reference"
    if (words := sum(counts.values())) > total:
        yield f"docs: start, guides and operations have {words} words, expected at most {total}; shorten them"
