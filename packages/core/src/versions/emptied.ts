/**
 * Removes expired values from a state whose record must stay on disk, for retries, for a link, or for its other
 * siblings (I1165, decision 29). Each expired version is replaced by an *emptied* version, which has the same timestamp
 * and expiry, and no value.
 *
 * An emptied version is not a delete. So it does not remove a concurrent write that only extends the TTL, does not
 * cause a conflict, and loses against every write that its original loses against. It is computed from its original
 * alone, so all replicas and sites produce the same bytes, and need not send them to each other.
 */
import { limits } from "../base/limits.js";
import { ChainActor } from "./actor.js";
import { holdsDot, valued, type KeyState } from "./key-state.js";
import { encodePast } from "./past-operation.js";
import { operationsOf } from "./retries.js";
import { isEdit, withSharedExpiry } from "./shared-expiry.js";
import { compareSiblings, type Sibling } from "./sibling.js";
import type { VersionVector } from "./version-vector.js";

/**
 * When an expired version is replaced by one without a value, the new dot is the original's with this added to its
 * actor's `birth`. Real births are below this number, so the new dot is unique. It is also higher than the original's,
 * so it wins against it under last-write-wins.
 */
const EMPTIED_BIRTHS = 2 ** 47;
const NOTHING = new Uint8Array();

export interface ExpiringValue {
  readonly version: Sibling;
  /**
   * When the value expires, in milliseconds since the epoch. Concurrent edits of a JSON value share the latest of their
   * expiries, so this may be later than the version's own.
   */
  readonly endMs: number;
  /**
   * Whether the version is an edit of a JSON value whose life could still be extended by a concurrent edit that has not
   * arrived yet.
   */
  readonly isEdit: boolean;
}

/**
 * The versions whose value is worth removing from the record once it has expired, mainly the large ones, sorted by
 * expiry. For `sharedFromMs`, see {@link withSharedExpiry}.
 */
export function expiringValues(state: KeyState, sharedFromMs: number): ExpiringValue[] {
  const values = valued(state);
  const shared = withSharedExpiry(values, sharedFromMs);
  const found: ExpiringValue[] = [];
  for (const version of state.siblings) {
    // A duplicate version of a retried write is not among `values`, and is skipped. It is removed together with the
    // write's first version.
    const endMs = shared[values.indexOf(version)]?.expiresAtMs;
    if (endMs === undefined || version.dot.actor.birth >= EMPTIED_BIRTHS) continue;
    // An edit that expired before this cluster began to share expiries is emptied even if it is small. A linked site
    // that upgraded at another time would otherwise extend its life, and read a different value.
    const hasEnded = endMs <= sharedFromMs && values.length > 1 && isEdit(version);
    const isLarge = version.value.length + (version.changes?.length ?? 0) >= limits.emptiedBytesMin;
    if (isLarge || hasEnded) found.push({ version, endMs, isEdit: isEdit(version) && !hasEnded });
  }
  return found.sort((a, b) => a.endMs - b.endMs);
}

/**
 * Replaces the given expired versions of the state by *emptied* ones, which keep their timestamp and expiry but have no
 * value. The caller must normalize the result.
 */
export function withEmptied(state: KeyState, versions: readonly Sibling[]): KeyState {
  const gone = new Set(versions);
  // Do not add an emptied version twice. If a version vector was truncated, the original can come back from another
  // replica while its emptied version is there already.
  const emptied = versions.map(emptiedOf).filter(({ dot }) => !holdsDot(state.siblings, dot));
  return {
    siblings: [...state.siblings.filter((each) => !gone.has(each)), ...emptied].sort(compareSiblings),
    vector: emptied.reduce((vector, { dot }) => vector.with(dot), state.vector),
  };
}

export function isEmptied({ dot, value, expiresAtMs }: Sibling): boolean {
  return dot.actor.birth >= EMPTIED_BIRTHS && value.length === 0 && expiresAtMs !== undefined;
}

/**
 * Whether the only change to a state, since it had the vector `before`, is that expired versions which it knew already
 * were replaced by versions without a value.
 */
export function isOnlyEmptied({ siblings }: KeyState, before: VersionVector): boolean {
  const added = siblings.filter(({ dot }) => !before.covers(dot));
  return added.length > 0 && added.every((each) => isEmptied(each) && before.dominates(each.clock.before(each.dot)));
}

/**
 * The version without a value that replaces an expired one. It keeps all deduplication records of the original. So a
 * late retry still finds that its write was applied, and a duplicate version of that write is removed.
 */
function emptiedOf(original: Sibling): Sibling {
  const { instance, boot, birth, chain } = original.dot.actor;
  const dot = { actor: new ChainActor(instance, boot, birth + EMPTIED_BIRTHS, chain), n: original.dot.n };
  const operations = operationsOf({ siblings: [original] });
  return {
    ...original,
    dot,
    clock: original.clock.with(dot),
    contentType: "",
    value: NOTHING,
    changes: undefined,
    operation: undefined,
    replaced: operations.length === 0 ? undefined : encodePast(operations),
  };
}
