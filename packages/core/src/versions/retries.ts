/**
 * The receipts in the states of available keys. Two dots of one write are one version wherever they meet (I13, known disaster 6).
 *
 * Each version carries its own operation and those of the versions that it replaced, so they are on the disk of every
 * replica that has the state. Earlier ones are in the journal (receipts/).
 */
import type { Stamp } from "../base/hlc.js";
import { stampMs } from "../base/hlc.js";
import { limits } from "../base/limits.js";
import { compareDots } from "./actor.js";
import { holdsDot, type KeyState } from "./key-state.js";
import { compareOperations, isCounting } from "./operation.js";
import type { Operation } from "./operation.js";
import { decodePast, type PastOperation } from "./past-operation.js";
import type { Sibling } from "./sibling.js";
import type { VersionVector } from "./version-vector.js";

const NONE: readonly never[] = [];
/**
 * How many operations of versions that others replaced before it a version carries at most: one of a fallback, and any other. Without a limit, a client that
 * writes with and without an operation in turn would make each next write larger.
 */
const FALLBACK_PASSES_MAX = 64;
export const PASSED_ON_MAX = 256;

/** What the version of a function says of operations, apart from its own. */
export interface Receipting {
  /**
   * The write's name, if the version only carries its receipt, and has no operation. Its attempts then stay different
   * versions, which they must if they may have started from different values.
   */
  readonly receipt?: Operation | undefined;
  /** Lowers {@link PASSED_ON_MAX}. */
  readonly passedOnMax?: number | undefined;
}

/**
 * How many steps the search for duplicates may take. A thousand siblings need less. A state that a faulty member has made up could need hours; then some
 * duplicates remain.
 */
const STEPS_MAX = 2_000_000;

/** The operations of a state's versions, and of the versions that these replaced. */
export function operationsOf({ siblings }: Pick<KeyState, "siblings">): readonly PastOperation[] {
  const operations: PastOperation[] = [];
  for (const { operation, dot, stamp, replaced } of siblings) {
    if (operation !== undefined) operations.push({ operation, dot, stamp });
    if (replaced !== undefined) for (const past of decodePast(replaced)) operations.push(past);
  }
  return operations;
}

/**
 * The operations that a new version must carry: those of the versions it replaces, also old ones. An owner that was
 * away for hours may hold a duplicate of each. A replaced version without an operation passes on those that it carried
 * itself, except operations too old to be retried, and never more than the newest `passedOnMax`.
 *
 * `all`: passes on all. A fallback does that, because the owners, which would remember them, have not seen its versions
 * yet. Other members may hold duplicates of any of these writes.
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
 * Of `known` operations, those whose versions a client has seen and `state` never contained. A write that replaces them
 * must name them, too.
 */
export function operationsMissing(
  known: readonly PastOperation[],
  seen: VersionVector,
  state: VersionVector,
): readonly PastOperation[] {
  const missing = known.filter(({ dot }) => seen.covers(dot) && !state.covers(dot));
  return missing.filter(({ dot }, at) => missing.findIndex((other) => compareDots(other.dot, dot) === 0) === at);
}

/** The operations that `states` name and `merged`, a later state, does not, each once. */
export function operationsLeaving(states: readonly KeyState[], merged: KeyState): readonly PastOperation[] {
  const gone: Sibling[] = [];
  for (const { siblings } of states)
    for (const each of siblings) if (!holdsDot(merged.siblings, each.dot)) gone.push(each);
  const leaving = operationsOf({ siblings: gone });
  if (leaving.length === 0) return NONE;
  // A round of patches names hundreds, which must not all be compared with each other.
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
 * If a retried write got two dots, and a client has seen one of them and replaced it, this removes the other one too:
 * the client replaced the write, not just one copy. The replacing version must be among the siblings and cover the
 * replaced dot, so at least that one always remains. The vector still covers what is removed, so it remains removed
 * after any merge.
 *
 * `past`: further replaced operations that this replica remembers.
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
  // Writes that replace all they find can each have replaced an attempt of the other. Then both stay.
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
