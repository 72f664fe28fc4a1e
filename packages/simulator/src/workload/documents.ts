/** A JSON document with a path of each kind, and random edits of it. */
import type { Json, MergeRules, Rng } from "@kvorum/core";

export const DOCUMENT_RULES: MergeRules = { "/count": "sum", "/tags": "set", "/seen": "newest", "/best": "max" };

export const DOCUMENT_BUCKET = "documents";
/** All writers of the first have records, and only some of the second. */
export const DOCUMENT_KEYS = ["typed", "mixed"].map((key) => ({ bucket: DOCUMENT_BUCKET, key }));

interface Line {
  readonly sku: string;
  qty?: Json;
  note?: Json;
}

export interface Document {
  count: number;
  tags: string[];
  lines: Line[];
  home?: Record<string, Json>;
  [field: string]: unknown;
}

const FIELDS = ["a", "b", "c", "d", "token"];
const PARTS = ["x", "y", "z"];
const SKUS = ["pen", "cup", "A-17", "B-29"];

export function firstDocument(): Document {
  return { a: 0, b: 0, token: "0", count: 0, tags: ["pen"], lines: [{ sku: "pen", qty: 0 }], home: { x: 0 } };
}

/** A copy with one to three edits. `serial` is different for each write, so that no value is set twice by chance. */
export function edited(rng: Rng, old: Json | undefined, serial: number): Document {
  const document = old === undefined ? firstDocument() : (JSON.parse(JSON.stringify(old)) as Document);
  // Records keep a number as it is, and seal the text.
  const value = (): Json => (rng.chance(0.5) ? serial : `value-${serial}`);
  const edits: (() => unknown)[] = [
    () => (document[rng.pick(FIELDS)] = value()),
    () => (document[rng.pick(FIELDS)] = rng.chance(0.3) ? undefined : value()),
    () => (document.count += rng.pick([-3, 1, 1, 2])),
    () => (document["seen"] = value()),
    () => (document["best"] = rng.below(100) * 1000 + serial),
    () => {
      const tag = rng.pick(SKUS);
      document.tags = document.tags.includes(tag)
        ? document.tags.filter((each) => each !== tag)
        : [...document.tags, tag];
    },
    () => {
      if (rng.chance(0.15)) delete document.home;
      else if (rng.chance(0.2)) delete document.home?.[rng.pick(PARTS)];
      else document.home = { ...document.home, [rng.pick(PARTS)]: value() };
    },
    () => {
      const sku = rng.pick(SKUS);
      const line = document.lines.find((each) => each.sku === sku);
      if (line === undefined) document.lines.splice(rng.below(document.lines.length + 1), 0, { sku, qty: value() });
      else if (rng.chance(0.25)) document.lines = document.lines.filter((each) => each !== line);
      else line[rng.pick(["qty", "note"] as const)] = value();
    },
  ];
  for (let left = rng.pick([1, 1, 2, 3]); left > 0; left--) rng.pick(edits)();
  return JSON.parse(JSON.stringify(document)) as Document;
}

/** The value at each path, as the merge names paths. An object or a list has the value "there". */
export function leavesOf(value: unknown, path = "", leaves = new Map<string, unknown>()): ReadonlyMap<string, unknown> {
  if (value === undefined) return leaves;
  leaves.set(path, typeof value === "object" ? "there" : value);
  if (path === "/tags") for (const tag of value as string[]) leaves.set(`${path}/${tag}`, "there");
  else if (path === "/lines") for (const line of value as Line[]) leavesOf(line, `${path}/sku=${line.sku}`, leaves);
  else if (path === "/todos")
    for (const todo of value as { id: string }[]) leavesOf(todo, `${path}/id=${todo.id}`, leaves);
  else if (typeof value === "object") {
    for (const [name, part] of Object.entries(value as object)) leavesOf(part, `${path}/${name}`, leaves);
  }
  return leaves;
}
