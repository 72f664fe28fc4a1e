/** Numbers and lists as text. */

/** 12,345; from a million on `2.41 M`. */
export function number(value: number): string {
  if (value < 1e6) return Math.round(value).toLocaleString("en");
  return value < 1e9 ? `${(value / 1e6).toPrecision(3)} M` : `${(value / 1e9).toPrecision(3)} G`;
}

/** `1 key`, `2 keys`. */
export function count(value: number, one: string, many = `${one}s`): string {
  return `${number(value)} ${value === 1 ? one : many}`;
}

/** `412 B`, `18.2 GB`. */
export function bytes(value: number): string {
  const units = ["B", "kB", "MB", "GB", "TB", "PB"];
  const step = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(value, 1)) / 3));
  const scaled = value / 1000 ** step;
  return `${step === 0 || scaled >= 100 ? Math.round(scaled) : scaled.toPrecision(3).replace(/\.?0+$/, "")} ${units[step]}`;
}

/** `n1, n2 and n3`; more than `max` names end with how many others there are. */
export function names(all: readonly string[], max = 4): string {
  const shown = all.length > max ? [...all.slice(0, max - 1), `${all.length - max + 1} others`] : all;
  return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}

/** `0.42 ms`, `254 ms`, `1.2 s`. */
export function milliseconds(ms: number): string {
  if (ms >= 1_000) return `${(ms / 1_000).toFixed(1)} s`;
  return `${ms >= 10 ? Math.round(ms) : Number(ms.toFixed(ms >= 1 ? 1 : 2))} ms`;
}

/** A measured figure. A dash for what is not known: it is not 0. */
export function figure(value: number | null | undefined): string {
  if (value === null || value === undefined) return "–";
  if (value >= 100 || value === 0) return Math.round(value).toLocaleString("en");
  return value >= 1 ? value.toFixed(1) : value.toFixed(2);
}
