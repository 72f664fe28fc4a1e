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
 * How a bucket resolves concurrent writes: `siblings` keeps them all, `lww` only the latest one (last write wins).
 * Equal on all nodes.
 */
export type ConflictMode = "siblings" | "lww";

/**
 * Immutable and canonical: equal states have equal encodings. The vector covers every sibling's dot. A dot that it
 * covers, but that no sibling has, was replaced.
 */
export interface KeyState {
  /** Sorted by `compareSiblings`. If a retried write got two dots, both are here; {@link versionsOf} returns one. */
  readonly siblings: readonly Sibling[];
  readonly vector: VersionVector;
}

export const EMPTY_STATE: KeyState = { siblings: [], vector: VersionVector.EMPTY };

/** Whether the key was never written, not even deleted. */
export function isEmpty(state: KeyState): boolean {
  return state.siblings.length === 0 && state.vector.isEmpty;
}

/**
 * The versions that a reader sees, including tombstones. Of a retried write with several dots, only the one with the
 * smallest dot.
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
 * The state as readers see it at `nowMs`: without expired versions, which the vector still covers. An edit that has outlived
 * its own expiry has the shared one. Never store the result.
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
 * The stamp of the newest value that has passed its own expiry at `nowMs`; undefined if none has. `resolvers.lww()` hides
 * all older values (I282). If a shared expiry keeps that value alive, this adds one tick, so that the resolver hides it too.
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
 * The largest stamp of a sibling, or {@link NO_STAMP}. It is also the largest that the vector covers, because a write's
 * stamp exceeds those of the versions it replaces.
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
 * How many pairs of siblings are compared to find duplicates. Seven hundred siblings need less. A state that a faulty member has made up could have a million, and
 * comparing all of them would take hours. Then some duplicates remain visible.
 */
const COMPARISONS_MAX = 300_000;

/** Up to so many siblings, comparing each pair takes less time than a map. */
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

/** Whether two siblings are attempts of one write. With different contents something is wrong, and both must remain visible. */
function areDuplicates(a: Sibling, b: Sibling): boolean {
  if (a.operation === undefined || b.operation === undefined || isCounting(a.operation)) return false;
  return compareOperations(a.operation, b.operation) === 0 && compareDots(a.dot, b.dot) !== 0 && sameContent(a, b);
}
