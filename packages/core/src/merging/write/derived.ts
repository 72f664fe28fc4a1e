/**
 * Records a write whose writer was shown more than is stored, because the client's schema has added defaults or has
 * migrated the value. What the schema has *derived* must not count as that writer's change. Otherwise two writers would
 * each seem to have made it, and a counter would get it twice (I1190).
 *
 * In this example, the schema renames two fields, `/qty` has the rule `sum`, and A1 is the dot of an earlier write:
 *
 * ```
 * stored    { "count": 5, "title": "milk" }   written by A1
 * shown     { "qty": 5,   "name": "milk" }
 * written   { "qty": 4,   "name": "milk" }
 *
 * /count, /title   removed by this write
 * /qty             changed by this write, which has added -1 to what A1 had set
 * /name            a new path, whose value is derived from A1's data and was not edited
 * ```
 *
 * The entry of `/name` has the write's own dot, as an upper bound. If it had the dot A1, a version that has seen A1 and
 * lacks `/name` would seem to have removed it, and the value would be lost under both names. design/formats/changes.md,
 * "Derived values", has all cases.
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

/**
 * {@link startAmong} searches the key's concurrent versions to guess which of a schema's defaults a writer was shown.
 * It gives up if there are more versions than this, because each write would take too long.
 */
const VERSIONS_MAX = 32;

/** Describes the stored data from which a schema has derived a value, such as a default or a migrated field. */
interface Origin {
  /** The writes from whose data the value was derived. */
  readonly since: Marks;
  /** The time of the last change of the stored value, at the path where the schema has put the derived one. */
  readonly stamp: number;
  /**
   * What the client's schema has done at this path:
   * - `new`: it has added the value, such as a default.
   * - `extended`: it has only added fields to the stored value.
   * - `converted`: it has changed the stored value in another way. Only this kind conflicts with a concurrent change of
   *   the stored value, because the rest of the document may depend on the new form.
   */
  readonly kind: "new" | "extended" | "converted";
}

/**
 * Parses the pair that a client sends with a write: a value as it is stored, and as its schema has shown it (see
 * {@link Start}). Undefined if the bytes are missing, or are not such a pair in JSON.
 */
export function startIn(bytes: Uint8Array | undefined, text: TextCodec): Start | undefined {
  const content = bytes && contentOf({ value: bytes, contentType: "application/json" }, text);
  const pair = content?.kind === "json" ? content.value : undefined;
  return isJsonList(pair) && pair.length === 2 ? (pair as Start) : undefined;
}

/**
 * Computes the change record of a write whose writer was shown the stored value `old` with its schema's defaults and
 * migrations. It calls `record` to compare the written value with that shown form, so that only the writer's own edits
 * count as changes. Then each path that the schema has computed, and that the writer has left unchanged, gets an entry
 * which says that its value is derived. A merge lets a real change win over such a value.
 */
export function recordedFromStart(
  trail: Trail,
  old: Cursor,
  [stored, shown]: Start,
  record: (start: Cursor) => ChangeNode | undefined,
): ChangeNode | undefined {
  // Each field that the schema has computed must name the writes from whose data it was made. The request does not say
  // which old field became which new one. So a first pass collects the last writes of all fields that the schema has
  // removed or converted, and each computed field names all of them.
  const trial = new Derivation([]);
  trial.applied(trail, old, stored, shown);
  const derivation = new Derivation(unionOf(trial.sources));
  const root = record(derivation.applied(trail, old, stored, shown));
  return root && derivation.completed(root);
}

class Derivation {
  /**
   * For each stored path that the client's schema has removed or converted, the dots of its last changes. The schema
   * may have computed new fields from the data of those writes.
   */
  readonly sources: Marks[] = [];
  /**
   * While the write is being recorded, each value that the schema has computed has a temporary entry, as if it had been
   * stored before. This maps that entry to the final one, which replaces it if the writer has left the value unchanged.
   */
  readonly #ifUnchanged = new Map<PathEntry, PathEntry>();
  /** The paths that the stored value has, and that the schema has removed. */
  readonly #removed: Trail[] = [];

  constructor(private readonly since: Marks) {}

  /**
   * Finishes the record of the write: each path that only the schema has added, converted or removed gets an entry
   * which says so.
   */
  completed(recorded: ChangeNode): ChangeNode {
    const root = withEntries(recorded, (entry) => this.#ifUnchanged.get(entry) ?? entry);
    const nodeAt = ({ parent, token }: Trail): ChangeNode | undefined =>
      parent === undefined ? root : nodeAt(parent)?.children?.get(token);
    for (const node of this.#removed.map(nodeAt))
      if (node?.entry?.isAbsent === true && node.entry.tally === undefined && carriedBy(node.entry) === undefined)
        node.entry = withDerivedRemoval(node.entry, this.since);
    return root;
  }

  /**
   * Makes a stored value and its change record look as if the client's schema had been applied before the write. `at`
   * points to the value and the record at one path. `stored` is what the client has read there, and `shown` is what its
   * schema has made of that. A path whose value is no longer `stored` was changed after the writer's read, and stays as
   * it is.
   */
  applied(trail: Trail, at: Cursor, stored: Json | undefined, shown: Json | undefined): Cursor {
    if (sameJson(stored, shown) || at.node?.open === "here") return at;
    const { rule } = trail.rules;
    const apart = at.isWhole ? undefined : takeApart([at.value, stored, shown], rule);
    // A list is merged by the first usual id field that all its elements have, and `id` comes before `sku`. So if the
    // schema adds an `id` to elements that have a `sku`, the list is merged by the new field from now on. The record's
    // entries for the old ids do not fit any more, so the list is treated as converted as a whole.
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

  /**
   * Handles a path whose value the client's schema has added, removed or converted as a whole. `at` is a `Cursor`: the
   * path's stored value, together with its node in the change record. `shown` is the value that the writer saw there
   * instead.
   *
   * Returns a `Cursor` that pretends that `shown` was stored, with a new node that describes it as derived. The written
   * value is later compared with this result to find the writer's own changes. If the schema has removed the path, `at`
   * is returned unchanged, so the write is recorded as removing it.
   */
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
    // If the client's schema has converted a stored value into another form, that is normally recorded as the writer's
    // own change. But if the conversion has given ids to a list's elements, the entry must still show that a schema was
    // at work. A merge needs that to notice that two writers' schemas have given the same elements different ids.
    if (hasNewIds && kind === "converted") this.#ifUnchanged.set(node.entry as PathEntry, derivationEntry(OWN));
    return new Cursor(shown, node, at.above, at.isWhole);
  }

  /**
   * Applies a schema's changes to the elements of a list without ids. The elements keep their identities and their last
   * changes, so the schema's work does not count as a change. A merge recognizes the migrated form of an element by its
   * added fields, and prefers it.
   *
   * That fails if the schema has converted an element without adding a field, as from liters to milliliters: nothing
   * then shows which of two contents is the converted one. In that case, the converted list counts as this writer's
   * change.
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

  /**
   * Creates the change record's node for a default or a migrated field that the client's schema has computed. The
   * counters, lists and texts inside it get entries of their own. That way, if two writers edit the same computed
   * value, their edits can be merged.
   */
  #derived(trail: Trail, value: Json, of: Origin): ChangeNode {
    const { since, stamp, kind } = of;
    const { rule } = trail.rules;
    const apart = takeApart([value], rule);
    const isSequence = apart === undefined && sequenceKind(value, rule) !== undefined;
    const entry = {
      ...boundOf(since, since, stamp),
      // The entry gets a tally without totals in two cases. Its `base` names the writes from whose data the schema has
      // computed the value.
      // - The value is a counter. The tally makes the computed number its start value, so that only the writer's own
      //   increment is recorded as an addition.
      // - The schema has added the value (`new`), which need not be a counter. The change record has no flag for a
      //   derived value, and uses such a tally as its sign instead (record/derivations.ts).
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
    // The schema has changed a stored list, and the result is a list with ids, either because the schema has added them
    // or because the list had them already. The schema's work does not count as the writer moving elements. So record
    // the order as having no moves, which lets the moves of concurrent writers be merged.
    if (kind !== "new" && apart !== undefined && isKeyed(apart.shape))
      children.set(ORDER, leafOf({ ...boundOf(since, NO_MARKS, stamp), provenance: movesFrom(since, []) }));
    return children.size === 0
      ? { entry, shape: undefined, children: undefined }
      : { entry, shape: apart?.shape, children };
  }
}

/**
 * Finds out whether the path `steps` is at or inside a field that this write migrates. Returns the number of steps that
 * lead to that field, or undefined if there is none. `start` has the value as it is stored, and as the client's schema
 * has shown it.
 *
 * A field is migrated if both of these hold:
 * - The schema has removed or converted the stored field.
 * - The written value `next` differs from the stored one at that field, so the writer has not put the old content back.
 */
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
 * Returns a function that guesses which defaults the client's schema has added to the value that a writer was shown.
 * Those defaults must not be recorded as the writer's own changes, or they would conflict with other writers' real
 * ones. The guess is needed if the request does not name them, as when a form is submitted to another server than the
 * one that rendered it.
 *
 * Suppose that this write adds a field, and that a concurrent writer has started from the same read. If that writer's
 * schema filled in the field, its change record says which default it started from. Clients of one application usually
 * share a schema, so this writer is assumed to have been shown the same default.
 *
 * `standing` has the key's present versions, and `seen` is the clock of this writer's read.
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
