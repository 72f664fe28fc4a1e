// tier: more
/** A node in which an assertion fails ends before it acknowledges anything, and says what to report (decision 35). */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import type { KvorumNode } from "./support/node.js";
import { bin } from "./support/program.js";

const preload = pathToFileURL(join(import.meta.dirname, "support", "break-invariant.mjs")).href;
const cluster = useCluster({ count: 1, program: bin });

it("ends the process before the write is answered; earlier writes are there after a restart", async () => {
  const [node] = cluster().nodes as [KvorumNode];
  const file = join(node.options.data, "..", "break");
  await node.stop();
  await node.start({ env: { NODE_OPTIONS: `--import=${preload}`, KVORUM_TEST_BREAK: file, KVORUM_TEST_MODULES: "1" } });
  expect((await node.http.put(kv("b", "before"), "kept")).status).toBe(204);

  await writeFile(file, "");
  const ended = node.ended();
  await expect(node.http.put(kv("b", "after"), "v")).rejects.toThrow();
  expect(await ended).toBe(1);
  const said = node.log.join("\n");
  expect(said).toContain('"a record lies in the file where the index says"');
  expect(said).toMatch(/report the bug with these lines:\n {2}kvorum \d/);
  expect(said).toContain("batch-writer");

  await node.start({ env: {} });
  expect((await node.http.get(kv("b", "before"))).body.toString()).toBe("kept");
  expect((await node.http.get(kv("b", "after"))).status).toBe(404);
});
