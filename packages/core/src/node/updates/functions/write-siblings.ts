/** Stores several versions of a key as siblings of each other, all or none: for an undo, and for an import (I605). */
import type { Reader, Writer } from "../../../base/bytes.js";
import { fail, ok } from "../../../base/failure.js";
import { contentTypeProblem, writerProblem } from "../../../base/names.js";
import { expiresProblem, ttlProblem } from "../../../base/ttl.js";
import { copiesOf } from "../../../merging/copies/copies.js";
import type { NewVersion, VersionsFunction } from "../../../merging/write/versions-function.js";
import { EMPTY_CONTEXT } from "../../../versions/context.js";
import { newestStamp } from "../../../versions/key-state.js";
import type { Operation } from "../../../versions/operation.js";
import { decodeVector, encodeVector } from "../../../versions/vector-codec.js";
import type { VersionVector } from "../../../versions/version-vector.js";
import { readFlags, readList, writeFlags, writeList } from "../../../wire/codec-parts.js";
import { readOperation, writeOperation } from "../../../wire/put-messages.js";

export interface GivenVersion extends Omit<NewVersion, "replaces" | "isTouch" | "changes" | "isCopy"> {
  /**
   * The version's exported history, from `historiesOf`. With their histories, imported versions merge in the same way
   * as their originals did.
   */
  readonly history?: Uint8Array | undefined;
}

export interface Siblings {
  /** The versions to store, the oldest first. */
  readonly versions: readonly GivenVersion[];
  /**
   * If true, the versions that the key already has are kept, as siblings of the given `versions`. Otherwise the given
   * versions replace them.
   */
  readonly keepsOthers: boolean;
  /** If set, the call fails with `condition-failed` unless the key's version vector is exactly this one. */
  readonly expected?: VersionVector | undefined;
}

const CHANGED = fail("condition-failed", "the key was written after it was read");

export const WRITE_SIBLINGS: VersionsFunction<Siblings> = {
  name: "write-siblings",
  weightOf: ({ argument: { versions } }) =>
    Math.max(1, versions.length / 4) *
    versions.reduce((bytes, { value, history }) => bytes + (value && history ? value.length + history.length : 0), 0),
  run({ argument: { versions, keepsOthers, expected }, versions: standing, vector, attempt, operation }, hashing) {
    if (attempt === "done") return ok({ versions: [] });
    const problem = versions.map(problemOf).find((each) => each !== undefined);
    if (problem !== undefined) return fail("bad-parameter", problem);
    // The caller may require the key to be absent, by passing an empty version vector as `expected`. It may have read
    // from owners that have reaped the key's tombstone, while this node still has it. The key is absent all the same,
    // so that counts as a match.
    const isStillGone = expected?.isEmpty === true && standing.every(({ deleted }) => deleted);
    if (expected !== undefined && expected.compare(vector) !== "equal" && !isStillGone) return CHANGED;
    const seen = keepsOthers ? EMPTY_CONTEXT : { vector, stamp: newestStamp({ siblings: standing, vector }) };
    const values = versions.flatMap(({ value, contentType = "", history }) =>
      value ? { value, contentType, history } : [],
    );
    const copies = copiesOf(values, { vector, keepsOthers, versions: standing }, hashing);
    return ok({
      versions: versions.map((version, at) => {
        const { history: _, ...each } = version;
        const copy = each.value && copies.shift();
        return {
          ...each,
          replaces: copy ? { vector: seen.vector.union(copy.past), stamp: seen.stamp } : seen,
          changes: copy?.changes,
          isCopy: true,
          operation: each.operation ?? (operation && partOf(operation, at)),
        };
      }),
    });
  },
  write(writer, { versions, keepsOthers, expected }) {
    writeFlags(writer, keepsOthers, expected !== undefined);
    if (expected !== undefined) encodeVector(writer, expected);
    writeList(writer, versions, (version) => writeVersion(writer, version));
  },
  read(reader) {
    const has = readFlags(reader, 2);
    const expected = has(1) ? decodeVector(reader) : undefined;
    return { keepsOthers: has(0), expected, versions: readList(reader, () => readVersion(reader)) };
  },
};

/**
 * Derives an operation id for the version at index `at` from that of the call. If two owners run the same call, their
 * copies of each version have the same id, and readers see each only once (I13).
 */
function partOf({ id, check }: Operation, at: number): Operation {
  const own = new Uint8Array(id);
  const view = new DataView(own.buffer);
  view.setUint32(0, view.getUint32(0) ^ at);
  return { id: own, check };
}

function problemOf({ contentType = "", expiresAtMs, ttlSeconds, writer }: GivenVersion): string | undefined {
  return (
    contentTypeProblem(contentType) ??
    (writer === undefined ? undefined : writerProblem(writer)) ??
    (expiresAtMs === undefined ? undefined : expiresProblem(expiresAtMs)) ??
    (ttlSeconds === undefined ? undefined : ttlProblem(ttlSeconds))
  );
}

function writeVersion(writer: Writer, version: GivenVersion): void {
  const { value, contentType = "", expiresAtMs, ttlSeconds, history, writer: by, operation } = version;
  writeFlags(writer, ...[value, expiresAtMs, ttlSeconds, history, by, operation].map((each) => each !== undefined));
  writer.string(contentType);
  if (value !== undefined) writer.blob(value);
  if (expiresAtMs !== undefined) writer.uvarint(expiresAtMs);
  if (ttlSeconds !== undefined) writer.uvarint(ttlSeconds);
  if (history !== undefined) writer.blob(history);
  if (by !== undefined) writer.string(by);
  if (operation !== undefined) writeOperation(writer, { ...operation, maybeRetry: false });
}

function readVersion(reader: Reader): GivenVersion {
  const has = readFlags(reader, 6);
  return {
    contentType: reader.string(),
    value: has(0) ? reader.blob() : undefined,
    expiresAtMs: has(1) ? reader.uvarint() : undefined,
    ttlSeconds: has(2) ? reader.uvarint() : undefined,
    history: has(3) ? reader.blob() : undefined,
    writer: has(4) ? reader.string() : undefined,
    operation: has(5) ? readOperation(reader, false) : undefined,
  };
}
