/**
 * The deduplication records inside the states of eventually consistent keys. If a retried write was applied twice, with
 * two dots, these records make any replica that has both treat them as one version (I13, known disaster 6).
 *
 * Each version carries its own operation (idempotency key) and those of the versions that it replaced, so they are on
 * the disk of every replica that has the state. Earlier ones are in the journal (receipts/).
 */
import type { Stamp } from "../base/hlc.js";
import { stampMs } from "../base/hlc.js";
import { limits } from "../base/limits.js";
import { NONE } from "../base/none.js";
import { compareDots } from "./actor.js";
import { holdsDot, type KeyState } from "./key-state.js";
import { compareOperations, isCounting, isOfSave } from "./operation.js";
import type { Operation } from "./operation.js";
import { decodePast, type PastOperation } from "./past-operation.js";
import type { Sibling } from "./sibling.js";
import type { VersionVector } from "./version-vector.js";

/**
 * A new version may inherit the deduplication records that the versions which it replaces were carrying. If a fallback
 * writes the version, it inherits at most this many.
 */
const FALLBACK_PASSES_MAX = 64;
/**
 * The most deduplication records that a new version written by an owner inherits from the versions which it replaces.
 * Without a limit, a client that alternates writes with and without an idempotency key would make each version larger
 * than the last.
 */
export const PASSED_ON_MAX = 256;

/**
 * Options for the deduplication records of a version that a function writes, that is, one which a replica computes from
 * the key's current value.
 */
export interface Receipting {
  /**
   * The write's idempotency key, if it is to be stored only among the version's deduplication records, and not as the
   * version's own `operation`. A retry is still recognized. But if two attempts of the write are both applied, their
   * versions remain separate siblings, and are not collapsed as duplicates. That is necessary if the attempts may have
   * been computed from different values.
   */
  readonly receipt?: Operation | undefined;
  /**
   * The most deduplication records that the new version inherits from the versions that it replaces, if that is to be
   * fewer than {@link PASSED_ON_MAX}.
   */
  readonly passedOnMax?: number | undefined;
}

/**
 * The most steps that the search for duplicate versions of retried writes may take. A thousand siblings need fewer. But
 * a state from a faulty member could need hours. Beyond this limit, some duplicates remain.
 */
const STEPS_MAX = 2_000_000;

/**
 * The version as readers get it. A deduplication record has a fingerprint of its write's value, from which a small value
 * can be guessed. So those of replaced writes are left out, and so is that of a save, whose value may have been merged.
 */
export function withoutFingerprints(version: Sibling): Sibling {
  const { operation, replaced } = version;
  const isSave = operation !== undefined && isOfSave(operation.id);
  if (replaced === undefined && !isSave) return version;
  return { ...version, replaced: undefined, operation: isSave ? { id: operation.id, check: 0n } : operation };
}

/**
 * All deduplication records in a state: those of the writes that created its versions, and those that the versions
 * carry for writes which they replaced.
 */
export function operationsOf({ siblings }: Pick<KeyState, "siblings">): readonly PastOperation[] {
  const operations: PastOperation[] = [];
  for (const { operation, dot, stamp, replaced } of siblings) {
    if (operation !== undefined) operations.push({ operation, dot, stamp });
    if (replaced !== undefined) for (const past of decodePast(replaced)) operations.push(past);
  }
  return operations;
}

/**
 * The deduplication records that a new version must carry for the versions that it replaces.
 *
 * The new version always carries the record of each replaced version's own write, however old that is. An owner that
 * was down for hours may return with a duplicate version of that write, and the record shows that the duplicate is
 * obsolete too.
 *
 * A replaced version may have no record of its own, for example because its client sent no idempotency key. The records
 * that it carried for still earlier writes are then the most recent ones for this stored key, so the new version
 * inherits them. It leaves out those too old to be retried, and takes at most the newest `passedOnMax`.
 *
 * With `all`, it inherits from every replaced version and regardless of age, up to `FALLBACK_PASSES_MAX`. A fallback
 * sets `all`. The owners have not seen its versions yet, and so have none of these records in their journals, but need
 * them to remove duplicates that other members may hold.
 */
export function operationsReplaced(
  replaced: readonly Sibling[],
  stamp: Stamp,
  all: boolean,
  passedOnMax = PASSED_ON_MAX,
): readonly PastOperation[] {
  const own: PastOperation[] = [];
  const passedOn: PastOperation[] = [];
  for (const { operation, dot, stamp: writtenAt, replaced: earlier } of replaced) {
    if (operation !== undefined) own.push({ operation, dot, stamp: writtenAt });
    if (earlier !== undefined && (all || operation === undefined)) passedOn.push(...decodePast(earlier));
  }
  if (all) return [...own, ...passedOn.slice(0, FALLBACK_PASSES_MAX)];
  const sinceMs = stampMs(stamp) - limits.operationMemoryMs;
  const recent = passedOn.filter((past) => stampMs(past.stamp) >= sinceMs);
  return [...own, ...recent.slice(0, passedOnMax)];
}

/**
 * Selects, from the `known` deduplication records, those of versions that a writing client has seen (`seen`), but that
 * its coordinator has never received (they are not covered by `state`). The client's write replaces these versions too,
 * so the new version must carry their records.
 */
export function operationsMissing(
  known: readonly PastOperation[],
  seen: VersionVector,
  state: VersionVector,
): readonly PastOperation[] {
  const missing = known.filter(({ dot }) => seen.covers(dot) && !state.covers(dot));
  return missing.filter(({ dot }, at) => missing.findIndex((other) => compareDots(other.dot, dot) === 0) === at);
}

/**
 * The deduplication records that are in one of `states`, but no longer in the later state `merged`, each once. The
 * caller must move them to the journal.
 */
export function operationsLeaving(states: readonly KeyState[], merged: KeyState): readonly PastOperation[] {
  const gone: Sibling[] = [];
  for (const { siblings } of states)
    for (const each of siblings) if (!holdsDot(merged.siblings, each.dot)) gone.push(each);
  const leaving = operationsOf({ siblings: gone });
  if (leaving.length === 0) return NONE;
  // Group the deduplication records by their dot's counter, to find equal ones quickly. A batch of patches leaves
  // hundreds of records, and comparing every pair would be too slow.
  const byCounter = new Map<number, PastOperation[]>();
  const isNew = (past: PastOperation): boolean => {
    const known = byCounter.get(past.dot.n) ?? [];
    if (
      known.some(
        ({ dot, operation }) => compareDots(dot, past.dot) === 0 && compareOperations(operation, past.operation) === 0,
      )
    )
      return false;
    if (known.length < PASSED_ON_MAX) known.push(past);
    byCounter.set(past.dot.n, known);
    return true;
  };
  operationsOf(merged).forEach(isNew);
  return leaving.filter(isNew);
}

/**
 * Removes duplicates of writes that were replaced. Suppose that a retried write was applied twice, with two dots, and a
 * client has read one of these versions and replaced it. Then the other version is removed too, because the client
 * meant to replace the write, and not just one copy of it.
 *
 * The replacing version must be among the siblings, and cover the replaced dot, so at least one sibling always remains.
 * The vector still covers what is removed, so it remains removed after any merge.
 *
 * `past` looks up further deduplication records that this replica remembers for an operation.
 */
export function withoutReplacedDuplicates(
  siblings: readonly Sibling[],
  past: (operation: Operation) => readonly PastOperation[] = () => [],
): readonly Sibling[] {
  if (siblings.length < 2 || siblings.every(({ operation }) => operation === undefined)) return siblings;
  const known = operationsOf({ siblings });
  let left = STEPS_MAX;
  const replacersOf = ({ operation, dot }: Sibling): readonly Sibling[] => {
    if (operation === undefined || isCounting(operation) || (left -= known.length) < 0) return NONE;
    const isDuplicate = (other: PastOperation): boolean =>
      compareOperations(other.operation, operation) === 0 && compareDots(other.dot, dot) !== 0;
    const remembered = past(operation);
    left -= remembered.length;
    if (!known.some(isDuplicate) && !remembered.some(isDuplicate)) return NONE;
    const duplicates = [...known, ...remembered].filter(isDuplicate);
    left -= duplicates.length * siblings.length;
    return left < 0 ? NONE : siblings.filter((other) => !isOf(other, operation) && coversAny(other, duplicates));
  };
  // If a retried write was applied twice, and a later write has replaced one of its two versions, the other version is
  // normally removed too. But suppose that two writes, A and B, each replace whatever they find, and that both are
  // retried at a second member during a network partition. One member applies A and then B, and the other B and then A.
  // The two remaining versions, of B and of A, have each replaced an attempt of the other write. Removing both would
  // lose both writes, so in that case both stay.
  const isReplaced = (sibling: Sibling): boolean =>
    replacersOf(sibling).some((other) => !replacersOf(other).includes(sibling) && left >= 0);
  const kept = siblings.filter((sibling) => !isReplaced(sibling));
  return kept.length === siblings.length || kept.length === 0 ? siblings : kept;
}

function isOf(other: Sibling, operation: Operation): boolean {
  return other.operation !== undefined && compareOperations(other.operation, operation) === 0;
}

function coversAny(replacing: Sibling, duplicates: readonly PastOperation[]): boolean {
  return duplicates.some((duplicate) => replacing.clock.covers(duplicate.dot));
}
