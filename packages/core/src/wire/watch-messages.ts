/**
 * Messages for watching a bucket (decision 74). A client asks one node, the *serving node*, for a page of changes. The
 * serving node asks each member which keys have changed there.
 */
import type { KeyNames } from "../base/key-id.js";
import type { Keys } from "../base/names.js";
import { readBallot, writeBallot } from "../consensus/ballot.js";
import { clientRequest, declared, reply, request, unserved } from "./descriptor.js";
import {
  blob,
  fields,
  flag,
  joined,
  list,
  optional,
  optionalFlag,
  packed,
  string,
  u64,
  uvarint,
  type ValueOf,
} from "./fields.js";
import { getMessages } from "./get-messages.js";

/**
 * A *notice* says that a member's copy of a key has changed. It does not contain the value: the node that serves the
 * watcher reads the key itself.
 */
export const notice = joined(
  fields({
    /** A sequence number that grows with each change notice of the member. It starts again when the member restarts. */
    number: uvarint,
    id: blob,
    /** In a change notification: the size of the changed key's state, at the member that sends the notification. */
    bytes: uvarint,
  }),
  packed({
    /** The digest of the key's state, if the key is eventually consistent. */
    digest: optional(u64),
    /** If the key is a register: its version. `isDeleted` says whether that version is a delete. */
    version: optional({ write: writeBallot, read: readBallot }),
    isDeleted: optionalFlag,
    /** Set if the change is not a write, but the expiry of a value. It is the time at which the value expired. */
    expiredAtMs: optional(uvarint),
  }),
);
export type Notice = ValueOf<typeof notice>;

export const keyChange = fields({
  key: string,
  /** The item's sort key, if the bucket is ordered. */
  sort: optional(string),
  /** The key as a read shows it. It has no value if it was deleted. */
  got: getMessages.got,
});
export type KeyChange = ValueOf<typeof keyChange>;

export const watchedFields = {
  /**
   * True if the watching client may have missed changes before this page's `cursor`, and so cannot rely on what it has
   * seen so far. The page then contains no changes.
   */
  isReset: flag,
  changes: list(keyChange),
  cursor: string,
};

export const watchMessages = declared({
  changes: request({
    number: 170,
    size: "small",
    carries: "no-state",
    ...fields({
      bucket: string,
      /**
       * The member's start count at the time when it issued the number `after`, since the numbers of change notices
       * begin anew at each start. With 0, the member sends no notices, only its newest number.
       */
      boot: uvarint,
      after: uvarint,
      /** How long the member may wait for a change. */
      waitMs: uvarint,
    }),
    check: ({ bucket }, valid) => valid.bucket(bucket),
  }),
  changed: reply({
    number: 171,
    size: "list",
    ...fields({
      boot: uvarint,
      /**
       * A member numbers its notices that a key has changed, and keeps only the recent ones. It still has all notices
       * with a number above this one, and may have dropped earlier ones.
       */
      floor: uvarint,
      /**
       * A member numbers its notices that a key has changed. This is the number that it had reached when it learned
       * that the watched bucket was deleted, or 0 if it knows of no deletion.
       */
      deletedAt: uvarint,
      /**
       * A member numbers its change notifications. The list `notices` has the watched bucket's notifications with
       * numbers above `after`, up to and including `upTo`.
       */
      after: uvarint,
      upTo: uvarint,
      notices: list(notice),
      more: flag,
    }),
    check: ({ notices }, valid) => valid.ids(notices),
  }),
  "client-watch": clientRequest({
    number: 172,
    size: "small",
    // A watch without a `key` also needs the permission `list` (`rightsToWatch`).
    needs: "read",
    ...fields({
      bucket: string,
      key: string,
      prefix: string,
      /**
       * The cursor from the previous page. An empty cursor begins a watch, and the first page then has only a cursor
       * and no changes.
       */
      cursor: string,
      /** How long the node waits for a change. If none comes, it responds with an empty page. */
      waitMs: uvarint,
    }),
  }),
  "client-watched": unserved({
    number: 173,
    size: "any",
    ...fields({
      ...watchedFields,
      /** The cursor after each change but the last. */
      cursors: optional(list(string)),
    }),
  }),
});

export type AskChanges = ValueOf<typeof watchMessages.changes>;
export type Changed = ValueOf<typeof watchMessages.changed>;
export type ClientWatch = ValueOf<(typeof watchMessages)["client-watch"]>;
export type ClientWatched = ValueOf<(typeof watchMessages)["client-watched"]>;

/**
 * Which keys are watched. An empty `key` or `prefix` means no restriction. If `key` is set, `prefix` applies to the
 * sort keys of its items, and otherwise to the bucket's keys.
 */
export type WatchScope = Pick<ClientWatch, "bucket" | "key" | "prefix">;

/**
 * The cursor that resumes a watch after the change at `index` of a page. If the page has none, that is `before`, the
 * cursor from which the page began, so that nothing is lost.
 */
export function cursorAfter(
  page: Pick<ClientWatched, "cursor" | "cursors"> & { readonly changes: readonly unknown[] },
  index: number,
  before: string,
): string {
  return index === page.changes.length - 1 ? page.cursor : (page.cursors?.[index] ?? before);
}

export function isWatched({ key, prefix }: Pick<WatchScope, "key" | "prefix">, names: KeyNames): boolean {
  return key === "" ? names.key.startsWith(prefix) : names.key === key && (names.sort ?? "").startsWith(prefix);
}

/** The permissions that a watch needs. A watch without a `key` reveals which keys exist, so it also needs `list`. */
export function rightsToWatch({ key }: Pick<WatchScope, "key">): readonly ("read" | "list")[] {
  return key === "" ? ["read", "list"] : ["read"];
}

export function keysToWatch({ key, prefix }: Pick<WatchScope, "key" | "prefix">): Keys {
  return key === "" ? { prefix } : { key };
}
