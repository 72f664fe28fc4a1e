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
import { computationOf, noteChanges, type Change } from "./noting.js";
import { withElementEntries } from "../sequences/keyed-lists.js";
import { birthKeeper } from "../record/births.js";
import { carriedEntry, leftEntry } from "../record/carried.js";
import { amountIn, Cursor, isCountable } from "../record/cursor.js";
import { keptWhole } from "../record/earlier-values.js";
import { NO_MARKS, OWN, OWN_STAMP } from "../record/marks.js";
import { ABSENT, FORGOTTEN, NO_EARLIER, boundOf, copyOf, leafOf } from "../record/record.js";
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
import { bounded } from "../record/tally.js";
import { ORDER, Trail } from "../record/trail.js";
import { provenanceAfter } from "../sequences/edits.js";
import { movesAfter, movesAt } from "../sequences/moved-ids.js";
import { inSameOrder, isKeyed, stepTo, takeApart, type Parts, type Shape } from "../values/shapes.js";
import { identitiesIn } from "../read/merge-path.js";
import type { RecordOptions, Start } from "../types.js";
import { linesOf } from "../record/contents.js";

type Decided = Pick<AfterWrite, "provenance"> & { readonly marks?: undefined };

/**
 * A write that leaves conflicts open stores several versions, one for each conflicting value. A `Recorder` makes the
 * change record of one of them, and calls this function at each conflict to learn what that version does with it:
 * - It returns a conflicting value if the version stores that value again, to keep the conflict open.
 * - It returns a `Decided` if the version resolves the conflict.
 * - It returns `left` if another of the write's versions resolves it.
 *
 * `next` is the version's value at the conflict, and `draft` the merged value from before the write.
 */
export type Carrying = (
  trail: Trail,
  question: CarriedConflict,
  next: Json | undefined,
  draft: Json | undefined,
) => MarkedCandidate | Decided | "left";

export class Recorder {
  readonly #changes: Change[] = [];
  readonly #unequal = new Map<Json, Json>();

  constructor(
    private readonly options: RecordOptions,
    private readonly isText: boolean,
    private readonly carrying?: Carrying,
  ) {}

  /** Returns the record of a write that changes the whole value from `old` to `next`. */
  recorded(trail: Trail, old: Cursor, next: Json, start: Start | undefined): ChangeNode | undefined {
    const root = this.#changed(trail, old, next);
    if (root !== undefined) noteChanges(root, this.#changes, this.options, start);
    return root;
  }

  /**
   * Returns the record node for a path whose value changes from `old` to `next`. `index` is the position of the old
   * value in its parent, which is recorded if the write removes it.
   */
  #changed(trail: Trail, old: Cursor, next: Json | undefined, index?: number): ChangeNode | undefined {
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
      const child = this.#changed(below, new Cursor(was, children.get(below.token), above, shape === "[]"), is, index);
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
    // A resolution assigns its value, so that two equal resolutions agree.
    if (question === undefined || carried?.marks !== undefined) this.#changes.push({ trail, old, next });
    if (carried?.marks !== undefined) return this.#carried(trail, question as CarriedConflict, carried, next);
    const isAbsent = next === undefined;
    const isOpen = old.node?.open !== undefined;
    const own = old.node?.entry;
    const kept = isOpen ? keptOfOpen(trail, old) : this.#kept(trail, old.value, next);
    const earlier: Earlier[] = kept === undefined ? [] : [{ since: old.marks, kept, at: isAbsent ? index : undefined }];
    // An entry keeps up to two earlier values: the one that this write replaces, and the one before that, from the old
    // entry. The second is kept only if no member of the value has changed since the old entry was made. Otherwise
    // there were values in between, and a merge could take it for the wrong ancestor.
    const [older] = own?.earlier ?? NO_EARLIER;
    if (!isOpen && kept !== undefined && older !== undefined && old.node?.children === undefined)
      earlier.push({ ...older, at: own?.isAbsent === true ? older.at : undefined });

    const hadParts = typeof old.value === "object" && !old.isWhole;
    // Replacing an object normally counts as possibly removing any of its fields, and so conflicts with a field that
    // another writer adds concurrently. But a write that resolves a conflict, and keeps every field of every
    // conflicting value, has removed nothing. Such a write is not listed in `removals`, which avoids that needless
    // conflict.
    const isKeptWhole = question?.candidates.every(({ value }) => hasAllPaths(next, value)) === true;
    const removals = isAbsent || (hadParts && !isKeptWhole) ? OWN : (own?.removals ?? NO_MARKS);
    const tally =
      (isAbsent ? undefined : assignedBy(trail, this.options)) ??
      (!isOpen && isCounted(trail, this.options) ? counted(trail, old, next, this.options) : undefined) ??
      // A write that resolves a counter's conflict records the increments that were made during the conflict, and that
      // its writer has seen. A later merge can then tell which increments the writer had not seen, and add only those.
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
          : provenanceAfter(trail, old, next, rule, (was, is) =>
              computationOf(was, is, trail.rules.below("*"), this.options),
            );
    const node = leafOf({
      marks: OWN,
      removals,
      isExact: true,
      isAbsent,
      stamp: OWN_STAMP,
      earlier,
      tally,
      provenance: withName(provenance, this.options),
    });
    const counting = kept === ABSENT && tally === undefined ? withCounters(trail, node, next, this.options) : node;
    // If this write creates the value at this path, `withLists` gives identities to the elements of each list in it. If
    // two writers create the same list concurrently, a merge can then keep the elements of both, instead of reporting a
    // conflict. Replacing `null` counts as a creation too, because programs write `list ??= []` where `null` means that
    // there is no list yet.
    const isCreation = !isOpen && !old.isWhole && (old.value ?? null) === null;
    return isCreation ? withLists(trail, counting, next, old.marks, this.options) : counting;
  }

  /**
   * The change record's node for a conflicting value that this write stores again, to keep the conflict open. It
   * includes the edits made to that value while the conflict was open: as a tally for a counter, or as child entries
   * for an object or a list.
   */
  #carried(trail: Trail, question: CarriedConflict, candidate: MarkedCandidate, next: Json | undefined): ChangeNode {
    const { ancestor, totals } = question;
    const { origin, edited, parts, stamp } = candidate;
    const { rule } = trail.rules;
    const kept = ancestor && keptWhole(ancestor.value);
    const entry = carriedEntry(
      { ...candidate, provenance: withName(candidate.provenance, this.options) },
      next,
      question,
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

  /** What the record keeps of `value`, which the write replaces by `next` (record/earlier-values.ts). */
  #kept({ rules: { rule } }: Trail, value: Json | undefined, next: Json | undefined): Kept {
    if (value === undefined || (rule === "sum" && isCountable(value) && isCountable(next))) return keptWhole(value);
    if (this.options.changes !== "values") return FORGOTTEN;
    const isByLines = (this.isText || rule === "text") && typeof value === "string" && typeof next === "string";
    return isByLines ? { kind: "lines", lines: keptLines(value, next) } : keptWhole(value);
  }
}

/**
 * What to record as a path's earlier value when a write resolves a conflict there. Normally it is the marker `open`,
 * which says that the path was in conflict.
 *
 * A later merge uses that marker if a concurrent version has no change record. If that version's clock shows that it
 * has seen the conflicting writes, its writer must have met the same conflict. Its value at the path is then a
 * resolution too, and counts as a change.
 *
 * That conclusion is wrong for a conflict of the kind `unknown`, where it was only not known which version had changed
 * the path. The other writer may have read more versions, and merged them without a conflict. So nothing is recorded
 * then.
 *
 * A counter gets `open` in any case. The merge of counters needs it to recognize that two writers have resolved the
 * conflict with the same number.
 */
function keptOfOpen({ rules: { rule }, parent }: Trail, { node }: Cursor): Kept | undefined {
  // The choice between an object and its predecessor counts as a creation, so that late changes of either stay apart.
  if (parent !== undefined && node?.question?.candidates.some(({ isOutlived }) => isOutlived)) return FORGOTTEN;
  return node?.question?.kind === "unknown" && rule !== "sum" && rule !== "count" ? undefined : { kind: "open" };
}

function counted({ rules }: Trail, old: Cursor, next: Json | undefined, { receipt }: Counting): Tally | undefined {
  const before = old.value === undefined ? 0 : amountIn(old.value, rules.rule);
  const after = amountIn(next, rules.rule);
  if (before === undefined || after === undefined) return undefined;
  const { base, totals, assigned } = bounded(old.tally);
  return { base, totals, assigned, own: addDecimals(after, before, -1), receipt };
}

/**
 * Encodes the old text as references to ranges of lines in the new text. Only the lines that the new text lacks are
 * stored.
 */
function keptLines(old: string, next: string): (KeptValue | Copy)[] {
  const lines = linesOf(next);
  const places = new Map(lines.map((line, at) => [line, at] as const).reverse());
  const kept: (KeptValue | { kind: "copy"; from: number; count: number })[] = [];
  for (const line of linesOf(old)) {
    const last = kept.at(-1);
    const from = places.get(line);
    if (last?.kind === "copy" && lines[last.from + last.count] === line) last.count++;
    else kept.push(from === undefined ? { kind: "plain", json: printJson(line) } : { kind: "copy", from, count: 1 });
  }
  return kept;
}

function hasAllPaths(value: Json | undefined, other: Json | undefined): boolean {
  if (other === undefined) return true;
  if (isJsonList(other)) return sameJson(value, other);
  if (!isJsonObject(other)) return value !== undefined;
  return isJsonObject(value) && Object.keys(other).every((name) => hasAllPaths(memberOf(value, name), other[name]));
}
