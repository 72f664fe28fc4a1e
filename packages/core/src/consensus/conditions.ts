/** The conditions of a conditional write to a register, like HTTP's `If-Match` and `If-None-Match` (RFC 9110 §13.1). */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { fail, type Failure } from "../base/failure.js";
import { limits } from "../base/limits.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "./ballot.js";
import type { Content } from "./register.js";

/** The versions that a condition names. `any` matches every version, as long as the key has a value. */
export type Versions = "any" | readonly Ballot[];

export interface Condition {
  /** If set, the key must have a value, with one of these versions. */
  readonly match: Versions | undefined;
  /** If set, the key must not have a value with one of these versions. */
  readonly noneMatch: Versions | undefined;
}

const EXISTS = fail("exists", "the key has a value").failure;
const ABSENT = fail("condition-failed", "the key has no value, so it has not the version that the write names").failure;
const CHANGED = fail("condition-failed", "the key has another version than the write names; read it again").failure;
const EXCLUDED = fail("condition-failed", "the key has a version that the write excludes").failure;

/**
 * Checks a write's condition against the register's content. Returns the error, or undefined if the condition holds.
 */
export function conditionFailure({ match, noneMatch }: Condition, content: Content): Failure | undefined {
  if (match !== undefined && !isAmong(match, content)) return content.value === undefined ? ABSENT : CHANGED;
  if (noneMatch !== undefined && isAmong(noneMatch, content)) return noneMatch === "any" ? EXISTS : EXCLUDED;
  return undefined;
}

function isAmong(versions: Versions, { value, version }: Content): boolean {
  return value !== undefined && (versions === "any" || versions.some((each) => compareBallots(each, version) === 0));
}

/** The version that a compare-and-set expects. Undefined unless the condition requires exactly one version. */
export function onlyVersion({ match }: Condition): Ballot | undefined {
  return typeof match === "object" && match.length === 1 ? match[0] : undefined;
}

/**
 * Whether the condition expects a version that is older than the present one. Versions only increase, so it will fail
 * however a pending transaction on the key ends, and the write need not wait for that transaction.
 */
export function isOutdated(condition: Condition, { version }: Content): boolean {
  const named = onlyVersion(condition);
  return named !== undefined && compareBallots(named, version) < 0;
}

export function writeCondition(writer: Writer, { match, noneMatch }: Condition): void {
  writeVersions(writer, match);
  writeVersions(writer, noneMatch);
}

/**
 * Decodes the condition of a conditional write: the versions that the key must have, and those that it must not have.
 * @throws MalformedError if the bytes are cut off, a version is invalid, or there are too many versions
 */
export function readCondition(reader: Reader): Condition {
  return { match: readVersions(reader), noneMatch: readVersions(reader) };
}

/**
 * Encodes the versions of a condition. The first byte is 0 for no condition, 1 for `any`, and otherwise 2 plus the
 * number of versions that follow.
 */
function writeVersions(writer: Writer, versions: Versions | undefined): void {
  if (typeof versions !== "object") return writer.u8(versions === undefined ? 0 : 1);
  writer.u8(2 + versions.length);
  for (const version of versions) writeBallot(writer, version);
}

function readVersions(reader: Reader): Versions | undefined {
  const length = reader.u8() - 2;
  if (length > limits.conditionVersionsMax) throw new MalformedError(`a condition with ${length} versions`);
  if (length < 0) return length === -1 ? "any" : undefined;
  return Array.from({ length }, () => readBallot(reader));
}
