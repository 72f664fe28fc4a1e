/**
 * Describes a write that may remove conflicting values without resolving their conflict, so that the key's history can
 * keep those values (I924).
 */
import { namesOf } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { withReleases } from "../../merging/record/release-0.2.js";
import { compareDots, type Dot } from "../../versions/actor.js";
import { valued, versionsOf, type KeyState } from "../../versions/key-state.js";
import { isHiddenByDelete, racedDeletes } from "../../versions/reading/conflict.js";
import { stateOfPast } from "../../versions/reading/past-versions.js";
import type { Sibling } from "../../versions/sibling.js";
import type { Discarding } from "../replica/held.js";
import type { WriteParts } from "./collaborators.js";

interface Write {
  readonly before: KeyState;
  readonly after: KeyState;
  /** The dot of the write's version; of its last one, if it creates several. */
  readonly dot: Dot;
  /**
   * The versions that the writer had read: as a list, or as a function that says it for each current version of the
   * key.
   */
  readonly read: readonly Sibling[] | ((version: Sibling) => boolean);
}

/**
 * Returns the key's versions before and after a write, from which the history can tell whether conflicting values were
 * lost. Undefined if the key cannot have had a conflict, or if its bucket keeps no change records.
 */
export function discardingOf(node: WriteParts, id: Uint8Array, write: Write): Discarding | undefined {
  if (write.before.siblings.length < 2) return undefined;
  const { merge: rules = {}, changes, conflicts } = node.buckets.configOf(id);
  const { bucket } = namesOf(node.states.primitives, id);
  if (conflicts === "lww" || changes === "off" || bucket === SYSTEM_BUCKET) return undefined;
  const nowMs = node.clock.wallMs();
  const standing = node.states.withoutExpired(write.before, nowMs);
  const left = node.states.withoutExpired(write.after, nowMs);
  // In a DynamoDB table, a delete can hide an item that was written concurrently. The next write starts without that
  // item, and so discards all of it.
  const losesWhole =
    isHiddenByDelete(bucket, standing) || (valued(left).length === 0 && racedDeletes(bucket, standing).length > 0);
  const by = write.after.siblings.find(({ dot }) => compareDots(dot, write.dot) === 0);
  if (by === undefined || valued(standing).length < (losesWhole ? 1 : 2)) return undefined;
  const versionsIn = (state: KeyState): readonly Sibling[] =>
    withReleases(versionsOf(state), node.releases.timeOfRelease02);
  const before = versionsIn(standing);
  const read = typeof write.read === "function" ? before.filter(write.read) : write.read;
  const isAll = read.length === before.length && read.every(({ dot }, at) => dot === before[at]?.dot);
  const after = versionsIn(left);
  return { by, before, after, read: isAll ? before : read, losesWhole, rules };
}

/**
 * Adds to `state` those versions of a client's read that have not reached this node yet. The result is only for
 * comparisons, and is never stored.
 */
export function withMissed(state: KeyState, read: readonly Sibling[]): KeyState {
  const missed = read.filter(({ dot }) => !state.vector.covers(dot));
  if (missed.length === 0) return state;
  const left = state.siblings.filter(({ dot }) => !missed.some(({ clock }) => clock.covers(dot)));
  return stateOfPast([...left, ...missed]);
}
