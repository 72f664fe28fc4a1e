/** Random edits of one value at three sites. Each leaves a trace that can be found again: `e7` is an element or a line, `w8` a word in one. */
import { Rng } from "../../src/base/rng.js";
import { valueAt } from "../../src/merging/values/answers.js";
import type { MergeRules } from "../../src/merging/values/rules.js";
import { meet, sites, type Site } from "./sites.js";
import type { Read } from "./support.js";

type Value = Site["value"];
type Trace = (kind: "e" | "w") => string;

export interface Model {
  /** Undefined: the first edits create the document. */
  readonly first: Value;
  readonly rules?: MergeRules;
  /** Returns the next value. It may change the one that it gets. */
  readonly edit: (value: Value, trace: Trace, rng: Rng, site: string) => Value;
  /** Whether no two edits can conflict. */
  readonly isClean?: boolean;
}

type Verb = "insert" | "remove" | "move" | "change" | "change and move";

function listEdit(verbs: Verb[], make: (trace: Trace, rng: Rng, site: string) => Value, change?: Value): Model["edit"] {
  return (list = [], trace, rng, site) => {
    const verb = list.length === 0 ? "insert" : rng.pick(verbs);
    const at = rng.below(Math.max(1, list.length));
    if (verb === "insert") return list.toSpliced(rng.chance(0.6) ? list.length : at, 0, make(trace, rng, site));
    if (verb === "change and move") {
      // From one end to the other, it would be the shift of a queue.
      const to = at === 0 || at === list.length - 1 ? list.length >> 1 : rng.below(list.length);
      return list.toSpliced(at, 1).toSpliced(to, 0, change(list[at], trace("w")));
    }
    if (verb === "move") return list.toSpliced(at, 1).toSpliced(rng.below(list.length), 0, list[at]);
    return verb === "remove" ? list.toSpliced(at, 1) : list.with(at, change(list[at], trace("w")));
  };
}

function textEdit(verbs: Verb[]): Model["edit"] {
  const edit = listEdit(verbs, (trace) => trace("e"), typedOn);
  return (text = "", trace, rng, site) =>
    edit(text.split(/\r?\n/), trace, rng, site).join(rng.chance(0.1) ? "\r\n" : "\n");
}

const typedOn = (line: string, word: string): string => `${line} ${word}`.trim();
const noted = (item: Value, word: string): Value => ({ ...item, notes: `${item.notes ?? ""} ${word}` });
const todo = (trace: Trace): Value => ({ text: trace("e") });
/** Its own `sku`, which only that site can repeat, stays one element while it is unique. So no site brings one back. */
const sale = (): Model["edit"] => (list, trace, rng, site) => {
  const own = (list ?? []).filter(({ sku }: Value) => sku.startsWith(site));
  const text = trace("e");
  const sku = own.length > 0 && rng.chance(0.4) ? rng.pick<Value>(own).sku : site + text.toUpperCase();
  return listEdit(["insert", "insert", "remove", "remove", "change", "move"], () => ({ sku, text }), renumbered)(
    list,
    trace,
    rng,
    site,
  );
};
/** A field of its own, because to assign one that is in conflict would resolve that. */
const renumbered = (item: Value, word: string): Value => ({ ...item, [word.toUpperCase()]: word });
const ALL: Verb[] = ["insert", "insert", "change", "change", "remove", "move"];
const TEXT = { "/v": "text" } as const;
const FIRST = ["e9001", "e9002", "e9003", "e9004"];

export const MODELS: Record<string, Model> = {
  "a list that is never reordered": {
    first: FIRST,
    edit: listEdit(["insert", "remove"], (trace) => trace("e")),
    isClean: true,
  },
  "a ranked list": { first: FIRST, edit: listEdit(["insert", "remove", "move"], (trace) => trace("e")) },
  "to-dos without ids": { first: FIRST.map((text) => ({ text })), edit: listEdit(ALL, todo, noted) },
  "a ranking that is sorted after each change": {
    first: FIRST.map((text) => ({ text })),
    edit: listEdit(["insert", "remove", "change and move", "change and move"], todo, noted),
  },
  "a list that is made at its first use": { first: undefined, edit: listEdit(ALL, todo, noted) },
  "a list whose skus repeat at times": {
    first: FIRST.map((text) => ({ sku: text.toUpperCase(), text })),
    edit: sale(),
  },
  "the same under a rule": { first: undefined, rules: { "/v": { by: "sku" } }, edit: sale() },
  "a text": { first: `${FIRST.join("\n")}\n`, rules: TEXT, edit: textEdit(["insert", "change", "change", "remove"]) },
  "a text whose lines are moved": {
    first: `${FIRST.join("\n")}\n`,
    rules: TEXT,
    edit: textEdit(["insert", "change", "remove", "move", "move"]),
  },
  "a text that is made at its first use": { first: undefined, rules: TEXT, edit: textEdit(["insert", "change"]) },
  "two lines that everybody types in": { first: "e9001\ne9002", rules: TEXT, edit: textEdit(["change"]) },
  "two to-dos that everybody changes": {
    first: [{ text: "e9001" }, { text: "e9002" }],
    edit: listEdit(["change"], todo, noted),
  },
};

const tracesIn = (value: unknown): string[] =>
  JSON.stringify(value)
    ?.replaceAll(/\\[rn]/g, " ")
    .match(/\b[ew]\d+/g) ?? [];

export interface Playing {
  /** The numbers of the steps to take. Each draws its own dice, so that a failure can be shrunk by leaving some out. */
  readonly steps: readonly number[];
}

export function play({ first, rules = {}, edit, isClean }: Model, seed: number, { steps }: Playing) {
  const all = sites(first === undefined && seed % 2 === 0 ? undefined : { v: first, n: 0 }, { ...rules, "/n": "sum" });
  const written = new Set(tracesIn(first));
  const removed = new Set<string>();
  const ambiguous = new Set<string>();
  const repeated = new Set<string>();
  const forms = new Map<Site, Read>();
  const told: string[] = [];
  let edits = 0;
  let candidatesMax = 0;
  let siblingsMax = 0;
  let bytesMax = 0;
  const faults: string[] = [];
  const report = (what: string): unknown => faults.push(`seed ${seed}: ${what}\n${told.slice(-80).join("\n")}`);
  const look = (site: Site, what: string): void => {
    if (site.state.siblings.length === 0) return;
    const { value, questions } = site.show();
    const candidates = questions.map((each) => each.candidates.map((candidate) => candidate.value));
    told.push(
      `${site.name} ${what}: ${JSON.stringify(value)} ${questions.map(({ path }) => path).join()} ${JSON.stringify(candidates)}`,
    );
    candidatesMax = Math.max(candidatesMax, ...candidates.map(({ length }) => length));
    siblingsMax = Math.max(siblingsMax, site.state.siblings.length);
    bytesMax = Math.max(bytesMax, ...site.state.siblings.map((sibling) => sibling.value.length));
    const shown = tracesIn(value).filter((trace) => !ambiguous.has(trace));
    if (new Set(shown).size < shown.length) report("a trace is shown twice");
  };

  for (const step of steps) {
    if (faults.length > 0) break;
    const rng = new Rng(seed).fork(String(step));
    const site = rng.pick(all);
    if (rng.chance(seed % 3 === 0 ? 0.15 : 0.35)) {
      const other = rng.pick(all.filter((each) => each !== site));
      look(site.learn(other), `learns from ${other.name}`);
      continue;
    }
    const read = (rng.chance(0.3) && forms.get(site)) || site.read();
    if (rng.chance(0.5)) forms.set(site, site.read());
    const shown = site.show(read)?.value as Value;
    const v = edit(structuredClone(shown?.v), (kind) => `${kind}${step}`, rng, site.name);
    const receipt = seed % 5 === 0 ? undefined : Uint8Array.from({ length: 8 }, () => rng.below(256));
    const done = site.edit("put", { v, n: (shown?.n ?? 0) + 1 }, { read, node: site.node, receipt });
    if (typeof done === "string") report(done);
    edits++;
    const left = new Set(tracesIn(v));
    for (const trace of left) written.add(trace);
    // Where ids are unique again, an element that has taken over the id of another is a change of that one.
    for (const { sku, text, ...more } of Array.isArray(v) ? v : []) {
      if (sku?.endsWith(text.toUpperCase()) === false) repeated.add(sku);
      if (repeated.has(sku)) for (const trace of tracesIn([text, more])) ambiguous.add(trace);
    }
    for (const trace of tracesIn(shown?.v)) if (!left.has(trace)) removed.add(trace);
    // To remove an element with an id resolves the conflicts in it.
    for (const { steps, candidates } of site.show(read)?.questions ?? []) {
      const isRemoved =
        valueAt(shown, steps.slice(0, 2)) !== undefined && valueAt({ v }, steps.slice(0, 2)) === undefined;
      if (isRemoved) for (const trace of tracesIn(candidates.map(({ value }) => value))) removed.add(trace);
    }
    look(site, `saves ${JSON.stringify(shown?.v)} as ${JSON.stringify(v)}\n `);
  }

  const site = meet(...all);
  look(site, "at last");
  if (edits > 0 && faults.length === 0) {
    const shown = new Set(tracesIn(site.value));
    const candidates = Object.values(site.questions).flat().map(tracesIn);
    const isDisputed = (trace: string): boolean => candidates.some((each) => each.includes(trace));
    const kept = [...written].filter((trace) => !removed.has(trace));
    const lost = kept.filter((trace) => !shown.has(trace) && !isDisputed(trace));
    const back = [...removed].filter((trace) => shown.has(trace) && !isDisputed(trace) && !ambiguous.has(trace));
    const isElement = (trace: string): boolean => trace[0] === "e" && !ambiguous.has(trace);
    const hidden = Array.isArray(site.value.v) ? kept.filter((trace) => isElement(trace) && !shown.has(trace)) : [];
    for (const [what, some] of Object.entries({ lost, back, hidden }))
      if (some.length > 0) report(`${what}: ${some.join()}`);
    if (isClean && candidates.length > 0) report("a conflict");
    if (site.value.n !== edits) report(`${site.value.n} for ${edits} edits`);
  }
  return { faults, candidatesMax, siblingsMax, bytesMax };
}
