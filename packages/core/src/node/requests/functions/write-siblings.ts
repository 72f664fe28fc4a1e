/** Stores several versions of a key as siblings of each other, all or none: for an undo, and for an import (I605). */
import type { Reader, Writer } from "../../../base/bytes.js";
import { fail, ok } from "../../../base/failure.js";
import { limits } from "../../../base/limits.js";
import { contentTypeProblem, writerProblem } from "../../../base/names.js";
import { expiresProblem, ttlProblem } from "../../../base/ttl.js";
import type { NewVersion, VersionsFunction } from "../../../merging/versions-function.js";
import { EMPTY_CONTEXT } from "../../../versions/context.js";
import type { Operation } from "../../../versions/operation.js";
import { decodeVector, encodeVector } from "../../../versions/vector-codec.js";
import type { VersionVector } from "../../../versions/version-vector.js";
import { readFlags, readList, writeFlags, writeList } from "../../../wire/codec-parts.js";
import { readOperation, writeOperation } from "../../../wire/put-messages.js";

/** Without `changes` it has no change record: compared with what it replaces, it could look unchanged, and lose a merge. */
export type GivenVersion = Omit<NewVersion, "replaces" | "isTouch">;

export interface Siblings {
  /** The oldest first. */
  readonly versions: readonly GivenVersion[];
  /** Whether the key's versions stay beside them. */
  readonly keepsOthers: boolean;
  /** Unless the key has had exactly these writes, the call fails with `condition-failed`. */
  readonly expected?: VersionVector | undefined;
}

const CHANGED = fail("condition-failed", "the key was written after it was read");

export const WRITE_SIBLINGS: VersionsFunction<Siblings> = {
  name: "write-siblings",
  weightOf: () => 0,
  run({ argument: { versions, keepsOthers, expected }, versions: standing, vector, attempt, operation }) {
    if (attempt === "done") return ok({ versions: [] });
    const problem = versions.map(problemOf).find((each) => each !== undefined);
    if (problem !== undefined) return fail("bad-parameter", problem);
    // The caller may have read from owners that have removed the key's tombstone already.
    const isStillGone = expected?.isEmpty === true && standing.every(({ deleted }) => deleted);
    if (expected !== undefined && expected.compare(vector) !== "equal" && !isStillGone) return CHANGED;
    const replaces = keepsOthers ? EMPTY_CONTEXT : undefined;
    return ok({
      versions: versions.map((each, at) => ({
        ...each,
        replaces,
        operation: each.operation ?? (operation && partOf(operation, at)),
      })),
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

/** Each version has a name of its own. So readers see it once, also if two owners have run the call (I13). */
function partOf({ id, check }: Operation, at: number): Operation {
  const own = new Uint8Array(id);
  const view = new DataView(own.buffer);
  view.setUint32(0, view.getUint32(0) ^ at);
  return { id: own, check };
}

function problemOf({
  value,
  contentType = "",
  expiresAtMs,
  ttlSeconds,
  writer,
  changes,
}: GivenVersion): string | undefined {
  if (changes !== undefined && changes.length > (value?.length ?? 0) + limits.changesBytesBeyondValue)
    return `a change record of ${changes.length} bytes is too large for its value`;
  return (
    contentTypeProblem(contentType) ??
    (writer === undefined ? undefined : writerProblem(writer)) ??
    (expiresAtMs === undefined ? undefined : expiresProblem(expiresAtMs)) ??
    (ttlSeconds === undefined ? undefined : ttlProblem(ttlSeconds))
  );
}

function writeVersion(writer: Writer, version: GivenVersion): void {
  const { value, contentType = "", expiresAtMs, ttlSeconds, changes, writer: by, operation } = version;
  writeFlags(writer, ...[value, expiresAtMs, ttlSeconds, changes, by, operation].map((each) => each !== undefined));
  writer.string(contentType);
  if (value !== undefined) writer.blob(value);
  if (expiresAtMs !== undefined) writer.uvarint(expiresAtMs);
  if (ttlSeconds !== undefined) writer.uvarint(ttlSeconds);
  if (changes !== undefined) writer.blob(changes);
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
    changes: has(3) ? reader.blob() : undefined,
    writer: has(4) ? reader.string() : undefined,
    operation: has(5) ? readOperation(reader, false) : undefined,
  };
}
