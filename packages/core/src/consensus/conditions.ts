/** What a write may demand of a register's version (RFC 9110 §13.1). */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { fail, type Failure } from "../base/failure.js";
import { limits } from "../base/limits.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "./ballot.js";
import type { Content } from "./register.js";

/** `any`: every version that has a value. */
export type Versions = "any" | readonly Ballot[];

export interface Condition {
  /** The key must have a value of one of these versions. */
  readonly match: Versions | undefined;
  /** It must not. */
  readonly noneMatch: Versions | undefined;
}

const EXISTS = fail("exists", "the key has a value").failure;
const ABSENT = fail("condition-failed", "the key has no value, so it has not the version that the write names").failure;
const CHANGED = fail("condition-failed", "the key has another version than the write names; read it again").failure;
const EXCLUDED = fail("condition-failed", "the key has a version that the write excludes").failure;

/** Undefined if the condition holds. */
export function conditionFailure({ match, noneMatch }: Condition, content: Content): Failure | undefined {
  if (match !== undefined && !isAmong(match, content)) return content.value === undefined ? ABSENT : CHANGED;
  if (noneMatch !== undefined && isAmong(noneMatch, content)) return noneMatch === "any" ? EXISTS : EXCLUDED;
  return undefined;
}

function isAmong(versions: Versions, { value, version }: Content): boolean {
  return value !== undefined && (versions === "any" || versions.some((each) => compareBallots(each, version) === 0));
}

/** The version, if the condition holds for only one. */
export function onlyVersion({ match }: Condition): Ballot | undefined {
  return typeof match === "object" && match.length === 1 ? match[0] : undefined;
}

/** Versions only rise. So such a condition fails whatever becomes of an intent, and its write need not wait for that. */
export function isOutdated(condition: Condition, { version }: Content): boolean {
  const named = onlyVersion(condition);
  return named !== undefined && compareBallots(named, version) < 0;
}

export function writeCondition(writer: Writer, { match, noneMatch }: Condition): void {
  writeVersions(writer, match);
  writeVersions(writer, noneMatch);
}

/** @throws MalformedError */
export function readCondition(reader: Reader): Condition {
  return { match: readVersions(reader), noneMatch: readVersions(reader) };
}

/** 0: no condition; 1: any; else 2 more than the number of versions that follow. */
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
