/**
 * Takes expired values out of a state whose record must stay: for retries, for a link, or for its other siblings (I1165,
 * decision 29). Each gives way to an *emptied* version, which has expired too, and has no value.
 *
 * That is no delete, so it removes no concurrent touch, is no conflict, and loses against all that its original loses
 * against. It depends on its original alone. So all replicas and sites make the same bytes, and need not send them.
 */
import { limits } from "../base/limits.js";
import { ChainActor } from "./actor.js";
import { holdsDot, valued, type KeyState } from "./key-state.js";
import { encodePast } from "./past-operation.js";
import { operationsOf } from "./retries.js";
import { isEdit, withSharedExpiry } from "./shared-expiry.js";
import { compareSiblings, type Sibling } from "./sibling.js";
import type { VersionVector } from "./version-vector.js";

/** Added to the original's birth. Members draw theirs below it, and the higher dot wins under last-write-wins. */
const EMPTIED_BIRTHS = 2 ** 47;
const NOTHING = new Uint8Array();

export interface ExpiringValue {
  readonly version: Sibling;
  /** With the expiry that edits share; milliseconds since the epoch. */
  readonly endMs: number;
  /** Whether a concurrent edit that has not arrived yet could prolong it. */
  readonly isEdit: boolean;
}

/** The versions that are worth emptying once they have expired, the earliest first. `sharedFromMs`: see {@link withSharedExpiry}. */
export function expiringValues(state: KeyState, sharedFromMs: number): ExpiringValue[] {
  const values = valued(state);
  const shared = withSharedExpiry(values, sharedFromMs);
  const found: ExpiringValue[] = [];
  for (const version of state.siblings) {
    // The second dot of a retried write is no value of its own, and goes with the first.
    const endMs = shared[values.indexOf(version)]?.expiresAtMs;
    if (endMs === undefined || version.dot.actor.birth >= EMPTIED_BIRTHS) continue;
    // A site with another time of upgrade would prolong this one, even if it is small.
    const hasEnded = endMs <= sharedFromMs && values.length > 1 && isEdit(version);
    const isLarge = version.value.length + (version.changes?.length ?? 0) >= limits.emptiedBytesMin;
    if (isLarge || hasEnded) found.push({ version, endMs, isEdit: isEdit(version) && !hasEnded });
  }
  return found.sort((a, b) => a.endMs - b.endMs);
}

/** Replaces these versions of the state by emptied ones. The caller must normalize the result. */
export function withEmptied(state: KeyState, versions: readonly Sibling[]): KeyState {
  const gone = new Set(versions);
  // An original can return beside its emptied version, if a vector was shortened.
  const emptied = versions.map(emptiedOf).filter(({ dot }) => !holdsDot(state.siblings, dot));
  return {
    siblings: [...state.siblings.filter((each) => !gone.has(each)), ...emptied].sort(compareSiblings),
    vector: emptied.reduce((vector, { dot }) => vector.with(dot), state.vector),
  };
}

export function isEmptied({ dot, value, expiresAtMs }: Sibling): boolean {
  return dot.actor.birth >= EMPTIED_BIRTHS && value.length === 0 && expiresAtMs !== undefined;
}

/** Whether all that a state has gained since it had the vector `before` is that known versions were emptied. */
export function isOnlyEmptied({ siblings }: KeyState, before: VersionVector): boolean {
  const added = siblings.filter(({ dot }) => !before.covers(dot));
  return added.length > 0 && added.every((each) => isEmptied(each) && before.dominates(each.clock.before(each.dot)));
}

/** It names all operations that its original did, so a late retry finds its write done, and a second dot of it is removed. */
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
