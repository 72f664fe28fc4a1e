// tier: more
/** The number of bytes that a write puts on each disk does not depend on the number of earlier writes to the key. */
import { mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bytes, open, resolvers, type EmbeddedKvorum } from "kvorum";
import { expect, it, onTestFinished } from "vitest";
import { until } from "./support/until.js";

const EARLIER = 1_000;
const MEASURED = 100;
const VALUE_BYTES = 100;
/** The allowance for everything in a record but the value: headers, checksums, the key, versions, and the operation ids of this write and the replaced one. */
const RECORD_MAX = 300;
/** The receipt that the write pushes into the journal: its slot, and its share of a page. */
const RECEIPT_MAX = 200;
const BESIDE_MAX = RECORD_MAX + RECEIPT_MAX;
/** Ticks follow the time and not the writes: at most ten a second, each stored twice by its node and once by the two others. */
const TICK_BYTES_PER_MS = 3;

async function logBytes(folder: string): Promise<number> {
  const files = (await readdir(join(folder, "log"))).filter((name) => name.endsWith(".log"));
  const sizes = await Promise.all(files.map(async (name) => (await stat(join(folder, "log", name))).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}

it(`a put of ${VALUE_BYTES} bytes to a key written ${EARLIER} times writes at most ${BESIDE_MAX} bytes more to each disk`, async () => {
  const folders: string[] = [];
  const nodes: EmbeddedKvorum[] = [];
  for (const name of ["n1", "n2", "n3"]) {
    const data = await mkdtemp(join(tmpdir(), "kvorum-size-"));
    const seeds = nodes.map(({ address }) => address as string);
    const node = await open({ data, name, seeds, listen: "127.0.0.1:0", gossipInterval: "50ms", partitions: 64 });
    folders.push(data);
    nodes.push(node);
    onTestFinished(async () => {
      await node.close();
      await rm(data, { recursive: true, force: true });
    });
  }
  const buckets = nodes.map((node) => node.bucket("b", { codec: bytes(), resolve: resolvers.lww() }));
  await nodes[0]?.configure("b", { conflicts: "lww" });
  const value = new Uint8Array(VALUE_BYTES).fill(7);
  const write = async (times: number): Promise<void> => {
    for (let i = 0; i < times; i++) await buckets[i % buckets.length]?.put("k", value, { w: "all" });
  };
  await write(EARLIER);
  const before = await Promise.all(folders.map(logBytes));
  const sinceMs = performance.now();
  await write(MEASURED);
  for (const [place, folder] of folders.entries()) {
    const grown = await until(`the writes are in the log of n${place + 1}`, async () => {
      const growth = (await logBytes(folder)) - (before[place] as number);
      return growth >= MEASURED * VALUE_BYTES && growth;
    });
    const ofTicks = TICK_BYTES_PER_MS * (performance.now() - sinceMs);
    expect((grown - ofTicks) / MEASURED).toBeLessThanOrEqual(VALUE_BYTES + BESIDE_MAX);
  }
});
