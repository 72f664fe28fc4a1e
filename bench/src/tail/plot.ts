/** Latency over time, as a grid of small plots: a row for each caller, and a column for each event, with its turns laid over each other. */
import { COLORS, scale, svg, text } from "../plot.js";
import type { Sample } from "./load.js";
import { LIMIT_MS, type Observed } from "./report.js";
import { isRead } from "./requests.js";

const WIDTH = 960;
const MARGIN = { left: 62, right: 14, top: 76, bottom: 30 };
const CELL = { height: 104, gapX: 10, gapY: 32 };
/** Each point of a line is the slowest request of so many pixels. */
const STEP = 3;
/** The top is above any latency, which leaves room for the marks of failures. */
const RANGE_MS = [1, 100_000];
const TICKS = { 1: "1 ms", 10: "10 ms", 100: "100 ms", 1_000: "1 s", 10_000: "10 s" };
const READ = COLORS[0];
const WRITE = COLORS[4];
const FAILED = "#d0021b";
const FAULT = "#ececec";
const LIMIT_STYLE = `stroke="#444" stroke-dasharray="3 3"`;

interface Cell {
  readonly left: number;
  readonly top: number;
  readonly width: number;
  readonly spanMs: number;
}

export function tailPlot(observed: readonly Observed[]): string {
  const callers = [...new Set(observed.map(({ caller }) => caller))];
  const events = [...new Set(observed.map(({ event }) => event))];
  const width = Math.floor((WIDTH - MARGIN.left - MARGIN.right + CELL.gapX) / events.length) - CELL.gapX;
  const topOf = (row: number): number => MARGIN.top + row * (CELL.height + CELL.gapY);
  const bottom = topOf(callers.length) - CELL.gapY;

  const rows = callers.flatMap((caller, row) => [
    `<g font-weight="600">${text(MARGIN.left, topOf(row) - 11, "start", caller)}</g>`,
    ...Object.entries(TICKS).map(([ms, label]) => small(MARGIN.left - 6, yOf(topOf(row), Number(ms)), "end", label)),
  ]);
  const columns = events.flatMap((event, column) => {
    const own = observed.filter((each) => each.event === event);
    const spanMs = Math.max(...own.flatMap(({ turns }) => turns.map(({ startMs, endMs }) => endMs - startMs)));
    const left = MARGIN.left + column * (width + CELL.gapX);
    return [
      text(left + width / 2, MARGIN.top - 32, "middle", event),
      ...own.flatMap(({ caller, turns }) => cell({ left, top: topOf(callers.indexOf(caller)), width, spanMs }, turns)),
      small(left, bottom + 12, "start", "0"),
      small(left + width, bottom + 12, "end", `${Math.round(spanMs / 1_000)} s`),
    ];
  });
  return svg({ width: WIDTH, height: bottom + MARGIN.bottom }, [...legend(), ...rows, ...columns]);
}

function cell({ left, top, width, spanMs }: Cell, turns: Observed["turns"]): string[] {
  const steps = Math.floor(width / STEP);
  const xOf = (step: number): number => Math.round(left + ((step + 0.5) * width) / steps);
  const byStep = Array.from({ length: steps }, (): Sample[] => []);
  for (const { startMs, samples } of turns)
    for (const sample of samples) byStep[Math.floor(((sample.dueMs - startMs) / spanMs) * steps)]?.push(sample);
  const line = (color: string | undefined, ofReads: boolean): string => {
    const points = byStep.flatMap((samples, step) => {
      const times = samples.filter(({ kind }) => isRead(kind) === ofReads).map(({ ms }) => ms);
      return times.length === 0 ? [] : [`${xOf(step)},${yOf(top, Math.max(...times))}`];
    });
    return `<polyline points="${points.join(" ")}" fill="none" stroke="${color}" stroke-width="1.4" stroke-linejoin="round"/>`;
  };
  const failures = byStep.flatMap((samples, step) =>
    samples.some(({ failure }) => failure !== undefined) ? [`M${xOf(step)} ${top}v6`] : [],
  );
  const faultWidth = (width * Math.max(...turns.map(({ startMs, overMs }) => overMs - startMs))) / spanMs;
  const level = (ms: number): string => `M${left} ${yOf(top, ms)}h${width}`;
  return [
    `<rect x="${left}" y="${top}" width="${Math.round(faultWidth)}" height="${CELL.height}" fill="${FAULT}"/>`,
    `<path d="${Object.keys(TICKS).map(Number).map(level).join("")}" stroke="#dcdcdc"/>`,
    `<rect x="${left}" y="${top}" width="${width}" height="${CELL.height}" fill="none" stroke="#c4c4c4"/>`,
    `<path d="${level(LIMIT_MS)}" ${LIMIT_STYLE}/>`,
    line(WRITE, false),
    line(READ, true),
    ...(failures.length === 0 ? [] : [`<path d="${failures.join("")}" stroke="${FAILED}" stroke-width="${STEP}"/>`]),
  ];
}

function legend(): string[] {
  const entries = {
    "slowest read": `stroke="${READ}" stroke-width="2"`,
    "slowest write": `stroke="${WRITE}" stroke-width="2"`,
    "failed requests": `stroke="${FAILED}" stroke-width="6"`,
    [`${LIMIT_MS} ms`]: LIMIT_STYLE,
    "during the event": `stroke="${FAULT}" stroke-width="14"`,
  };
  return Object.entries(entries).flatMap(([label, style], at) => {
    const x = MARGIN.left + at * 160;
    return [`<path d="M${x} 18h22" ${style}/>`, text(x + 28, 18, "start", label)];
  });
}

function yOf(top: number, ms: number): number {
  return Math.min(top + CELL.height, Math.max(top, scale(RANGE_MS, top + CELL.height, top)(ms)));
}

function small(x: number, y: number, anchor: string, words: string): string {
  return `<g font-size="11">${text(x, y, anchor, words, "#555")}</g>`;
}
