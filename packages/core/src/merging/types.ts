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
  /** The version's encoded change record, which says what its writes changed. A merge ignores a damaged record. */
  readonly changes?: Uint8Array | undefined;
  /** Whether the version is a tombstone. A merge ignores tombstones, so a value survives a concurrent delete. */
  readonly deleted?: boolean;
  /** `context` is true if the write had a causal context, that is, followed a read. `writer` is the client's name. */
  readonly origin?: { readonly context: boolean; readonly writer?: string };
  /** In a bucket with cross-cluster replication: the name of each node's site, by the node's instance ID. */
  readonly sites?: Readonly<Record<number, string>> | undefined;
  /**
   * Set if release 0.2 has written this version, or may have. That release handled counters differently
   * (record/release-0.2.ts).
   */
  readonly release02?: "certainly" | "possibly" | undefined;
}

/** Merges concurrent edits of a text line by line, as diff3 does. Returns undefined if the edits overlap. */
export type MergeText = (ancestor: string, texts: readonly string[]) => string | undefined;

/**
 * A known value at a path. `{ value: undefined }` means that the path is known to be absent, whereas a missing `Held`
 * means that nothing is known.
 */
export interface Held {
  readonly value: Json | undefined;
}

/** One of the conflicting values at a path. */
export interface Candidate extends Held {
  /** The indexes of the versions that have this value, in the list that was merged. */
  readonly versions: readonly number[];
  /** When the value was set, or if that is not recorded, when its version was written. */
  readonly stamp: Stamp;
  /** In a bucket with cross-cluster replication: the site at which this value was set. */
  readonly site?: string;
  /** The name of the client that set this value, if that is known. */
  readonly writer?: string;
  /** Set if this value was removed, and another conflicting value was created in its place (read/recreations.ts). */
  readonly isOutlived?: boolean;
}

/** A location in a JSON value at which a conflict or a change can be: a path, or the order of the list at a path. */
export interface Place {
  /**
   * The path as text, such as `/lines/sku=pen/qty`, or "" for the whole value. It identifies a conflict within one
   * merge.
   */
  readonly path: string;
  readonly steps: readonly PathStep[];
  /**
   * Set if the place is not the list at `steps` itself, but the order of its elements. `by` is the field that holds
   * each element's ID. The values at such a place are lists of those IDs.
   */
  readonly order?: { readonly by: string };
}

/** An unresolved conflict: a path at which the merge could not choose between different values. */
export interface OpenPath extends Place {
  /**
   * `conflict`: several versions have changed the path. `unknown`: the versions differ at the path, and it is not known
   * which of them changed it.
   */
  readonly kind: "conflict" | "unknown";
  /** The value that the path had before the conflicting writes. Undefined if that value is not known. */
  readonly ancestor: Held | undefined;
  /** The distinct conflicting values, the oldest first. Outlived ones come before the others. */
  readonly candidates: readonly Candidate[];
}

/** A path that a version has changed since the common ancestor of all versions, and the version's value there. */
export interface ChangedPath extends Place, Held {
  /** The value that the path had before the change. Undefined if that value is not known. */
  readonly ancestor: Held | undefined;
}

export type Hashing = Pick<Primitives, "text" | "keyedHash">;

export interface MergeOptions extends Hashing {
  /**
   * A three-way merge for text, used if a text cannot be merged by its change records. Without this function, such a
   * text is a conflict.
   */
  readonly mergeText?: MergeText | undefined;
  /**
   * Is called for each conflict, and may return the value that resolves it. If it returns undefined, the conflict stays
   * open.
   */
  readonly decide?: ((open: OpenPath) => Held | undefined) | undefined;
}

export interface Merge {
  /**
   * How the versions were merged. `json`: path by path. `text`: each version is one string, at the path "". `bytes`:
   * the versions can only be compared byte for byte, so the result has no `value`.
   */
  readonly kind: "json" | "text" | "bytes";
  /**
   * Set if the versions could not be parsed, and so were only compared byte for byte (`kind` is `bytes`). It says why,
   * such as "a version is not JSON".
   */
  readonly reason?: string;
  /** The unresolved conflicts. Empty if the merge is complete. */
  readonly open: readonly OpenPath[];
  /** The merged value, without the paths that are in conflict. Undefined if the whole value is in conflict. */
  readonly value: Json | undefined;
  /**
   * The merged value with a provisional choice at each conflict: the newest conflicting value that is not a removal.
   * `applyAnswers` puts resolutions into this draft.
   */
  readonly draft: Json | undefined;
  /**
   * The bytes of `value`, with the indentation and line endings of the newest version. Undefined while there is a
   * conflict.
   */
  readonly bytes: Uint8Array | undefined;
  readonly contentType: string;
  /** The value that all writers started from. Undefined if a part of it is not known, or if pairs of versions have different ones. */
  ancestor(): Held | undefined;
  /** For each version, the paths that it is known to have changed since the common ancestor. */
  changed(): readonly (readonly ChangedPath[])[];
}

/**
 * A value in two forms: as it is stored, and as the client's schema has shown it to the writer, with defaults and
 * migrations applied. Both forms may leave out the members in which they are equal.
 */
export type Start = readonly [stored: Json, shown: Json];

export interface RecordOptions extends Pick<MergeOptions, keyof Hashing | "mergeText"> {
  /**
   * The bucket's setting for how much a change record keeps of the old values that a write replaces (see
   * `changesSettings`). By default it keeps none.
   */
  readonly changes?: ChangesSetting | undefined;
  /**
   * An 8-byte ID that is the same for all attempts of the write. It is stored with the write's increments, so that a
   * merge counts a retried increment only once (decision 82).
   */
  readonly receipt?: Uint8Array | undefined;
  /**
   * The ID by which a merge recognizes the insertions and computations that another attempt of the write has made too.
   * The default is `receipt`.
   */
  readonly writeId?: Uint8Array | undefined;
  /**
   * What the writer means by its changes (record/notes.ts). By default, as in a form, it adds the elements that it
   * inserts, and assigns all other values. An update (`compute`) also computes the numbers that it changes. A patch or a
   * resolution (`assign`) assigns even whole lists.
   */
  readonly purpose?: "assign" | "compute" | undefined;
  /**
   * For a DynamoDB item (the rule `attributes`): whether the write has added to the number, or edited the list, at this
   * path. False means that the write has assigned a new value.
   */
  readonly isIncremented?: ((steps: readonly PathStep[]) => boolean) | undefined;
  /**
   * True if the writer has not read the value that it replaces. Such a write overwrites its counters, instead of
   * incrementing them.
   */
  readonly isBlind?: boolean | undefined;
  /**
   * True for a put without a causal context, whose writer has not even checked whether the key has a value. If several
   * such writers create equal lists, the merge keeps one list, instead of concatenating them.
   */
  readonly hasNoContext?: boolean | undefined;
  /**
   * Set for a put whose writer has found the key absent. The new version then expires at its own time, like one from a
   * put without a context. Otherwise it would share the expiry of its siblings, as concurrent edits of one value do
   * (I1131).
   */
  readonly expiresAlone?: boolean | undefined;
  /**
   * The default value from which the writer started, because its read found no value. A merge uses it as the common
   * ancestor of concurrent creations.
   */
  readonly initial?: Json | undefined;
  /** The lineage of the written version, if it is not that of the versions which were read (record/lineage.ts). */
  readonly lineage?: { readonly births: readonly Dot[]; readonly isRevived: boolean } | undefined;
  /**
   * The written value, if the caller has parsed it already. It is used only if `bytes` is the very array that is
   * written.
   */
  readonly parsed?: { readonly bytes: Uint8Array; readonly value: Json } | undefined;
  /** For a write that replaces one version: the old and the new value, both without members that it has left alone. */
  readonly narrowed?: readonly [old: Json, next: Json] | undefined;
  /**
   * Two forms of the value that the writer has read: the stored one, and the one that the client's schema showed to the
   * writer, with defaults and migrations applied. A function that infers both may be given instead. What the schema has
   * added or converted is not recorded as the writer's change (write/derived.ts).
   */
  readonly start?: Start | ((old: Json, next: Json) => Start | undefined) | undefined;
  /**
   * Whether all attempts of the write with this dot are among the versions that were read. If so, no duplicate of its
   * increment can turn up later, and the counter may drop the increment's receipt.
   */
  readonly isSettled?: ((dot: Dot) => boolean) | undefined;
}
