/**
 * Concurrent edits of a JSON value all expire at the latest of their expiry times. Otherwise their merged value would
 * change, without any write, when one of them expired (I917, decision 29). Each version stores its own expiry, and
 * readers derive the shared one from the state alone.
 */
import { stampMs } from "../base/hlc.js";
import { COPIED_INSTANCE } from "./actor.js";
import { creationStamp, expiresAlone } from "./creation-stamp.js";
import { mayBeJson } from "./media-types.js";
import { isRestoring } from "./operation.js";
import type { Sibling } from "./sibling.js";

/**
 * The versions in the same order, each with its effective expiry: concurrent edits of a JSON value get the latest of
 * their expiry times. Never store the result.
 *
 * `sharedFromMs` is when the cluster upgraded from a release in which each edit expired by itself. Edits that had
 * expired by then are not revived (I1168). The argument can be left out for a state that a node has returned to a
 * reader, because that no longer contains such edits.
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
      // This loop goes through the concurrent edits of a JSON value from the latest expiry to the earliest, and extends
      // each to the latest expiry. But a key's value may expire, and the key may then be created anew. An edit of the
      // old value must not come back with the new one (I918).
      //
      // Each edit records when the value that it changed was first created, and `createdAtMs` is the earliest such time
      // among the edits visited so far. If `edit` had expired by then, it belongs to an older value, and is not
      // extended. Nor is it if it had expired by `sharedFromMs`, when the cluster began to share expiries.
      if (endOf(edit) <= Math.max(createdAtMs, sharedFromMs)) break;
      prolonged.add(edit);
    }
    createdAtMs = Math.min(createdAtMs, stampMs(creationStamp(edit)));
  }
  return versions.map((each) => (prolonged.has(each) ? { ...each, expiresAtMs: last.expiresAtMs } : each));
}

/**
 * Whether a version is an edit of a JSON value, and so shares the latest expiry of all concurrent edits. An edit's
 * writer has read the key first, and there are two signs of that: the write had a causal context, or the version has a
 * change record. Either is enough. A key's first update has only a change record, because its read found nothing and so
 * gave no context. A bucket that keeps no change records has only contexts.
 */
export function isEdit(version: Sibling): boolean {
  const { deleted, changes, origin } = version;
  const hasRead = origin.context || (changes !== undefined && !expiresAlone(changes));
  return !deleted && hasRead && mayBeJson(version) && !isCopy(version);
}

/**
 * Whether a version is a copy of an earlier one. Copies are written when the resolution of a conflict is undone, and
 * when versions are imported into a new key. A copy has a change record like an edit, but does not share the expiry of
 * concurrent edits. It already has the expiry that was in effect for its original.
 */
function isCopy({ operation, clock, dot }: Sibling): boolean {
  const { lifetimes } = clock.before(dot);
  return (
    isRestoring(operation) || (lifetimes.length > 0 && lifetimes.every(({ instance }) => instance === COPIED_INSTANCE))
  );
}

function endOf({ expiresAtMs = Infinity }: Sibling): number {
  return expiresAtMs;
}
