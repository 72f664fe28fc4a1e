/**
 * Runs the core's three-way merge on the siblings that a resolver was given, and converts the result back into the
 * program's values. It merges the stored bytes if they are JSON or text. It merges the decoded values instead, without
 * change records or rules, if the bytes have another format or are not known, if the program has replaced a sibling's
 * value, or if the option `fits` says so.
 */
import {
  compareAge,
  mergeVersions,
  plainJson,
  printJson,
  siteField,
  stampMs,
  writerField,
  type Held,
  type Json,
  type Merge,
  type MergeOptions,
  type MergeRules,
  type MergeVersion,
  type OpenPath,
} from "@kvorum/core/client";
import { aidsOf } from "../codecs/merge-aids.js";
import { ConflictError, reasonOf, type KeyTrouble, type Unmerged, type UnmergedPath } from "../../base/errors.js";
import { isBytes } from "../../base/is-bytes.js";
import type { Sibling } from "../../base/results/sibling.js";
import { after } from "../../base/waits/after.js";
import { Conflicted, MERGING } from "./conflicted.js";
import { joinedRules, NO_RULES } from "./rules.js";
import { StandIns } from "./stand-ins.js";

export interface SiblingsMerge<T> {
  /** The read that the siblings came from. Undefined if none is known, as for siblings that a test has made up. */
  readonly read: Conflicted<T> | undefined;
  readonly trouble: KeyTrouble<T>;
  /** The conflicts that the merge has left. Empty if it is complete. */
  readonly open: readonly OpenPath[];
  /**
   * Returns the merged value, if there are no conflicts.
   * @throws ConflictError if the codec rejects it.
   */
  value(): T;
  unmerged(): Unmerged;
}

export interface SiblingsOptions extends Pick<MergeOptions, "decide"> {
  /**
   * Transforms each stored version before the merge, for example so that its texts and lists are compared as whole
   * values. It is not used if the decoded values are merged instead of the stored bytes, as they are for MessagePack.
   */
  readonly as?: (version: MergeVersion) => MergeVersion;
  /**
   * Merge rules that take precedence over those of the bucket. No rules apply if the decoded values are merged instead
   * of the stored bytes, as they are for MessagePack.
   */
  readonly rules?: MergeRules | undefined;
  /**
   * Is given the merge of the siblings' stored JSON, and returns whether to use that merge. It should return false if
   * that JSON does not have the fields that the program sees, as when a program's own codec wraps each value in another
   * object. The decoded values are then merged instead.
   */
  readonly fits?: (merge: Merge) => boolean;
}

export function mergeSiblings<T>(siblings: readonly Sibling<T>[], options: SiblingsOptions): SiblingsMerge<T> {
  const read = Conflicted.of(siblings);
  const { versions, isAsRead } = read?.versionsOf(siblings) ?? {};
  const merging = { ...MERGING, decide: options.decide };
  const trouble = { bucket: "", key: "", context: "", ...read?.trouble, siblings };
  const resultOf = (merge: Merge, partOf: (json: Json) => unknown, whole: () => T): SiblingsMerge<T> => {
    const merged = (): unknown => (merge.value === undefined ? undefined : partOf(merge.value));
    const unmerged = (): Unmerged => ({ paths: merge.open.map((open) => pathOf(open, partOf)), merged: merged() });
    const value = (): T => {
      try {
        return whole();
      } catch (cause) {
        const what = `the changes merge, but the codec rejects the result: ${reasonOf(cause)}`;
        throw new ConflictError(what, trouble, { cause, paths: [wholeOf(siblings)], merged: merged() });
      }
    };
    return { read, trouble, open: merge.open, value, unmerged };
  };

  if (read !== undefined && versions !== undefined && isAsRead === true) {
    const merge = mergeVersions(
      options.as ? versions.map(options.as) : versions,
      joinedRules(read.rules, options.rules),
      merging,
    );
    const { parse } = aidsOf(read.codec);
    if (merge.kind === "json" ? options.fits?.(merge) !== false : merge.kind === "text" && siblings.every(isText)) {
      const partOf = (json: Json): unknown => (parse === undefined ? plainJson(json) : parse(printJson(json)));
      return resultOf(merge, partOf, () => {
        const merged = { value: merge.bytes as Uint8Array, contentType: merge.contentType };
        const value = read.decode(merged.value, merged.contentType);
        read.merged = merged;
        return value;
      });
    }
  }
  const standIns = new StandIns();
  const standing = siblings.map((sibling, place) => standIns.versionOf(sibling, place, versions?.[place]));
  const merge = mergeVersions(standing, NO_RULES, merging);
  const partOf = (json: Json): unknown => standIns.valueOf(json);
  return resultOf(merge, partOf, () => {
    const value = partOf(merge.value as Json) as T;
    const schema = read && aidsOf(read.codec).schema;
    if (read === undefined || schema === undefined) return value;
    // The decoded values were merged, so the parts of `value` are already the schema's output. Running the schema on
    // them directly would convert them twice. So to validate `value`, encode it as an edit of the stored siblings,
    // which puts the unchanged parts back in their stored form, and decode that.
    const source = {
      bytes: undefined,
      siblings: versions?.toSorted((a, b) => compareAge(b, a)).map((each) => each.value),
    };
    const { codec } = read;
    return read.now(merge.bytes as Uint8Array, () =>
      after(schema.edit(value, source, undefined), (bytes) => codec.decode(bytes, codec)),
    );
  });
}

function isText({ value }: Sibling<unknown>): boolean {
  return typeof value === "string" || isBytes(value);
}

export function pathOf({ path, kind, ancestor, candidates }: OpenPath, partOf: (json: Json) => unknown): UnmergedPath {
  const valueOf = ({ value }: Held): unknown => (value === undefined ? undefined : partOf(value));
  return {
    path,
    kind,
    ancestor: ancestor && { value: valueOf(ancestor) },
    candidates: candidates.map((each) => ({
      value: valueOf(each),
      siblings: each.versions,
      timestamp: stampMs(each.stamp),
      ...siteField(each.site),
      ...writerField(each.writer),
    })),
  };
}

function wholeOf(siblings: readonly Sibling<unknown>[]): UnmergedPath {
  const candidates = siblings.map(({ value, timestamp, origin }, place) => ({
    value,
    siblings: [place],
    timestamp,
    ...siteField(origin.site),
    ...writerField(origin.writer),
  }));
  return {
    path: "",
    kind: "conflict",
    ancestor: undefined,
    candidates: candidates.sort((a, b) => a.timestamp - b.timestamp),
  };
}
