/**
 * `npm run bench -- ranges`: the time of a page of 100 items beside that of a single read, one request at a time, in
 * collections of several sizes. Then the members are restarted, for the first read of the largest.
 */
import { bytes, type Kvorum } from "@kvorum/client";
import { HttpClient } from "../../../packages/server/dist/rest-client/http-client.js";
import { subcommandFlags, whole, wholes } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { repeat, timed } from "../measure.js";
import { median } from "../median.js";
import { goalText, machine, markdown } from "../output.js";
import { ratioOf, ratioText, type Ratio } from "../ratio.js";

const USAGE = `usage: npm run bench -- ranges [--items 10000,1000000] [--reads 3000] [--value-size 100] [--consistent] [--check]
With --check, a missed goal gives exit code 1.`;
const BUCKET = "bench-ranges";
const PAGE = 100;
/** The reads go to this many pages, spread over the collection, so that their records are in memory. */
const WARM_PAGES = 100;
const TIMES_MAX = 5;

const flags = subcommandFlags(USAGE, { items: "10000,1000000", reads: "3000", "value-size": "100" }, [
  "consistent",
  "check",
]);
const sizes = wholes("--items", flags.items).map((size) => Math.max(PAGE, size));
const reads = whole("--reads", flags.reads);
const value = new Uint8Array(whole("--value-size", flags["value-size"]));

const cluster = await Cluster.start(3);
let client = await cluster.connect();
await client.configure(BUCKET, { ordered: true, ...(flags.consistent && { consistency: "consistent" }) });
const http = new HttpClient(cluster.url(), { connections: 1, silenceMs: 60_000 });
const lines = [];
const goals = [];
for (const size of sizes) {
  const items = collectionOf(client, size);
  const [seconds] = await timed(() => repeat(size, (at) => items.put(sortAt(at), value)));
  console.error(`${size} items written in ${seconds.toFixed(1)} s`);
  const ways = {
    client: await compare(
      size,
      (sort) => items.get(sort),
      (start) => pageOf(client, size, start),
    ),
    HTTP: await compare(
      size,
      (sort) => overHttp(`/v1/kv/${BUCKET}/${size}?sort=${sort}`),
      (start) => overHttp(`/v1/ranges/${BUCKET}/${size}?start=${start}&limit=${PAGE}`),
    ),
  };
  for (const [through, { singleMs, pageMs, times }] of Object.entries(ways)) {
    lines.push({
      items: size,
      through,
      "one `get`, µs": 1_000 * singleMs,
      [`a page of ${PAGE}, µs`]: 1_000 * pageMs,
      relative: ratioText(times),
    });
    const what = `a page of ${size} items through ${through}, in single reads`;
    goals.push({ what, wanted: TIMES_MAX, reached: times.mean, met: times.mean <= TIMES_MAX });
  }
}
http.close();
const kind = flags.consistent ? "consistent" : "available";
console.log(
  `Values of ${value.length} bytes, ${kind}, medians of ${reads} reads. ${machine.model}, ${machine.cpus} cores, Node ${machine.node}.\n`,
);
console.log(markdown(lines));
console.log(`\n${await afterStart(Math.max(...sizes))}`);
for (const goal of goals) console.error(goalText(goal));
if (flags.check && !goals.every(({ met }) => met)) process.exitCode = 1;

/** The two kinds of read take turns. A first, equal run warms up. */
async function compare(
  size: number,
  single: (sort: string) => Promise<unknown>,
  page: (start: string) => Promise<unknown>,
): Promise<{ singleMs: number; pageMs: number; times: Ratio }> {
  const singles: number[] = [];
  const pages: number[] = [];
  for (let at = 0; at < 2 * reads; at++) {
    const first = Math.floor(((at % WARM_PAGES) * (size - PAGE)) / WARM_PAGES);
    singles.push((await timed(() => single(sortAt(first))))[0]);
    pages.push((await timed(() => page(sortAt(first))))[0]);
  }
  return {
    singleMs: 1_000 * median(singles.slice(reads)),
    pageMs: 1_000 * median(pages.slice(reads)),
    times: ratioOf(pages.slice(reads), singles.slice(reads)),
  };
}

async function afterStart(size: number): Promise<string> {
  await client.close();
  await cluster.stop();
  await Promise.all(cluster.names.map((name) => cluster.startNode(name)));
  await cluster.settled();
  client = await cluster.connect();
  const [seconds] = await timed(() => pageOf(client, size, ""));
  return `After a start, the first page of ${size.toLocaleString("en")} items took ${(1_000 * seconds).toFixed(0)} ms.`;
}

async function pageOf(kvorum: Kvorum, size: number, start: string): Promise<void> {
  let count = 0;
  for await (const item of collectionOf(kvorum, size).range({ start, limit: PAGE }))
    count += item.value.length === value.length ? 1 : 0;
  if (count !== PAGE) throw new Error(`a page has ${count} items`);
}

async function overHttp(path: string): Promise<void> {
  const { status } = await http.send({ method: "GET", path });
  if (status !== 200) throw new Error(`${path} was answered with ${status}`);
}

interface Items {
  get(sort: string): Promise<unknown>;
  put(sort: string, value: Uint8Array): Promise<unknown>;
  range(options: { start: string; limit: number }): AsyncIterable<{ readonly value: Uint8Array }>;
}

function collectionOf(kvorum: Kvorum, size: number): Items {
  const options = { codec: bytes() };
  const bucket = flags.consistent
    ? kvorum.consistentBucket(BUCKET, { ...options, ordered: true })
    : kvorum.bucket(BUCKET, { ...options, resolve: () => value });
  return bucket.collection(String(size));
}

function sortAt(at: number): string {
  return String(at).padStart(20, "0");
}
