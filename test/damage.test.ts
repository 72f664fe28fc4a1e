// tier: more
/**
 * Flipped bits in a node's data files: the node never serves a wrong value, and heals every damaged record from the other owners, whether it is read
 * or not (known disaster 28).
 */
import { open, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { useCluster } from "./support/cluster.js";
import { kv, type Http } from "./support/http.js";
import { inTurns } from "./support/in-turns.js";
import { until } from "./support/until.js";
import { tagOf, valueOf } from "./support/values.js";

const KEYS = count(500, 10_000);
const BITS = count(400, 1_000);
const VALUE_BYTES = 1_024;
const EDGE_BYTES = 16 * 1_024;
const WIDTH = 16;
/** Without read repair and anti-entropy, only the repair of damaged records can heal them. */
const cluster = useCluster({ flags: ["--no-read-repair", "--no-anti-entropy"] });

const keys = Array.from({ length: KEYS }, (_, i) => `damage-${i}`);
const path = (key: string): string => kv("b", key);

test(`${BITS} flipped bits spread over a node's data are never served, and all are healed`, async () => {
  const n1 = cluster().node(0);
  const n2 = cluster().node(1);
  await inTurns(keys, WIDTH, async (key) => {
    const reply = await n1.http.put(`${path(key)}?w=all`, valueOf(key, VALUE_BYTES));
    expect(reply.status).toBe(204);
  });
  expect(await n2.stop()).toBe(0);
  const flipped = await flipBits(n2.options.data);
  expect(flipped).toBe(BITS);
  await n2.start();
  await cluster().settled();
  // During the repair a read of this node alone returns the right bytes or 503, never wrong bytes.
  let refused = 0;
  await inTurns(keys, WIDTH, async (key) => {
    const reply = await n2.http.get(`${path(key)}?local=true`);
    if (reply.status === 200) expect(tagOf(reply.body)).toBe(key);
    else refused++;
    if (reply.status !== 200) expect(reply.status).toBe(503);
    const quorum = await n2.http.get(path(key));
    expect([quorum.status, tagOf(quorum.body)]).toEqual([200, key]);
  });
  const damaged = await until("all damage is healed or reported", async () => {
    const seen = await numberOf(n2.http, "kvorum_damaged_records_total");
    const healed = await numberOf(n2.http, "kvorum_healed_records_total");
    const lost = await numberOf(n2.http, "kvorum_lost_records_total");
    // An assertion, so that a wait in vain names the numbers.
    expect(healed + lost, `${seen} damaged, ${healed} healed, ${lost} lost`).toBeGreaterThanOrEqual(Math.max(1, seen));
    return { seen, healed, lost };
  });
  console.log(
    `${BITS} bits: ${damaged.seen} damaged records, ${damaged.healed} healed, ${refused} reads refused meanwhile`,
  );
  expect(damaged.lost).toBe(0);
  // Several flipped bits may be in one record, and some in no record.
  expect(damaged.seen).toBeGreaterThan(BITS / 2);
  await inTurns(keys, WIDTH, async (key) => {
    const reply = await n2.http.get(`${path(key)}?local=true`);
    expect([reply.status, tagOf(reply.body)]).toEqual([200, key]);
  });
  const digests = await Promise.all(cluster().nodes.map((node) => node.http.json("/v1/digests")));
  expect(digests[1]).toEqual(digests[0]);
  expect(digests[1]).toEqual(digests[2]);
});

/**
 * Flips `BITS` bits, spread evenly over the segments (headers of records included), and returns the number of flips. Leaves out the first and last
 * bytes, where a node writes its identity when it is founded and when it stops: a node that can't read its identity does not start
 * (data-folder.test.ts).
 */
async function flipBits(folder: string): Promise<number> {
  const log = join(folder, "log");
  const segments = (await readdir(log)).filter((name) => name.endsWith(".log"));
  const sizes = await Promise.all(segments.map(async (name) => (await stat(join(log, name))).size));
  const total = sizes.reduce((sum, size) => sum + size, 0) - 2 * EDGE_BYTES;
  expect(total).toBeGreaterThan(KEYS * VALUE_BYTES);
  for (let i = 0; i < BITS; i++) {
    let at = EDGE_BYTES + Math.floor((i * total) / BITS);
    let segment = 0;
    while (at >= (sizes[segment] as number)) at -= sizes[segment++] as number;
    const handle = await open(join(log, segments[segment] as string), "r+");
    const byte = Buffer.alloc(1);
    await handle.read(byte, 0, 1, at);
    byte[0] = (byte[0] as number) ^ (1 << (i % 8));
    await handle.write(byte, 0, 1, at);
    await handle.close();
  }
  return BITS;
}

async function numberOf(http: Http, metric: string): Promise<number> {
  const text = (await http.get("/metrics")).body.toString();
  return Number(new RegExp(`^${metric} (\\d+)$`, "m").exec(text)?.[1]);
}
