/** `npm run bench -- watch`: how long a change takes from the start of its write to each of many watchers, who are spread over three members. */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { parseArgs } from "node:util";
import { text } from "@kvorum/client";
import { whole } from "../arguments.js";
import { Cluster, until } from "../cluster.js";
import { median } from "../median.js";
import { goalText, machine, markdown } from "../output.js";

const MEDIAN_MAX_MS = 100;
const WARM_UP_WRITES = 10;

const { values: flags } = parseArgs({
  options: {
    watchers: { type: "string", default: "1000" },
    writes: { type: "string", default: "50" },
    check: { type: "boolean" },
  },
});
const watchers = whole("--watchers", flags.watchers);
const writes = whole("--writes", flags.writes);

const cluster = await Cluster.start(3);
const writer = await cluster.connect();
const clients = await Promise.all(cluster.names.map(() => cluster.connect()));

/** Resolves when the watcher is ready. It calls `hear` with a text that contains the value of each change. */
type Begin = (bucket: string, at: number, hear: (change: string) => void, signal: AbortSignal) => Promise<void>;

const overHttp: Begin = async (bucket, at, hear, signal) => {
  const request = get(`${cluster.urls[at % cluster.urls.length]}/v1/watch/${bucket}`, { agent: false, signal });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  if (response.statusCode !== 200) throw new Error(`watcher ${at} was answered with ${response.statusCode}`);
  request.on("error", () => {});
  response.on("error", () => {});
  await once(response.setEncoding("utf8").on("data", hear), "data");
};

const withClient: Begin = async (name, at, hear, signal) => {
  const client = clients[at % clients.length] ?? writer;
  const bucket = name.endsWith("consistent")
    ? client.consistentBucket(name, { codec: text() })
    : client.bucket(name, { codec: text() });
  const events = bucket.watch({ signal });
  await events.next();
  void (async () => {
    for await (const event of events) {
      if (event.type === "change" && !event.deleted)
        hear("siblings" in event ? String(event.siblings[0]?.value) : event.value);
    }
  })();
};

const lines = [];
for (const kind of ["available", "consistent"]) {
  for (const [api, begin] of Object.entries({ http: overHttp, client: withClient })) {
    const { each, last } = await measure(`watch-${api}-${kind}`, begin);
    lines.push({
      bucket: kind,
      api,
      "median, ms": median(each).toFixed(1),
      "last watcher, median, ms": median(last).toFixed(1),
    });
  }
}
const reached = Math.max(...lines.map((line) => Number(line["last watcher, median, ms"])));
const what = `ms until a change has reached all ${watchers} watchers, at the median, at most`;
const goal = { what, wanted: MEDIAN_MAX_MS, reached, met: reached <= MEDIAN_MAX_MS };
console.log(
  `${markdown(lines)}\n\n${writes} writes of new keys, one after the other; ${machine.cpus} × ${machine.model}, Node.js ${machine.node}\n${goalText(goal)}`,
);
if (flags.check === true && !goal.met) process.exitCode = 1;

async function measure(name: string, begin: Begin): Promise<{ each: number[]; last: number[] }> {
  const options = { codec: text() };
  const bucket = name.endsWith("consistent") ? writer.consistentBucket(name, options) : writer.bucket(name, options);
  await bucket.put("first", "");
  const ended = new AbortController();
  const heard = new Map<number, number>();
  let value = "none yet";
  for (let first = 0; first < watchers; first += 100) {
    const some = Array.from({ length: Math.min(100, watchers - first) }, (_, at) => first + at);
    const hear = (at: number) => (change: string) => {
      if (change.includes(value) && !heard.has(at)) heard.set(at, performance.now());
    };
    await Promise.all(some.map((at) => begin(name, at, hear(at), AbortSignal.any([ended.signal]))));
  }
  const [each, last]: [number[], number[]] = [[], []];
  for (let write = -WARM_UP_WRITES; write < writes; write++) {
    value = `<${write}>`;
    heard.clear();
    const startMs = performance.now();
    await bucket.put(`key${write}`, value.padEnd(100));
    await until("all watchers have the change", () => heard.size === watchers);
    const times = [...heard.values()].map((atMs) => atMs - startMs);
    if (write < 0) continue;
    each.push(...times);
    last.push(Math.max(...times));
  }
  ended.abort();
  return { each, last };
}
