/**
 * Makes copies of a key's versions that merge as the originals did, for an import and for an undo (I638, decision 62).
 * Copies are new writes with new dots, so without this a merge would not know their ancestor.
 *
 *     originals                        8 and 15, from a counter of 10   merge to 13
 *     copies with their histories      8 and 15                         merge to 13
 *     copies without their histories   8 and 15                         a conflict of the kind `unknown`
 */
import { Reader } from "../../base/bytes.js";
import { COPIED_INSTANCE, type Lifetime } from "../../versions/actor.js";
import { VersionVector } from "../../versions/version-vector.js";
import { mayBeJson } from "../../versions/media-types.js";
import { Recreations } from "../read/recreations.js";
import { recordOfLineage } from "../record/fitting.js";
import { CREATED, joinedLineage } from "../record/lineage.js";
import type { Lineage } from "../record/record.js";
import type { Hashing, MergeVersion } from "../types.js";
import { hashOf, withHistories, type Exported } from "./history.js";
import { renamed } from "./renaming.js";

export interface CopyTarget {
  /** The present version vector of the key into which an import or an undo writes its copies of earlier versions. */
  readonly vector: VersionVector;
  /**
   * An import or an undo writes copies of earlier versions to a key. This says whether the key's present versions
   * remain as siblings of those copies, instead of being replaced.
   */
  readonly keepsOthers: boolean;
  /** The key's present versions, from which the copies take their lineage. */
  readonly versions: readonly MergeVersion[];
}

export interface VersionCopy {
  /**
   * For a copy of a version that an import or an undo writes: the original's vector clock, with made-up dots in place
   * of the real ones. It must be added to the context of the write that stores the copy. The copy's clock then includes
   * these dots, from which a merge learns which earlier writes the copies have in common. No real version has one of
   * these dots, so that context replaces no additional version.
   */
  readonly past: VersionVector;
  readonly changes: Uint8Array | undefined;
}

/**
 * Returns a clock and a change record for each exported version, with which the imported copies merge as the originals
 * did. If the export has no usable histories, the copies get a common ancestor whose value is not known, so each
 * difference between them is a conflict (I639).
 */
export function copiesOf(given: readonly Exported[], target: CopyTarget, hashing: Hashing): VersionCopy[] {
  const lineage = lineageOfCopies(target, hashing);
  const recordOf = (each: Exported): Uint8Array | undefined =>
    lineage && mayBeJson(each) ? recordOfLineage(each, lineage, hashing.text) : undefined;
  if (given.length < 2) return given.map((each) => ({ past: VersionVector.EMPTY, changes: recordOf(each) }));
  const lifetime = lifetimeOf(given, target, hashing);
  const versions = withHistories(given, hashing);
  const ancestor = { actor: { instance: COPIED_INSTANCE, ...lifetime, chain: 1 }, n: 1 };
  const unknown = (each: Exported): VersionCopy => ({ past: VersionVector.of(ancestor), changes: recordOf(each) });
  return (versions && renamed(versions, lifetime, hashing, lineage)) ?? given.map(unknown);
}

/**
 * Copies that replace a live document continue it, and those that follow a delete or an expiry create it anew (I2700).
 * Undefined if they replace nothing, which their clocks show.
 */
function lineageOfCopies({ vector, keepsOthers, versions }: CopyTarget, { text }: Hashing): Lineage | undefined {
  if (keepsOthers || vector.isEmpty) return undefined;
  const { current } = Recreations.among(versions, text);
  return current.length === 0 ? CREATED : joinedLineage(current.map(({ lineage }) => lineage));
}

/**
 * An import or an undo writes copies of a key's versions, and gives made-up dots to the writes that the originals had
 * seen. This chooses the made-up lifetime to which the actors of those dots belong.
 *
 * If the same versions are imported twice, and both imports stay as siblings, they get the same lifetime. Their changes
 * then have the same dots, and a merge counts them once.
 *
 * Copies that replace the key's versions need a new lifetime, because each copy's clock must then cover all dots that
 * the key has had. Suppose that an earlier import gave Ada's change the dot X1, and Bob's X2. Both new copies cover X1
 * and X2. If they used these dots for the two changes again, Ada's copy would seem to have seen Bob's change, and the
 * reverse.
 */
function lifetimeOf(given: readonly Exported[], { vector, keepsOthers }: CopyTarget, hashing: Hashing): Lifetime {
  const birth = new Reader(hashing.text, hashOf(given, hashing)).u48();
  const earlier = vector.lifetimes.filter(({ instance }) => instance === COPIED_INSTANCE);
  const same = keepsOthers ? earlier.findLast((each) => each.birth === birth) : undefined;
  // Each import or undo makes up a lifetime for the dots of its copies. A new one gets a higher `boot` number than
  // those of the key's earlier imports. A vector clock that grows too large is pruned, starting with the lowest `boot`
  // numbers. So the newest import's dots, which a merge of its copies still needs, are dropped last.
  return { boot: same?.boot ?? (earlier.at(-1)?.boot ?? 0) + 1, birth };
}
