"""The plot of `scripts/demo central`, as SVG: set-up times above, failed connections below, on one time axis."""

import collections
import dataclasses
import math

COLOURS = {"local": "#0072b2", "central": "#d55e00"}
WIDTH, HEIGHT, LEFT, RIGHT = 900, 560, 60, 880


@dataclasses.dataclass
class Connection:
    at_s: float
    setup_ms: float | None  # None: it failed


def text(x: float, y: float, words: str, anchor: str = "start", more: str = "") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" {more}>{words}</text>'


@dataclasses.dataclass
class Panel:
    top: float
    bottom: float
    seconds: float
    highest: float

    def x(self, at_s: float) -> float:
        return LEFT + (RIGHT - LEFT) * at_s / self.seconds

    def y(self, value: float) -> float:
        return self.bottom - (self.bottom - self.top) * min(value / self.highest, 1)

    def frame(self, title: str, outage: tuple[float, float]) -> list[str]:
        begin, end = map(self.x, outage)
        out = [text(LEFT, self.top - 10, title, more='font-weight="bold"'),
               f'<rect x="{begin:.1f}" y="{self.top}" width="{end - begin:.1f}" height="{self.bottom - self.top}" fill="#eee"/>',
               text((begin + end) / 2, self.top - 10, "the centre is down", "middle", 'fill="#555"')]
        for value in (self.highest * step / 4 for step in range(5)):
            out += [f'<path d="M{LEFT} {self.y(value):.1f}H{RIGHT}" stroke="#ccc"/>',
                    text(LEFT - 8, self.y(value) + 4, f"{value:g}", "end")]
        return out + [text(self.x(second), self.bottom + 18, f"{second} s", "middle")
                      for second in range(0, int(self.seconds) + 1, 2)]


def plot(ways: dict[str, list[Connection]], seconds: float, outage: tuple[float, float], caption: str) -> str:
    """`ways` has the connections by the value of `decide`."""
    times = sorted(each.setup_ms for its in ways.values() for each in its if each.setup_ms is not None) or [1.0]
    failures = {way: collections.Counter(int(each.at_s) for each in its if each.setup_ms is None) for way, its in ways.items()}
    most_failed = max((count for its in failures.values() for count in its.values()), default=1)
    above = Panel(80, 330, seconds, 20 * math.ceil(1.2 * times[len(times) * 98 // 100] / 20))
    below = Panel(400, 520, seconds, 4 * math.ceil(most_failed / 4))
    out = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" font-family="sans-serif" font-size="13">',
           '<rect width="100%" height="100%" fill="white"/>',
           text(LEFT, 24, "Local and central decisions", more='font-size="17" font-weight="bold"'),
           text(LEFT, 44, caption, more='fill="#555"'),
           *above.frame("Set-up time, ms", outage), *below.frame("Failed connections a second", outage)]
    bar = (below.x(1) - below.x(0)) / (len(ways) + 1)
    for place, (way, its) in enumerate(ways.items()):
        legend = text(RIGHT, 24 + 20 * place, f"decide: {way}, {failures[way].total()} of {len(its)} failed", "end",
                      'font-weight="bold"')
        out += [f'<g fill="{COLOURS[way]}">', legend]
        for each in its:
            if each.setup_ms is not None:  # one that is off the scale is a triangle at the top
                x, y = above.x(each.at_s), above.y(each.setup_ms)
                out.append(f'<circle cx="{x:.1f}" cy="{y:.1f}" r="2"/>' if each.setup_ms <= above.highest
                           else f'<path d="M{x:.1f} {y - 4:.1f}l4 7h-8z"/>')
        out += [f'<rect x="{below.x(second) + bar * (place + 0.5):.1f}" y="{below.y(count):.1f}" width="{bar:.1f}" '
                f'height="{below.bottom - below.y(count):.1f}"/>' for second, count in failures[way].items()]
        out.append("</g>")
    return "\n".join(out + ["</svg>\n"])
