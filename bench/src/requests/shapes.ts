/** Values of about a given size, in the shapes that cost most. Values with another `n` differ in every part. */
export type Shape = (bytes: number, n: number) => string;

/** As many parts as fit. */
export function filled(bytes: number, part: (at: number) => string, separator = ","): string {
  const parts: string[] = [];
  for (let left = bytes; ;) {
    const next = part(parts.length);
    if ((left -= next.length + separator.length) < 0) return parts.join(separator);
    parts.push(next);
  }
}

export const nested = (levels: number, json: string): string => `${'{"a":'.repeat(levels)}${json}${"}".repeat(levels)}`;

export const wide: Shape = (bytes, n) => `{${filled(bytes, (at) => `"field-${at}":"the value ${at} of ${n}"`)}}`;
export const dense: Shape = (bytes, n) => `{${filled(bytes, (at) => `"k${at.toString(36)}":${n}`)}}`;
export const disjoint: Shape = (bytes, n) => `{${filled(bytes, (at) => `"${n}-${at}":1`)}}`;
export const deep: Shape = (bytes, n) => nested(250, wide(bytes, n));
export const numbers: Shape = (bytes, n) => `[${filled(bytes, () => String(n))}]`;
export const keyed: Shape = (bytes, n) => `{"l":[${filled(bytes, (at) => `{"id":${at},"n":${n}}`)}]}`;
export const set: Shape = (bytes, n) => `{"tags":[${filled(bytes, (at) => `"tag-${at}-${n}"`)}]}`;
export const longNumbers: Shape = (bytes, n) =>
  `{"a":1${String(n).repeat(bytes / 2)},"b":1e1${String(n).repeat(bytes / 2)}}`;
export const text: Shape = (bytes, n) => filled(bytes, (at) => `line ${at} ${at % 8 === 2 * n ? "x" : "-"}\n`, "");
export const controls: Shape = (bytes, n) => `€${n}${"\u0001".repeat(bytes)}`;
