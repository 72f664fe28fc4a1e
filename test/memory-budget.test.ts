// tier: more
/** A node with the smallest `--memory` takes the largest requests (I582), and tells where its memory goes (I583). */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { open } from "kvorum";
import { expect, it, onTestFinished } from "vitest";
import { freePort } from "./support/node.js";
import { kvorum } from "./support/program.js";

const MIB = 1024 * 1024;

it("a node with 64 MiB takes more data than that, in the largest batches, and reports its memory", async () => {
  const data = await mkdtemp(join(tmpdir(), "kvorum-memory-"));
  const http = `127.0.0.1:${await freePort()}`;
  const node = await open({ data, http, memory: "64mb" });
  onTestFinished(() => node.close().then(() => rm(data, { recursive: true })));
  const send = (method: string, path: string, body: object, type = "application/json") =>
    fetch(`http://${http}${path}?timeout=60000`, {
      method,
      body: JSON.stringify(body),
      headers: { "Content-Type": type },
    });

  for (let round = 0; round < 5; round++) {
    const keys = Array.from({ length: 100 }, (_, i) => ({ bucket: "b", key: `${round}-${i}` }));
    for (const each of [{ op: "put", value: "x".repeat(160_000) }, { op: "get" }]) {
      const answer = await send("POST", "/v1/batch", { operations: keys.map((key) => ({ ...key, ...each })) });
      expect(answer.status).toBe(200);
      expect((await answer.json()).results.filter(({ status }) => status >= 300)).toEqual([]);
    }
  }
  const patched = await send("PATCH", "/v1/kv/b/large", { a: "x".repeat(1e6) }, "application/merge-patch+json");
  expect((await patched.json()).a).toHaveLength(1e6);

  const status = async (...flags: string[]) =>
    String((await kvorum(["status", "--url", `http://${http}`, ...flags])).stdout);
  const { memory, store } = JSON.parse(await status("--json"));
  const { records, workers } = memory.shares;
  expect(store.diskBytes).toBeGreaterThan(64 * MIB);
  expect(records.usedBytes).toBeGreaterThan(records.limitBytes / 3);
  expect(records.usedBytes).toBeLessThanOrEqual(records.limitBytes);
  expect(Math.min(workers.usedBytes, memory.keyIndexBytes, memory.residentBytes)).toBeGreaterThan(0);
  expect(await status()).toMatch(/^budget .* 64\.0 MiB .*--memory/m);
  const metrics = await (await fetch(`http://${http}/metrics`)).text();
  expect(metrics).toContain(`kvorum_memory_budget_bytes ${64 * MIB}\n`);
  expect(metrics).toContain(`kvorum_memory_limit_bytes{share="records"} ${records.limitBytes}\n`);
}, 180_000);
