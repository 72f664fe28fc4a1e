/** The state of one check of one value against a JSON Schema: its budget of steps, and what it has already found out. */
import { canonicalJson, isJsonList, isJsonObject, type Decimal, type Json, type JsonObject } from "@kvorum/core/client";
import type { Spend } from "./automaton.js";
import type { Findings } from "./violations.js";

/**
 * Tests a value against a subschema, or against one of its keywords. Without `found`, it stops at the first violation.
 * With `found`, it adds all violations to that, and `path` is the value's JSON Pointer.
 */
export type Check<Value extends Json = Json> = (
  value: Value,
  run: Run,
  found: Findings | undefined,
  path: string,
) => boolean;

/** A RangeError, like that of a full stack, because both mean that a check is too costly. */
const EXHAUSTED = /* @__PURE__ */ new RangeError("a check has used up its steps");

/** V8 keeps an object with more members as a hash table, and must sort its names each time it lists them. */
const LARGE_OBJECT = 100;

export class Run {
  stepsLeft: number;
  #memories: Map<object, Map<Json, unknown>> | undefined;
  #names: Map<JsonObject, readonly string[]> | undefined;

  constructor(steps: number) {
    this.stepsLeft = steps;
  }

  readonly spend: Spend = (steps) => {
    if ((this.stepsLeft -= steps) < 0) throw EXHAUSTED;
  };

  /** Counts one operation on the digits of a number. Its time grows faster than their count. */
  spendOnDigits(number: Decimal): void {
    const length = typeof number === "number" ? 0 : number.text.length;
    this.spend(8 + (length / 4) * (1 + length / 2_048));
  }

  /** The results that `owner` has noted in this run, by value. Objects and arrays count by their identity. */
  memoryOf<Result>(owner: object): Map<Json, Result> {
    let memory = (this.#memories ??= new Map()).get(owner);
    if (memory === undefined) this.#memories.set(owner, (memory = new Map()));
    return memory as Map<Json, Result>;
  }

  namesOf(object: JsonObject): readonly string[] {
    const names = this.#names?.get(object) ?? Object.keys(object);
    if (names.length > LARGE_OBJECT) (this.#names ??= new Map()).set(object, names);
    this.spend(names.length * (names.length > LARGE_OBJECT ? 2 : 0.5));
    return names;
  }

  /** A text that is the same exactly for equal values, also in other runs. */
  spell(value: Json): string {
    const text = canonicalJson(value);
    this.spend(2 + text.length / 4);
    return text;
  }

  /**
   * A text that is the same exactly for equal values in this run. An object or array gets a short one, which stands for
   * it in the text of its parent. So comparing at every level of a tree does not multiply its size by its depth.
   */
  identify(value: Json): string {
    if (!isJsonList(value) && !isJsonObject(value)) return this.spell(value);
    const identities = this.memoryOf<string>(this);
    let identity = identities.get(value);
    if (identity !== undefined) return identity;
    const member = (name: string): string => `${this.spell(name)}:${this.identify(value[name as never] as Json)}`;
    const text = isJsonList(value)
      ? `[${value.map((element) => this.identify(element)).join()}`
      : `{${this.namesOf(value).toSorted().map(member).join()}`;
    this.spend(16);
    identity = identities.get(text) ?? `#${identities.size}`;
    identities.set(text, identity).set(value, identity);
    return identity;
  }
}
