"""Draws docs/performance.svg from rows of the performance page."""

import html
import math

import page

WIDTH, ROW, LEFT, RIGHT = 720, 22, 270, 60
TICKS = (0.1, 0.3, 1, 3, 10, 30, 100)
BETTER, WORSE, UNDECIDED = "#1a7f5a", "#c2410c", "#9ca3af"


def x_of(value):
    share = math.log(min(max(value, TICKS[0]), TICKS[-1]) / TICKS[0]) / math.log(TICKS[-1] / TICKS[0])
    return round(LEFT + share * (WIDTH - LEFT - RIGHT), 1)


def text(x, y, content, attributes=""):
    return f'<text x="{x}" y="{y}" {attributes}>{html.escape(content)}</text>'


def bar(y, label, row):
    value, low, high = page.parse_ratio(row)
    begin, end = sorted((x_of(1), x_of(value)))
    colour = UNDECIDED if low is not None and low <= 1 <= high else BETTER if value >= 1 else WORSE
    yield text(LEFT - 10, y, label, 'text-anchor="end"')
    yield f'<rect x="{begin}" y="{y - 12}" width="{end - begin:.1f}" height="15" fill="{colour}"/>'
    if low is not None:
        yield f'<path d="M{x_of(low)} {y - 8}v7m0 -3.5H{x_of(high)}m0 -3.5v7" stroke="#111" fill="none"/>'
        end = max(end, x_of(high))
    marks = "".join(mark for mark in (page.NOISY, page.COLD) if mark in row)
    yield text(end + 5, y, f"{value:.3g} × {marks}".strip())


def footnotes(rows):
    if any(page.parse_ratio(row).low is not None for row in rows):
        yield "Lines are 95 % confidence intervals. A grey bar's interval includes 1."
    if any(page.NOISY in row for row in rows):
        yield f"{page.NOISY} Strom against itself also differed by more than 10 %."
    if any(page.COLD in row for row in rows):
        yield f"{page.COLD} The peer's JVM was not yet warm."


def draw(sections):
    """`sections` maps each heading to {label: the cells of its row}."""
    y, bars, rows = 30, [], []
    for heading, labelled in sections.items():
        y += ROW + 6
        bars.append(text(12, y, heading, 'font-weight="bold"'))
        for label, row in labelled.items():
            y += ROW
            rows.append(row)
            bars += bar(y, label, row)
    height = y + 44
    for note in footnotes(rows):
        bars.append(text(12, height + 10, note))
        height += ROW
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="13">',
        f'<rect width="{WIDTH}" height="{height}" fill="#fff"/>',
        text(12, 24, "The peer's cost divided by Strom's, on a logarithmic scale. Above 1 favours Strom."),
    ]
    for tick in TICKS:
        lines.append(f'<path d="M{x_of(tick)} 44V{y + 12}" stroke="{"#333" if tick == 1 else "#ddd"}"/>')
        lines.append(text(x_of(tick), y + 30, f"{tick} ×", 'text-anchor="middle"'))
    return "\n".join([*lines, *bars, "</svg>", ""])
