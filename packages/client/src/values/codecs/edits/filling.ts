/** Finds out what a schema shows at a path that a stored value lacks. A schema cannot be asked, so it is tried. */
import { storable, type Pointer } from "./defaults.js";
import type { Part } from "./rebuild.js";
import type { Starts } from "./start.js";
import type { Steps } from "./steps.js";
import { hasFields, isList, member, same, valueAt, withValues, type Path } from "./trees.js";
import { varyingAmong } from "./varying.js";

/**
 * `nothing` means that the path stays missing, or that the schema refuses the value. `constant` is a default that is
 * always the same. Any other case is `unsure`, also if no sample has the path's parent.
 */
export type Filling = "nothing" | "unsure" | { readonly constant: unknown };

export function* fillingAt(starts: Starts, names: Pointer, samples: readonly Part[]): Steps<Filling> {
  const found: unknown[] = [];
  for (const { stored } of samples) {
    const at = placeIn(stored, names);
    if (!hasFields(valueAt(stored, at.slice(0, -1)))) continue;
    const without = withValues(stored, [[at, undefined]]);
    const value = valueAt(yield* starts.show(without), at);
    if (value !== undefined && found.length === 0) {
      const defaults = [{ at, shownAt: at, value }];
      const isVarying = (yield* varyingAmong(defaults, without, starts)).length > 0;
      if (isVarying || (yield* storable(starts.show, without, defaults)).length === 0) return "unsure";
    }
    found.push(value);
  }
  const [first] = found;
  if (found.length === 0 || !found.every((each) => same(each, first))) return "unsure";
  return first === undefined ? "nothing" : { constant: first };
}

/** The first element of a list stands for all. */
function placeIn(stored: unknown, names: Pointer): Path {
  let part = stored;
  return names.map((name) => {
    const step = isList(part) ? Number(name) || 0 : name;
    part = member(part, step);
    return step;
  });
}
