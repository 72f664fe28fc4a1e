/**
 * `npm run bench -- merge [--clusters N] [--rounds N] [--before CHECKOUT]`: what merging costs. First the processor time of updates and puts in a cluster
 * of three and its client together, beside a bucket without change records, or beside another built checkout. Then the time of one merge of two large values.
 * With `--splits N` instead: how many of N merges ask a needless question, and how large the change records get.
 * With `--texts N`: how many of N merges of a text ask a question, beside `git merge-file`.
 */
import { randomBytes } from "node:crypto";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import * as today from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import { whole } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { cpuMicros } from "../cpu-time.js";
import { repeat } from "../measure.js";
import { median } from "../median.js";
import { markdown } from "../output.js";
import { measureSplits } from "../splits.js";
import { measureTextMerges } from "../text-merges.js";

const { values: flags } = parseArgs({
  options: {
    clusters: { type: "string", default: "3" },
    rounds: { type: "string", default: "7" },
    splits: { type: "string" },
    texts: { type: "string" },
    before: { type: "string" },
  },
});
if (flags.splits !== undefined) {
  console.log(markdown(measureSplits(whole("--splits", flags.splits))));
  process.exit();
}
if (flags.texts !== undefined) {
  console.log(markdown(await measureTextMerges(whole("--texts", flags.texts))));
  process.exit();
}
const rounds = whole("--rounds", flags.rounds);
/** Two clusters of the same program can differ by a tenth for as long as they run, so several are measured. */
const clusters = whole("--clusters", flags.clusters);
const CALLS = 2_000;
/** Four processes on few cores take this long to compile a call's path, and the records to become full. */
const WARM_UP_ROUNDS = 12;
const KEYS = 1_000;

const times = <T>(length: number, make: (n: number) => T): T[] => Array.from({ length }, (_, n) => make(n));

/** 1 KiB as JSON. */
const order = {
  status: "new",
  visits: 0,
  customer: { name: "Ada Lovelace", email: "ada@example.org", street: "12 St James's Square", city: "London" },
  lines: times(12, (n) => ({ sku: `article-${n}`, title: `The article with number ${n}`, qty: 1, cents: 995 })),
};
const kibibyte = new Uint8Array(randomBytes(1_024));

async function contender(client: typeof today, cluster: Cluster, name: string, change: today.BucketChange) {
  const kv = await client.connect(cluster.seeds, { timeout: 60_000 });
  await kv.configure(name, { conflicts: "siblings", ...change });
  const orders = kv.bucket(name, { codec: client.json<typeof order>(), resolve: client.resolvers.manual() });
  const blobs = kv.bucket(name, { codec: client.bytes(), resolve: client.resolvers.manual() });
  const calls = {
    "update of 1 KiB of JSON, always the same field": (n: number) =>
      orders.update(`visited ${n % KEYS}`, (old = order) => ({ ...old, visits: old.visits + 1 })),
    // The records become full, so that writes also have to drop entries.
    "update of 1 KiB of JSON, 13 fields in turn": (n: number) =>
      orders.update(`order ${n % KEYS}`, (old = order) => ({
        ...old,
        visits: old.visits + 1,
        lines: old.lines.map((line, at) =>
          at === old.visits % old.lines.length ? { ...line, qty: line.qty + 1 } : line,
        ),
      })),
    "get of 1 KiB of JSON": (n: number) => orders.get(`order ${n % KEYS}`),
    "update of 1 KiB of bytes": (n: number) => blobs.update(`changed ${n % KEYS}`, () => kibibyte),
    "put of 1 KiB of bytes": (n: number) => blobs.put(`blob ${n % KEYS}`, kibibyte),
  };
  const micros = async (call: keyof typeof calls): Promise<number> => {
    const [servers = Number.NaN, own] = [cpuMicros(cluster.pids), process.cpuUsage()];
    await repeat(CALLS, calls[call]);
    const { user, system } = process.cpuUsage(own);
    return ((cpuMicros(cluster.pids) ?? Number.NaN) - servers + user + system) / CALLS;
  };
  return { names: Object.keys(calls) as (keyof typeof calls)[], micros, kv, cluster };
}

async function earlier(checkout: string): ReturnType<typeof contender> {
  const client = (await import(pathToFileURL(resolve(checkout, "packages/client/dist/index.js")).href)) as typeof today;
  return contender(
    client,
    await Cluster.start(3, { program: resolve(checkout, "packages/server/bin/kvorum.js") }),
    "before",
    {},
  );
}

/** By call: the medians of each cluster. */
const results = new Map<string, { base: number; now: number; more: number }[]>();
for (let turn = 0; turn < clusters; turn++) {
  const cluster = await Cluster.start(3);
  const recording = await contender(today, cluster, "recording", {});
  const base = await (flags.before === undefined
    ? contender(today, cluster, "plain", { changes: "off" })
    : earlier(flags.before));
  for (const call of recording.names) {
    const costs = [];
    // In turns, so that both meet the same machine.
    for (let round = -WARM_UP_ROUNDS; round < rounds; round++) {
      const cost = { base: await base.micros(call), now: await recording.micros(call) };
      if (round >= 0) costs.push(cost);
    }
    const result = {
      base: median(costs.map((cost) => cost.base)),
      now: median(costs.map((cost) => cost.now)),
      more: 100 * median(costs.map((cost) => cost.now / cost.base - 1)),
    };
    results.set(call, [...(results.get(call) ?? []), result]);
  }
  for (const { kv } of [base, recording]) await kv.close();
  for (const each of new Set([base.cluster, cluster])) await each.stop();
  console.error(`cluster ${turn + 1} of ${clusters} measured`);
}
const rows = [...results].map(([call, all]) => ({
  call,
  [`µs ${flags.before === undefined ? "without records" : "before"}`]: median(all.map(({ base }) => base)).toFixed(0),
  µs: median(all.map(({ now }) => now)).toFixed(0),
  "more, %": median(all.map(({ more }) => more)).toFixed(0),
  "in each cluster": all.map(({ more }) => more.toFixed(0)).join(", "),
}));
console.log(markdown(rows));

/** Each side changes ten places of its own. `changed` is 1 at those, and 0 elsewhere. */
const large: Record<string, (changed: (n: number) => number) => unknown> = {
  "an object with 38,000 fields": (changed) =>
    Object.fromEntries(times(38_000, (n) => [`field ${n}`, `value ${changed(n)} a`])),
  "a list of 22,000 lines": (changed) => ({
    lines: times(22_000, (n) => ({ sku: `article ${n}`, qty: changed(n), cents: 995 })),
  }),
  "a text of 20,000 lines": (changed) =>
    times(20_000, (n) => `${n}: the quick brown fox jumps over ${changed(n)} lazy dogs\n`).join(""),
};

// This comes last: the fake runs a node in this process, which would slow today's client down, and not the earlier one.
await using fake = await openFake({ timeout: 60_000 });
const merges = [];
for (const [name, make] of Object.entries(large)) {
  const [ancestor, ...sides] = [-1, 100, 200].map((side) => make((n) => Number(n < 10_000 && n % 1_000 === side)));
  const codec = (typeof ancestor === "string" ? today.text() : today.json()) as today.Codec<unknown>;
  const bucket = fake.bucket("large", { codec, resolve: today.resolvers.threeWay() });
  await fake.injectConflict(bucket, name, sides, { ancestor });
  const ms = [];
  for (let round = 0; round < rounds; round++) {
    const startedMs = performance.now();
    await bucket.get(name);
    ms.push(performance.now() - startedMs);
  }
  const { length } = await codec.encode(ancestor);
  merges.push({
    "two siblings of": name,
    MB: (length / 1e6).toFixed(2),
    "first get, ms": Number(ms[0]).toFixed(0),
    "median, ms": median(ms).toFixed(0),
  });
}
console.log(markdown(merges));
