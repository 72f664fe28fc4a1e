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
 * could pass for its removal, and the value would be lost under both names.
 */
import type { TextCodec } from "../../base/bytes.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { rootOf } from "../read/merge.js";
import type { MergePath } from "../read/merge-path.js";
import { bornAt } from "../record/births.js";
import { contentOf } from "../record/contents.js";
import { Cursor, isCountable } from "../record/cursor.js";
import { OWN, unionOf, type Marks } from "../record/marks.js";
import { boundOf, NO_EARLIER, withEntries, type ChangeNode, type PathEntry } from "../record/record.js";
import type { Trail } from "../record/trail.js";
import { withElementEntries } from "../sequences/keyed-lists.js";
import { contentsOf, firstSequence, provenanceOf, sequenceKind } from "../sequences/sequence.js";
import type { MergeVersion, RecordOptions, Start } from "../types.js";
import { isJsonList, isJsonObject, memberOf, sameJson, type Json } from "../values/json.js";
import { valueAt } from "../values/answers.js";
import type { PathStep } from "../values/paths.js";
import type { MergeRules } from "../values/rules.js";
import { putTogether, stepTo, takeApart, type Parts } from "../values/shapes.js";

/** Among more concurrent versions, the search for a start would cost each write too much. */
const VERSIONS_MAX = 32;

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
  return root && withEntries(root, (entry) => derivation.ifUnchanged.get(entry) ?? entry);
}

class Derivation {
  /** The changes of the stored paths that the shown value lacks, or has in another form. */
  readonly sources: Marks[] = [];
  /** For each entry of a derived value, the one to store if the write leaves that path alone. */
  readonly ifUnchanged = new Map<PathEntry, PathEntry>();

  constructor(private readonly since: Marks) {}

  /** A path that no longer holds `stored` was written after the writer's read, and stays as it is. */
  applied(trail: Trail, at: Cursor, stored: Json | undefined, shown: Json | undefined): Cursor {
    if (sameJson(stored, shown) || at.node?.open === "here") return at;
    const apart = at.isWhole ? undefined : takeApart([at.value, stored, shown], trail.rules.rule);
    if (apart === undefined) {
      // The merge of sequences follows changed elements by itself.
      if (!sameJson(at.value, stored) || (isJsonList(stored) && isJsonList(shown))) return at;
      if (stored !== undefined) this.sources.push(at.marks);
      if (shown === undefined) return at;
      const isNew = stored === undefined && at.node === undefined;
      const node = this.#derived(trail, shown, { since: unionOf([this.since, at.marks]), stamp: at.stamp, isNew });
      return new Cursor(shown, node, at.above, at.isWhole);
    }
    const { shape } = apart;
    if (at.node?.open !== undefined && at.node.shape !== shape) return at;
    const [now, before, after] = apart.parts as [Parts, Parts, Parts];
    const { node, forParts } = withElementEntries(trail, at, shape);
    const [values, children] = [new Map(now), new Map(node?.children)];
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

  /** Counters and sequences need entries of their own, which let them merge with another writer's copy. */
  #derived(trail: Trail, value: Json, of: { since: Marks; stamp: number; isNew: boolean }): ChangeNode {
    const { since, stamp, isNew } = of;
    const { rule } = trail.rules;
    const apart = takeApart([value], rule);
    const isSequence = apart === undefined && sequenceKind(value, rule) !== undefined;
    const entry = {
      ...boundOf(since, since, stamp),
      // A tally without totals says that nothing has changed the value since its base.
      tally: isNew || (rule === "sum" && isCountable(value)) ? { base: since, totals: [] } : undefined,
      provenance: isSequence ? provenanceOf(firstSequence(contentsOf(value), since, false)) : undefined,
    };
    this.ifUnchanged.set(entry, { ...entry, marks: OWN, earlier: isNew ? bornAt(OWN) : NO_EARLIER });
    const children = new Map<string, ChangeNode>();
    for (const [key, part] of apart === undefined || apart.shape === "[]" ? [] : (apart.parts[0] as Parts)) {
      const below = trail.below(stepTo(apart!.shape, key, part));
      const child = this.#derived(below, part, of);
      const isNeeded = child.children ?? child.entry?.provenance ?? below.rules.rule === "sum";
      if (isNeeded !== false) children.set(below.token, child);
    }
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
