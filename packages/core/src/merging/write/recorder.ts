/**
 * Compares a value with the one that it replaces, and gives each path that differs an entry.
 *
 *     old    { "status": "new",  "total": 30, "note": "hi" }   written by A1
 *     next   { "status": "paid", "total": 30, "tip": 2 }
 *
 *     /status   changed by this write   earlier: "new" since A1
 *     /note     removed by this write   earlier: "hi" since A1
 *     /tip      added by this write     earlier: absent
 */
import { addDecimals } from "../values/decimal.js";
import { isJsonList, isJsonObject, memberOf, printJson, sameJson, type Json } from "../values/json.js";
import { afterWrite, DECIDING, type AfterWrite } from "./question-writes.js";
import { emptyLike } from "./rebasing.js";
import { assignedBy, isCounted, withCounters, withLists, type Counting } from "./creations.js";
import { withElementEntries } from "../sequences/keyed-lists.js";
import { birthKeeper } from "../record/births.js";
import { carriedEntry, leftEntry } from "../record/carried.js";
import { checksumOf } from "../record/checksum.js";
import { amountIn, Cursor, isCountable } from "../record/cursor.js";
import { DeltaSealer } from "../record/deltas.js";
import { NO_MARKS, OWN, OWN_STAMP } from "../record/marks.js";
import { ABSENT, NO_EARLIER, boundOf, copyOf, leafOf } from "../record/record.js";
import type {
  ChangeNode,
  Copy,
  Earlier,
  Kept,
  KeptValue,
  MarkedCandidate,
  CarriedConflict,
  Tally,
} from "../record/record.js";
import { withName } from "../record/provenance.js";
import { recordBytesMax } from "../record/room.js";
import { seal } from "../record/sealing.js";
import { bounded } from "../record/tally.js";
import { ORDER, Trail } from "../record/trail.js";
import { provenanceAfter } from "../sequences/edits.js";
import { movesAfter, movesAt } from "../sequences/moved-ids.js";
import { inSameOrder, isKeyed, stepTo, takeApart, type Parts, type Shape } from "../values/shapes.js";
import { identitiesIn } from "../read/merge-path.js";
import type { MergeVersion, RecordOptions } from "../types.js";
import { linesOf } from "../record/contents.js";

type Written = Pick<MergeVersion, "value" | "contentType">;
type Decided = Pick<AfterWrite, "provenance"> & { readonly marks?: undefined };

/**
 * What a version does at a question: it carries a candidate, has decided, or has `left` the decision to another version of its write.
 * `draft`: the value with the newest candidates.
 */
export type Carrying = (
  trail: Trail,
  question: CarriedConflict,
  next: Json | undefined,
  draft: Json | undefined,
) => MarkedCandidate | Decided | "left";

export class Recorder {
  #point: number | undefined;
  readonly #unequal = new Map<Json, Json>();

  constructor(
    private readonly written: Written,
    private readonly options: RecordOptions,
    private readonly isText: boolean,
    private readonly carrying?: Carrying,
  ) {}

  /** The node for a path at which `next` follows `old`. `index`: the place that `old` has among the parts of its parent. */
  changed(trail: Trail, old: Cursor, next: Json | undefined, index?: number): ChangeNode | undefined {
    const open = old.node?.open;
    const apart = open === "here" || old.isWhole ? undefined : takeApart([old.value, next], trail.rules.rule);
    if (apart !== undefined && (open === undefined || old.node?.shape === apart.shape)) {
      return this.#changedParts(
        trail,
        withElementEntries(trail, old, apart.shape),
        apart.shape,
        apart.parts as [Parts, Parts],
      );
    }
    return open === undefined && sameJson(old.value, next) ? old.node : this.#replaced(trail, old, next, index);
  }

  #changedParts(trail: Trail, old: Cursor, shape: Shape, [before, after]: [Parts, Parts]): ChangeNode | undefined {
    const children = old.node?.children ?? new Map<string, ChangeNode>();
    const above = old.forParts;
    const hasOpen = old.node?.open !== undefined;
    const withBirth = birthKeeper(old.node);
    const compare = (key: string, was: Json | undefined, is: Json | undefined, index?: number): void => {
      if (!hasOpen && sameJson(was, is, this.#unequal)) return;
      const below = trail.below(stepTo(shape, key, was === undefined ? (is as Json) : was));
      const child = this.changed(below, new Cursor(was, children.get(below.token), above, shape === "[]"), is, index);
      if (child !== undefined) children.set(below.token, withBirth(child, children.get(below.token)));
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
    const question = old.node?.question;
    const rule = trail.rules.rule ?? (this.isText ? "text" : undefined);
    const carried: ReturnType<Carrying> | undefined =
      question &&
      (this.carrying?.(trail, question, next, old.value) ?? afterWrite(trail, rule, question, next, DECIDING));
    if (carried === "left") return leafOf(leftEntry(old.entry, question as CarriedConflict));
    if (carried?.marks !== undefined) return this.#carried(trail, question as CarriedConflict, carried, next);
    const isAbsent = next === undefined;
    const isOpen = old.node?.open !== undefined;
    const own = old.node?.entry;
    // The order of a list gains and loses ids without a new entry, so a delta from it would not last.
    const deltas = old.isWhole ? undefined : DeltaSealer.for(trail, old.value, next);
    const kept = isOpen ? keptOfOpen(trail, old) : this.#kept(trail, old, next, deltas);
    const earlier: Earlier[] = kept === undefined ? [] : [{ since: old.marks, kept, at: isAbsent ? index : undefined }];
    // The value before that is known only if nothing changed below the path in between.
    const [older] = own?.earlier ?? NO_EARLIER;
    if (!isOpen && kept !== undefined && older !== undefined && old.node?.children === undefined)
      earlier.push(deltas?.bridged(older) ?? older);

    const hadParts = typeof old.value === "object" && !old.isWhole;
    // A decision that keeps all that the candidates had removes nothing, so it is in no conflict with later additions.
    const isKeptWhole = question?.candidates.every(({ value }) => hasAllPaths(next, value)) === true;
    const removals = isAbsent || (hadParts && !isKeptWhole) ? OWN : (own?.removals ?? NO_MARKS);
    const tally =
      (isAbsent ? undefined : assignedBy(trail, this.options)) ??
      (!isOpen && isCounted(trail, this.options) ? counted(trail, old, next, this.options) : undefined) ??
      // A decision says which increments it has seen, so that a merge can add the others.
      (question?.totals.length && amountIn(next, rule) !== undefined
        ? { base: OWN, totals: question.totals }
        : undefined);
    const isOrder = old.isWhole && trail.token === ORDER;
    const isAssigned = !isOrder && (old.isWhole || this.options.isIncremented?.(trail.steps) === false);
    const provenance = isAssigned
      ? undefined
      : question
        ? carried?.provenance
        : isOrder
          ? movesAfter(trail, movesAt(old), old.value as Json[], next as Json[])
          : provenanceAfter(trail, old, next, rule);
    const node = leafOf({
      marks: OWN,
      removals,
      isExact: true,
      isAbsent,
      stamp: OWN_STAMP,
      earlier,
      tally,
      provenance: withName(provenance, this.options.receipt),
    });
    const counting = kept === ABSENT && tally === undefined ? withCounters(trail, node, next, this.options) : node;
    // Programs write `list ??= []` also where `null` stands for a list that does not exist yet.
    const isCreation = !isOpen && !old.isWhole && (old.value ?? null) === null;
    return isCreation ? withLists(trail, counting, next, old.marks, this.options) : counting;
  }

  /** With the edits of the candidate since it was first carried: in a tally, or in the entries of its parts. */
  #carried(trail: Trail, question: CarriedConflict, candidate: MarkedCandidate, next: Json | undefined): ChangeNode {
    const { kind, ancestor, totals } = question;
    const { origin, edited, parts, stamp } = candidate;
    const { rule } = trail.rules;
    const deltas = question.order ? undefined : DeltaSealer.for(trail, ancestor?.value, next);
    const kept = ancestor && this.#kept(trail, { value: ancestor.value, marks: NO_MARKS }, undefined, deltas);
    const entry = carriedEntry(
      { ...candidate, provenance: withName(candidate.provenance, this.options.receipt) },
      next,
      kind,
      kept,
    );
    const from = edited === undefined ? next : edited.from;
    const before = from === undefined ? 0 : amountIn(from, rule);
    const after = amountIn(next, rule);
    if (before !== undefined && after !== undefined) {
      const own = sameJson(from, next) ? undefined : addDecimals(after, before, -1);
      const tally =
        own === undefined ? { base: origin, totals } : { base: origin, totals, own, receipt: this.options.receipt };
      return leafOf(own === undefined && totals.length === 0 ? entry : { ...entry, tally: bounded(tally) });
    }
    const hasParts =
      (edited ?? parts) !== undefined && next !== undefined && entry.provenance === undefined && !question.order;
    const apart = hasParts ? takeApart([from ?? emptyLike(next), next], rule) : undefined;
    if (apart === undefined) return leafOf(entry);
    const start = { ...(parts && copyOf(parts)), entry: boundOf(origin, origin, stamp) } as ChangeNode;
    const old = Cursor.root(from ?? emptyLike(next as Json), start).shaped(apart.shape);
    const { shape, children } = this.#changedParts(
      trail,
      old,
      apart.shape,
      apart.parts as [Parts, Parts],
    ) as ChangeNode;
    return { entry, shape, children };
  }

  #kept(
    trail: Trail,
    { value, marks }: Pick<Cursor, "value" | "marks">,
    next: Json | undefined,
    deltas?: DeltaSealer,
  ): Kept | undefined {
    if (value === undefined) return ABSENT;
    if (this.options.changes === "paths") return undefined;
    const { rule } = trail.rules;
    const isReadable =
      this.options.changes === "values" || (rule === "sum" && isCountable(value)) || trail.isOrdinary(value);
    const isByLines = (this.isText || rule === "text") && typeof value === "string" && typeof next === "string";
    const charsMax = recordBytesMax(this.written.value.length);
    const salt = isReadable ? "" : trail.salt(marks);
    const point = (): number => (isReadable ? 0 : this.#sharePoint());
    const keep = (part: Json): KeptValue => {
      const delta = deltas?.seal(part, marks, point, charsMax);
      if (!isReadable) return delta ?? seal(part, salt, trail.hashing, point, charsMax);
      // All releases can read the JSON, so it stays unless a delta is much smaller.
      const json = printJson(part);
      return delta?.share && delta.share.length < json.length / 2 ? delta : { kind: "plain", json };
    };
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
  return node?.question?.kind === "unknown" && rule !== "sum" && rule !== "count" ? undefined : { kind: "open" };
}

function counted({ rules }: Trail, old: Cursor, next: Json | undefined, { receipt }: Counting): Tally | undefined {
  const before = old.value === undefined ? 0 : amountIn(old.value, rules.rule);
  const after = amountIn(next, rules.rule);
  if (before === undefined || after === undefined) return undefined;
  const { base, totals, assigned } = bounded(old.tally);
  return { base, totals, assigned, own: addDecimals(after, before, -1), receipt };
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

function hasAllPaths(value: Json | undefined, other: Json | undefined): boolean {
  if (other === undefined) return true;
  if (isJsonList(other)) return sameJson(value, other);
  if (!isJsonObject(other)) return value !== undefined;
  return isJsonObject(value) && Object.keys(other).every((name) => hasAllPaths(memberOf(value, name), other[name]));
}
