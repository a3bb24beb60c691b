// Draws links between the boxes of the element that it stands in, wherever the browser has put them.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { bitRate, microseconds, percent } from "../format";
import { notableLoss } from "../health";
import { linkKey, type NetworkLink } from "./network";

interface Box {
  left: number;
  right: number;
  top: number;
  bottom: number;
  column: number;
}

type Point = [x: number, y: number];
type Curve = [Point, Point, Point, Point];

/** A Bézier curve. One that skips a column goes below it. */
function curveOf(one: Box, other: Box): Curve {
  const [a, b] = one.left <= other.left ? [one, other] : [other, one];
  const [ay, by] = [(a.top + a.bottom) / 2, (b.top + b.bottom) / 2];
  if (b.column - a.column <= 1) {
    const isBeside = a.column !== b.column;
    const x = isBeside ? (a.right + b.left) / 2 : b.right + 36;
    return [
      [a.right, ay],
      [x, ay],
      [x, by],
      [isBeside ? b.left : b.right, by],
    ];
  }
  const [ax, bx] = [(a.left + a.right) / 2, (b.left + b.right) / 2];
  const y = Math.max(a.bottom, b.bottom) + 30 + 26 * (b.column - a.column);
  return [
    [ax, a.bottom],
    [ax, y],
    [bx, y],
    [bx, b.bottom],
  ];
}

function pointOn([a, b, c, d]: Curve, t: number): Point {
  const along = (i: 0 | 1) =>
    (1 - t) ** 3 * a[i] + 3 * (1 - t) ** 2 * t * b[i] + 3 * (1 - t) * t ** 2 * c[i] + t ** 3 * d[i];
  return [along(0), along(1)];
}

/** A place for a label near the curve's middle that covers none of `taken`, to which it is added. */
function placeOn(curve: Curve, taken: Omit<Box, "column">[]): Point | undefined {
  for (const t of [0.5, 0.42, 0.58, 0.34, 0.66, 0.26, 0.74]) {
    const [x, y] = pointOn(curve, t);
    const room = { left: x - 36, right: x + 36, top: y - 16, bottom: y + 18 };
    if (
      taken.some(
        (box) => box.left < room.right && room.left < box.right && box.top < room.bottom && room.top < box.bottom,
      )
    )
      continue;
    taken.push(room);
    return [x, y];
  }
  return undefined;
}

function measure(canvas: Element): Record<string, Box> {
  const origin = canvas.getBoundingClientRect();
  const boxes = [...canvas.querySelectorAll<HTMLElement>("[data-column]")].map((element) => {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    const box = {
      left: left - origin.left,
      right: right - origin.left,
      top: top - origin.top,
      bottom: bottom - origin.top,
    };
    return [element.dataset.node, { ...box, column: Number(element.dataset.column) }];
  });
  return Object.fromEntries(boxes);
}

export function Wires({ links, lit }: { links: NetworkLink[]; lit?: Set<string> }) {
  const svg = useRef<SVGSVGElement>(null);
  const [boxes, setBoxes] = useState<Record<string, Box>>({});
  useLayoutEffect(() => {
    const now = svg.current?.parentElement ? measure(svg.current.parentElement) : {};
    if (JSON.stringify(now) !== JSON.stringify(boxes)) setBoxes(now);
  });
  const wires = links.flatMap((link) => {
    const [from, to, key] = [boxes[link.from], boxes[link.to], linkKey(link.from, link.to)];
    const use = lit ? (lit.has(key) ? "lit" : "unused") : link.bytes > 0 ? "busy" : "unused";
    return from && to ? { ...link, curve: curveOf(from, to), key, use: link.loss >= notableLoss ? "lossy" : use } : [];
  });
  const taken = Object.values(boxes);
  const labelled = wires
    .filter((wire) => wire.use !== "unused")
    .flatMap((wire) => {
      const at = placeOn(wire.curve, taken);
      return at ? { ...wire, at } : [];
    });
  return (
    <svg class="wires" ref={svg} role="img" aria-label="Links">
      {wires.map(({ key, use, curve: [start, ...rest] }) => (
        <path key={key} class={use} d={`M${start} C${rest.join(" ")}`} data-link={key} />
      ))}
      {labelled.map(({ key, use, at, bytes, delay_us, loss }) => (
        <g key={key} transform={`translate(${at})`}>
          <text y={-4}>{bytes > 0 ? bitRate(bytes) : ""}</text>
          <text y={13} class="second">
            {use === "lossy" ? `${percent(loss)} lost` : delay_us !== undefined && microseconds(delay_us)}
          </text>
        </g>
      ))}
    </svg>
  );
}
