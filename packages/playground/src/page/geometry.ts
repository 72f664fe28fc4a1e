/** Where things are on the ring's drawing, whose centre is at 0, 0. */

export interface Point {
  readonly x: number;
  readonly y: number;
}

export const HALF = 330;
export const RIM = 300;
export const TRACK = 17;
export const NODE_RADIUS = 23;
const NODES_AT = 158;
const CORNER = 282;
/** How far an arrow bends to its right, so that a message and its answer do not cover each other. */
const BEND = 16;

/** `turn`: 0 at the top, and 1 once around, clockwise. */
export function polar(turn: number, radius: number): Point {
  return { x: Math.sin(turn * 2 * Math.PI) * radius, y: -Math.cos(turn * 2 * Math.PI) * radius };
}

const text = ({ x, y }: Point): string => `${x.toFixed(1)} ${y.toFixed(1)}`;

/** The outline of a piece of a ring, of at most half a turn. */
export function sector(from: number, to: number, inner: number, outer: number): string {
  const [a, b, c, d] = [polar(from, outer), polar(to, outer), polar(to, inner), polar(from, inner)].map(text);
  return `M${a}A${outer} ${outer} 0 0 1 ${b}L${c}A${inner} ${inner} 0 0 0 ${d}Z`;
}

export function nodePlace(at: number, count: number): Point {
  return polar(at / count, NODES_AT);
}

/** Gives each point the nearest corner that is still free. */
export function cornersNear(points: readonly Point[]): Point[] {
  const free = [-CORNER, CORNER].flatMap((x) => [CORNER, -CORNER].map((y) => ({ x, y })));
  const distance = (a: Point, b: Point): number => Math.round(Math.hypot(a.x - b.x, a.y - b.y));
  return points.map((point) => free.sort((a, b) => distance(a, point) - distance(b, point)).shift() as Point);
}

/** A bent line from the edge of one node to the edge of another. */
export function arrow(from: Point, to: Point): { readonly path: string; at(share: number): Point } {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const bend = {
    x: (from.x + to.x) / 2 - ((to.y - from.y) / length) * BEND * 2,
    y: (from.y + to.y) / 2 + ((to.x - from.x) / length) * BEND * 2,
  };
  const edge = (end: Point): Point =>
    between(end, bend, (NODE_RADIUS + 5) / Math.hypot(bend.x - end.x, bend.y - end.y));
  const start = edge(from);
  const end = edge(to);
  return {
    path: `M${text(start)}Q${text(bend)} ${text(end)}`,
    at: (share) => between(between(start, bend, share), between(bend, end, share), share),
  };
}

function between(a: Point, b: Point, share: number): Point {
  return { x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share };
}
