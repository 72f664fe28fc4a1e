/** Makes the change record of a write: the record of what its writer had read, and an entry for each path that differs. */
import { equalBytes } from "../base/bytes.js";
import { addDecimals } from "./decimal.js";
import { isJsonList, isJsonObject, memberOf, printJson, sameJson, type Json } from "./json.js";
import { mergeForWrite } from "./merge.js";
import { checksumOf, receiptsIn, withReceipts } from "./record/codec.js";
import { narrowed } from "./narrowing.js";
import { amountIn, Cursor, isCountable } from "./record/cursor.js";
import { fitted, recordBytesMax } from "./record/fitting.js";
import { addIdleCounters } from "./record/idle-counters.js";
import { NO_MARKS, OWN, OWN_PAST, OWN_STAMP, unionOf } from "./record/marks.js";
import { ABSENT, NO_EARLIER, creationOf, leafOf } from "./record/record.js";
import type { ChangeNode, Copy, Earlier, Entry, Kept, KeptValue, Tally } from "./record/record.js";
import { thinReceipts } from "./record/receipts.js";
import { seal } from "./record/sealing.js";
import { bounded } from "./record/tally.js";
import { ORDER, Trail } from "./record/trail.js";
import { RulesAt, type ChangesSetting, type MergeRules } from "./rules.js";
import { inSameOrder, isKeyed, stepTo, takeApart, type Parts, type Shape } from "./shapes.js";
import { identitiesIn } from "./site.js";
import type { MergeVersion, RecordOptions } from "./types.js";
import { contentOf, linesOf, recordOf } from "./values.js";

type Written = Pick<MergeVersion, "value" | "contentType">;
type Counting = Pick<RecordOptions, "receipt" | "isIncremented">;

/**
 * The record for a write of `written` with the context of a read that returned `read`: all its versions, with or without
 * the tombstones. Undefined if the write gets none. The record is right only for a write with exactly that context.
 */
export function recordChanges(
  read: readonly MergeVersion[],
  written: Written,
  rules: MergeRules,
  options: RecordOptions,
): Uint8Array | undefined {
  const { text, changes = "digests" } = options;
  if (changes === "off") return undefined;
  const versions = read.filter(({ deleted }) => deleted !== true);
  const root = changedRecord(versions, written, rules, options);
  if (root === undefined) return undefined;
  if (changes === "paths") forgetValues(root);
  const newest = versions.reduce((stamp, version) => Math.max(stamp, version.stamp), 0);
  const hasReceipts = options.receipt !== undefined || versions.some((each) => receiptsIn(each.changes).length > 0);
  if (hasReceipts) thinReceipts(root, options.isSettled);
  const rulesAt = RulesAt.root(rules);
  const keepCounters = (): boolean => {
    const content = contentOf(written, text);
    return content.kind === "json" && addIdleCounters(Trail.root(rulesAt, options), Cursor.root(content.value, root));
  };
  const record = fitted(root, {
    read: unionOf(versions.map(({ dot }) => [dot])),
    newest,
    valueBytes: written.value.length,
    text,
    beforeCut: rulesAt.has("sum") ? keepCounters : undefined,
  });
  return record !== undefined && hasReceipts ? withReceipts(root, record) : record;
}

function changedRecord(
  versions: readonly MergeVersion[],
  written: Written,
  rules: MergeRules,
  options: RecordOptions,
): ChangeNode | undefined {
  const { text, changes = "digests" } = options;
  const only = versions.length === 1 ? versions[0] : undefined;
  const few =
    only?.contentType === "application/json" && written.contentType === only.contentType
      ? narrowed(only.value, written.value, RulesAt.root(rules), text)
      : undefined;
  if (few === undefined && only?.contentType === written.contentType && equalBytes(only.value, written.value))
    return recordOf(only, text);
  const next = few === undefined ? contentOf(written, text) : ({ kind: "json", value: few[1] } as const);
  if (next.kind === "bytes") return undefined;
  const trail = Trail.root(RulesAt.root(rules), options);
  if (versions.length === 0) return created(trail, creationOf(OWN, OWN_STAMP, OWN_PAST), next.value, options);

  let base: Cursor | undefined;
  if (only === undefined) {
    const merged = mergeForWrite(versions, next.kind, rules, options);
    base = merged?.node && Cursor.root(merged.draft, merged.node);
  } else {
    const content = few === undefined ? contentOf(only, text) : ({ kind: "json", value: few[0] } as const);
    base = content.kind === next.kind ? Cursor.root(content.value, recordOf(only, text)) : undefined;
  }
  const recorder = new Recorder(written, changes, next.kind === "text", options);
  return base && recorder.changed(trail, base, next.value);
}

function hasAllPaths(value: Json | undefined, other: Json | undefined): boolean {
  if (other === undefined) return true;
  if (isJsonList(other)) return sameJson(value, other);
  if (!isJsonObject(other)) return value !== undefined;
  return isJsonObject(value) && Object.keys(other).every((name) => hasAllPaths(memberOf(value, name), other[name]));
}

/** Also those that earlier writes kept under another setting. */
function forgetValues(node: ChangeNode): void {
  if (node.entry?.earlier.some(({ kept }) => kept.kind !== "absent" && kept.kind !== "open") === true) {
    node.entry = { ...node.entry, earlier: NO_EARLIER };
  }
  node.children?.forEach(forgetValues);
}

class Recorder {
  #point: number | undefined;
  readonly #unequal = new Map<Json, Json>();

  constructor(
    private readonly written: Written,
    private readonly setting: ChangesSetting,
    private readonly isText: boolean,
    private readonly counting: Counting,
  ) {}

  /** The node for a path at which `next` follows `old`. `index`: the place that `old` has among the parts of its parent. */
  changed(trail: Trail, old: Cursor, next: Json | undefined, index?: number): ChangeNode | undefined {
    const open = old.node?.open;
    const apart = open === "here" || old.isWhole ? undefined : takeApart([old.value, next], trail.rules.rule);
    if (apart !== undefined && (open === undefined || old.node?.shape === apart.shape)) {
      return this.#changedParts(trail, old.shaped(apart.shape), apart.shape, apart.parts as [Parts, Parts]);
    }
    return open === undefined && sameJson(old.value, next) ? old.node : this.#replaced(trail, old, next, index);
  }

  #changedParts(trail: Trail, old: Cursor, shape: Shape, [before, after]: [Parts, Parts]): ChangeNode | undefined {
    const children = old.node?.children ?? new Map<string, ChangeNode>();
    const above = old.forParts;
    const hasOpen = old.node?.open !== undefined;
    const compare = (key: string, was: Json | undefined, is: Json | undefined, index?: number): void => {
      if (!hasOpen && sameJson(was, is, this.#unequal)) return;
      const below = trail.below(stepTo(shape, key, was === undefined ? (is as Json) : was));
      const child = this.changed(below, new Cursor(was, children.get(below.token), above, shape === "[]"), is, index);
      if (child !== undefined) children.set(below.token, child);
    };
    let index = 0;
    for (const [key, was] of before) compare(key, was, after.get(key), index++);
    for (const [key, is] of after) if (!before.has(key)) compare(key, undefined, is);

    const order = children.get(ORDER);
    if (isKeyed(shape) && (order?.open !== undefined || !inSameOrder([...before.keys()], [...after.keys()]))) {
      const was = new Cursor(identitiesIn(before, shape), order, above, true);
      children.set(ORDER, this.#replaced(trail.belowToken(ORDER), was, identitiesIn(after, shape)));
    }
    return children.size === 0 ? old.node : { entry: old.node?.entry, shape, children };
  }

  #replaced(trail: Trail, old: Cursor, next: Json | undefined, index?: number): ChangeNode {
    const isAbsent = next === undefined;
    const isOpen = old.node?.open !== undefined;
    const own = old.node?.entry;
    const kept = isOpen ? keptOfOpen(trail, old) : this.#kept(trail, old, next);
    const earlier: Earlier[] = kept === undefined ? [] : [{ since: old.marks, kept, at: isAbsent ? index : undefined }];
    // The value before that is known only if nothing changed below the path in between.
    const [older] = own?.earlier ?? NO_EARLIER;
    if (kept !== undefined && older !== undefined && old.node?.children === undefined) earlier.push(older);

    const hadParts = typeof old.value === "object" && !old.isWhole;
    // A decision that keeps all that the candidates had removes nothing, so it is in no conflict with later additions.
    const isKeptWhole = old.node?.candidates?.every((candidate) => hasAllPaths(next, candidate)) === true;
    const removals = isAbsent || (hadParts && !isKeptWhole) ? OWN : (own?.removals ?? NO_MARKS);
    const tally = !isOpen && isCounted(trail, this.counting) ? counted(trail, old, next, this.counting) : undefined;
    const node = leafOf({ marks: OWN, removals, isExact: true, isAbsent, stamp: OWN_STAMP, earlier, tally });
    return kept === ABSENT && tally === undefined ? created(trail, node, next, this.counting) : node;
  }

  #kept(trail: Trail, { value, marks }: Cursor, next: Json | undefined): Kept | undefined {
    if (value === undefined) return ABSENT;
    if (this.setting === "paths") return undefined;
    const { rule } = trail.rules;
    const isReadable = this.setting === "values" || (rule === "sum" && isCountable(value)) || trail.isOrdinary(value);
    const isByLines = (this.isText || rule === "text") && typeof value === "string" && typeof next === "string";
    const salt = isReadable ? "" : trail.salt(marks);
    const keep = (part: Json): KeptValue =>
      isReadable
        ? { kind: "plain", json: printJson(part) }
        : seal(part, salt, trail.hashing, () => this.#sharePoint(), recordBytesMax(this.written.value.length));
    return isByLines ? { kind: "lines", lines: keptLines(value, next, keep) } : keep(value);
  }

  /** Differs between writers that write different values. Those that write the same one need no ancestor. */
  #sharePoint(): number {
    const { value } = this.written;
    return (this.#point ??= checksumOf(value, value.length, 0) || 1);
  }
}

/**
 * Every writer that reads a conflict must decide it. So a later merge concludes from `open` that a version without a
 * record has changed the path. For an unknown path that would be wrong: another writer may have read more versions, and
 * merged them without a question. A counter keeps `open` anyway, because `summed` needs it to recognise equal decisions.
 */
function keptOfOpen({ rules: { rule } }: Trail, { node }: Cursor): Kept | undefined {
  return node?.isUnknown === true && rule !== "sum" && rule !== "count" ? undefined : { kind: "open" };
}

/** One entry is enough for a new value with all its parts, unless counters among them need a place for their receipts. */
function created(trail: Trail, node: ChangeNode, value: Json | undefined, counting: Counting): ChangeNode {
  const { receipt } = counting;
  const entry = node.entry as Entry;
  if (receipt === undefined || !trail.rules.maySum) return node;
  const own = isCounted(trail, counting) ? amountIn(value, trail.rules.rule) : undefined;
  if (own !== undefined) {
    const base = (entry.earlier[0] as Earlier).since;
    return leafOf({ ...entry, earlier: entry.earlier.slice(0, 1), tally: { base, totals: [], own, receipt } });
  }
  const children = new Map<string, ChangeNode>();
  for (const [name, member] of isJsonObject(value) ? Object.entries(value) : []) {
    const below = trail.below(name);
    const child = created(below, node, member, counting);
    if (child !== node) children.set(below.token, child);
  }
  return children.size === 0 ? node : { entry, shape: "{}", children };
}

function isCounted(trail: Trail, { isIncremented }: Counting): boolean {
  const { rule } = trail.rules;
  return rule === "sum" || (rule === "count" && isIncremented?.(trail.steps) === true);
}

function counted({ rules }: Trail, old: Cursor, next: Json | undefined, { receipt }: Counting): Tally | undefined {
  const before = old.value === undefined ? 0 : amountIn(old.value, rules.rule);
  const after = amountIn(next, rules.rule);
  if (before === undefined || after === undefined) return undefined;
  const { base, totals } = bounded(old.tally);
  return { base, totals, own: addDecimals(after, before, -1), receipt };
}

/** The old text as runs of lines of the new one, and the lines that only the old one has. */
function keptLines(old: string, next: string, keep: (line: string) => KeptValue): (KeptValue | Copy)[] {
  const lines = linesOf(next);
  const places = new Map(lines.map((line, at) => [line, at] as const).reverse());
  const kept: (KeptValue | { kind: "copy"; from: number; count: number })[] = [];
  for (const line of linesOf(old)) {
    const last = kept.at(-1);
    const from = places.get(line);
    if (last?.kind === "copy" && lines[last.from + last.count] === line) last.count++;
    else kept.push(from === undefined ? keep(line) : { kind: "copy", from, count: 1 });
  }
  return kept;
}
