/** The API draws table ids and pauses from the system's randomness. A run must be repeatable, so these get its seed. */
import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import zlib from "node:zlib";
import { Rng } from "@kvorum/core";

export async function seeded<T>(seed: number, run: () => Promise<T>): Promise<T> {
  const rng = new Rng(seed).fork("system");
  const { randomBytes, randomInt, randomUUID } = crypto;
  const random = Reflect.get(Math, "random");
  const { deflateRawSync } = zlib;
  const bytes = (count: number): Buffer => Buffer.from(Array.from({ length: count }, () => rng.below(256)));
  Object.assign(crypto, {
    randomBytes: bytes,
    randomInt: (from: number, to?: number) => (to === undefined ? rng.below(from) : from + rng.below(to - from)),
    randomUUID: () => [4, 2, 2, 2, 6].map((count) => bytes(count).toString("hex")).join("-"),
  });
  Object.assign(Math, { random: () => rng.float() });
  // Tables' definitions are compressed, and zlib's search for matches differs between machines.
  Object.assign(zlib, { deflateRawSync: (data: string) => deflateRawSync(data, { level: 0 }) });
  syncBuiltinESMExports();
  try {
    return await run();
  } finally {
    Object.assign(crypto, { randomBytes, randomInt, randomUUID });
    Object.assign(Math, { random });
    Object.assign(zlib, { deflateRawSync });
    syncBuiltinESMExports();
  }
}
