/**
 * `node test/upgrade/keep-data.mjs CHECKOUT NAME`: lets a release, installed and built in CHECKOUT, write data folders and
 * backups, and packs them into `stored/NAME.tar.gz`. `contents.json` in that archive lists them, with what the release
 * itself answered for each key. stored-data.test.ts opens every archive.
 */
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { features } from "./keep-features.mjs";

const [checkout, release] = process.argv.slice(2);
if (release === undefined) throw new Error("usage: node test/upgrade/keep-data.mjs CHECKOUT NAME");
const server = resolve(checkout, "packages/server");
const scratch = mkdtempSync(join(tmpdir(), "kvorum-keep-"));
const cwd = join(scratch, "stored");
mkdirSync(cwd);

// The release's clock is years behind, so that the test opens old data from its first day on.
const WRITTEN_AT = Date.UTC(2024, 0, 1);
const CENTURY = 100 * 365 * 86_400;
const offsetMs = WRITTEN_AT - Date.now();
writeFileSync(join(scratch, "clock"), String(offsetMs));
const preload = new URL("../support/moved-clock.mjs", import.meta.url).href;
const env = { PATH: process.env.PATH, NODE_OPTIONS: `--import=${preload}`, KVORUM_TEST_CLOCK: join(scratch, "clock") };
const bin = join(server, "bin/kvorum.js");
const node = (...args) => execFileSync(process.execPath, args, { cwd, env, encoding: "utf8" });
const kvorum = (...args) => node(bin, ...args);
const kvorumBeside = (...args) => promisify(execFile)(process.execPath, [bin, ...args], { cwd, env });

const running = new Set();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
  rmSync(scratch, { recursive: true, force: true });
});

// Folders remember these addresses, and no test listens on them.
const [httpOf, peerOf, dynamodbOf] = [9600, 9601, 9602].map((port) => (n) => `127.0.60.${n}:${port}`);

async function start(n, data, ...flags) {
  const args = ["start", "--name", `n${n}`, "--data", data, "--http", httpOf(n), "--listen", peerOf(n), ...flags];
  const child = spawn(process.execPath, [bin, ...args], { cwd, env, stdio: ["ignore", "pipe", "inherit"] });
  running.add(child);
  await once(child.stdout, "data");
  return async (signal = "SIGTERM") => {
    child.kill(signal);
    await once(child, "exit");
  };
}

async function call(method, path, { n = 1, body, headers } = {}) {
  const reply = await fetch(`http://${httpOf(n)}/v1/${path}`, {
    method,
    ...(body !== undefined && { body }),
    headers: { connection: "close", ...headers },
  });
  const text = await reply.text();
  if (reply.status >= 400 && reply.status !== 404) throw new Error(`${method} ${path}: ${text}`);
  return text === "" ? undefined : JSON.parse(text);
}

async function until(isTrue) {
  while (!(await isTrue())) await sleep(100);
}

const read = (path) => call("GET", `kv/${path}`, { headers: { accept: "application/vnd.kvorum+json" } });
const contextOf = async (path) => ({ "kvorum-context": (await read(path)).context });
const BUCKETS = { cache: { conflicts: "lww", ttl: CENTURY }, strict: { r: "all", w: 1 } };

/** Writes one key of each kind, and returns their paths. */
async function fill(prefix, w, through) {
  const paths = new Set();
  let count = 0;
  const write = async (method, name, body, headers) => {
    const path = name.replace("/", `/${prefix}`);
    paths.add(path);
    // Writes with an id leave past operations in the key's state.
    const id = { "idempotency-key": `${prefix}${count}`, "content-type": "text/plain" };
    const context = headers === "replacing" ? await contextOf(path) : headers;
    await call(method, `kv/${path}?w=${w}`, { n: 1 + (count++ % through), body, headers: { ...id, ...context } });
  };
  for (let i = 0; i < 24; i++) await write("PUT", `plain/${i}`, `value ${i}`);
  await write("PUT", `plain/${encodeURIComponent("grüße/世界")}`, '{"a":1}', { "content-type": "application/json" });
  await write("PUT", "plain/binary", Uint8Array.of(0, 255, 254, 1), { "content-type": "image/png" });
  await write("PUT", "plain/empty", "");
  await write("PUT", "plain/large", "0123456789".repeat(7_000));
  await write("PUT", "plain/replaced", "first");
  for (let i = 0; i < 5; i++) await write("PUT", "plain/replaced", `again ${i}`, "replacing");
  for (const value of ["tea", "milk", "eggs"]) await write("PUT", "carts/siblings", value);
  await write("PUT", "carts/mixed", "stays");
  await write("PUT", "carts/mixed", "expires", { "kvorum-ttl": String(CENTURY) });
  await write("PUT", "carts/raced", "first");
  const seen = await contextOf(`carts/${prefix}raced`);
  await write("PUT", "carts/raced", "raced a delete", seen);
  await write("DELETE", "carts/raced", undefined, seen);
  await write("PUT", "plain/deleted", "gone");
  await write("DELETE", "plain/deleted", undefined, "replacing");
  await write("PUT", "plain/expired", "gone", { "kvorum-ttl": "1" });
  for (const value of ["older", "newer"]) await write("PUT", "cache/newest", value);
  await sleep(1_100);
  return [...paths];
}

async function configure() {
  for (const [bucket, settings] of Object.entries(BUCKETS)) {
    await call("PUT", `buckets/${bucket}`, {
      body: JSON.stringify(settings),
      headers: { "content-type": "application/json" },
    });
  }
}

async function answers(paths) {
  const [keys, buckets] = [{}, {}];
  for (const path of paths) {
    const { siblings = [], context } = await read(path);
    keys[path] = { siblings, context };
  }
  for (const bucket of Object.keys(BUCKETS)) buckets[bucket] = await call("GET", `buckets/${bucket}`);
  return { keys, buckets };
}

async function single(engine) {
  const stop = await start(1, engine, "--engine", engine);
  await configure();
  // Enough bytes for a migration to take several batches.
  const large = Array.from({ length: 12 }, (_, i) => `large/${i}`);
  for (const path of large) await call("PUT", `kv/${path}`, { body: path.padEnd(200_000, ".") });
  const content = await answers([...large, ...(await fill("", "all", 1))]);
  await stop();
  return { folder: engine, engine, content };
}

async function embedded() {
  const program = `
    const { open, text } = await import(${JSON.stringify(pathToFileURL(join(server, "dist/index.js")).href)});
    const kv = await open({ data: "embedded" });
    for (const [bucket, settings] of Object.entries(${JSON.stringify(BUCKETS)})) await kv.configure(bucket, settings);
    const carts = kv.bucket("carts", { codec: text() });
    for (const key of ["one", "deleted"]) await carts.put(key, key);
    await carts.put("one", "replaced", { context: (await carts.get("one")).context });
    await carts.delete("deleted", { context: (await carts.get("deleted")).context });
    await Promise.all(["tea", "milk"].map((value) => carts.put("siblings", value)));
    await kv.bucket("cache", { codec: text() }).put("expiring", "in a century");
    await kv.close();`;
  node("--input-type=module", "--eval", program);
  // The answers come from a copy, so that only open() has written the folder.
  cpSync(join(cwd, "embedded"), join(scratch, "copy"), { recursive: true });
  const stop = await start(1, join(scratch, "copy"));
  const content = await answers(["carts/one", "carts/deleted", "carts/siblings", "cache/expiring"]);
  await stop();
  return { folder: "embedded", content };
}

/** Backs up the running cluster in each way that the release has. */
function backUp(members) {
  const hasPlaces = kvorum("backup", "--help").includes("--encrypt-to");
  const folders = members.map((n) => {
    const source =
      n === 1 ? ["--data", "cluster/n1"] : [...(hasPlaces ? ["--node"] : []), "--url", `http://${httpOf(n)}`];
    kvorum("backup", ...source, "--to", `backup-n${n}`);
    return `backup-n${n}`;
  });
  if (!hasPlaces) return { folders, places: [] };
  const url = ["--url", `http://${httpOf(1)}`];
  kvorum("backup", ...url, "--to", "place");
  kvorum("backup", ...url, "--to", "encrypted", "--encrypt-to", kvorum("backup-key", "backup.key").trim());
  return { folders, places: [{ place: "place" }, { place: "encrypted", key: "backup.key" }] };
}

/** Four members. The last one misses writes, for which the others keep hints, some as its fallbacks. */
async function cluster() {
  const members = [1, 2, 3, 4];
  const stops = [];
  for (const n of members) {
    const flags = n === 1 ? ["--partitions", "64"] : ["--seeds", peerOf(1)];
    stops.push(await start(n, `cluster/n${n}`, "--gossip-interval", "200ms", "--zone", `zone-${n}`, ...flags));
  }
  const everywhere = async (path, isTrue) => {
    for (const n of members) await until(async () => isTrue(await call("GET", path, { n })));
  };
  await everywhere(
    "cluster",
    (view) => view.settled && view.members.filter(({ status }) => status === "up").length === 4,
  );
  await configure();
  await everywhere("buckets/cache", ({ conflicts }) => conflicts === "lww");
  await everywhere("buckets/strict", ({ r }) => r === "all");
  const paths = await fill("", "all", 4);
  const backups = { content: await answers(paths), ...backUp(members) };
  await stops[3]();
  await until(async () => (await call("GET", "cluster")).members.some(({ status }) => status === "down"));
  const hinted = await fill("hinted-", "all", 3);
  const content = await answers([...paths, ...hinted]);
  const view = await call("GET", "cluster");
  // One of them leaves its lock and an open segment behind.
  await Promise.all([stops[0](), stops[1]("SIGKILL"), stops[2]()]);
  const folders = members.map((n) => `cluster/n${n}`);
  return { backups, cluster: { folders, id: view.cluster, members: view.members, hinted, content } };
}

const singles = [await single("log"), await single("lmdb")];
const contents = { writtenAt: WRITTEN_AT, singles, embedded: await embedded(), ...(await cluster()) };
if (kvorum("start", "--help").includes("--dynamodb"))
  contents.features = await features({ start, call, contextOf, until, httpOf, peerOf, dynamodbOf, kvorumBeside });
writeFileSync(join(cwd, "contents.json"), JSON.stringify({ ...contents, endedAt: Date.now() + offsetMs }));
const archive = fileURLToPath(new URL(`stored/${release}.tar.gz`, import.meta.url));
const plain = ["--owner=0", "--group=0", "--numeric-owner", "--sort=name", "--hard-dereference"];
execFileSync("tar", ["-czf", archive, ...plain, "-C", cwd, "."]);
