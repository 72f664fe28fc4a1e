/**
 * Chooses the indexes that a query reads (decision 127). It needs no statistics: the index with the most equalities
 * wins, then one that gives the order, then one with a range.
 */
import type { TextCodec } from "../base/bytes.js";
import { pointerOf } from "../merging/values/paths.js";
import { arePoints, constraintsOf, WORDS, type Constraint } from "./constraints.js";
import { conjunctsOf, type Filter } from "./filter.js";
import type { IndexShape } from "./index-keys.js";
import type { Order } from "./query.js";
import type { Selection } from "./selection.js";

export interface PlannedIndex {
  readonly name: string;
  readonly shape: IndexShape;
}

/** How one index is read. */
export interface Access<Index extends PlannedIndex = PlannedIndex> {
  readonly index: Index;
  /** The values of the index's first paths. Each combination of them is read. */
  readonly equal: readonly Constraint[];
  /** The ranges of the next path, or undefined for all its values. */
  readonly next: Constraint | undefined;
  /** Set if the index gives the query's order, once the entries of all combinations are merged. */
  readonly direction: "forward" | "backward" | undefined;
}

export interface Plan<Index extends PlannedIndex = PlannedIndex> {
  /** One for the whole filter, or one for each of `alternatives`. */
  readonly accesses: readonly Access<Index>[];
  /** The branches of an `$or`. An item counts only for the first one that it matches, so none comes twice. */
  readonly alternatives: readonly Filter[] | undefined;
}

/** The most ranges of one plan, and the most of them that are merged to give an order. */
const RANGES_MAX = { all: 1_024, merged: 32 };

export class Planner {
  constructor(
    readonly selection: Selection,
    readonly order: Order | undefined,
    readonly text: TextCodec,
  ) {}

  /** Undefined if none of these indexes serves the query. */
  plan<Index extends PlannedIndex>(indexes: readonly Index[]): Plan<Index> | undefined {
    const { filter } = this.selection;
    const whole = this.best(filter, indexes, this.order);
    const split = this.#split(indexes);
    const least = (plan: Plan<Index>): number => Math.min(...plan.accesses.map(narrownessOf));
    if (split !== undefined && least(split) > (whole === undefined ? 0 : narrownessOf(whole))) return split;
    return whole && { accesses: [whole], alternatives: undefined };
  }

  /** For each `$or` that the whole filter depends on: its branches, and each of them joined with the other conditions. */
  splits(): { readonly alternatives: readonly Filter[]; readonly filters: readonly Filter[] }[] {
    const conjuncts = conjunctsOf(this.selection.filter);
    return conjuncts.flatMap((conjunct) => {
      const alternatives = alternativesOf(conjunct);
      const others = conjuncts.filter((other) => other !== conjunct);
      const filters = alternatives.map((each): Filter => ({ op: "and", of: [each, ...others] }));
      return alternatives.length > 1 ? [{ alternatives, filters }] : [];
    });
  }

  #split<Index extends PlannedIndex>(indexes: readonly Index[]): Plan<Index> | undefined {
    // Planning takes time for each pair of a branch and an index, so only the first few `$or` are tried.
    for (const { alternatives, filters } of this.splits().slice(0, 4)) {
      if (filters.length > RANGES_MAX.merged) continue;
      const accesses = filters.map((filter) => this.best(filter, indexes, undefined));
      if (!accesses.every((access) => access !== undefined)) continue;
      if (accesses.reduce((sum, access) => sum + rangesOf(access), 0) <= RANGES_MAX.all)
        return { accesses, alternatives };
    }
    return undefined;
  }

  constraintsOf(filter: Filter): Map<string, Constraint> {
    return constraintsOf(filter, this.selection.model, this.text);
  }

  best<Index extends PlannedIndex>(
    filter: Filter,
    indexes: readonly Index[],
    order: Order | undefined,
  ): Access<Index> | undefined {
    const constraints = this.constraintsOf(filter);
    return indexes.flatMap((index) => accessesOf(index, constraints, order)).sort(compareAccesses)[0];
  }
}

function alternativesOf(filter: Filter): readonly Filter[] {
  return filter.op === "or" ? filter.of.flatMap(alternativesOf) : [filter];
}

/** The JSON Pointers of an index's parts, and `WORDS` for its last one if it has words. */
export function columnsOf({ paths, words }: IndexShape): string[] {
  return [...paths.map(pointerOf), ...(words === undefined ? [] : [WORDS])];
}

/** All ways in which the index narrows the search, or gives its order. */
function accessesOf<Index extends PlannedIndex>(
  index: Index,
  constraints: ReadonlyMap<string, Constraint>,
  order: Order | undefined,
): Access<Index>[] {
  const { listed } = index.shape;
  const columns = columnsOf(index.shape);
  const spans = columns.map((column) => constraints.get(column));
  const accesses: Access<Index>[] = [];
  for (let count = 0; count <= columns.length; count++) {
    const equal = spans.slice(0, count);
    if (!equal.every(arePoints)) break;
    const next = spans[count];
    // A document without elements or words has no entry, so the index serves only a query that asks for some.
    if (listed > count || (listed === count && next === undefined)) continue;
    const mayOrder = order !== undefined && listed < count && combinationsOf(equal) <= RANGES_MAX.merged;
    const direction = mayOrder ? directionOf(columns.slice(count), order, constraints) : undefined;
    const access = { index, equal, next, direction };
    if ((narrownessOf(access) > 0 || direction !== undefined) && rangesOf(access) <= RANGES_MAX.all)
      accesses.push(access);
  }
  return accesses;
}

/**
 * The direction in which entries that are sorted by `columns` are in the query's order, if there is one. A further
 * column would break ties before the key does, and the order would then depend on the index.
 */
function directionOf(
  columns: readonly string[],
  order: Order,
  constraints: ReadonlyMap<string, Constraint>,
): Access["direction"] {
  const varies = (pointer: string): boolean => !isFixed(constraints.get(pointer));
  const wanted = order.fields.filter(({ names }) => varies(pointerOf(names)));
  const given = columns.filter(varies);
  const fits = wanted.every(
    ({ names, isDescending }, at) => pointerOf(names) === given[at] && isDescending === order.isDescending,
  );
  if (!fits || wanted.length !== given.length) return undefined;
  return order.isDescending ? "backward" : "forward";
}

export function isFixed(constraint: Constraint | undefined): boolean {
  return arePoints(constraint) && constraint.length <= 1;
}

function combinationsOf(equal: readonly Constraint[]): number {
  return equal.reduce((product, { length }) => product * length, 1);
}

function rangesOf({ equal, next }: Access): number {
  return combinationsOf(equal) * (next?.length ?? 1);
}

/** A word counts as an equality, because few documents have it. */
function equalitiesOf({ index, equal, next }: Access): number {
  const isOfWords = index.shape.words !== undefined && equal.length === index.shape.paths.length;
  return equal.length + (isOfWords ? 2 : arePoints(next) ? 1 : 0);
}

function narrownessOf(access: Access): number {
  return 2 * equalitiesOf(access) + (access.next === undefined || arePoints(access.next) ? 0 : 1);
}

/** Negative if `a` is the better one. Ties are broken by name, so that all nodes choose alike. */
export function compareAccesses(a: Access, b: Access): number {
  return (
    compareMerits(a, b) ||
    rangesOf(a) - rangesOf(b) ||
    a.index.shape.paths.length - b.index.shape.paths.length ||
    Number(a.index.name > b.index.name) - Number(a.index.name < b.index.name) ||
    b.equal.length - a.equal.length
  );
}

export function compareMerits(a: Access, b: Access): number {
  return (
    equalitiesOf(b) - equalitiesOf(a) ||
    Number(b.direction !== undefined) - Number(a.direction !== undefined) ||
    narrownessOf(b) - narrownessOf(a)
  );
}
