/**
 * Tells a document or an object from its predecessor, which had the same key or path and was removed (I2700, I2701). A
 * value is *outlived* if another version has one that was created in its place. The two are not merged member by
 * member, because each writer has changed only the one that it read:
 *
 *     ancestor   { "guest": { "who": "ada", "paid": false } }
 *     Ada        { "guest": { "who": "ada", "paid": true } }    outlived
 *     Bob        { "guest": { "who": "eve", "paid": false } }   has removed /guest, and then created it again
 *
 * Two values whose creations were concurrent are not outlived, and merge as usual.
 */
import type { TextCodec } from "../../base/bytes.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { birthOf, isBirth } from "../record/births.js";
import { carriedBy } from "../record/carried.js";
import { contentOf, mayBeShortened, recordOf } from "../record/contents.js";
import { Cursor } from "../record/cursor.js";
import { isDerivation } from "../record/derivations.js";
import { ARRIVED, noteOf } from "../record/notes.js";
import { coversAny, knows, lineagesOf } from "../record/lineage.js";
import { coversAll, sameMarks, type Marks } from "../record/marks.js";
import type { ChangeNode, Lineage } from "../record/record.js";
import { Trail } from "../record/trail.js";
import type { Hashing, MergeVersion } from "../types.js";
import { valueAt } from "../values/answers.js";
import type { PathStep } from "../values/paths.js";
import { isJsonList, isJsonObject, sameJson, type Json } from "../values/json.js";
import { isWholeRule, RulesAt, type MergeRules } from "../values/rules.js";
import { stepTo, takeApart, type Parts } from "../values/shapes.js";
import type { MergePath, Side } from "./merge-path.js";

/** A version with a value, as a whole. */
export interface Descendant {
  readonly version: MergeVersion;
  readonly root: ChangeNode;
  /** Undefined if it is not known. */
  readonly lineage: Lineage | undefined;
}

export class Recreations {
  readonly all: readonly Descendant[];
  readonly #deletes: readonly MergeVersion[];
  readonly #byVersion: ReadonlyMap<MergeVersion, Descendant>;

  /** `versions` are those of one key, with its tombstones. `rootOf` returns the record of one that has a value. */
  constructor(versions: readonly MergeVersion[], rootOf: (version: MergeVersion) => ChangeNode) {
    const values = versions.filter(({ deleted }) => deleted !== true);
    const roots = values.map(rootOf);
    this.all = lineagesOf(values, roots).map((lineage, at) => ({
      version: values[at] as MergeVersion,
      root: roots[at] as ChangeNode,
      lineage,
    }));
    this.#deletes = versions.filter(({ deleted }) => deleted === true);
    this.#byVersion = new Map(this.all.map((each) => [each.version, each]));
  }

  static among(versions: readonly MergeVersion[], text: TextCodec): Recreations {
    return new Recreations(versions, (version) => recordOf(version, text));
  }

  /** The versions of the document that readers are shown: all but those of its predecessors. */
  get current(): readonly Descendant[] {
    const current = this.all.filter((each) => !isCarriedAsOutlived(each.root) && !this.#isOutlived(each, this.all));
    return current.length === 0 ? this.all : current;
  }

  /** Whether the document that readers are shown is certainly another one than that of the read with this clock. */
  isNewTo(read: VersionVector): boolean {
    const isNew = ({ version: { dot, clock }, lineage }: Descendant): boolean =>
      lineage === undefined
        ? clock.intersection(read).isEmpty && !mayBeShortened(clock)
        : !knows(read, lineage) && !read.covers(dot);
    return this.all.length > 0 && !read.isEmpty && this.current.every(isNew) && !mayBeShortened(read);
  }

  /**
   * Whether the document that readers are shown is certainly another one than that of these `earlier` versions of the key.
   * Their reader may know of it, because a late save may have brought it back after its delete.
   */
  differsFrom(earlier: Recreations): boolean {
    const birthsIn = ({ current }: Recreations): Marks | undefined =>
      current.length > 0 && current.every(({ lineage }) => lineage)
        ? current.flatMap((each) => each.lineage?.births ?? [])
        : undefined;
    const own = birthsIn(this);
    const others = birthsIn(earlier);
    if (own === undefined || others === undefined) return false;
    return !own.some((birth) => others.some((other) => sameMarks([birth], [other])));
  }

  /** Those of `sides` whose value at this path is outlived by that of another of them. They are never all. */
  outlivedAmong({ way, trail: { rules } }: MergePath, sides: readonly Side[]): readonly Side[] {
    // The items of DynamoDB's tables have their own rules for a removal that meets a change.
    if (sides.length < 2 || rules.rule === "attributes" || rules.rule === "typed") return [];
    if (way !== undefined && (isWholeRule(rules.rule) || sides[0]?.at.isWhole === true)) return [];
    const documents = way === undefined ? sides.map((side) => this.#documentOf(side)) : undefined;
    const renewed = documents === undefined ? sides.filter((side) => this.#mayBeRenewed(side, sides)) : [];
    const outlived = sides.filter(
      (side, at) =>
        isCarriedAsOutlived(side.at.node) ||
        (documents === undefined
          ? renewed.some((other) => this.#replacesObject(other, side))
          : this.#isOutlived(documents[at] as Descendant, documents)),
    );
    return outlived.length === sides.length ? [] : outlived;
  }

  /** Whether the document or the object of `side` was created by a write that one of `others` has not seen. */
  isCreatedUnseen({ way }: MergePath, side: Side, others: readonly Side[]): boolean {
    const births = way === undefined ? this.#documentOf(side).lineage?.births : creationAt(side.at);
    return births !== undefined && others.some(({ version: { clock } }) => !coversAny(clock, births));
  }

  #documentOf({ version }: Side): Descendant {
    return this.#byVersion.get(version) as Descendant;
  }

  #isOutlived(old: Descendant, others: readonly Descendant[]): boolean {
    const { clock } = old.version;
    const replaces = ({ version, root, lineage }: Descendant): boolean => {
      if (lineage === undefined || knows(clock, lineage) || isCarriedAsOutlived(root)) return false;
      if (old.lineage?.isRevived === true && !lineage.isRevived && !knows(version.clock, old.lineage)) return true;
      // A writer that has found no document replaces no tombstone. That then stands between the two documents.
      const deletes = this.#deletes.filter((each) => !knows(each.clock, lineage));
      // A put without a context has read no document, so it stands for the birth where the record names only that.
      const births = old.lineage?.births ?? old.root.entry?.tally?.assigned?.marks;
      if (births !== undefined) return [version, ...deletes].some((each) => coversAny(each.clock, births));
      const sharesPast = (other: MergeVersion): boolean => !other.clock.intersection(clock).isEmpty;
      return (
        (sharesPast(version) && !coversAll(clock, root.entry?.removals ?? [])) ||
        deletes.some((each) => sharesPast(each) && !clock.covers(each.dot))
      );
    };
    return others.some(replaces) && !mayBeShortened(clock);
  }

  /** Whether the side has an object whose creation some other side has not seen, and which is younger than its document. */
  #mayBeRenewed(side: Side, sides: readonly Side[]): boolean {
    const creation = creationAt(side.at);
    if (creation === undefined || sides.every(({ version }) => coversAny(version.clock, creation))) return false;
    const births = this.#documentOf(side).lineage?.births ?? [];
    return !births.some((birth) => sameMarks([birth], creation));
  }

  /** Whether `side` has seen the object of `old`, and has another one, which `old` has not seen. */
  #replacesObject(side: Side, old: Side): boolean {
    const { clock } = side.version;
    const { value, entry } = old.at;
    if (!isJsonObject(value) || coversAny(old.version.clock, creationAt(side.at) as Marks)) return false;
    if (mayBeShortened(old.version.clock)) return false;
    const { root, lineage } = this.#documentOf(old);
    if (entry === root.entry && lineage !== undefined && !knows(clock, lineage)) return false;
    // Any marks of the object are at least as late as its creation. Only an object of `initial` has none.
    const creation = entry.isExact ? creationAt(old.at) : undefined;
    if (creation !== undefined) return coversAny(clock, creation);
    return (entry.marks.length > 0 || lineage !== undefined) && coversAll(clock, entry.marks);
  }
}

/** The paths of the objects that one of `versions` has removed and created again since the `read`. */
export function objectsRecreatedSince(
  read: VersionVector,
  versions: readonly MergeVersion[],
  rules: MergeRules,
  hashing: Hashing,
): (readonly PathStep[])[] {
  const visit = (trail: Trail, at: Cursor): (readonly PathStep[])[] => {
    if (trail.parent !== undefined && wasRecreatedSince(at, read)) return [trail.steps];
    // Only the elements of a list can be newer than their document without an entry of their own.
    const mayHaveNew = at.node?.children !== undefined || (at.node !== undefined && isJsonList(at.value));
    const apart = mayHaveNew ? takeApart([at.value], trail.rules.rule) : undefined;
    if (apart === undefined || apart.shape === "[]") return [];
    const { node, forParts } = at.shaped(apart.shape);
    return [...(apart.parts[0] as Parts)].flatMap(([key, part]) => {
      if (typeof part !== "object") return [];
      const below = trail.below(stepTo(apart.shape, key, part));
      return visit(below, new Cursor(part, node?.children?.get(below.token), forParts));
    });
  };
  return versions.flatMap((version) => {
    const content = version.deleted === true || read.covers(version.dot) ? undefined : contentOf(version, hashing.text);
    if (content?.kind !== "json") return [];
    return visit(Trail.root(RulesAt.root(rules), hashing), Cursor.root(content.value, recordOf(version, hashing.text)));
  });
}

/** Whether an edit changes something inside the object at this path. */
export function editsObject(before: Json | undefined, after: Json | undefined, steps: readonly PathStep[]): boolean {
  const was = valueAt(before, steps);
  const is = valueAt(after, steps);
  return isJsonObject(was) && isJsonObject(is) && !sameJson(was, is);
}

function wasRecreatedSince(at: Cursor, read: VersionVector): boolean {
  const creation = creationAt(at);
  if (creation === undefined || at.entry.isExact !== true || coversAny(read, creation)) return false;
  // If the path was absent at the read, the writer has the object from an earlier save of its own.
  const [last] = at.entry.earlier;
  return !coversAll(read, last === undefined || isBirth(last.kept) ? at.entry.removals : last.since);
}

/**
 * The write that has created the object at this path, or several concurrent ones whose objects were merged. Undefined
 * if the value is no object, or if the record does not tell. If the entry is not exact, the result may be too early.
 */
function creationAt({ value, entry, node }: Cursor): Marks | undefined {
  // An element that has arrived from another list was only moved.
  if (!isJsonObject(value) || noteOf(entry) === ARRIVED) return undefined;
  const { isExact, marks, removals } = entry;
  const [last] = entry.earlier;
  if (isExact && last?.kept.kind === "absent") return marks;
  if (node?.entry === undefined || isDerivation(entry)) return undefined;
  if (!isExact || (last !== undefined && isBirth(last.kept))) return birthOf(entry);
  // Any other edit of an object gives entries only to its members. So this write has put the object in the place of
  // another kind of value, unless it has resolved a conflict. If a full record has forgotten what stood there, the
  // entry still names the removal before it.
  if (last !== undefined) return last.kept.kind === "open" ? undefined : marks;
  return removals.length > 0 && !sameMarks(removals, marks) ? marks : undefined;
}

function isCarriedAsOutlived(node: ChangeNode | undefined): boolean {
  return carriedBy(node?.entry)?.isOutlived === true;
}
