/** Types for what a replica has of a key, and for changes of it. */
import type { Replacing } from "../../merging/write/discards.js";
import type { MetaWrite } from "../../ports/storage.js";
import type { LifetimeMark, LocalRecord } from "../../replication/record.js";
import type { KeyState } from "../../versions/key-state.js";
import type { Sibling } from "../../versions/sibling.js";

/**
 * What a replica holds of a key. `unknown`: it may lack writes, because the record is damaged or because the partition
 * was not merged from every other owner yet. A record that is there can be trusted; a missing one does not prove that
 * the key is absent (I17).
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

/** The record to write, with facts that are written in the same batch. */
export interface Change extends Omit<LocalRecord, "digest"> {
  /** The body, decoded, if that was done already. */
  readonly state?: KeyState | undefined;
  /** The states that went into it. Their receipts must not get lost. The stored one need not be named. */
  readonly merged?: readonly { readonly body: Uint8Array; readonly state: KeyState }[] | undefined;
  /** For the same reason: a register's state that has arrived, and is no higher than the stored one. */
  readonly outranked?: Uint8Array | undefined;
  /** The record goes to the end of the feed, although its state stays. */
  readonly isOfferedAgain?: boolean;
  /** The writes in it that may have discarded candidates. */
  readonly discardings?: readonly Discarding[] | undefined;
  readonly meta?: readonly MetaWrite[];
}

export interface Discarding extends Replacing {
  readonly before: readonly Sibling[];
  /** The write's last version. */
  readonly by: Sibling;
}

/** Removes the record and the key's lifetime on this node (I5). For a copy that other members have on disk. */
export interface Removal {
  readonly remove: true;
  readonly meta?: readonly MetaWrite[];
}

/** The merged state, and whether it differs from this node's earlier one. */
export interface Kept {
  readonly body: Uint8Array;
  readonly changed: boolean;
}

/** Undefined: nothing is written and `done` is not called, because the deciding function has already answered. */
export type Decided = Change | Removal | undefined;

/** Returns the record if it can be read. */
export function recordOf(held: Held): LocalRecord | undefined {
  return held.kind === "absent" ? undefined : held.record;
}

/** Whether the change contains only a new body. */
export function isSameBeside(before: LocalRecord, change: Change): boolean {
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

/** A state with one version that the fast path has computed, or accepted from another member, in place of such a state or of nothing. */
export interface Replacement {
  /** What `Replica.glance` has just shown; valid until the store is used again. */
  readonly record: Uint8Array | "absent";
  readonly body: Uint8Array;
  readonly lifetime: LifetimeMark | undefined;
  /** The receipts that `record` has and `body` lacks; valid as long as `record`. */
  readonly receipts: readonly Uint8Array[];
}
