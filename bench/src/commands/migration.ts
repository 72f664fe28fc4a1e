/**
 * `npm run bench -- migration CHECKOUT [KEYS]`: how long the migration of a folder of format 2 takes, beside `kvorum import`
 * of the same keys. CHECKOUT is commit b8fd16d, installed and built: it writes the folder. Exits with 1 if a goal is missed.
 */
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { refuse, whole } from "../arguments.js";
import { Cluster, KVORUM, runNode } from "../cluster.js";
import { memoryOf } from "../cpu-time.js";
import { timed, writeLines } from "../measure.js";

const RATIO_MAX = 3;
const MEGABYTES_MAX = 500;

const checkout = process.argv[2] ?? refuse("usage: npm run bench -- migration CHECKOUT_OF_b8fd16d [KEYS]");
const count = whole("KEYS", process.argv[3] ?? "1000000");

/** Through `open()`, because that release imports with one HTTP request for each key. */
const fillOldFolder = `
  import { createReadStream } from "node:fs";
  import { createInterface } from "node:readline";
  const [entry, data, lines] = process.argv.slice(1);
  const { open, text } = await import(entry);
  const kv = await open({ data, timeout: 30_000 });
  const bucket = kv.bucket("b", { codec: text() });
  const puts = [];
  for await (const line of createInterface(createReadStream(lines))) {
    const { key, value } = JSON.parse(line);
    if (puts.push(bucket.put(key, value)) === 512) await Promise.all(puts.splice(0));
  }
  await Promise.all(puts);
  await kv.close();`;

const old = await Cluster.plan(1);
const lines = join(old.folder, "keys.jsonl");
await writeLines(lines, count, (at) => `{"key":"user${at}","value":"${String(at).padEnd(100, "v")}"}`);
const entry = pathToFileURL(resolve(checkout, "packages/server/dist/index.js")).href;
await runNode("--input-type=module", "--eval", fillOldFolder, entry, old.dataOf("n1"), lines);

const fresh = await Cluster.start(1);
const [importing] = await timed(() => runNode(KVORUM, "import", "b", lines, "--url", fresh.url()));
await fresh.stop();

const [migrating, child] = await timed(() => old.startNode("n1"));
if (!child.lastWords.includes(`is migrated {"records":${count},`)) throw new Error(child.lastWords);
const megabytes = memoryOf(child.pid, "VmHWM") / 1e6;
const ratio = migrating / importing;
console.log(`import of ${count} keys: ${importing.toFixed(1)} s`);
console.log(`start with migration: ${migrating.toFixed(1)} s, ${ratio.toFixed(2)} of the import (goal: ${RATIO_MAX})`);
console.log(`its peak of memory: ${megabytes.toFixed(0)} MB (goal: under ${MEGABYTES_MAX})`);
if (!(ratio <= RATIO_MAX && megabytes < MEGABYTES_MAX)) process.exitCode = 1;
