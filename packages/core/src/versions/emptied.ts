/**
 * Removes expired values from a state whose record must stay on disk (I1165, decision 29). A record stays while its
 * writes may be retried, while a linked site may still need it, or because it has other, live siblings. Each expired
 * version is replaced by an *emptied* version, which has the same timestamp and expiry, and no value.
 *
 * An emptied version is not a delete. So it does not remove a concurrent write that only extends the TTL, and does not
 * cause a conflict. Under last-write-wins, every write that beats its original beats it too. It is computed from its
 * original alone, so all replicas and sites produce the same bytes, and need not send them to each other.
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
 * To free space, an expired version is replaced by one without a value, which needs a dot of its own. That dot is the
 * original's, with this number added to its actor's `birth` (the number of its lifetime). Real lifetimes have lower
 * numbers, so the new dot is unique. It also sorts after the original's dot, so the replacement wins under
 * last-write-wins.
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
   * Whether the version is an edit of a JSON value that may still get a later expiry. Concurrent edits share the latest
   * of their expiry times, and another such edit may not have arrived yet.
   */
  readonly isEdit: boolean;
}

/**
 * The versions whose value is worth removing from the record once it has expired, which are mainly the large ones,
 * sorted by expiry. `sharedFromMs` is the time from which this cluster has let concurrent edits share their latest
 * expiry (see {@link withSharedExpiry}).
 */
export function expiringValues(state: KeyState, sharedFromMs: number): ExpiringValue[] {
  const values = valued(state);
  const shared = withSharedExpiry(values, sharedFromMs);
  const found: ExpiringValue[] = [];
  for (const version of state.siblings) {
    // `values` has the versions with a value that readers see. If a retried write was applied twice, readers see only
    // one of its two versions, so the other gets no `endMs` here, and is not listed for removal. That duplicate
    // disappears anyway when the visible version is replaced.
    const endMs = shared[values.indexOf(version)]?.expiresAtMs;
    if (endMs === undefined || version.dot.actor.birth >= EMPTIED_BIRTHS) continue;
    // Concurrent edits of a JSON value share their latest expiry, but only since this cluster was upgraded to a release
    // with that rule, at `sharedFromMs`. An edit that expired before then stays expired here. A linked site that was
    // upgraded earlier may have extended the same edit's life, and so read a different merged value.
    //
    // So the expired edit is replaced by a version without a value, even if it is too small for that to save space. The
    // replacement also removes the edit at the other site once their states are merged, and both then read the same.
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
  // To free space, each expired version is replaced by a copy that has no value and a dot of its own (`emptiedOf`). Do
  // not add such a copy if the state has it already. That can happen if a version vector was truncated, and so no
  // longer shows that the expired version was replaced: another replica can then bring that version back.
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
 * Whether a state has changed since it had the version vector `before`, but only by freeing the space of expired
 * values: each new version is the replacement, without a value, of an expired version that `before` covers.
 */
export function isOnlyEmptied({ siblings }: KeyState, before: VersionVector): boolean {
  const added = siblings.filter(({ dot }) => !before.covers(dot));
  return added.length > 0 && added.every((each) => isEmptied(each) && before.dominates(each.clock.before(each.dot)));
}

/**
 * Creates the version without a value that replaces an expired version, to free its space. The replacement keeps all
 * deduplication records of the original. So a late retry still finds that its write was applied, and a second version
 * that a retry has created elsewhere is still removed as a duplicate.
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
