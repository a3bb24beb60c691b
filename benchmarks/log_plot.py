"""Curves as SVG, with both axes logarithmic."""

import math
import pathlib


def write_log_plot(path: pathlib.Path, title: str, x_label: str, series: list[tuple[str, str, list[tuple[float, float]]]],
                   unit: str = "M") -> None:
    """Each of `series` has a name, a colour and points, whose second values are in `unit`."""
    width, height, left, bottom = 760, 440, 70, 60
    points = [point for _, _, line in series for point in line]
    x_low = min(2, math.floor(min(math.log10(x) for x, _ in points)))
    x_high = max(3, math.ceil(max(math.log10(x) for x, _ in points)))
    y_low = math.floor(min(math.log10(max(y, 1e-3)) for _, y in points))
    y_high = max(y_low + 1, math.ceil(max(math.log10(max(y, 1e-3)) for _, y in points)))

    def at_x(value: float) -> float:
        return left + (math.log10(value) - x_low) / (x_high - x_low) * (width - left - 160)

    def at_y(value: float) -> float:
        return height - bottom - (math.log10(max(value, 1e-3)) - y_low) / (y_high - y_low) * (height - bottom - 40)

    out = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" font-family="sans-serif" '
           'font-size="13">', '<rect width="100%" height="100%" fill="white"/>',
           f'<text x="{left}" y="24" font-size="15">{title}</text>']
    for power in range(x_low, x_high + 1):
        x = at_x(10 ** power)
        out.append(f'<line x1="{x}" y1="40" x2="{x}" y2="{height - bottom}" stroke="#ddd"/>'
                   f'<text x="{x}" y="{height - bottom + 20}" text-anchor="middle">{10 ** power:,}</text>')
    for power in range(y_low, y_high + 1):
        y = at_y(10.0 ** power)
        out.append(f'<line x1="{left}" y1="{y}" x2="{width - 160}" y2="{y}" stroke="#ddd"/>'
                   f'<text x="{left - 8}" y="{y + 4}" text-anchor="end">{10.0 ** power:g} {unit}</text>')
    out.append(f'<text x="{(left + width - 160) / 2}" y="{height - 14}" text-anchor="middle">{x_label}</text>')
    for index, (name, colour, line) in enumerate(series):
        path_points = " ".join(f"{at_x(x):.1f},{at_y(y):.1f}" for x, y in line)
        out.append(f'<polyline points="{path_points}" fill="none" stroke="{colour}" stroke-width="2"/>')
        out += [f'<circle cx="{at_x(x):.1f}" cy="{at_y(y):.1f}" r="3.5" fill="{colour}"/>' for x, y in line]
        out.append(f'<text x="{width - 150}" y="{60 + 20 * index}" fill="{colour}">{name}</text>')
    path.write_text("\n".join(out + ["</svg>\n"]))
