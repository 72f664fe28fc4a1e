/**
 * Changes a JSON value while its conflicts stay open (I603, decision 82). The candidates stay in siblings, so nothing
 * else has to be stored. Each way to write is tried out with a merge, and the first that gives the right value is taken.
 */
import type { Stamp } from "../base/hlc.js";
import { compareAge, type Sibling } from "../versions/sibling.js";
import { parseTouch, touchOf } from "../versions/touch.js";
import { VersionVector } from "../versions/version-vector.js";
import { applyAnswers, identityOf, valueAt } from "./answers.js";
import { canonicalJson, isJsonList, sameJson, type Json } from "./json.js";
import type { JsonView, Shown, Spot } from "./json-view.js";
import { pointerOf, type Step } from "./paths.js";
import { inSameOrder } from "./shapes.js";
import type { Held, OpenPath } from "./types.js";
import type { NewVersion } from "./versions-function.js";
import { keysOf } from "./walk.js";

export interface Edit {
  /** What the view shows of the versions, and what it must show afterwards. */
  readonly before: Shown;
  readonly after: Json;
  /** An edit decides the conflicts whose value it changes, and those at these paths. */
  readonly decides?: readonly (readonly Step[])[];
  /** Ways to make the edit in the value of one side. By default, the side gets all of `after` except for the conflicts. */
  onSide?(value: Json): readonly Json[];
}

/** Some versions, and the value that replaces them. */
interface Side {
  readonly replaced: readonly Sibling[];
  readonly value: Json;
}

/** The writes of one way. `spots` are in conflict only because the other sides lack the edit, so these get it too. */
type Way = (spots: readonly Spot[]) => readonly NewVersion[];

/** More sides are joined, so that neither siblings nor trials pile up. */
const SIDES_MAX = 8;
/** Each spot copies the objects above it. */
const SPOTS_MAX = 512;

/** Undefined if one version must replace all: no conflict waits, or no way would show `after`. */
export function besideConflicts(
  view: JsonView,
  versions: readonly Sibling[],
  edit: Edit,
): readonly NewVersion[] | undefined {
  const decided = new Set(edit.decides?.map(pointerOf));
  const { before, after } = edit;
  const waiting = before.open.filter(
    (spot) => !decided.has(pointerOf(spot.steps)) && agreeAt(spot, before.value, after),
  );
  return waiting.length === 0 ? undefined : new Search(view, versions, edit, waiting).find();
}

class Search {
  /** The newest first. */
  readonly #valued: readonly Sibling[];
  readonly #waitingNames: ReadonlySet<string>;

  constructor(
    readonly view: JsonView,
    readonly versions: readonly Sibling[],
    readonly edit: Edit,
    readonly waiting: readonly Spot[],
  ) {
    this.#valued = versions.filter(({ deleted }) => !deleted).sort((a, b) => compareAge(b, a));
    this.#waitingNames = new Set(waiting.map(nameOf));
  }

  find(): readonly NewVersion[] | undefined {
    for (const way of this.#ways()) {
      const alone = way([]);
      const left = this.#leftBy(alone);
      if (left?.length === 0) return alone;
      const shared = left && left.length <= SPOTS_MAX ? way(left) : undefined;
      if (shared && this.#leftBy(shared)?.length === 0) return shared;
    }
    return undefined;
  }

  *#ways(): Iterable<Way> {
    const { edit, waiting } = this;
    const sides = this.#sides();
    for (const side of sides) {
      const others = sides.filter((other) => other !== side);
      for (const value of edit.onSide?.(side.value) ?? [withSpots(edit.after, waiting, side.value)]) {
        const own = this.#version({ replaced: side.replaced, value }, false);
        yield (spots) => (spots.length === 0 ? [own] : [own, ...this.#touches(others, spots)]);
      }
    }
    // The last resort loses the ancestors of the conflicts: each new version replaces all, and decides for other candidates.
    const own = this.#version({ replaced: this.#valued, value: edit.after }, false);
    const losers = this.#losers();
    const decided = this.#notWaiting(edit.before.open);
    yield (spots) => [...this.#touches(losers, [...decided, ...spots]), own];
  }

  /** Versions that agree in the conflicts that wait, and their merge. */
  #sides(): Side[] {
    const groups: { readonly first: Json | undefined; readonly replaced: Sibling[] }[] = [];
    for (const version of this.#valued) {
      const { value } = this.view.show([version]);
      const group = groups.find(({ first }) => this.waiting.every((spot) => agreeAt(spot, first, value)));
      if (group !== undefined) group.replaced.push(version);
      else if (groups.push({ first: value, replaced: [version] }) > SIDES_MAX) return [];
    }
    return groups.map(({ replaced }) => ({ replaced, value: this.view.show(replaced).value as Json }));
  }

  /** The merge with the oldest candidate of each conflict, then with the second, and so on up to the last but one. */
  #losers(): Side[] {
    const losers: Side[] = [];
    let count = 1;
    const choose = ({ candidates }: OpenPath): Held | undefined => {
      count = Math.max(count, candidates.length - 1);
      return candidates[losers.length] ?? candidates.at(-1);
    };
    while (losers.length < count)
      losers.push({ replaced: this.#valued, value: this.view.show(this.#valued, choose).value as Json });
    return losers;
  }

  #touches(sides: readonly Side[], spots: readonly Spot[]): NewVersion[] {
    return sides.map(({ replaced, value }) =>
      this.#version({ replaced, value: withSpots(value, spots, this.edit.after) }, true),
    );
  }

  #version({ replaced, value }: Side, isTouch: boolean): NewVersion {
    const replaces = replaced.map((each) => this.versions.indexOf(each));
    return { ...this.view.version(replaced, value, isTouch), replaces, isTouch };
  }

  /** The conflicts that these writes would add; undefined if they give another value, or close one that waits. */
  #leftBy(writes: readonly NewVersion[]): readonly Spot[] | undefined {
    const { value, open } = this.view.show(triedOut(this.versions, writes));
    const left = this.#notWaiting(open);
    return sameJson(value, this.edit.after) && open.length - left.length === this.waiting.length ? left : undefined;
  }

  #notWaiting(spots: readonly Spot[]): Spot[] {
    return spots.filter((spot) => !this.#waitingNames.has(nameOf(spot)));
  }
}

/** The versions that these writes would leave. */
function triedOut(versions: readonly Sibling[], writes: readonly NewVersion[]): Sibling[] {
  const newest = Math.max(...versions.map(({ stamp }) => stamp));
  const written = writes.map(({ replaces = [], value, changes, isTouch }, at): Sibling => {
    const replaced = replaces.map((place) => versions[place] as Sibling);
    // No node has this lifetime.
    const dot = { actor: { instance: 0, boot: 0, birth: 0, chain: at }, n: 1 };
    return {
      ...(replaced[0] as Sibling),
      dot,
      clock: replaced.reduce((all, { clock }) => all.union(clock), VersionVector.EMPTY).with(dot),
      stamp: (newest + 1 + at) as Stamp,
      value: value as Uint8Array,
      changes,
      touch: isTouch === true ? parseTouch(touchOf(replaced)) : undefined,
    };
  });
  return [...versions.filter((_, at) => !writes.some(({ replaces }) => replaces?.includes(at))), ...written];
}

function nameOf({ steps, order }: Spot): string {
  return canonicalJson([pointerOf(steps), order !== undefined]);
}

function heldAt({ steps, order }: Spot, value: Json | undefined): Json | undefined {
  const part = valueAt(value, steps);
  return order && isJsonList(part) ? part.map((element) => identityOf(element, order.by) ?? null) : part;
}

function agreeAt(spot: Spot, a: Json | undefined, b: Json | undefined): boolean {
  const [one, other] = [heldAt(spot, a), heldAt(spot, b)];
  const areOrders = spot.order !== undefined && isJsonList(one) && isJsonList(other);
  return areOrders ? inSameOrder(keysOf(one), keysOf(other)) : sameJson(one, other);
}

/** The value with these spots as `from` has them. */
function withSpots(value: Json, spots: readonly Spot[], from: Json): Json {
  return applyAnswers(
    value,
    spots.map((spot) => ({ ...spot, value: heldAt(spot, from) })),
  ) as Json;
}
