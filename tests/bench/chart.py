#!/usr/bin/env python3
"""Draws docs/performance.svg from the ratios in docs/performance.md."""

import html
import math

import page

# By peer: group and workload in the page, and the label in the chart.
HEADLINES = {
    "Apache Fluss": [
        (page.LOG, "Append, CPU time per GB", "Append, CPU time"),
        (page.LOG, "Scan, CPU time per GB", "Scan, CPU time"),
        (page.KEYED, "Update", "Update, CPU time"),
        (page.KEYED, "Batched lookup", "Lookup, CPU time"),
        (page.KEYED, "Prefix lookup", "Prefix lookup, CPU time"),
        (page.KEYED, "Full scan", "Primary-key scan, CPU time"),
        (page.SERVER, "Single-row appends", "Small appends, CPU time"),
        (page.SERVER, "Idle memory", "Idle memory"),
        (page.CLUSTER, "Failover time", "Failover time"),
        (page.REMOTE, "Upload, CPU time per GB", "Upload to S3, CPU time"),
    ],
    "Apache Kafka": [
        (page.KAFKA, "Append, CPU time per GB", "Append, CPU time"),
        (page.KAFKA, "Scan, CPU time per GB", "Scan, CPU time"),
        (page.KAFKA, "End-to-end latency", "End-to-end latency"),
        (page.KAFKA, "Memory after the workloads", "Memory under load"),
    ],
}
WIDTH, ROW, LEFT, RIGHT = 720, 22, 200, 60
TICKS = (0.1, 0.3, 1, 3, 10, 30, 100)
BETTER, WORSE, UNDECIDED = "#1a7f5a", "#c2410c", "#9ca3af"


def row_of(markdown, group, workload):
    return next(line for line in page.find_group(markdown, group)[1].splitlines() if line.startswith(f"| {workload}"))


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
        yield f"{page.COLD} The peer's JVM had not reached a steady speed."


def draw(markdown):
    y, bars, rows = 30, [], []
    for peer, figures in HEADLINES.items():
        y += ROW + 6
        bars.append(text(12, y, f"Against {peer}", 'font-weight="bold"'))
        for group, workload, label in figures:
            y += ROW
            rows.append(row_of(markdown, group, workload))
            bars += bar(y, label, rows[-1])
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


def write():
    page.PERFORMANCE.with_suffix(".svg").write_text(draw(page.PERFORMANCE.read_text()))


if __name__ == "__main__":
    write()
