/**
 * The edits of a JSON value expire together, so that their merge does not change without a write (I917, decision 29).
 * Each version stores its own expiry, and readers derive the shared one from the state alone.
 */
import { stampMs } from "../base/hlc.js";
import { COPIED_INSTANCE } from "./actor.js";
import { creationStamp, expiresAlone } from "./creation-stamp.js";
import { mayBeJson } from "./media-types.js";
import { isRestoring } from "./operation.js";
import type { Sibling } from "./sibling.js";

/**
 * The versions in the same order, each with the expiry that holds for it. Never store the result.
 *
 * `sharedFromMs`: when the cluster left a release in which each edit expired by itself. What had ended by then is not
 * prolonged (I1168). A state that a node has shown to a reader no longer has such versions, and needs no time.
 */
export function withSharedExpiry(versions: readonly Sibling[], sharedFromMs = 0): readonly Sibling[] {
  if (versions.every(({ expiresAtMs }) => expiresAtMs === versions[0]?.expiresAtMs)) return versions;
  const edits = versions.filter(isEdit).sort((a, b) => endOf(b) - endOf(a) || 0);
  const [last] = edits;
  if (last === undefined) return versions;
  const prolonged = new Set<Sibling>();
  let createdAtMs = Infinity;
  for (const edit of edits) {
    if (endOf(edit) < endOf(last)) {
      // It belongs to an earlier value of the key, which a new one must not bring back (I918).
      if (endOf(edit) <= Math.max(createdAtMs, sharedFromMs)) break;
      prolonged.add(edit);
    }
    createdAtMs = Math.min(createdAtMs, stampMs(creationStamp(edit)));
  }
  return versions.map((each) => (prolonged.has(each) ? { ...each, expiresAtMs: last.expiresAtMs } : each));
}

/** A key's first update has a change record, and no context. A bucket without records has only contexts. */
export function isEdit(version: Sibling): boolean {
  const { deleted, changes, origin } = version;
  const hasRead = origin.context || (changes !== undefined && !expiresAlone(changes));
  return !deleted && hasRead && mayBeJson(version) && !isCopy(version);
}

/** An undo, and an import into a new key, give every version a record, and the expiry that held for its original. */
function isCopy({ operation, clock, dot }: Sibling): boolean {
  const { lifetimes } = clock.before(dot);
  return (
    isRestoring(operation) || (lifetimes.length > 0 && lifetimes.every(({ instance }) => instance === COPIED_INSTANCE))
  );
}

function endOf({ expiresAtMs = Infinity }: Sibling): number {
  return expiresAtMs;
}
