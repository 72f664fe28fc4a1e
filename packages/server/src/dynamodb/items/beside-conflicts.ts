/** An update of an available table must not decide conflicts in attributes that it does not name: they wait for a person. */
import { compareAge, parseTouch, touchOf, VersionVector, type Hashing, type Sibling } from "@kvorum/core";
import type { Update } from "../expressions/tree.js";
import { applyUpdate } from "../expressions/update.js";
import { equalItems, equalValues } from "../values/compare.js";
import { attributeOf, type Item } from "../values/value.js";
import { changesOf, merged, type Merged } from "./merging.js";
import { decodeItem, encodeItem } from "./stored.js";

/** A write that replaces only some versions of an item. */
export interface Part {
  readonly replaced: readonly Sibling[];
  readonly value: Uint8Array;
}

export interface Parts extends Part {
  /** Touches that give the other versions what the update has set. Until they are written, that is in conflict too. */
  readonly touches: readonly Part[];
}

/** Versions that agree in the conflicts that wait, and their merge. */
interface Side {
  readonly replaced: readonly Sibling[];
  readonly item: Item;
}

const TRIAL_RECEIPT = new Uint8Array(8);

/** Undefined if the update must replace all versions, because no write of one side would leave `after` as the merged item. */
export function besideConflicts(
  hashing: Hashing,
  siblings: readonly Sibling[],
  { bytes, open }: Merged,
  update: Update,
  after: Uint8Array,
): Parts | undefined {
  const named = update.map(({ path }) => path[0]);
  const waiting = [...new Set(without(open, named))];
  if (bytes === undefined || waiting.length === 0) return undefined;
  const next = decodeItem(after);
  /** The conflicts that these writes would leave besides those that wait; undefined if they give another item. */
  const leftBy = (parts: Parts): readonly string[] | undefined => {
    const trial = merged(hashing, triedOut(hashing, siblings, parts, update));
    const isRight = trial.bytes !== undefined && equalItems(decodeItem(trial.bytes), next);
    return isRight ? without(trial.open, waiting) : undefined;
  };
  const sides = sidesOf(hashing, siblings, waiting);
  for (const side of sides) {
    // Where the other versions have changed a number or a set too, only the update's own change must be added to theirs.
    for (const value of [withAttributes(side.item, named, next), updatedOrNot(update, side.item)].map(encodeItem)) {
      const alone = { replaced: side.replaced, value, touches: [] };
      const left = leftBy(alone);
      if (left === undefined) continue;
      if (left.length === 0) return alone;
      const touches = sides
        .filter((other) => other !== side)
        .map(({ replaced, item }) => ({ replaced, value: encodeItem(withAttributes(item, left, next)) }));
      if (leftBy({ ...alone, touches })?.length === 0) return { ...alone, touches };
    }
  }
  return undefined;
}

/** The side with the newest version comes first. */
function sidesOf(hashing: Hashing, siblings: readonly Sibling[], waiting: readonly string[]): Side[] {
  const agree = (a: Item, b: Item): boolean =>
    waiting.every((name) => equalValues(attributeOf(a, name), attributeOf(b, name)));
  const newestFirst = siblings.filter(({ deleted }) => !deleted).sort((a, b) => compareAge(b, a));
  const versions = newestFirst.map((each) => [each, decodeItem(each.value)] as const);
  return versions.flatMap(([first, one]) => {
    const replaced = versions.filter(([, other]) => agree(one, other)).map(([each]) => each);
    return replaced[0] === first ? [{ replaced, item: decodeItem(merged(hashing, replaced).bytes as Uint8Array) }] : [];
  });
}

/** The versions that these writes would leave. */
function triedOut(hashing: Hashing, siblings: readonly Sibling[], parts: Parts, update: Update): Sibling[] {
  const writes = [parts, ...parts.touches];
  const newest = Math.max(...siblings.map(({ stamp }) => stamp));
  const written = writes.map(({ replaced, value }, at): Sibling => {
    // No node has this lifetime.
    const dot = { actor: { instance: 0, boot: 0, birth: 0, chain: at }, n: 1 };
    return {
      ...(replaced[0] as Sibling),
      dot,
      clock: replaced.reduce((all, { clock }) => all.union(clock), VersionVector.EMPTY).with(dot),
      stamp: (newest + 1 + at) as Sibling["stamp"],
      value,
      changes: changesOf(hashing, replaced, value, at === 0 ? update : [], TRIAL_RECEIPT),
      touch: at === 0 ? undefined : parseTouch(touchOf(replaced)),
    };
  });
  return [...siblings.filter((each) => !writes.some(({ replaced }) => replaced.includes(each))), ...written];
}

function without(names: readonly string[], others: readonly string[]): string[] {
  const left = new Set(others);
  return names.filter((name) => !left.has(name));
}

function updatedOrNot(update: Update, item: Item): Item {
  try {
    return applyUpdate(update, item);
  } catch {
    return item;
  }
}

/** The item with these attributes as `from` has them. */
function withAttributes(item: Item, names: readonly string[], from: Item): Item {
  const taken = new Set(names);
  const kept = Object.entries(item).filter(([name]) => !taken.has(name));
  return Object.fromEntries([...kept, ...Object.entries(from).filter(([name]) => taken.has(name))]);
}
