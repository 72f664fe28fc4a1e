/** Draws the columns of a table as small line plots beside each other, as SVG: the first column on a logarithmic x axis, each other one in a plot of its own. */

const [WIDTH, HEIGHT] = [240, 150];
const [LEFT, RIGHT, TOP, BOTTOM] = [52, 16, 30, 26];

export type Figures = Readonly<Record<string, number>>;

export function linePlot(rows: readonly Figures[]): string {
  const [xName = "", ...yNames] = Object.keys(rows[0] ?? {});
  const plots = yNames.map(
    (yName, at) => `<g transform="translate(${at * WIDTH} 0)">${onePlot(rows, xName, yName)}</g>`,
  );
  const style =
    "text{font:11px system-ui,sans-serif;fill:#57606a}.t{font-weight:600}.l{fill:none;stroke:#0969da;stroke-width:2}circle{fill:#0969da}.a{stroke:#d0d7de}" +
    "@media(prefers-color-scheme:dark){text{fill:#9198a1}.l{stroke:#4493f8}circle{fill:#4493f8}.a{stroke:#3d444d}}";
  const size = `viewBox="0 0 ${yNames.length * WIDTH} ${HEIGHT}" width="${yNames.length * WIDTH}" height="${HEIGHT}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} role="img"><title>${yNames.join("; ")}, by ${xName}</title><style>${style}</style>${plots.join("")}</svg>\n`;
}

function onePlot(rows: readonly Figures[], xName: string, yName: string): string {
  const counts = rows.map((row) => row[xName] ?? 0);
  const xs = counts.map(Math.log10);
  const ys = rows.map((row) => row[yName] ?? 0);
  const [first, last, most] = [Math.min(...xs), Math.max(...xs), Math.max(...ys) || 1];
  const xOf = (x: number): number => Math.round(LEFT + ((x - first) / (last - first || 1)) * (WIDTH - LEFT - RIGHT));
  const yOf = (y: number): number => Math.round(HEIGHT - BOTTOM - (y / most) * (HEIGHT - TOP - BOTTOM));
  const points = xs.map((x, at) => [xOf(x), yOf(ys[at] ?? 0)] as const);
  const label = (x: number, y: number, anchor: string, text: string, kind = ""): string =>
    `<text x="${x}" y="${y}" text-anchor="${anchor}"${kind}>${text}</text>`;
  return [
    label(LEFT, 16, "start", yName, ' class="t"'),
    ...[0, most].map(
      (y) => `<path class="a" d="M${LEFT} ${yOf(y)}H${WIDTH - RIGHT}"/>${label(LEFT - 6, yOf(y) + 4, "end", short(y))}`,
    ),
    `<path class="l" d="M${points.map((point) => point.join(" ")).join("L")}"/>`,
    ...points.map(([x, y]) => `<circle cx="${x}" cy="${y}" r="3"/>`),
    ...[0, rows.length - 1].map((at) => label(points[at]?.[0] ?? 0, HEIGHT - 8, "middle", short(counts[at] ?? 0))),
  ].join("");
}

function short(count: number): string {
  return Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 }).format(count);
}
