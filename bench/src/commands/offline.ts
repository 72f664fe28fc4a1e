/** `npm run bench -- offline`: the time from `editAll` until a page in Chromium has its list from the local copy. The goal: 300 ms for 5,000 items. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type * as Client from "@kvorum/client";
import { build } from "esbuild";
import { chromium } from "playwright-core";
import { subcommandFlags, whole } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { median } from "../median.js";
import { machine, markdown } from "../output.js";

const USAGE = "usage: npm run bench -- offline [--items 5000] [--rounds 7] [--browser PATH] [--check]";
const GOAL_MS = 300;
const WRITERS = 32;

const defaults = { items: "5000", rounds: "7", browser: "/usr/bin/chromium-headless-shell" };
const flags = subcommandFlags(USAGE, defaults, ["check"]);
const items = whole("--items", flags.items);
const rounds = whole("--rounds", flags.rounds);

/** The global of the page's script. */
declare const kvorum: typeof Client;

const { outputFiles } = await build({
  stdin: {
    contents: 'export { connect } from "@kvorum/client"',
    resolveDir: fileURLToPath(new URL(".", import.meta.url)),
  },
  bundle: true,
  minify: true,
  write: false,
  globalName: "kvorum",
});
const server = createServer(({ url }, response) => {
  response.setHeader("content-type", url === "/" ? "text/html" : "text/javascript");
  response.end(url === "/" ? '<script src="/kvorum.js"></script>' : outputFiles[0]?.text);
});
await once(server.listen(0, "127.0.0.1"), "listening");
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

const cluster = await Cluster.start(3, { flags: ["--cors-origin", origin] });
const issues = (await cluster.connect()).documents("issues", { ordered: true, timeout: "30s" }).collection("all");
let written = 0;
const write = async (): Promise<void> => {
  for (let at = written++; at < items; at = written++)
    await issues.put(`issue-${at}`, { title: `Look into report ${at}`, owner: "Ada", done: false, votes: at % 7 });
};
await Promise.all(Array.from({ length: WRITERS }, write));

// With a profile, IndexedDB is on the disk. Without one, it would be in memory.
const profile = mkdtempSync(join(tmpdir(), "kvorum-bench-"));
process.once("exit", () => rmSync(profile, { recursive: true, force: true }));
const browser = await chromium.launchPersistentContext(profile, { executablePath: flags.browser });
const page = await browser.newPage();

/** Runs in the page. Closing the client waits until the local copy is written. */
async function listMs([url, count]: readonly [string, number]): Promise<number> {
  const kv = await kvorum.connect(url, { offline: "bench" });
  const collection = kv.documents("issues", { ordered: true }).collection("all");
  const startMs = performance.now();
  await new Promise<void>((resolve, reject) => {
    const list = collection.editAll({
      onChange: () => (list.items.length === count ? resolve() : list.error && reject(list.error)),
    });
  });
  const ms = performance.now() - startMs;
  await kv.close();
  return ms;
}

async function visit(): Promise<number> {
  await page.goto(origin);
  return page.evaluate(listMs, [url, items] as const);
}

const url = cluster.urls[0] as string;
const firstMs = await visit();
await cluster.stop();
const times: number[] = [];
while (times.length < rounds) times.push(await visit());
await browser.close();

console.log(`Chromium, a new page for each round. ${machine.model}, ${machine.cpus} cores.\n`);
const line = {
  items,
  "from the cluster, ms": firstMs,
  "from the local copy, median, ms": median(times),
  "fastest, ms": Math.min(...times),
};
console.log(markdown([line]));
if (flags.check && median(times) > GOAL_MS) {
  console.error(`The goal is ${GOAL_MS} ms.`);
  process.exitCode = 1;
}
