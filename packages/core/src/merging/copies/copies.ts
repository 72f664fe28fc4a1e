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
import type { ChangesSetting } from "../values/rules.js";
import type { Hashing } from "../types.js";
import { hashOf, withHistories, type Exported } from "./history.js";
import { renamed } from "./renaming.js";

export interface CopyTarget {
  /** All writes of the key that gets the copies. */
  readonly vector: VersionVector;
  /** Whether the key's present versions remain as siblings of the copies. */
  readonly keepsOthers: boolean;
  readonly changes?: ChangesSetting | undefined;
}

export interface VersionCopy {
  /** To be added to the context of the write. No version has one of these events as its dot, so they replace nothing. */
  readonly past: VersionVector;
  readonly changes: Uint8Array | undefined;
}

/**
 * One result for each version. If their histories are missing, the versions get a common ancestor whose value is not
 * known, so each difference between them is a conflict (I639).
 */
export function copiesOf(given: readonly Exported[], target: CopyTarget, hashing: Hashing): VersionCopy[] {
  if (given.length < 2) return given.map(() => ({ past: VersionVector.EMPTY, changes: undefined }));
  const lifetime = lifetimeOf(given, target, hashing);
  const versions = withHistories(given, hashing);
  const keepsValues = target.changes !== "paths" && target.changes !== "off";
  const ancestor = { actor: { instance: COPIED_INSTANCE, ...lifetime, chain: 1 }, n: 1 };
  const unknown = { past: VersionVector.of(ancestor), changes: undefined };
  return (versions && renamed(versions, lifetime, hashing, keepsValues)) ?? given.map(() => unknown);
}

/**
 * The lifetime under which the copied events are renamed. If the same versions are imported twice as siblings, they get
 * the same lifetime, so that their changes count once. Copies that replace the key's versions need a new lifetime,
 * because each of their clocks will cover all events that the key has had.
 */
function lifetimeOf(given: readonly Exported[], { vector, keepsOthers }: CopyTarget, hashing: Hashing): Lifetime {
  const birth = new Reader(hashing.text, hashOf(given, hashing)).u48();
  const earlier = vector.lifetimes.filter(({ instance }) => instance === COPIED_INSTANCE);
  const same = keepsOthers ? earlier.findLast((each) => each.birth === birth) : undefined;
  // Take the highest boot number, because a clock that is too large drops its lowest ones first.
  return { boot: same?.boot ?? (earlier.at(-1)?.boot ?? 0) + 1, birth };
}
