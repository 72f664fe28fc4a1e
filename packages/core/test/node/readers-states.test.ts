import { expect, it } from "vitest";
import { States } from "../../src/node/replica/states.js";
import { ReadersStates } from "../../src/node/requests/readers-states.js";
import { markAsSave } from "../../src/versions/operation.js";
import { VersionVector } from "../../src/versions/version-vector.js";
import { testPrimitives } from "../primitives.js";

const states = new States(testPrimitives, new Uint8Array(32));

it.each([
  ["the same value", [5, 5], [[5]]],
  ["values in the other order", [6, 5], [[5], [6]]],
])("a reader can decode versions with one dot that differ in a hidden field, and have %s", (_, values, shown) => {
  const dot = { actor: { instance: 1, boot: 1, birth: 1, chain: 0 }, n: 1 };
  const vector = VersionVector.of(dot);
  const siblings = values.map((value, at) => ({
    dot,
    clock: vector,
    stamp: 1,
    deleted: false,
    contentType: "",
    origin: { node: "n1", fallback: false, context: true },
    value: Uint8Array.of(value),
    operation: { id: markAsSave(new Uint8Array(16)), check: BigInt(at + 1) },
  }));
  const stored = states.encode({ siblings, vector }).slice();
  expect(states.decode(stored).siblings).toHaveLength(2);
  const given = states.decode(new ReadersStates(states).of(stored, undefined, false));
  expect(given.siblings.map(({ value }) => [...value])).toEqual(shown);
});
