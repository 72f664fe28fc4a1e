/**
 * Matches each element of a list to the element of an earlier list that it was made from. A write needs this so that an
 * element which was moved or edited keeps its stored form, including the fields that a schema hides.
 */
import { hasFields, member, namesIn, printOf } from "./trees.js";

type List = readonly unknown[];
/**
 * For each element of a list, the index of the element of an earlier list that it was made from. It is undefined if no
 * match was found, as for a new element. A caller may also set -1, for an element that is known to have none.
 */
export type Places = (number | undefined)[];

const IDENTITIES = ["id", "_id", "uuid", "sku", "key"];
/**
 * When edited list elements are matched to earlier ones by equal fields, a field value is ignored if more than this
 * many earlier elements have it. Such a value says little about which element is which, and comparing all those
 * elements would take quadratic time.
 */
const SHARERS_MAX = 16;

export function identityOf(element: unknown): string | undefined {
  const name = IDENTITIES.find((each) => (member(element, each) ?? undefined) !== undefined);
  return name && name + printOf(member(element, name));
}

/**
 * For each element of a schema's `output`, finds its index in the `input`. A schema may sort and filter a list, so
 * elements are matched by the fields that it has not converted. An element without a match gets undefined. But if that
 * happens in two lists of equal length, all elements are matched by position instead.
 */
export function placesInInput(input: List, output: List): Places {
  type Column = (element: unknown) => unknown;
  const columns: Column[] = hasFields(output[0])
    ? namesIn(output[0])
        .slice(0, 64)
        .map((name) => (element) => member(element, name))
    : [(element) => element];
  const kept = columns.filter((column) => {
    const places = groups(input.keys(), (at) => [printOf(column(input[at]))]);
    return output.every((element) => places.get(printOf(column(element)))?.pop() !== undefined);
  });
  const keyOf = (element: unknown): string => printOf(kept.map((column) => column(element)));
  const free = groups([...input.keys()].reverse(), (at) => [keyOf(input[at])]);
  const places = output.map((element) => free.get(keyOf(element))?.pop());
  if (input.length === output.length) return places.includes(undefined) ? [...input.keys()] : places;
  return kept.length > 0 ? places : output.map(() => undefined);
}

/**
 * For each element of the edited list `news`, finds its index in the earlier list `olds`, so that an element which was
 * moved or edited keeps what belongs to it, such as stored fields that a schema hides. The result is `places`, with its
 * undefined entries filled in where a match is found. The caller may have set some entries already: to an index, or to
 * -1 for an element that is known not to come from `olds`.
 */
export function placesBeforeEdit(olds: List, news: List, places: Places): Places {
  if (!places.includes(undefined)) return places;
  const edit = new ListEdit(olds, news, places);
  const identities = new Set(olds.map(identityOf));
  if (identities.has(undefined) || identities.size < olds.length) edit.pairEqual(printOf);
  edit.pairEqual(identityOf);
  edit.pairSimilar(edit.freeOlds(), edit.freeNews(), 0.5);
  edit.pairInGaps();
  return places;
}

class ListEdit {
  readonly #taken: Set<number | undefined>;

  constructor(
    readonly olds: List,
    readonly news: List,
    readonly places: Places,
  ) {
    this.#taken = new Set(places);
  }

  freeOlds(): number[] {
    return [...this.olds.keys()].filter((old) => !this.#taken.has(old));
  }

  freeNews(): number[] {
    return [...this.news.keys()].filter((at) => this.places[at] === undefined);
  }

  pairEqual(keyOf: (element: unknown) => string | undefined): void {
    const { olds, news } = this;
    // If the list has kept its length, first match the elements that are still at the same index, so that equal
    // elements do not swap their matches.
    for (const at of olds.length === news.length ? this.freeNews() : []) {
      if (keyOf(olds[at]) === (keyOf(news[at]) ?? null)) this.#pair(at, at);
    }
    const free = groups(this.freeOlds().reverse(), (old) => [keyOf(olds[old]) ?? ""]);
    free.delete("");
    for (const at of this.freeNews()) this.#pair(free.get(keyOf(news[at]) ?? "")?.pop(), at);
  }

  /**
   * Matches old and new elements by their equal fields, the most similar pairs first. `olds` and `news` are indexes
   * into the list before and after an edit. In a pair, the new element must share at least the fraction `least` of the
   * old element's fields. The fields are weighted: a rare value counts more than a common one, and a string more than a
   * number or a boolean. A value that all of several `olds` have, or more than `SHARERS_MAX` of them, does not count as
   * shared. An old element with an ID is matched only to one with the same ID.
   */
  pairSimilar(olds: readonly number[], news: readonly number[], least: number): void {
    const traits = new Map(olds.map((old) => [old, traitsOf(this.olds[old])]));
    const sharers = groups(olds, (old) => traits.get(old)?.keys() ?? []);
    const totals = new Map<number, number>();
    for (const [old, own] of traits) {
      totals.set(
        old,
        [...own].reduce((sum, [trait, weight]) => sum + weight / (sharers.get(trait)?.length ?? 1), 0),
      );
    }
    const pairs = news.flatMap((at) => {
      const shares = new Map<number, number>();
      for (const [trait, weight] of traitsOf(this.news[at])) {
        const all = sharers.get(trait) ?? [];
        if (all.length > SHARERS_MAX || (all.length > 1 && all.length === olds.length)) continue;
        for (const old of all) shares.set(old, (shares.get(old) ?? 0) + weight / all.length / (totals.get(old) ?? 1));
      }
      return [...shares].map(([old, share]) => ({ old, at, share })).filter(({ share }) => share >= least);
    });
    pairs.sort((a, b) => b.share - a.share || Math.abs(a.old - a.at) - Math.abs(b.old - b.at));
    for (const { old, at } of pairs) this.#pair(old, at);
  }

  /**
   * Uses positions to match the elements of an edited list that have no old element yet. Each run of such elements is
   * compared with the run of unmatched old elements that follows the same neighbor. Similar elements in the two runs
   * are matched first. If equally many then remain in both, they are matched in order, as edits in place. An old
   * element with an ID is never matched to one without that ID.
   */
  pairInGaps(): void {
    const { places } = this;
    for (let at = 0; at < places.length; at++) {
      if (places[at] !== undefined) continue;
      const olds: number[] = [];
      const news: number[] = [];
      const first = places[at - 1] === -1 ? Infinity : (places[at - 1] ?? -1) + 1;
      for (let old = first; old < this.olds.length && !this.#taken.has(old); old++) olds.push(old);
      while (at < places.length && places[at] === undefined) news.push(at++);
      // `olds` and `news` are the unmatched elements after the same neighbor. If there are equally many, they were
      // probably edited in place, so let similarity override their positions only if two share at least a quarter of
      // the old element's fields. Fields are weighted for that: a string counts more than a number or a boolean.
      this.pairSimilar(olds, news, olds.length === news.length ? 0.25 : 0);
      const left = olds.filter((old) => !this.#taken.has(old));
      const open = news.filter((each) => places[each] === undefined);
      if (left.length === open.length) open.forEach((each, place) => this.#pair(left[place], each));
    }
  }

  #pair(old: number | undefined, at: number): void {
    if (old === undefined || this.#taken.has(old) || this.places[at] !== undefined) return;
    const identity = identityOf(this.olds[old]);
    if (identity !== undefined && identity !== identityOf(this.news[at])) return;
    this.#taken.add((this.places[at] = old));
  }
}

/**
 * Returns the fields of a list element, each as a text of its name and value, with a weight for how well such a value
 * identifies the element. They are used to find the most similar element in another version of the list.
 */
function traitsOf(element: unknown): Map<string, number> {
  const weightOf = (value: unknown): number =>
    typeof value === "number" ? 2 : typeof value === "boolean" || !value ? 0.5 : 8;
  const fields = hasFields(element) || Array.isArray(element) ? Object.entries(element) : [];
  return new Map(fields.map((field) => [printOf(field), weightOf(field[1])]));
}

function groups(places: Iterable<number>, keysOf: (place: number) => Iterable<string>): Map<string, number[]> {
  const all = new Map<string, number[]>();
  for (const place of places) {
    for (const key of keysOf(place)) if (all.get(key)?.push(place) === undefined) all.set(key, [place]);
  }
  return all;
}
