/**
 * `node test/upgrade/keep-data.mjs CHECKOUT NAME`: lets a release, installed and built in CHECKOUT, write data folders and
 * backups, and packs them into `stored/NAME.tar.br`. `contents.json` in that archive lists them, with what the release
 * itself answered for each key. stored-data.test.ts opens every archive.
 */
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { features } from "./keep-features.mjs";
import { models } from "./keep-models.mjs";
import { narrow } from "./keep-narrow.mjs";
import { sites } from "./keep-sites.mjs";
import { workers } from "./keep-workers.mjs";
import { runRelease, WRITTEN_AT } from "./run-release.mjs";

const [checkout, release] = process.argv.slice(2);
if (release === undefined) throw new Error("usage: node test/upgrade/keep-data.mjs CHECKOUT NAME");
const server = resolve(checkout, "packages/server");
const packageUrl = pathToFileURL(join(server, "dist/index.js")).href;
const tools = runRelease(() => join(server, "bin/kvorum.js"));
const { scratch, cwd, start, call, until, node, kvorum, httpOf, peerOf } = tools;
const CENTURY = 100 * 365 * 86_400;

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
  const keys = {};
  const buckets = {};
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
    const { open, text } = await import(${JSON.stringify(packageUrl)});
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
if (kvorum("start", "--help").includes("--dynamodb")) contents.features = await features({ ...tools, contextOf });
if (/^ +link /m.test(kvorum("--help"))) contents.sites = await sites(tools);
if (kvorum("token", "--help").includes("--grants")) contents.narrow = await narrow(tools, packageUrl);
if (existsSync(join(server, "dist/yjs.js"))) contents.models = models(tools, packageUrl);
if (/^ +subscriptions /m.test(kvorum("--help"))) contents.workers = workers(tools, packageUrl);
writeFileSync(join(cwd, "contents.json"), JSON.stringify({ ...contents, endedAt: tools.nowMs() }));
tools.pack(new URL(`stored/${release}.tar.br`, import.meta.url));
