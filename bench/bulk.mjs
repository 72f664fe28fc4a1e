#!/usr/bin/env node
/**
 * Loading and exporting a bucket of small values: as `kvorum import` and `export` do it, and over HTTP with one request for each key, side by side. Each way gets a
 * fresh node. Prints keys a second, and the processor time for each key. Usage, after `npm run build`: node bench/bulk.mjs [KEYS [KEYS_OVER_HTTP]]
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { KvorumApi } from "../packages/server/dist/cli/api.js";
import { exportAll } from "../packages/server/dist/cli/bulk/exporter.js";
import { HttpStore } from "../packages/server/dist/cli/bulk/http-store.js";
import { importAll } from "../packages/server/dist/cli/bulk/importer.js";
import { readInput } from "../packages/server/dist/cli/bulk/input/read-input.js";
import { jsonEntry } from "../packages/server/dist/cli/bulk/json-lines.js";
import { MemberStore } from "../packages/server/dist/cli/bulk/member-store.js";
import { HttpClient } from "../packages/server/dist/cli/http-client.js";
import { Child } from "./dist/child.js";
import { cpuMicros } from "./dist/cpu-time.js";
import { freePorts } from "./dist/ports.js";

const LINES_AT_ONCE = 2_000;
const bin = fileURLToPath(new URL("../packages/server/bin/kvorum.js", import.meta.url));

/** JSON lines with values of 91 to 96 bytes, made while they are read. */
function* linesOf(count) {
  for (let from = 0; from < count; from += LINES_AT_ONCE) {
    const lines = Array.from({ length: Math.min(LINES_AT_ONCE, count - from) }, (_, i) => {
      return `{"key":"user${String(from + i).padStart(9, "0")}","value":"${"v".repeat(90)}${from + i}"}\n`;
    });
    yield Buffer.from(lines.join(""));
  }
}

async function measure(name, count, open) {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-bulk-"));
  const port = await freePorts();
  const doors = ["--http", `127.0.0.1:${port}`, "--listen", `127.0.0.1:${port + 1}`];
  const node = await Child.start("n1", bin, ["start", "--name", "n1", "--data", join(folder, "n1"), ...doors]);
  const http = new HttpClient(`http://127.0.0.1:${port}`);
  const store = await open(new KvorumApi(http));
  const timed = async (what, work) => {
    const [startedMs, client, server] = [performance.now(), process.cpuUsage(), cpuMicros([node.pid])];
    const done = await work();
    if (done !== count) throw new Error(`${name}, ${what}: ${done} of ${count} keys`);
    const used = process.cpuUsage(client);
    const rate = Math.round(count / ((performance.now() - startedMs) / 1_000)).toLocaleString("en-US");
    const micros = [(cpuMicros([node.pid]) - server) / count, (used.user + used.system) / count];
    console.log([name, what, rate, ...micros.map((each) => each.toFixed(0))].join(" | "));
  };
  await timed("import", async () => {
    const lines = readInput(Readable.from(linesOf(count)));
    return (await importAll(store, lines, { blind: false })).stored;
  });
  await timed("export", async () => {
    let bytes = 0;
    const onEntry = (key, versions) => void (bytes += JSON.stringify(jsonEntry(key, versions)).length);
    return (await exportAll(store, { prefix: undefined, siblings: "refuse", onEntry })).exported;
  });
  await store.close();
  http.close();
  await node.stop();
  rmSync(folder, { recursive: true });
}

const [count = 200_000, overHttp = 20_000] = process.argv.slice(2).map(Number);
console.log("way | what | keys a second | node, µs a key | client, µs a key");
await measure("one request a key, HTTP", overHttp, async (api) => new HttpStore(api, "b"));
await measure("kvorum import, export", count, async (api) => MemberStore.open(api, "b", await api.cluster()));
