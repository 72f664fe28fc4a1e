/** The door draws table ids and pauses from the system's randomness. A run must be repeatable, so these get its seed. */
import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import { Rng } from "@kvorum/core";

export async function seeded<T>(seed: number, run: (seed: number) => Promise<T>): Promise<T> {
  const rng = new Rng(seed).fork("system");
  const { randomBytes, randomInt, randomUUID } = crypto;
  const { random } = Math;
  const bytes = (count: number): Buffer => Buffer.from(Array.from({ length: count }, () => rng.below(256)));
  Object.assign(crypto, {
    randomBytes: bytes,
    randomInt: (from: number, to?: number) => (to === undefined ? rng.below(from) : from + rng.below(to - from)),
    randomUUID: () => [4, 2, 2, 2, 6].map((count) => bytes(count).toString("hex")).join("-"),
  });
  Math.random = () => rng.float();
  syncBuiltinESMExports();
  try {
    return await run(seed);
  } finally {
    Object.assign(crypto, { randomBytes, randomInt, randomUUID });
    Math.random = random;
    syncBuiltinESMExports();
  }
}
