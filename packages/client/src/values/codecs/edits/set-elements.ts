/**
 * Converts the elements of a patch's `add` and `remove` to their stored form. The nodes compare elements as they are
 * stored, so with a schema that lowercases tags, adding `"VIP"` must add `"vip"`, and removing it must remove that.
 */
import { assigned } from "./assigned.js";
import { another } from "./defaults.js";
import type { Part } from "./rebuild.js";
import type { Starts } from "./start.js";
import type { Steps } from "./steps.js";
import { isList, isPlain, printOf, same, valueAt, withValues, type Path } from "./trees.js";

type List = readonly unknown[];

export class SetElements {
  readonly #old: List;
  /** The stored elements that a read shows differently, such as those that a program without the schema has written. */
  readonly #untidy: List;

  /** `whole` is the patched value, `at` the path of the list in it, and `old` that list before the patch. */
  constructor(
    private readonly starts: Starts,
    private readonly whole: unknown,
    private readonly at: Path,
    { stored, shown }: Part,
  ) {
    this.#old = isList(stored) ? stored : [];
    const prints = new Set(isList(shown) ? shown.map(printOf) : []);
    this.#untidy = this.#old.filter((each) => !prints.has(printOf(each)));
  }

  /** An element that the list has already, in whatever form, is added in that form, so that it is not there twice. */
  *toAdd(given: List): Steps<List> {
    const tidy = yield* this.#tidied(given, !isPlain(given));
    const twins = new Map(yield* this.#twins(tidy, this.#untidy));
    return tidy.map((each) => twins.get(printOf(each)) ?? each);
  }

  *toRemove(given: List): Steps<List> {
    let tidy = yield* this.#tidied(given);
    if (!same(tidy, given)) {
      // A schema may replace every invalid element with a fallback, which the program has not meant to remove.
      const [fallback] = yield* this.#tidied([[another(given)]]);
      tidy = tidy.filter((each) => !same(each, fallback));
    }
    const twins = yield* this.#twins([...given, ...tidy], this.#untidy);
    const all = [...given, ...tidy, ...twins.map(([, stored]) => stored)];
    return [...new Map(all.map((each) => [printOf(each), each])).values()];
  }

  /** Finds the `stored` elements that are another form of a `wanted` one, each with the text of that one. */
  *#twins(wanted: List, stored: List): Steps<[print: string, stored: unknown][]> {
    if (stored.length === 0) return [];
    const prints = new Set(wanted.map(printOf));
    const print = (yield* this.#tidied(stored)).map(printOf).find((each) => prints.has(each));
    if (print === undefined) return [];
    if (stored.length === 1) return [[print, stored[0]]];
    const half = stored.length >> 1;
    return [
      ...(yield* this.#twins(wanted, stored.slice(0, half))),
      ...(yield* this.#twins(wanted, stored.slice(half))),
    ];
  }

  /**
   * Returns what would be stored for `elements`. They are tried as the whole list, or if the schema wants a longer one,
   * after its present elements. If it rejects both, they are returned as they are, unless `isStrict` is set.
   */
  *#tidied(elements: List, isStrict = false): Steps<List> {
    const { starts, whole, at } = this;
    for (const before of [[], this.#old]) {
      const input = withValues(whole, [[at, [...before, ...elements]]]);
      const paths = before.length === 0 ? [at] : elements.map((_, place) => [...at, before.length + place]);
      try {
        const { stored } = yield* assigned(starts, { input, paths });
        return (valueAt(stored, at) as List).slice(before.length);
      } catch (error) {
        if (isStrict && before === this.#old) throw error;
      }
    }
    return elements;
  }
}
