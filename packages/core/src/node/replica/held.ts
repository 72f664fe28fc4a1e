/** Types for what a replica has stored for a key, and for changes to that record. */
import type { FeedCause } from "../../feeds/feed.js";
import type { Replacing } from "../../merging/write/discards.js";
import type { MetaWrite } from "../../ports/storage.js";
import type { LifetimeMark, LocalRecord } from "../../replication/record.js";
import type { KeyState } from "../../versions/key-state.js";
import type { Sibling } from "../../versions/sibling.js";

/**
 * The result of reading a key on this replica. `unknown` means that the replica may lack writes, because the record is
 * damaged or because it is still fetching the partition from the other owners. The versions in `record` are then still
 * valid, but a missing record does not prove that the key is absent (I17).
 */
export type Held =
  | { readonly kind: "state"; readonly record: LocalRecord }
  | { readonly kind: "absent" }
  | {
      readonly kind: "unknown";
      readonly record: LocalRecord | undefined;
      /** Whether the record itself is damaged; false if only the partition is incomplete. */
      readonly damaged: boolean;
    };

/** The record to write, with metadata that is written in the same batch. */
export interface Change extends Omit<LocalRecord, "digest"> {
  /** The decoded form of `body`, if the caller already has it. */
  readonly state?: KeyState | undefined;
  /**
   * The states that were merged into `body`. Deduplication records that they have and `body` lacks are moved to the
   * journal. The currently stored state need not be listed.
   */
  readonly merged?: readonly { readonly body: Uint8Array; readonly state: KeyState }[] | undefined;
  /**
   * A register's state that another node has sent, but that is not stored, because its ballot is no higher than that of
   * this node's state. Its deduplication records must still reach the journal.
   */
  readonly outranked?: Uint8Array | undefined;
  /** Moves the key to the end of this node's change feed for this cause, although its state is unchanged. */
  readonly renumbered?: FeedCause;
  /**
   * The writes in this change that may have dropped conflicting values, for example by resolving a conflict. This node
   * saves the dropped values separately, so that a person can view and restore them (overwritten-values.ts).
   */
  readonly discardings?: readonly Discarding[] | undefined;
  readonly meta?: readonly MetaWrite[];
}

export interface Discarding extends Replacing {
  readonly before: readonly Sibling[];
  /**
   * A `Discarding` describes a write that may have dropped conflicting values of a key, for example by resolving a
   * conflict. This is the last version that the write has created. The dropped values are saved under its dot and
   * timestamp.
   */
  readonly by: Sibling;
}

/**
 * A decision to remove the key's record from this node, and with it the key's lifetime, so that a later write gets a
 * new actor (I5). It is meant for a copy that other members have on disk.
 */
export interface Removal {
  readonly remove: true;
  readonly meta?: readonly MetaWrite[];
}

/** The result of a merge: the merged state, and whether it differs from the state that this node had before. */
export interface Kept {
  readonly body: Uint8Array;
  readonly changed: boolean;
}

/**
 * What the `decide` function of `Replica.modify` returns. Undefined means that nothing is written, and that `modify`
 * does not call `done`: `decide` must then have responded itself.
 */
export type Decided = Change | Removal | undefined;

/** Returns the record if it can be read. */
export function recordOf(held: Held): LocalRecord | undefined {
  return held.kind === "absent" ? undefined : held.record;
}

/** Whether `change` leaves the record's flags and lifetime as they are in `before`. The bodies are not compared. */
export function hasSameFlags(before: LocalRecord, change: Change): boolean {
  if (change.unlisted !== undefined && change.unlisted !== (before.unlisted === true)) return false;
  const sameReaped = (before.reaped === true) === (change.reaped === true);
  const sameVoted = (before.voted === true) === (change.voted === true);
  return (
    before.incomplete === change.incomplete && sameReaped && sameVoted && isSameMark(before.lifetime, change.lifetime)
  );
}

function isSameMark(a: LifetimeMark | undefined, b: LifetimeMark | undefined): boolean {
  return a?.boot === b?.boot && a?.birth === b?.birth;
}

/**
 * A write on the fast path: a state with one version, computed here or received from another member, which replaces a
 * state with one version or creates the key.
 */
export interface Replacement {
  /**
   * The record that is replaced, as `Replica.glance` has just returned it. It is valid only until the store is used
   * again.
   */
  readonly record: Uint8Array | "absent";
  readonly body: Uint8Array;
  readonly lifetime: LifetimeMark | undefined;
  /**
   * The deduplication records that are in the replaced `record` but not in the new state `body`, and so must go to the
   * journal. They point into the bytes of `record`, and are valid only as long as those are.
   */
  readonly receipts: readonly Uint8Array[];
}
