/** The two ways in which an application changes a document: by `update`, or in a form that grows stale while its user thinks. */
import type { Rng } from "@kvorum/core";
import type { User } from "../user.js";

export interface Editing<T> {
  /** One action of the user, on a copy of the document. */
  readonly change: (draft: T) => void;
  /** What the user starts from if the key has no document. */
  readonly blank: T;
}

/**
 * One `update`, or a form that is saved up to four times, each time with the context of its last save. Now and then the user goes
 * back to the form as it was before a save, and changes something else in it.
 */
export async function edit<T>(user: User<T>, key: string, rng: Rng, { change, blank }: Editing<T>): Promise<void> {
  const changed = (value: T = blank): T => {
    const draft = structuredClone(value);
    change(draft);
    return draft;
  };
  if (rng.chance(0.5)) return user.update(key, changed);
  let opened = await user.get(key, blank);
  for (let saves = rng.pick([1, 1, 2, 4]); opened !== undefined && saves > 0; saves--) {
    await user.think(100 + rng.below(700));
    const before = opened;
    opened = await user.save(before, changed(before.value));
    if (opened === undefined || !user.reusesContext()) continue;
    await user.think(rng.below(700));
    const other = changed(before.value);
    // The same value with the same context is the same save.
    if (JSON.stringify(other) !== JSON.stringify(opened.value)) await user.save(before, other);
  }
}

/** Where a new element goes: mostly to the end, where it meets those of others. */
export function placeIn({ length }: readonly unknown[], rng: Rng): number {
  return rng.chance(0.6) ? length : rng.below(length + 1);
}
