/**
 * The replicated state of one key: its siblings, and a version vector of all writes seen (dotted version vector sets,
 * Almeida et al. §5).
 */
import type { Stamp } from "../base/hlc.js";
import { NO_STAMP, STAMP_MAX } from "../base/hlc.js";
import type { Dot } from "./actor.js";
import { compareDots } from "./actor.js";
import { compareOperations, isCounting } from "./operation.js";
import { withSharedExpiry } from "./shared-expiry.js";
import { isExpired, sameContent, valueStamp } from "./sibling.js";
import type { Sibling } from "./sibling.js";
import { VersionVector } from "./version-vector.js";

/**
 * How a bucket resolves concurrent writes: `siblings` keeps them all, `lww` only the latest one (last write wins). All
 * nodes must use the same mode for a bucket.
 */
export type ConflictMode = "siblings" | "lww";

/**
 * The replicated state of one key: its current versions (siblings), and a version vector of all writes seen. The vector
 * covers every sibling's dot. If it covers a dot that no sibling has, that write was replaced.
 *
 * A state is immutable and canonical: equal states have equal encodings.
 */
export interface KeyState {
  /**
   * The current versions, sorted by `compareSiblings`. If a retried write was applied twice, with two dots, both
   * versions are here, and {@link versionsOf} returns only one of them.
   */
  readonly siblings: readonly Sibling[];
  readonly vector: VersionVector;
}

export const EMPTY_STATE: KeyState = { siblings: [], vector: VersionVector.EMPTY };

/** Whether the key was never written, not even deleted. */
export function isEmpty(state: KeyState): boolean {
  return state.siblings.length === 0 && state.vector.isEmpty;
}

/**
 * The versions that a reader sees, including tombstones. If a retried write was applied several times, only its version
 * with the smallest dot is included.
 */
export function versionsOf(state: KeyState): readonly Sibling[] {
  return withoutDuplicates(state.siblings);
}

/** The versions that have a value, including expired ones. */
export function valued(state: KeyState): readonly Sibling[] {
  const seen = versionsOf(state);
  return seen.some((sibling) => sibling.deleted) ? seen.filter((sibling) => !sibling.deleted) : seen;
}

/** The versions whose value has not expired at `nowMs` (milliseconds since the epoch). `sharedFromMs`: see {@link withSharedExpiry}. */
export function live(state: KeyState, nowMs: number, sharedFromMs = 0): readonly Sibling[] {
  const values = valued(state);
  if (!values.some((sibling) => isExpired(sibling, nowMs))) return values;
  const shared = withSharedExpiry(values, sharedFromMs);
  return values.filter((_, at) => !isExpired(shared[at] as Sibling, nowMs));
}

/** Whether no version has a value that is still valid at `nowMs`: all are tombstones or expired. */
export function isDead(state: KeyState, nowMs: number): boolean {
  return state.siblings.every((sibling) => sibling.deleted || isExpired(sibling, nowMs));
}

/**
 * The state as readers see it at `nowMs`: without expired versions, which the vector still covers. Never store the
 * result.
 *
 * Concurrent edits of a JSON value share the latest of their expiries. An edit that is alive only for that reason is
 * returned with the shared expiry.
 */
export function withoutExpired(state: KeyState, nowMs: number, sharedFromMs = 0): KeyState {
  if (!state.siblings.some((sibling) => isExpired(sibling, nowMs))) return state;
  const values = valued(state);
  const shared = new Map(withSharedExpiry(values, sharedFromMs).map((each, at) => [values[at], each]));
  const siblings = state.siblings.flatMap((sibling) => {
    const shown = shared.get(sibling);
    if (shown === undefined) return sibling.deleted ? sibling : [];
    return isExpired(shown, nowMs) ? [] : isExpired(sibling, nowMs) ? shown : sibling;
  });
  return { siblings, vector: state.vector };
}

/**
 * The timestamp of the newest value that has passed its own expiry at `nowMs`, or undefined if none has. The client's
 * `resolvers.lww()` hides all values older than this, so that an overwritten value does not reappear (I282).
 *
 * A value that has passed its own expiry may still be returned by reads: concurrent edits of a JSON value all live
 * until the last of them expires, so that their merge does not change. But `resolvers.lww()` does not merge, and must
 * not choose such a value. So if the newest expired value is also the newest that reads return, the result is its
 * timestamp plus 1, which makes the resolver hide that value too.
 */
export function newestExpired(state: KeyState, nowMs: number, sharedFromMs = 0): Stamp | undefined {
  const newestOf = (values: readonly Sibling[], haveExpired: boolean): number =>
    values.reduce(
      (most, each) => (isExpired(each, nowMs) === haveExpired ? Math.max(most, valueStamp(each)) : most),
      -1,
    );
  const expired = newestOf(valued(state), true);
  if (expired < 0) return undefined;
  const shown = live(state, nowMs, sharedFromMs);
  const isShown = newestOf(shown, true) === expired && newestOf(shown, false) < expired;
  return Math.min(expired + Number(isShown), STAMP_MAX) as Stamp;
}

/**
 * The largest timestamp among the state's siblings, or {@link NO_STAMP} if it has none. No replaced write of this state
 * has a larger one, because a write's timestamp exceeds those of the versions that it replaces.
 */
export function newestStamp(state: KeyState): Stamp {
  let newest = NO_STAMP;
  for (const { stamp } of state.siblings) if (stamp > newest) newest = stamp;
  return newest;
}

/**
 * Dots that have several different contents in this state, caused by damage or a faulty encoder. Report them; nothing
 * was lost (known disaster 10).
 */
export function divergentDots(state: KeyState): readonly Dot[] {
  const { siblings } = state;
  const dots: Dot[] = [];
  for (let i = 1; i < siblings.length; i++) {
    const { dot } = siblings[i] as Sibling;
    const again = compareDots((siblings[i - 1] as Sibling).dot, dot) === 0;
    if (again && (dots.length === 0 || compareDots(dots.at(-1) as Dot, dot) !== 0)) dots.push(dot);
  }
  return dots;
}

/** Whether one of the sorted `siblings` has this dot. */
export function holdsDot(siblings: readonly Sibling[], dot: Dot): boolean {
  let low = 0;
  let high = siblings.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const order = compareDots((siblings[middle] as Sibling).dot, dot);
    if (order === 0) return true;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return false;
}

/**
 * The most pairs of siblings that are compared to find duplicate versions of retried writes. Seven hundred siblings
 * need fewer. But a faulty member could send a state with a million siblings, and comparing them all would take hours.
 * Beyond this limit, some duplicates remain visible.
 */
const COMPARISONS_MAX = 300_000;

/** Up to this many siblings, searching for duplicates by comparing each pair is faster than building a map. */
const FEW = 8;

function shareACheck(siblings: readonly Sibling[]): boolean {
  for (let i = 1; i < siblings.length; i++) {
    const check = siblings[i]?.operation?.check;
    for (let j = 0; j < i; j++) if (check !== undefined && check === siblings[j]?.operation?.check) return true;
  }
  return false;
}

function withoutDuplicates(siblings: readonly Sibling[]): readonly Sibling[] {
  if (siblings.length <= FEW && !shareACheck(siblings)) return siblings;
  let left = COMPARISONS_MAX;
  const firsts = new Map<bigint, Sibling[]>();
  const distinct = siblings.filter((sibling) => {
    if (sibling.operation === undefined) return true;
    const others = firsts.get(sibling.operation.check);
    if (others !== undefined && (left -= others.length) < 0) return true;
    if (others?.some((other) => areDuplicates(other, sibling))) return false;
    if (others) others.push(sibling);
    else firsts.set(sibling.operation.check, [sibling]);
    return true;
  });
  return distinct.length === siblings.length ? siblings : distinct;
}

/**
 * Whether two siblings are duplicates, that is, attempts of the same write that got different dots. If their contents
 * differ, something is wrong, so they do not count as duplicates and both remain visible.
 */
function areDuplicates(a: Sibling, b: Sibling): boolean {
  if (a.operation === undefined || b.operation === undefined || isCounting(a.operation)) return false;
  return compareOperations(a.operation, b.operation) === 0 && compareDots(a.dot, b.dot) !== 0 && sameContent(a, b);
}
