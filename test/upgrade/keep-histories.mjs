/**
 * `node test/upgrade/keep-histories.mjs NAME`: lets the build in `releases/` write some hundreds of seeded histories on two
 * members, and read them. `histories/NAME.tar.br` gets the folders and those readings, for stored-histories.test.ts.
 */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { brotliDecompressSync } from "node:zlib";
import { ask } from "./features.mjs";
import { buckets, TABLE } from "./histories/buckets.mjs";
import { inBatches, MOMENTS, readingOf } from "./histories/reads.mjs";
import { ItemHistory, KeyHistory, phases } from "./histories/writes.mjs";
import { runRelease } from "./run-release.mjs";

const SEEDS_EACH = 20;
const ITEMS = 60;
const membersOf = { before: [1, 2], left: [1], right: [2], after: [1, 2] };

const [name] = process.argv.slice(2);
if (name === undefined) throw new Error("usage: node test/upgrade/keep-histories.mjs NAME");
const release = runRelease((scratch) => {
  const packed = readFileSync(new URL(`releases/${name}.json.br`, import.meta.url));
  const files = JSON.parse(brotliDecompressSync(packed).toString());
  mkdirSync(join(scratch, "release"));
  for (const file of ["kvorum.mjs", "client.mjs"]) writeFileSync(join(scratch, "release", file), files[file]);
  return join(scratch, "release/kvorum.mjs");
});
const { scratch, cwd, call, until, kvorum, httpOf, peerOf, dynamodbOf } = release;
const client = await import(pathToFileURL(join(scratch, "release/client.mjs")).href);
const [version] = /\d+\.\d+\.\d+/.exec(kvorum("--version"));
const hasDocuments = version !== "0.2.0";

/** Runs `work` while exactly these members are up. Each time has a new client, which knows nothing of earlier writes. */
async function withMembers(members, work, folder = "") {
  const stops = [];
  for (const n of members) {
    const flags = n === 1 ? ["--partitions", "64", "--replicas", "2"] : ["--seeds", peerOf(1)];
    const apis = ["--gossip-interval", "200ms", "--dynamodb", dynamodbOf(n), "--log-level", "error"];
    stops.push(await release.start(n, join(folder, `n${n}`), ...apis, ...flags));
  }
  const [n] = members;
  await until(async () => {
    const view = await call("GET", "cluster", { n });
    const [up, down] = ["up", "down"].map((wanted) => view.members.filter(({ status }) => status === wanted).length);
    return up === members.length && up + down === 2 && (down > 0 || view.settled);
  });
  const kv = await client.connect([peerOf(n)], { timeout: 60_000 });
  const result = await work({ client, kv, http: `http://${httpOf(n)}`, dynamodb: `http://${dynamodbOf(n)}` });
  await kv.close();
  await Promise.all(stops.map((stop) => stop()));
  return result;
}

const names = Object.keys(buckets).filter((bucket) => (buckets[bucket].since ?? "") <= version);
const keysOf = (count) => Array.from({ length: count }, (_, at) => `k${at}`);
const histories = [
  ...names.flatMap((bucket, place) =>
    keysOf(SEEDS_EACH).map((key, at) => new KeyHistory(bucket, key, 1_000 * place + at)),
  ),
  ...keysOf(ITEMS).map((key, at) => new ItemHistory(key, at)),
];
/** Keys that the release has exported with their siblings, and imported into another bucket. */
const copies = [];

async function configure(site) {
  for (const bucket of names) {
    for (const each of [bucket, `${bucket}-copy`])
      await site.kv.configure(each, { ...buckets[bucket].settings, r: 1, w: 1 });
  }
  await ask(site, "CreateTable", {
    TableName: TABLE,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    Tags: [{ Key: "kvorum:writes", Value: "available" }],
  });
}

function importInto({ http }, bucket, lines, ...flags) {
  writeFileSync(join(scratch, "lines.jsonl"), lines);
  kvorum("import", bucket, join(scratch, "lines.jsonl"), "--url", http, ...flags);
}

async function play(phase, site) {
  // A member that is alone cannot read a quorum first, so there the imported values become siblings.
  const flags = membersOf[phase].length > 1 ? [] : ["--blind"];
  await inBatches(histories, (history) => history.play(phase, site));
  for (const bucket of names) {
    const lines = histories.flatMap((each) => (each.bucket === bucket ? each.imports.splice(0) : []));
    if (lines.length > 0) importInto(site, bucket, lines.map((line) => `${JSON.stringify(line)}\n`).join(""), ...flags);
  }
}

function copy(site) {
  for (const bucket of names) {
    const lines = kvorum("export", bucket, "--siblings", "all", "--url", site.http).trimEnd().split("\n");
    const disputed = lines.filter((line) => JSON.parse(line).siblings !== undefined).slice(0, SEEDS_EACH / 4);
    if (disputed.length > 0) importInto(site, `${bucket}-copy`, disputed.join("\n"));
    for (const { key } of disputed.map((line) => JSON.parse(line)))
      copies.push({
        bucket: `${bucket}-copy`,
        key,
        story: [`exported from ${bucket} with its siblings, and imported`],
      });
  }
}

const repair = ({ http }) => kvorum("repair", "--wait", "--url", http);
const readAll = (site) => inBatches([...histories, ...copies], (history) => readingOf(site, history, hasDocuments));
for (const phase of phases) {
  await withMembers(membersOf[phase], async (site) => {
    if (phase === "before") await configure(site);
    if (phase === "after") repair(site);
    await play(phase, site);
    if (phase === "after") copy(site);
    if (membersOf[phase].length > 1) repair(site);
  });
}

const endedAt = release.nowMs();
const readings = {};
for (const [moment, laterMs] of Object.entries(MOMENTS)) {
  // On copies, so that the stored folders hold only what the histories wrote.
  const folder = join(scratch, moment);
  cpSync(cwd, folder, { recursive: true });
  release.setClock(endedAt + laterMs);
  readings[moment] = await withMembers([1, 2], readAll, folder);
  rmSync(folder, { recursive: true });
}

const told = [...histories, ...copies].map(({ bucket, key, story }, at) => ({
  bucket,
  key,
  story,
  ...Object.fromEntries(Object.keys(MOMENTS).map((moment) => [moment, readings[moment][at]])),
}));
writeFileSync(join(cwd, "contents.json"), JSON.stringify({ endedAt, hasDocuments, histories: told }));
release.pack(new URL(`histories/${name}.tar.br`, import.meta.url));
