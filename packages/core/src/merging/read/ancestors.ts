/**
 * Finds the common ancestor of two versions at a path, although no old version is stored. The ancestor is the value
 * after the writes that both have seen, which are the intersection of their clocks. Any version that has seen all those
 * writes can reconstruct it, because its change record says how to undo its own later changes. So one record is enough,
 * even if the other version has none. A1, B1 and C1 are dots:
 *
 *     A1    writes { "a": 1, "b": 1 }
 *     Ada   { "a": 2, "b": 1 }   clock A1, B1   her record: B1 has changed /a, which A1 had set to 1
 *     Bob   { "a": 1, "b": 5 }   clock A1, C1   no record
 *
 *     both have seen only A1
 *     /a    was 1, which Ada's record has as the earlier value
 *     /b    was 1, because Ada has not changed it since A1
 *
 * In this file, the set of shared writes is called a *cut*, and a version that has seen them all a *witness*.
 */
import { VersionVector, orderVectors } from "../../versions/version-vector.js";
import { isBeforeAllWrites } from "./copied-clocks.js";
import { earlierAt, type Old } from "./earlier.js";
import { canonicalJson, isJsonList, sameJson, type Json } from "../values/json.js";
import { derivedSince } from "../record/births.js";
import type { Cursor } from "../record/cursor.js";
import { coversAll } from "../record/marks.js";
import type { Earlier } from "../record/record.js";
import { ORDER } from "../record/trail.js";
import { identityIn, partsIn, putTogether, type Parts, type Shape } from "../values/shapes.js";
import { identitiesIn, type Side, type MergePath, type Way } from "./merge-path.js";
import type { Held, MergeVersion } from "../types.js";
import { mayBeShortened } from "../record/contents.js";

export class Ancestors {
  readonly #cuts: Cut[] = [];
  readonly #pairs = new Map<VersionVector, Map<VersionVector, Cut>>();

  constructor(private readonly versions: readonly MergeVersion[]) {}

  /**
   * The common ancestor of two clocks at a path: what the path held after exactly the writes that both clocks cover.
   */
  between(path: MergePath, a: VersionVector, b: VersionVector): Old {
    return this.#cutOf(a, b).oldAt(path);
  }

  /**
   * The value that the path had in the common ancestor of these sides. Undefined if that is not known for some pair of
   * sides, or if different pairs have different ancestors.
   */
  common(path: MergePath, sides: readonly Side[]): Held | undefined {
    let common: Held | undefined;
    for (const a of sides) {
      for (const b of sides) {
        if (b === a) break;
        const old = this.between(path, a.version.clock, b.version.clock);
        if (typeof old !== "object" || !sameJson((common ??= old).value, old.value)) return undefined;
      }
    }
    return common;
  }

  #cutOf(a: VersionVector, b: VersionVector): Cut {
    const known = this.#pairs.get(a) ?? new Map<VersionVector, Cut>();
    let cut = known.get(b);
    if (cut !== undefined) return cut;
    const events = a.intersection(b);
    const isComplete = !events.isEmpty || (!mayBeShortened(a) && !mayBeShortened(b));
    if (isComplete) cut = this.#cuts.find((other) => orderVectors(other.events, events) === 0);
    if (cut === undefined) {
      cut = new Cut(events, isComplete ? this.versions.map(({ clock }) => clock.dominates(events)) : undefined);
      if (isComplete) this.#cuts.push(cut);
    }
    this.#pairs.set(a, known.set(b, cut));
    return cut;
  }
}

/** Reconstructs the value as it was after a set of writes, path by path, and caches the results. */
class Cut {
  readonly #olds = new Map<MergePath, Old>();
  readonly #replaced = new Map<MergePath, Old>();
  readonly #parts = new Map<Held, Map<Shape, Parts | undefined>>();

  /**
   * `events` has the writes that two versions have both seen. This object reconstructs the key's value just after those
   * writes. `isWitness` says for each version whether it has seen all of them, because only such a version's record can
   * be used.
   *
   * A vector clock that grows too large loses its oldest entries. If that may be why the two clocks share no write,
   * `isWitness` is undefined, and no ancestor is known.
   */
  constructor(
    readonly events: VersionVector,
    private readonly isWitness: readonly boolean[] | undefined,
  ) {}

  oldAt(path: MergePath): Old {
    if (this.isWitness === undefined) return undefined;
    if (isBeforeAllWrites(this.events) && !hasInitialValue(path)) return { value: undefined };
    if (this.#olds.has(path)) return this.#olds.get(path);
    // Reconstructing the old value of a list may need the old values of its elements, and an element's may in turn need
    // the list's. Caching "not known" for this path in advance ends such a recursion.
    this.#olds.set(path, undefined);
    const old = this.#find(path);
    this.#olds.set(path, old);
    return old;
  }

  /**
   * Finds what the path held just after the writes in `events`. Only the versions that have seen all those writes can
   * tell (`witnesses`). The cheapest source is tried first:
   * 1. The present value of such a version, if it has not changed the path since.
   * 2. An earlier value that its change record keeps.
   * 3. Its present value, with its later changes undone member by member.
   */
  #find(path: MergePath): Old {
    const witnesses = this.#witnesses(path);
    const unchanged = witnesses.find(({ at }) => coversAll(this.events, at.marks));
    if (unchanged?.at.value !== undefined) return { value: unchanged.at.value };
    // A version may have a default or a migrated field at this path, which its client's schema has computed from the
    // common ancestor's data. That counts as the ancestor's value, even if another version lacks the path: the other
    // version may just come from a client without that schema.
    const derived = witnesses.find(({ at }) => isDerivedFrom(at, this.events));
    if (derived !== undefined) return { value: derived.at.value };
    const replaced = this.#replacedAt(path);
    if (typeof replaced === "object") return replaced;
    if (unchanged !== undefined) return { value: undefined };
    for (const side of witnesses) {
      const undone = this.#undone(path, side);
      if (undone !== undefined) return undone;
    }
    const { way } = path;
    const isOtherShape = ({ at }: Side): boolean => at.node?.children !== undefined && at.node.shape !== way?.shape;
    return replaced ?? (way?.parent.sides.some(isOtherShape) ? this.#partOf(this.oldAt(way.parent), way) : undefined);
  }

  #witnesses({ sides }: MergePath): Side[] {
    return sides.filter((_, place) => this.isWitness?.[place]);
  }

  /**
   * Looks for the value that the path had in the common ancestor of two versions, that is, just after the writes that
   * both have seen (`events`). It searches the earlier values in the change records: in the entries of this path, and
   * in those of any enclosing object or list that was replaced as a whole.
   */
  #replacedAt(path: MergePath): Old {
    if (this.#replaced.has(path)) return this.#replaced.get(path);
    let old: Old = path.way && this.#partOf(this.#replacedAt(path.way.parent), path.way);
    for (const side of this.#witnesses(path)) {
      if (typeof old !== "object") old = earlierAt(path, side, this.events) ?? old;
    }
    this.#replaced.set(path, old);
    return old;
  }

  #partOf(whole: Old, { shape, key, isOrder }: Way): Held | undefined {
    if (typeof whole !== "object") return undefined;
    const known = this.#parts.get(whole) ?? new Map<Shape, Parts | undefined>();
    if (!known.has(shape)) this.#parts.set(whole, known.set(shape, partsIn(whole.value, shape)));
    const parts = known.get(shape);
    if (parts === undefined) return shape !== "{}" && isJsonList(whole.value) ? undefined : { value: undefined };
    if (isOrder) return { value: identitiesIn(parts, shape) };
    return key === undefined ? undefined : { value: parts.get(key) };
  }

  /**
   * Reconstructs the object or list as it was just after the writes in `events`. It starts from the side's present
   * value, and undoes the later changes of each member or element. Undefined if the old value of one of those is not
   * known.
   */
  #undone(path: MergePath, side: Side): Held | undefined {
    const { shape, children } = side.at.node ?? {};
    if (shape === undefined || children === undefined || !coversAll(this.events, side.at.ownMarks)) return undefined;
    const place = path.sides.indexOf(side);
    const parts = path.levels(shape)[place]?.parts;
    if (parts === undefined) return undefined;

    const values = new Map(parts);
    const moves: Move[] = [];
    for (const [token, { entry }] of children) {
      if (token === ORDER) continue;
      const child = path.belowToken(shape, token);
      const old = this.oldAt(child);
      if (typeof old !== "object") return undefined;
      const id = old.value === undefined || shape === "{}" ? undefined : identityIn(old.value, shape);
      const key = child.way?.key ?? (id === undefined ? undefined : canonicalJson(id));
      if (key === undefined && old.value !== undefined) return undefined;
      if (key === undefined) continue;
      if (parts.has(key) !== (old.value !== undefined)) {
        const at = entry?.earlier.findLast((earlier) => earlier.at !== undefined)?.at ?? Infinity;
        moves.push({ key, stamp: entry?.stamp ?? 0, at: parts.has(key) ? -1 : at });
      }
      if (old.value !== undefined) values.set(key, old.value);
    }
    let keys = movedBack([...parts.keys()], moves);
    if (!coversAll(this.events, children.get(ORDER)?.entry?.marks ?? [])) {
      const order = this.oldAt(path.order(shape));
      if (typeof order !== "object" || !isJsonList(order.value)) return undefined;
      keys = inOrderOf(keys, order.value.map(canonicalJson));
    }
    return {
      value: putTogether(
        shape,
        keys.map((key) => [key, values.get(key) as Json]),
      ),
    };
  }
}

function isDerivedFrom({ value, node, entry }: Cursor, events: VersionVector): boolean {
  const since = value === undefined || node?.children !== undefined ? undefined : derivedSince(entry);
  return since !== undefined && coversAll(events, since);
}

/**
 * Whether a writer of this key found no value, and started from its default (`initial`). That default is then the
 * common ancestor, although no write has stored it.
 */
function hasInitialValue({ way, sides }: MergePath): boolean {
  if (way !== undefined) return hasInitialValue(way.parent);
  const isInitial = ({ since, kept }: Earlier): boolean => since.length === 0 && kept.kind !== "absent";
  return sides.some(({ at: { entry } }) => entry.marks.length === 0 || entry.earlier.some(isInitial));
}

/**
 * To reconstruct an object or a list as it was in the common ancestor, a merge undoes later removals and additions of
 * its fields or elements. This is one of them. `at` is the index from which the field or element was removed, or -1 if
 * it was added.
 */
interface Move {
  readonly key: string;
  readonly stamp: number;
  readonly at: number;
}

/**
 * Reconstructs an earlier list of member names or element IDs from the present `keys`, by undoing the additions and
 * removals in `moves`. The newest write is undone first, because the index stored with a removal refers to the list as
 * that writer saw it.
 */
function movedBack(keys: string[], moves: Move[]): string[] {
  const writes = new Map<number, Move[]>();
  for (const move of moves.sort((a, b) => b.stamp - a.stamp || (a.at === b.at ? 0 : a.at - b.at))) {
    if (writes.get(move.stamp)?.push(move) === undefined) writes.set(move.stamp, [move]);
  }
  let before = keys;
  for (const write of writes.values()) {
    const added = new Set(write.filter(({ at }) => at < 0).map(({ key }) => key));
    if (added.size > 0) before = before.filter((key) => !added.has(key));
    for (const { key, at } of write) if (at >= 0) before.splice(at, 0, key);
  }
  return before;
}

/** Sorts the keys that `order` has, and leaves the others in their places. */
function inOrderOf(keys: readonly string[], order: readonly string[]): string[] {
  const present = new Set(keys);
  const sorted = new Set(order);
  const next = [...sorted].filter((key) => present.has(key)).reverse();
  return keys.map((key) => (sorted.has(key) ? (next.pop() as string) : key));
}
