/**
 * A path's birth is the write that created it. A version that has not seen this write cannot have removed the path, so
 * records may forget the names of removed paths, as an observed-remove set without tombstones does (I626).
 */
import { OWN, sameMarks, type Marks } from "./marks.js";
import { NO_EARLIER, leafOf, type ChangeNode, type Earlier, type Entry, type Kept } from "./record.js";

/** Release 0.2 takes it for an earlier value that is not known. */
const BIRTH: Kept = { kind: "plain", json: "" };
/** A value with so many removed parts is a collection, whose record will come to forget some. */
const REMOVED_PARTS_MIN = 4;

export function isBirth(kept: Kept): boolean {
  return kept.kind === "plain" && kept.json === "";
}

/** Undefined if it is not known. To create a path again is no birth: a concurrent removal may mean the earlier value. */
export function birthOf({ marks, removals, isAbsent, earlier }: Entry): Marks | undefined {
  const last = earlier.at(-1);
  if (last === undefined || isBirth(last.kept)) return last?.since;
  if (last.kept.kind !== "absent" || removals.length > 0 || isAbsent) return undefined;
  const first = earlier[0] as Earlier;
  return first === last ? marks : first.kept.kind === "open" ? undefined : first.since;
}

/** The earlier values of an entry that keeps only its birth. */
export function bornAt(since: Marks | undefined): readonly Earlier[] {
  return since === undefined ? NO_EARLIER : [{ since, kept: BIRTH, at: undefined }];
}

/** The same for a merged path. */
export function commonBirth(cursors: readonly { readonly entry: Entry }[]): readonly Earlier[] {
  const [first, ...others] = cursors.map(({ entry }) => birthOf(entry));
  return first && others.every((other) => other && sameMarks(first, other)) ? bornAt(first) : NO_EARLIER;
}

/**
 * For the parts of one value: passes a birth on to the node that a write has made. It takes the place of the second earlier
 * value, if there is one, only in a collection.
 */
export function birthKeeper(parent: ChangeNode | undefined): (node: ChangeNode, old?: ChangeNode) => ChangeNode {
  let isCollection: boolean | undefined;
  return (node, old) => {
    const { entry } = node;
    const birth = entry?.marks === OWN && old?.entry !== undefined ? birthOf(old.entry) : undefined;
    if (entry === undefined || birth === undefined || node.children !== undefined || birthOf(entry)) return node;
    const [first, second] = entry.earlier;
    // A second earlier value would make a decision look like a carried candidate.
    if (first?.kept.kind === "open" || parent?.shape === "[]") return node;
    if (second !== undefined && !(isCollection ??= hasLostParts(parent as ChangeNode))) return node;
    return leafOf({ ...entry, earlier: [...entry.earlier.slice(0, 1), ...bornAt(birth)] });
  };
}

function hasLostParts({ entry, children }: ChangeNode): boolean {
  let removed = 0;
  children?.forEach((child) => (removed += Number(child.entry?.isAbsent === true)));
  return entry?.isShallow === true || removed >= REMOVED_PARTS_MIN;
}
