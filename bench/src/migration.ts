/**
 * `npm run bench:migration -- CHECKOUT [KEYS]`: how long the migration of a folder of format 2 takes, beside `kvorum import`
 * of the same keys. CHECKOUT is commit b8fd16d, installed and built: it writes the folder. Exits with 1 if a goal is missed.
 */
import { execFile } from "node:child_process";
import { createWriteStream, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { Child } from "./child.js";
import { freePorts } from "./ports.js";

const RATIO_MAX = 3;
const MEGABYTES_MAX = 500;
const READY_MS = 30 * 60_000;

const [checkout, keys = "1000000"] = process.argv.slice(2);
const count = Number(keys);
if (checkout === undefined || !Number.isInteger(count) || count < 1) {
  console.error("usage: npm run bench:migration -- CHECKOUT_OF_b8fd16d [KEYS]");
  process.exit(2);
}
const bin = fileURLToPath(new URL("../../packages/server/bin/kvorum.js", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "kvorum-migration-"));
const [lines, oldData] = [join(folder, "keys.jsonl"), join(folder, "old")];
const node = (...args: readonly string[]): Promise<{ stdout: string }> => promisify(execFile)(process.execPath, args);

function* linesOf(): Generator<string> {
  for (let i = 0; i < count; i++) yield `{"key":"user${i}","value":"${String(i).padEnd(100, "v")}"}\n`;
}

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

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1_000;
}

/** Starts today's node, and stops it after `use`. */
async function withNode<T>(
  data: string,
  use: (url: string, child: Child, startSeconds: number) => Promise<T>,
): Promise<T> {
  const port = await freePorts();
  const doors = ["--http", `127.0.0.1:${port}`, "--listen", `127.0.0.1:${port + 1}`];
  const beganMs = performance.now();
  const child = await Child.start("n1", bin, ["start", "--name", "n1", "--data", data, ...doors], READY_MS);
  try {
    return await use(`http://127.0.0.1:${port}`, child, (performance.now() - beganMs) / 1_000);
  } finally {
    await child.stop();
  }
}

try {
  await pipeline(linesOf(), createWriteStream(lines));
  const entry = pathToFileURL(resolve(checkout, "packages/server/dist/index.js")).href;
  await node("--input-type=module", "--eval", fillOldFolder, entry, oldData, lines);
  const importing = await withNode(join(folder, "new"), (url) =>
    seconds(() => node(bin, "import", "b", lines, "--url", url)),
  );
  const { migrating, megabytes } = await withNode(oldData, (_, child, startSeconds) => {
    if (!child.lastWords.includes(`is migrated {"records":${count},`)) throw new Error(child.lastWords);
    const kibibytes = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))?.[1]);
    return Promise.resolve({ migrating: startSeconds, megabytes: (kibibytes * 1_024) / 1e6 });
  });
  const ratio = migrating / importing;
  console.log(`import of ${count} keys: ${importing.toFixed(1)} s`);
  console.log(
    `start with migration: ${migrating.toFixed(1)} s, ${ratio.toFixed(2)} of the import (goal: ${RATIO_MAX})`,
  );
  console.log(`its peak of memory: ${megabytes.toFixed(0)} MB (goal: under ${MEGABYTES_MAX})`);
  if (!(ratio <= RATIO_MAX && megabytes < MEGABYTES_MAX)) process.exitCode = 1;
} finally {
  rmSync(folder, { recursive: true, force: true });
}
