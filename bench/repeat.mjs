/** A simple load: 64 callers go through the same keys again and again. */
const IN_FLIGHT = 64;
export const KEYS = 10_000;
export const value = Buffer.alloc(1_024, "v");

/** Calls `operation` with a key, `count` times in all. */
export async function repeat(count, operation) {
  let next = 0;
  const caller = async () => {
    while (next < count) await operation(`k${next++ % KEYS}`);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
}
