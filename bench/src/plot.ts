/** A line plot as SVG, with two logarithmic axes. It has its own background, so that it reads the same on light and dark pages. */

export interface Series {
  readonly title: string;
  /** One for each value of the horizontal axis, all above 0. */
  readonly values: readonly number[];
}

const SIZE = { width: 720, height: 360 };
const AREA = { left: 56, right: 470, top: 36, bottom: 308 };
const LABEL_HEIGHT = 16;
export const COLORS = ["#0072b2", "#009e73", "#d55e00", "#a0489a", "#b07800", "#444444"];
const TICKS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000];

/** `xs`: in ascending order. */
export function linePlot(
  axes: Readonly<Record<"x" | "y", string>>,
  xs: readonly number[],
  series: readonly Series[],
): string {
  const highest = Math.max(...series.flatMap(({ values }) => values));
  const ticks = TICKS.filter((_, at) => (TICKS[at - 1] ?? 0) < highest);
  const xOf = scale(xs, AREA.left + 16, AREA.right);
  const yOf = scale(ticks, AREA.bottom, AREA.top);

  let labelY = Infinity;
  const lines = series
    .map(({ title, values }, at) => ({ title, ys: values.map(yOf), color: COLORS[at % COLORS.length] }))
    .sort((a, b) => (b.ys.at(-1) ?? 0) - (a.ys.at(-1) ?? 0))
    .flatMap(({ title, ys, color }) => {
      const points = ys.map((y, at) => ({ x: xOf(xs[at] as number), y }));
      // Lines may end at the same height, so each label stands above the one before.
      labelY = Math.min(ys.at(-1) ?? 0, labelY - LABEL_HEIGHT);
      return [
        `<polyline points="${points.map(({ x, y }) => `${x},${y}`).join(" ")}" fill="none" stroke="${color}" stroke-width="2"/>`,
        ...points.map(({ x, y }) => `<circle cx="${x}" cy="${y}" r="3.5" fill="${color}"/>`),
        text(AREA.right + 12, labelY, "start", title, color),
      ];
    });
  return svg(SIZE, [
    ...ticks.map((tick) => `<path d="M${AREA.left} ${yOf(tick)}H${AREA.right}" stroke="#e2e2e2"/>`),
    ...ticks.map((tick) => text(AREA.left - 8, yOf(tick), "end", tick)),
    ...xs.map((x) => text(xOf(x), AREA.bottom + 14, "middle", x)),
    text((AREA.left + AREA.right) / 2, AREA.bottom + 34, "middle", axes.x),
    text(AREA.left - 32, AREA.top - 20, "start", axes.y),
    ...lines,
  ]);
}

export function svg({ width, height }: typeof SIZE, elements: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" font-family="system-ui, sans-serif" font-size="13">`,
    `<rect width="100%" height="100%" rx="6" fill="#fff"/>`,
    ...elements,
    "</svg>\n",
  ].join("\n");
}

/** `y`: of the middle of the letters. */
export function text(x: number, y: number, anchor: string, words: string | number, color = "#222"): string {
  return `<text x="${x}" y="${y + 4}" text-anchor="${anchor}" fill="${color}">${words}</text>`;
}

/** Maps the first of the values to `from`, and the last to `to`. */
export function scale(values: readonly number[], from: number, to: number): (value: number) => number {
  const first = values[0] ?? 1;
  const last = values.at(-1) ?? 1;
  return (value) => Math.round(from + ((to - from) * Math.log(value / first)) / (Math.log(last / first) || 1));
}
