/** The unique indexes of one bucket, and the values that an item has in them (decision 128). */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { hashedName } from "../../base/hashed-name.js";
import { namesOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import type { UniqueValue } from "../../consensus/permit.js";
import type { UniqueRule } from "../../consensus/tickets.js";
import type { Value } from "../../consensus/register.js";
import { contentOf } from "../../merging/record/contents.js";
import { isJsonList, isJsonObject, type Json } from "../../merging/values/json.js";
import type { IndexSetting, IndexShape } from "../../queries/index-keys.js";
import { valueAtNames, valuesAt, type Names } from "../../queries/paths.js";
import { identityOf, partOf } from "../../queries/values.js";

export type Typed = Pick<Value, "bytes" | "contentType">;

interface UniqueIndex extends IndexSetting {
  readonly name: string;
  readonly shape: IndexShape;
}

/** An item's values at the paths of one index. */
export interface Tuple {
  readonly index: UniqueIndex;
  readonly values: readonly Json[];
}

export class UniqueIndexes {
  /** As in {@link UniqueRule}. It is never 0. */
  readonly guard: number;

  constructor(
    private readonly primitives: Primitives,
    private readonly indexes: readonly UniqueIndex[],
  ) {
    const terms = indexes.map(({ paths, local = false }) => JSON.stringify([paths, local])).sort();
    this.guard = Number.parseInt(hashedName(primitives, terms.join()).slice(0, 8), 16) || 1;
  }

  /** The item's values, each under a text that is the same for values that must not repeat. */
  tuplesOf(id: Uint8Array, value: Typed | undefined): Map<string, Tuple> {
    const tuples = new Map<string, Tuple>();
    const content = value && contentOf({ value: value.bytes, contentType: value.contentType }, this.primitives.text);
    if (content?.kind !== "json") return tuples;
    const { bucket, key } = namesOf(this.primitives, id);
    for (const index of this.indexes) {
      const { paths, listed } = index.shape;
      const scope = JSON.stringify([bucket, index.paths, index.local === true ? key : null]);
      const fixed = paths.map((names) => valueAtNames(content.value, names));
      const rows =
        listed < 0 ? [fixed] : valuesAt(content.value, paths[listed] as Names).map((each) => fixed.with(listed, each));
      for (const values of rows)
        if (values.every((each) => each !== undefined && each !== null))
          tuples.set(scope + values.map(identityOf).join(), { index, values: values as Json[] });
    }
    return tuples;
  }

  /** The `name` of each {@link UniqueValue} of the item. */
  namesOf(id: Uint8Array, value: Typed | undefined): string[] {
    return [...this.tuplesOf(id, value).keys()].map((text) => hashedName(this.primitives, text));
  }

  ruleFor(id: Uint8Array): UniqueRule {
    return {
      guard: this.guard,
      changesOf: (before, after) => this.#changes(id, this.tuplesOf(id, before), this.tuplesOf(id, after)),
    };
  }

  #changes(id: Uint8Array, before: Map<string, Tuple>, after: Map<string, Tuple>): Outcome<UniqueValue[]> {
    const { uniqueValuesMax } = limits;
    const added = [...after].filter(([text]) => !before.has(text));
    if (added.length > 0 && after.size > uniqueValuesMax)
      return fail(
        "too-large",
        `the item has ${after.size} values in unique indexes, and the limit is ${uniqueValuesMax}`,
      );
    const nested = added.find(([, { values }]) => values.some((each) => isJsonList(each) || isJsonObject(each)));
    if (nested !== undefined)
      return fail(
        "bad-value",
        `the unique index ${nested[1].index.name} takes strings, numbers and booleans, not lists or objects; a path such as "/emails/*" makes each element unique`,
      );
    // An item from before the index may have more values than the limit, and must still be deletable.
    const dropped = [...before].filter(([text]) => !after.has(text)).slice(0, uniqueValuesMax);
    const { key } = namesOf(this.primitives, id);
    const changes = [...added, ...dropped].map(([text, { index, values }], at) => ({
      index: index.name,
      name: hashedName(this.primitives, text),
      parts: [...(index.local === true ? [key] : []), ...values.map(partOf)],
      isAdded: at < added.length,
    }));
    return ok(changes.sort((a, b) => (a.name < b.name ? -1 : 1)));
  }
}
