/** One link can't take the memory of the others (I665). */
import { expect, test } from "vitest";
import { Room } from "../../src/links/room.js";

test("a link that stalls leaves room for others, and a batch that is given up never runs", () => {
  const [room, ran, frees] = [new Room(100), [] as string[], new Map<string, () => void>()];
  const claims = { a1: 500, a2: 1, b1: 70, b2: 20, c1: 500, d1: 500, e1: 500, f1: 30 };
  for (const [name, bytes] of Object.entries(claims))
    room.take(
      name[0],
      bytes,
      (free) => frees.set(name, free),
      () => ran.push(name),
    );
  expect(ran.splice(0)).toEqual(["a1", "b1", "c1", "f1"]);
  for (const name of ["d1", "c1", "b1"]) frees.get(name)!();
  expect(ran).toEqual(["e1", "b2"]);
  for (const free of frees.values()) free();
  expect(room.bytes).toBe(0);
});
