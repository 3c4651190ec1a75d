"""Draws line charts over a common time axis as SVG."""
import html
import math
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

LEFT, TOP, WIDTH, HEIGHT, GAP = 70, 60, 660, 130, 60
COLORS = ("#0072b2", "#009e73", "#d55e00", "#cc79a7", "#555555")  # distinct also with color blindness


class Chart(NamedTuple):
    title: str
    lines: Mapping[str, Sequence[tuple[float, float]]]  # seconds and values, by label; none is empty
    logarithmic: bool = False  # then all values must be positive


def linear_ticks(largest: float) -> list[float]:
    """Round numbers from 0 to at least `largest`."""
    largest = largest or 1
    unit = 10 ** math.floor(math.log10(largest / 5))
    step = next(unit * factor for factor in (1, 2, 5, 10) if 5 * unit * factor >= largest)
    return [step * count for count in range(math.ceil(largest / step) + 1)]


def text(x: float, y: float, content: str, anchor: str = "start", color: str = "#222") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{color}">{html.escape(content)}</text>'


def draw(chart: Chart, top: int, times: Sequence[float]) -> Iterator[str]:
    def scaled(value: float) -> float:
        return math.log10(value) if chart.logarithmic else value

    def x(seconds: float) -> float:
        return LEFT + WIDTH * seconds / times[-1]

    def y(value: float) -> float:
        return top + HEIGHT * (scaled(ticks[-1]) - scaled(value)) / (scaled(ticks[-1]) - scaled(ticks[0]))

    values = [scaled(value) for line in chart.lines.values() for _, value in line]
    if chart.logarithmic:
        ticks = [10.0 ** power for power in range(math.floor(min(values)), math.floor(max(values)) + 2)]
    else:
        ticks = linear_ticks(max(values))
    yield text(LEFT, top - 10, chart.title)
    for tick in ticks:
        yield f'<path d="M{LEFT} {y(tick):.0f}h{WIDTH}" stroke="#ddd"/>'
        yield text(LEFT - 8, y(tick) + 4, f"{tick:,g}", "end")
    for tick in times:
        yield text(x(tick), top + HEIGHT + 18, f"{tick:,g} s", "middle")
    for line, color in zip(chart.lines.values(), COLORS):
        points = " ".join(f"{x(seconds):.1f},{y(value):.1f}" for seconds, value in line)
        yield f'<polyline points="{points}" fill="none" stroke="{color}" stroke-width="1.5"/>'


def svg(charts: Sequence[Chart]) -> str:
    """The first chart has at most as many labels as there are COLORS. The others may lack its last ones."""
    times = linear_ticks(max(line[-1][0] for chart in charts for line in chart.lines.values()))
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{LEFT + WIDTH + 40}" '
             f'height="{TOP + len(charts) * (HEIGHT + GAP) - GAP // 2}" font-family="sans-serif" font-size="13">',
             '<rect width="100%" height="100%" fill="white"/>']
    left = LEFT // 2
    for label, color in zip(charts[0].lines, COLORS):
        parts.append(text(left, 22, f"— {label}", color=color))
        left += 7 * len(label) + 36
    for index, chart in enumerate(charts):
        parts.extend(draw(chart, TOP + index * (HEIGHT + GAP), times))
    return "\n".join([*parts, "</svg>\n"])
