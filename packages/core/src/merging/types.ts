/**
 * What a merge takes and returns. The code of the merge uses these terms:
 *
 * - A question, or an open path, is an unresolved conflict, and a candidate is one of its conflicting values.
 * - A decision is a write that resolves a conflict. Any other write carries the candidates over (record/carried.ts).
 * - A side is one path in one of the versions that are merged (read/merge-path.ts).
 * - Marks are the dots of the writes that have last changed a path (record/marks.ts).
 * - A stamp is the time of a write, from a hybrid logical clock.
 */
import type { Stamp } from "../base/hlc.js";
import type { Primitives } from "../base/primitives.js";
import type { Dot } from "../versions/actor.js";
import type { VersionVector } from "../versions/version-vector.js";
import type { Json } from "./values/json.js";
import type { PathStep } from "./values/paths.js";
import type { ChangesSetting } from "./values/rules.js";

/** What a merge needs to know of a version. A `Sibling` satisfies this interface. */
export interface MergeVersion {
  readonly dot: Dot;
  readonly clock: VersionVector;
  readonly stamp: Stamp;
  readonly contentType: string;
  readonly value: Uint8Array;
  /** The version's change record. A damaged record is ignored. */
  readonly changes?: Uint8Array | undefined;
  /** A merge ignores tombstones, so a value survives a concurrent delete. */
  readonly deleted?: boolean;
  /** `context`: whether the writer had read something. */
  readonly origin?: { readonly context: boolean; readonly writer?: string };
  /** In a linked bucket: the names of sites, by instance. */
  readonly sites?: Readonly<Record<number, string>> | undefined;
  /** Set if release 0.2 has written it, or may have (release-0.2.ts). */
  readonly release02?: "certainly" | "possibly" | undefined;
  /** Set to find out what a client before release 0.6 has shown (write/older-clients.ts). */
  readonly isReadAs05?: boolean | undefined;
}

/** Merges changes of a text by lines, as diff3 does. Undefined if they overlap. */
export type MergeText = (ancestor: string, texts: readonly string[]) => string | undefined;

/** The value at a path, which is undefined if the path is absent. The wrapper tells "absent" from "not known". */
export interface Held {
  readonly value: Json | undefined;
}

export interface Candidate extends Held {
  /** The indexes of the versions that have this value, in the list that was merged. */
  readonly versions: readonly number[];
  /** When the value was set, or if that is not recorded, when its version was written. */
  readonly stamp: Stamp;
  /** In a linked bucket: the site at which it was set. */
  readonly site?: string;
  /** The name of the client that set it, if that is known. */
  readonly writer?: string;
}

export interface Place {
  /** Such as `/lines/sku=pen/qty`; "" for the whole value. No two open paths of a merge have the same. */
  readonly path: string;
  readonly steps: readonly PathStep[];
  /** Set if this is about the order of the list at `steps`. Values are then lists of the elements' identities. */
  readonly order?: { readonly by: string };
}

/** A path that the merge could not decide. */
export interface OpenPath extends Place {
  /** `conflict`: several versions changed it. `unknown`: they differ, and it is not known which of them changed it. */
  readonly kind: "conflict" | "unknown";
  /** Undefined if it is not known. */
  readonly ancestor: Held | undefined;
  /** The different values, the oldest first. */
  readonly candidates: readonly Candidate[];
}

/** A path that a version has changed since the ancestor, and the version's value there. */
export interface ChangedPath extends Place, Held {
  /** What stood there before; undefined if it is not known. */
  readonly ancestor: Held | undefined;
}

export type Hashing = Pick<Primitives, "text" | "keyedHash">;

export interface MergeOptions extends Hashing {
  /** Without it, texts that several versions changed are conflicts. */
  readonly mergeText?: MergeText | undefined;
  /** Is called for each conflict, and may return the value that resolves it. Undefined leaves it open. */
  readonly decide?: ((open: OpenPath) => Held | undefined) | undefined;
}

export interface Merge {
  /** `text`: values are strings, at the path "". `bytes`: the versions can only be compared as a whole, and have no `value`. */
  readonly kind: "json" | "text" | "bytes";
  /** With `bytes`, why: a sentence such as "a version is not JSON". */
  readonly reason?: string;
  /** Empty if the merge is complete. */
  readonly open: readonly OpenPath[];
  /** The merged value without its open paths; undefined if the whole value is open. */
  readonly value: Json | undefined;
  /** The merged value with the newest candidate that has a value at each open path: what `applyAnswers` starts from. */
  readonly draft: Json | undefined;
  /** `value`, laid out like the newest version; undefined while a path is open. */
  readonly bytes: Uint8Array | undefined;
  readonly contentType: string;
  /** The value that all writers started from. Undefined if a part of it is not known, or if pairs of versions have different ones. */
  ancestor(): Held | undefined;
  /** For each version, what it is known to have changed. */
  changed(): readonly (readonly ChangedPath[])[];
}

/** A value as it is stored, and as a schema has shown it. Both may leave out the members that are equal. */
export type Start = readonly [stored: Json, shown: Json];

export interface RecordOptions extends Pick<MergeOptions, keyof Hashing | "mergeText"> {
  /** Default: `digests`. */
  readonly changes?: ChangesSetting | undefined;
  /** 8 bytes that are the same for all attempts of the write. With them, its changes of counters get receipts (decision 82). */
  readonly receipt?: Uint8Array | undefined;
  /** Under the rule `attributes`: whether the write has added to the number, or edited the list, at these steps, instead of setting it. */
  readonly isIncremented?: ((steps: readonly PathStep[]) => boolean) | undefined;
  /** The writer has not read what it replaces. So it sets its counters, instead of adding to them. */
  readonly isBlind?: boolean | undefined;
  /**
   * The writer has not even checked whether the key has a value. If such writers create equal lists, the merge keeps
   * one of them, instead of joining them.
   */
  readonly hasNoContext?: boolean | undefined;
  /** For a creation: like a put without a record, it does not share the expiry of its siblings (I1131). */
  readonly expiresAlone?: boolean | undefined;
  /** The writer has found no value, and has started from this one. It is the ancestor of concurrent creations. */
  readonly initial?: Json | undefined;
  /** Saves parsing the written value again, if it has these very bytes. */
  readonly parsed?: { readonly bytes: Uint8Array; readonly value: Json } | undefined;
  /** What a schema has made of the value that the writer has read, or a function that looks for that (write/derived.ts). */
  readonly start?: Start | ((old: Json, next: Json) => Start | undefined) | undefined;
  /**
   * Whether all attempts of the write with this dot are among the versions that were read. Its receipt may then be
   * dropped.
   */
  readonly isSettled?: ((dot: Dot) => boolean) | undefined;
}
