/**
 * Records a write whose writer was shown more than is stored: a schema has added defaults, or has migrated the value. What the
 * schema has derived is no change of that writer, or two writers would each count it (I1190). With the rule `sum` for `/qty`:
 *
 *     stored    { "count": 5, "title": "milk" }   written by A1
 *     shown     { "qty": 5,   "name": "milk" }
 *     written   { "qty": 4,   "name": "milk" }
 *
 *     /count, /title   removed by this write
 *     /qty             changed by this write, which has added -1 to what A1 had set
 *     /name            born in this write, but unchanged since A1
 *
 * The entry of `/name` has the write's own dot, as an upper bound. With the dot A1, a version that lacks `/name` and has seen A1
 * could pass for its removal, and the value would be lost under both names. docs/formats/changes.md, "Derived values", has all cases.
 */
import type { TextCodec } from "../../base/bytes.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { rootOf } from "../read/merge.js";
import type { MergePath } from "../read/merge-path.js";
import { bornAt } from "../record/births.js";
import { carriedBy } from "../record/carried.js";
import { contentOf } from "../record/contents.js";
import { Cursor, isCountable } from "../record/cursor.js";
import { derivationEntry, withDerivedRemoval } from "../record/derivations.js";
import { NO_MARKS, OWN, OWN_STAMP, unionOf, type Marks } from "../record/marks.js";
import { boundOf, leafOf, NO_EARLIER, withEntries, type ChangeNode, type PathEntry } from "../record/record.js";
import { ORDER, type Trail } from "../record/trail.js";
import { sequenceAt } from "../sequences/edits.js";
import { withElementEntries } from "../sequences/keyed-lists.js";
import { movesFrom } from "../sequences/moved-ids.js";
import { contentsOf, firstSequence, marksOf, provenanceOf, sequenceKind } from "../sequences/sequence.js";
import type { MergeVersion, RecordOptions, Start } from "../types.js";
import { isJsonList, isJsonObject, memberOf, sameJson, type Json } from "../values/json.js";
import { valueAt } from "../values/answers.js";
import { hasAllFields, isExtensionOf } from "../values/extension.js";
import type { PathStep } from "../values/paths.js";
import type { MergeRules } from "../values/rules.js";
import { isKeyed, putTogether, stepTo, takeApart, type Parts } from "../values/shapes.js";

/** Among more concurrent versions, the search for a start would cost each write too much. */
const VERSIONS_MAX = 32;

/** What a derived value was made of. */
interface Origin {
  /** The changes from which it stems, and the time of the last. */
  readonly since: Marks;
  readonly stamp: number;
  /** Only a `converted` value conflicts with a change of the stored one: the rest of the document may depend on its new form. */
  readonly kind: "new" | "extended" | "converted";
}

/** Undefined unless the bytes are the JSON of a {@link Start}. */
export function startIn(bytes: Uint8Array | undefined, text: TextCodec): Start | undefined {
  const content = bytes && contentOf({ value: bytes, contentType: "application/json" }, text);
  const pair = content?.kind === "json" ? content.value : undefined;
  return isJsonList(pair) && pair.length === 2 ? (pair as Start) : undefined;
}

/** Calls `record` with the value as its writer was shown it, in place of `old`. */
export function recordedFromStart(
  trail: Trail,
  old: Cursor,
  [stored, shown]: Start,
  record: (start: Cursor) => ChangeNode | undefined,
): ChangeNode | undefined {
  // The request does not say which old field became which new one. So each new field stems from all removed or converted ones.
  const trial = new Derivation([]);
  trial.applied(trail, old, stored, shown);
  const derivation = new Derivation(unionOf(trial.sources));
  const root = record(derivation.applied(trail, old, stored, shown));
  return root && derivation.completed(root);
}

class Derivation {
  /** The changes of the stored paths that the shown value lacks, or has in another form. */
  readonly sources: Marks[] = [];
  /** For each entry of a derived value, the one to store if the write leaves that path alone. */
  readonly #ifUnchanged = new Map<PathEntry, PathEntry>();
  /** The stored paths that the shown value lacks. */
  readonly #removed: Trail[] = [];

  constructor(private readonly since: Marks) {}

  /** The record of the write, with the entries that tell the schema's work from the writer's. */
  completed(recorded: ChangeNode): ChangeNode {
    const root = withEntries(recorded, (entry) => this.#ifUnchanged.get(entry) ?? entry);
    const nodeAt = ({ parent, token }: Trail): ChangeNode | undefined =>
      parent === undefined ? root : nodeAt(parent)?.children?.get(token);
    for (const node of this.#removed.map(nodeAt))
      if (node?.entry?.isAbsent === true && node.entry.tally === undefined && carriedBy(node.entry) === undefined)
        node.entry = withDerivedRemoval(node.entry, this.since);
    return root;
  }

  /** A path that no longer holds `stored` was written after the writer's read, and stays as it is. */
  applied(trail: Trail, at: Cursor, stored: Json | undefined, shown: Json | undefined): Cursor {
    if (sameJson(stored, shown) || at.node?.open === "here") return at;
    const { rule } = trail.rules;
    const apart = at.isWhole ? undefined : takeApart([at.value, stored, shown], rule);
    // A list whose elements get an `id` beside their `sku` is merged by the new field from now on.
    const hasNewIds = isJsonList(shown) && shown.length > 0 && apart?.shape !== takeApart([shown], rule)?.shape;
    if (apart === undefined || (hasNewIds && at.node?.open === undefined)) {
      if (!sameJson(at.value, stored)) return at;
      if (isJsonList(stored) && isJsonList(shown) && !hasNewIds && sequenceKind(shown, rule) !== undefined)
        return this.#withDerivedItems(trail, at, stored, shown);
      return this.#replaced(trail, at, shown, hasNewIds);
    }
    const { shape } = apart;
    if (at.node?.open !== undefined && at.node.shape !== shape) return at;
    const [now, before, after] = apart.parts as [Parts, Parts, Parts];
    const { node, forParts } = withElementEntries(trail, at, shape);
    const values = new Map(now);
    const children = new Map(node?.children);
    for (const [key, part] of new Map([...before, ...after])) {
      const below = trail.below(stepTo(shape, key, part));
      const old = new Cursor(now.get(key), children.get(below.token), forParts, shape === "[]");
      const child = this.applied(below, old, before.get(key), after.get(key));
      if (child === old) continue;
      values.set(key, child.value as Json);
      if (child.node !== undefined) children.set(below.token, child.node);
    }
    const parts = children.size === 0 ? node : { ...node, entry: node?.entry, shape, children };
    return new Cursor(putTogether(shape, [...values]), parts, at.above);
  }

  /** The cursor for a path at which the schema has added, removed or converted the value. */
  #replaced(trail: Trail, at: Cursor, shown: Json | undefined, hasNewIds: boolean): Cursor {
    const { value: stored, stamp } = at;
    if (stored !== undefined) this.sources.push(at.marks);
    if (shown === undefined) {
      this.#removed.push(trail);
      return at;
    }
    const isNew = stored === undefined && at.node === undefined;
    const kind = isNew ? "new" : stored !== undefined && isExtensionOf(shown, stored) ? "extended" : "converted";
    const node = this.#derived(trail, shown, { since: unionOf([this.since, at.marks]), stamp, kind });
    // The merge must know of new ids, also where it may not take the list for unchanged.
    if (hasNewIds && kind === "converted") this.#ifUnchanged.set(node.entry as PathEntry, derivationEntry(OWN));
    return new Cursor(shown, node, at.above, at.isWhole);
  }

  /**
   * The elements of a list without ids keep their identities and their last changes. If a schema has only converted one, as from
   * liters to milliliters, the list counts as this writer's change: a merge could not tell which of its elements are converted.
   */
  #withDerivedItems(trail: Trail, at: Cursor, stored: readonly Json[], shown: readonly Json[]): Cursor {
    const isConverted = (was: Json, place: number): boolean =>
      !isExtensionOf(shown[place], was) && hasAllFields(was, shown[place] as Json);
    if (stored.length !== shown.length || stored.some(isConverted)) return at;
    const sequence = sequenceAt(trail, at);
    const contents = contentsOf(shown);
    const items = sequence.items.map((item, place) =>
      item.key === contents[place]?.key ? item : { ...item, changed: marksOf(item, sequence) },
    );
    const provenance = provenanceOf({ ...sequence, revision: 2, items });
    const entry = { ...boundOf(at.marks, at.marks, at.stamp), provenance };
    this.#ifUnchanged.set(entry, { ...entry, marks: OWN, stamp: OWN_STAMP });
    return new Cursor(shown, leafOf(entry), at.above);
  }

  /** Counters and sequences need entries of their own, which let them merge with another writer's copy. */
  #derived(trail: Trail, value: Json, of: Origin): ChangeNode {
    const { since, stamp, kind } = of;
    const { rule } = trail.rules;
    const apart = takeApart([value], rule);
    const isSequence = apart === undefined && sequenceKind(value, rule) !== undefined;
    const entry = {
      ...boundOf(since, since, stamp),
      // A tally without totals says that nothing has changed the value since its base.
      tally: kind === "new" || (rule === "sum" && isCountable(value)) ? { base: since, totals: [] } : undefined,
      provenance: isSequence ? provenanceOf(firstSequence(contentsOf(value), since, false)) : undefined,
    };
    const earlier = kind === "new" ? bornAt(OWN) : NO_EARLIER;
    this.#ifUnchanged.set(
      entry,
      kind === "converted"
        ? { ...entry, marks: OWN }
        : { ...derivationEntry(since), earlier, provenance: entry.provenance },
    );
    const children = new Map<string, ChangeNode>();
    for (const [key, part] of apart === undefined || apart.shape === "[]" ? [] : (apart.parts[0] as Parts)) {
      const below = trail.below(stepTo(apart!.shape, key, part));
      const child = this.#derived(below, part, of);
      const isNeeded = child.children ?? child.entry?.provenance ?? below.rules.rule === "sum";
      if (isNeeded !== false) children.set(below.token, child);
    }
    // Giving ids moves no element, so the moves of concurrent writers merge.
    if (kind !== "new" && apart !== undefined && isKeyed(apart.shape))
      children.set(ORDER, leafOf({ ...boundOf(since, NO_MARKS, stamp), provenance: movesFrom(since, []) }));
    return children.size === 0
      ? { entry, shape: undefined, children: undefined }
      : { entry, shape: apart?.shape, children };
  }
}

/** How many of these steps lead to a value that the schema has removed or converted, as has `next`. Undefined if none does. */
export function migratedDepth(
  start: RecordOptions["start"],
  next: Json,
  steps: readonly PathStep[],
): number | undefined {
  if (typeof start !== "object") return undefined;
  for (let depth = 1; depth <= steps.length; depth++) {
    const [was, shown, is] = [...start, next].map((whole) => valueAt(whole, steps.slice(0, depth)));
    const hasParts = [isJsonObject, isJsonList].some((isKind) => isKind(was) && isKind(shown));
    if (was !== undefined && !hasParts) return sameJson(was, shown) || sameJson(was, is) ? undefined : depth;
  }
  return undefined;
}

/**
 * The start of a writer that no longer knows it, such as a form that has come back to another server. If it adds a field which a
 * concurrent version has derived from the same read, it was shown that field too. `standing`: the key's versions now.
 */
export function startAmong(
  standing: readonly MergeVersion[],
  seen: VersionVector,
  rules: MergeRules,
  options: RecordOptions,
): RecordOptions["start"] {
  const others = standing.filter(({ deleted, dot }) => deleted !== true && !seen.covers(dot));
  if (others.length === 0 || others.length > VERSIONS_MAX) return undefined;
  return (old, next) => {
    const merge = addsField(old, next) ? rootOf(others, rules, options) : undefined;
    if (merge === undefined) return undefined;
    const shownAt = (path: MergePath, was: Json | undefined, is: Json): Json | undefined => {
      if (was === undefined) {
        const ancestor = merge.ancestors.between(path, seen, seen);
        return typeof ancestor === "object" ? ancestor.value : undefined;
      }
      if (!isJsonObject(was) || !isJsonObject(is)) return was;
      const shown = new Map(Object.entries(was));
      for (const [name, part] of Object.entries(is)) {
        const value = shownAt(path.below("{}", name), memberOf(was, name), part);
        if (value !== undefined) shown.set(name, value);
      }
      return putTogether("{}", [...shown]);
    };
    const shown = shownAt(merge.root, old, next) as Json;
    return sameJson(old, shown) ? undefined : [old, shown];
  };
}

function addsField(old: Json | undefined, next: Json): boolean {
  if (!isJsonObject(old) || !isJsonObject(next)) return old === undefined;
  return Object.entries(next).some(([name, part]) => addsField(memberOf(old, name), part));
}
