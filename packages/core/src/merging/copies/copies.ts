/** Makes copies of a key's versions that merge as the originals did, for an import and for an undo (I638, decision 63). */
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
  /** Whether its versions stay beside them. */
  readonly keepsOthers: boolean;
  readonly changes?: ChangesSetting | undefined;
}

export interface VersionCopy {
  /** To be added to the context of the write. No version has one of these events as its dot, so they replace nothing. */
  readonly past: VersionVector;
  readonly changes: Uint8Array | undefined;
}

/** Without their histories the versions get a common ancestor that is not known, so each difference is a question (I639). */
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
 * Equal copies that stand beside each other get the same events, and so count once. A copy that replaces the key's versions
 * needs new ones, because each of its clocks will cover all that the key has had.
 */
function lifetimeOf(given: readonly Exported[], { vector, keepsOthers }: CopyTarget, hashing: Hashing): Lifetime {
  const birth = new Reader(hashing.text, hashOf(given, hashing)).u48();
  const earlier = vector.lifetimes.filter(({ instance }) => instance === COPIED_INSTANCE);
  const same = keepsOthers ? earlier.findLast((each) => each.birth === birth) : undefined;
  // A vector that is too large drops its lowest boots first.
  return { boot: same?.boot ?? (earlier.at(-1)?.boot ?? 0) + 1, birth };
}
