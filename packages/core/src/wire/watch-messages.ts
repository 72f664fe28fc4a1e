/** Watching a bucket (decision 74): the serving node asks each member for its changes, and a client asks the serving node for a page. */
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

/** Says that a member's copy of a key has changed. It has no value: the serving node reads the key. */
export const notice = joined(
  fields({
    /** Grows with each notice of the member, until it restarts. */
    number: uvarint,
    id: blob,
    /** The size of the member's state. */
    bytes: uvarint,
  }),
  packed({
    /** Of a state with siblings: its digest. */
    digest: optional(u64),
    /** Of a register: its version, and whether that is a delete. */
    version: optional({ write: writeBallot, read: readBallot }),
    isDeleted: optionalFlag,
    /** Set if nothing was written, but a value has expired at this time. */
    expiredAtMs: optional(uvarint),
  }),
);
export type Notice = ValueOf<typeof notice>;

const keyChange = fields({
  key: string,
  /** In an ordered bucket. */
  sort: optional(string),
  /** The key as a read shows it. It has no value if it was deleted. */
  got: getMessages.got,
});
export type KeyChange = ValueOf<typeof keyChange>;

export const watchMessages = declared({
  changes: request({
    number: 170,
    size: "small",
    carries: "no-state",
    ...fields({
      bucket: string,
      /** The start of the member to which `after` belongs. 0 asks for no notices, only for the newest number. */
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
      /** The member has all notices above this number. */
      floor: uvarint,
      /** The number at which it learned that the bucket was deleted; 0 if it has not. */
      deletedAt: uvarint,
      /** The notices are all that it has above `after`, up to `upTo`. */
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
    // And `list` without a key (`rightsToWatch`).
    needs: "read",
    ...fields({
      bucket: string,
      key: string,
      prefix: string,
      /** Of the last page. Empty to begin: the page then has only the cursor. */
      cursor: string,
      /** After this time without a change, the page is empty. */
      waitMs: uvarint,
    }),
  }),
  "client-watched": unserved({
    number: 173,
    size: "any",
    ...fields({
      /** Whether changes may be missing before `cursor`. The page then has none. */
      isReset: flag,
      changes: list(keyChange),
      cursor: string,
    }),
  }),
});

export type AskChanges = ValueOf<typeof watchMessages.changes>;
export type Changed = ValueOf<typeof watchMessages.changed>;
export type ClientWatch = ValueOf<(typeof watchMessages)["client-watch"]>;
export type ClientWatched = ValueOf<(typeof watchMessages)["client-watched"]>;

/** Which keys are watched. An empty text stands for no condition. With `key`, the prefix is that of sort keys. */
export type WatchScope = Pick<ClientWatch, "bucket" | "key" | "prefix">;

/** What a caller needs to watch. Without a key it learns which keys there are. */
export function rightsToWatch({ key }: Pick<WatchScope, "key">): readonly ("read" | "list")[] {
  return key === "" ? ["read", "list"] : ["read"];
}

export function keysToWatch({ key, prefix }: Pick<WatchScope, "key" | "prefix">): Keys {
  return key === "" ? { prefix } : { key };
}
