/** The steps of a write share the states that they decode. */
import { expect, test } from "vitest";
import { stampAt } from "../../../src/base/hlc.js";
import { States } from "../../../src/node/replica/states.js";
import { EMPTY_CONTEXT } from "../../../src/versions/context.js";
import { EMPTY_STATE } from "../../../src/versions/key-state.js";
import { write } from "../../../src/versions/write.js";
import { testPrimitives } from "../../primitives.js";

const states = new States(testPrimitives, new Uint8Array(32));

function bodyOf(birth: number, bytes = 8, expiresAtMs?: number) {
  const { state } = write(EMPTY_STATE, {
    mode: "siblings",
    instance: 7,
    lifetime: undefined,
    fresh: { boot: 1, birth },
    context: EMPTY_CONTEXT,
    stamp: stampAt(1),
    deleted: false,
    contentType: "",
    value: new Uint8Array(bytes).fill(birth),
    expiresAtMs,
    origin: { node: "n1", fallback: false, context: false },
  });
  return states.encode(state);
}

test("the last two bodies are decoded once, and each gives its own state", () => {
  const bodies = [bodyOf(1), bodyOf(2), bodyOf(3)];
  const [first, second, third] = bodies.map((body) => states.decode(body));
  expect(states.decode(bodies[1])).toBe(second);
  expect(states.decode(bodies[2])).toBe(third);
  expect(states.decode(bodies[0])).not.toBe(first);
  expect(bodies.map((body) => states.decode(body).siblings[0].value[0])).toEqual([1, 2, 3]);
});

test("a copy of a body gets values in its own memory, and a large state is not kept", () => {
  const body = bodyOf(1);
  const copy = body.slice();
  states.decode(body);
  expect(states.decode(copy).siblings[0].value.buffer).toBe(copy.buffer);
  const large = bodyOf(1, 100_000);
  expect(states.decode(large)).not.toBe(states.decode(large));
});

test("the vector is read alone, also behind a header with expiries", () => {
  for (const body of [bodyOf(1), bodyOf(2 ** 40, 8, 5_000)])
    expect(states.vectorOf(body)).toEqual(states.decode(body).vector);
});
