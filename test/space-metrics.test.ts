// tier: more
/** The metrics say what takes up a node's space (I1169). */
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { until } from "./support/until.js";

const cluster = useCluster({ count: 1 });
const KEYS = 100;

it("shows records and history, and after a bucket's deletion the deduplication records that stay", async () => {
  const { http } = cluster().node(0);
  const read = async () => {
    const lines = (await http.get("/metrics")).body.toString().split("\n");
    const of = (name: string): number => Number(lines.find((line) => line.startsWith(`${name} `))?.split(" ")[1]);
    const kinds = ["records", "history", "journal", "metadata"].map((kind) =>
      of(`kvorum_store_live_bytes{kind="${kind}"}`),
    );
    const [records, history, journal, metadata] = kinds as [number, number, number, number];
    expect(records + history + journal + metadata).toBe(of('kvorum_store_bytes{state="live"}'));
    return { records, history, journal, metadata, receipts: of("kvorum_journal_bytes") };
  };
  const writeAll = (round: number): Promise<unknown> =>
    Promise.all(
      Array.from({ length: KEYS }, (_, at) =>
        http.put(kv("b", `k${at}`), String(round).repeat(1_000), { "Idempotency-Key": `${round}-${at}` }),
      ),
    );
  await http.put("/v1/buckets/b", '{"conflicts":"lww"}');
  // A key's state has the deduplication records of its last writes, and those go with the bucket.
  for (const round of [1, 2, 3, 4]) await writeAll(round);
  const written = await read();
  expect(Math.min(written.records, written.history)).toBeGreaterThan(KEYS * 1_000);

  await http.delete("/v1/buckets/b");
  await until("the bucket is swept", async () => (await read()).records === 0);
  const left = await read();
  expect(left.receipts).toBeGreaterThan(2 * KEYS * 30);
  expect(left.journal).toBeGreaterThan(left.receipts);
  expect(left.metadata).toBeLessThan(20_000);
});
