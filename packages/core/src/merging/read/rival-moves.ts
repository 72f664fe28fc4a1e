/**
 * Finds the elements that concurrent writers have moved to different lists (I1703). Merged path by path, such an element
 * would be in both. Instead, each of those lists gets a conflict about it, and readers find it only where the newest
 * move has put it:
 *
 *     ancestor     { "todo": ["a"], "doing": [],    "done": [] }
 *     Ada          { "todo": [],    "doing": ["a"], "done": [] }
 *     Bob, later   { "todo": [],    "doing": [],    "done": ["a"] }
 *
 *     /doing   a conflict between ["a"] and []
 *     /done    a conflict between [] and ["a"]
 */
import { Cursor } from "../record/cursor.js";
import { ARRIVED, noteOf, PLACED } from "../record/notes.js";
import { coversAll, sameMarks, unionOf, type Marks } from "../record/marks.js";
import { boundOf, eachEntry, leafOf, type ChangeNode } from "../record/record.js";
import { hiddenToken } from "../record/trail.js";
import { contentsOf, sequenceOf, valueOf } from "../sequences/sequence.js";
import type { Json } from "../values/json.js";
import type { MergePath, Side } from "./merge-path.js";

/** An element that one version has in a list to which a write has moved it from another list. */
interface Arrival {
  readonly side: Side;
  /** Identifies the element in all lists: its id, or the `source` of an element without one. */
  readonly element: string | number;
  /** The path of the list, in the record's tokens. */
  readonly list: string;
  readonly marks: Marks;
  readonly stamp: number;
  /** The nodes of the record from its root down to the element, or to the list if its elements have no ids. */
  readonly nodes: readonly ChangeNode[];
}

export class RivalMoves {
  readonly #onTheWay: ReadonlySet<ChangeNode | undefined>;

  private constructor(private readonly arrivals: readonly Arrival[]) {
    this.#onTheWay = new Set(arrivals.flatMap(({ nodes }) => nodes));
  }

  /** Undefined if the versions have no element in different lists, as is nearly always so. */
  static among(root: MergePath): RivalMoves | undefined {
    const byElement = new Map<Arrival["element"], Arrival[]>();
    for (const each of root.sides.flatMap((side) => arrivalsOf(root, side)))
      if (byElement.get(each.element)?.push(each) === undefined) byElement.set(each.element, [each]);
    const rivals = [...byElement.values()].flatMap((all) => {
      // An arrival is over if some version has seen it and no longer has it.
      const isKeptBy = (side: Side, { list, marks }: Arrival): boolean =>
        !coversAll(side.version.clock, marks) ||
        all.some((other) => other.side === side && other.list === list && sameMarks(other.marks, marks));
      const standing = all.filter((each) => root.sides.every((side) => isKeptBy(side, each)));
      const isRival = (a: Arrival, b: Arrival): boolean =>
        a.list !== b.list && !coversAll(a.side.version.clock, b.marks);
      return standing.filter((a) => standing.some((b) => isRival(a, b) && isRival(b, a)));
    });
    return rivals.length === 0 ? undefined : new RivalMoves(rivals);
  }

  /** Whether one of these sides has such an element at or below its path. */
  areWithin(sides: readonly Side[]): boolean {
    return sides.some(({ at }) => this.#onTheWay.has(at.node));
  }

  /**
   * The sides of the conflict at this path, if it is that of such an element, or of a list without ids that has one.
   * `merge` merges the lists of `sides` as usual.
   */
  conflictAt(path: MergePath, sides: readonly Side[], merge: () => readonly Side[]): Side[] | undefined {
    const here = this.arrivals.filter(({ nodes }) => sides.some(({ at }) => at.node === nodes.at(-1)));
    const [first] = here;
    if (first === undefined) return undefined;
    const elements = new Set(here.map(({ element }) => element));
    const all = this.arrivals.filter(({ element }) => elements.has(element));
    const sideOf = (party: Side, value: Json | undefined, stamp: number): Side => {
      const marks = unionOf(all.filter(({ side }) => side === party).map((each) => each.marks));
      const entry = { ...boundOf(marks, marks, stamp), isExact: true, isAbsent: value === undefined };
      const { above } = (path.sides.find(({ index }) => index === party.index) as Side).at;
      return { ...party, at: new Cursor(value, leafOf(entry), above) };
    };
    if (typeof first.element === "string") {
      const elsewhere = all.filter(({ list }) => list !== first.list).reduce((a, b) => (b.stamp >= a.stamp ? b : a));
      const both = [
        ...sides.filter(({ at }) => at.value !== undefined),
        sideOf(elsewhere.side, undefined, elsewhere.stamp),
      ];
      return both.sort((a, b) => a.index - b.index);
    }

    const [{ at }, disputed] = merge() as [Side, Side?];
    const items = disputed ? undefined : sequenceOf(contentsOf(at.value), at.node?.entry?.provenance)?.items;
    if (items === undefined) return undefined;
    // Each writer's value is the merged list with the elements where that writer has put them. An element that only
    // others have moved is where the newest of them has put it. So all lists show the same choice.
    const stampOf = (party: Side): number =>
      this.arrivals.reduce((newest, { side, stamp }) => (side === party ? Math.max(newest, stamp) : newest), 0);
    const oldestFirst = all.toSorted((a, b) => stampOf(a.side) - stampOf(b.side) || a.side.index - b.side.index);
    const newest = new Map(oldestFirst.map(({ element, list }) => [element, list]));
    return [...new Set(oldestFirst.map(({ side }) => side))].map((party) => {
      const lists = new Map(newest);
      for (const { side, element, list } of all) if (side === party) lists.set(element, list);
      const kept = items.filter(({ source }) => (lists.get(source) ?? first.list) === first.list);
      return sideOf(party, valueOf(kept, "list"), stampOf(party));
    });
  }
}

/** The arrivals in a side's record that some other side has not seen. */
function arrivalsOf({ sides, trail }: MergePath, side: Side): Arrival[] {
  const found: Arrival[] = [];
  const nodes: ChangeNode[] = [];
  const add = (element: Arrival["element"], list: string, marks: Marks): void => {
    if (sides.every(({ version }) => coversAll(version.clock, marks))) return;
    let stamp = 0;
    eachEntry(nodes.at(-1), (entry) => (stamp = Math.max(stamp, entry.stamp)));
    found.push({ side, element, list, marks, stamp, nodes: [...nodes] });
  };
  const visit = (node: ChangeNode, above: string, token: string): void => {
    const { entry, children } = node;
    nodes.push(node);
    // Whether a record has an id in readable form depends on the name of the list, so all ids are compared as digests.
    if (entry !== undefined && noteOf(entry) === ARRIVED)
      add(token.startsWith("#") ? token : hiddenToken(token, trail.hashing), above, entry.marks);
    for (const { source, born, firstBorn = born, changed } of entry?.provenance?.runs ?? [])
      if (source > PLACED) add(source, `${above}/${token}`, changed.length > 0 ? changed : firstBorn);
    children?.forEach((child, name) => visit(child, `${above}/${token}`, name));
    nodes.pop();
  };
  if (side.at.node !== undefined) visit(side.at.node, "", "");
  return found;
}
