/** What indexes cost: a page of a search beside one `get`, and updates in a bucket with two indexes beside those in a bucket with none. */
import type { Documents } from "@kvorum/client";
import { ValueSource } from "../../../packages/server/dist/cli/bench/workloads.js";
import { Cluster } from "../cluster.js";
import { failuresOf, IN_FLIGHT, measureLoad, repeat, shareOf, throughputOf, timed, type Measured } from "../measure.js";
import { median } from "../median.js";
import { markdown } from "../output.js";
import { ratioOf, ratioText } from "../ratio.js";
import { atLeast, type Goal } from "../summary.js";
import { byOwner, byState, issueKey, issueOf, ISSUES_OF_OWNER, PAGE, type Issue } from "./indexes-issues.js";

const TIMES_MAX = 5;
const SHARE_MIN = 0.8;
/** On a busy machine, members that have just started can take longer than the default. */
const TIMEOUT_MS = 60_000;

interface Options {
  readonly members: number;
  readonly records: number;
  readonly reads: number;
  readonly rounds: number;
  readonly roundMs: number;
  readonly warmupMs: number;
}

export async function measureCost(asked: Options): Promise<Goal[]> {
  const options = { ...asked, records: Math.ceil(asked.records / ISSUES_OF_OWNER) * ISSUES_OF_OWNER };
  const cluster = await Cluster.start(options.members);
  const client = await cluster.connect();
  await client.configure("indexed", { indexes: { byOwner, byState } });
  const plain = client.documents<Issue>("plain", { timeout: TIMEOUT_MS });
  const indexed = client.documents<Issue>("indexed", { timeout: TIMEOUT_MS });
  for (const issues of [plain, indexed]) await repeat(options.records, (at) => issues.put(issueKey(at), issueOf(at)));
  const goals = [await comparePages(indexed, options), ...(await compareUpdates(cluster, plain, indexed, options))];
  await client.close();
  await cluster.stop();
  return goals;
}

/** The two kinds of read take turns, one request at a time. A first, equal run warms up. */
async function comparePages(issues: Documents<Issue>, { records, reads }: Options): Promise<Goal> {
  const page = async (owner: string): Promise<void> => {
    let count = 0;
    for await (const { value } of issues.find("byOwner", { equal: [owner], limit: PAGE }))
      count += value.owner === owner ? 1 : 0;
    if (count !== PAGE) throw new Error(`a page of ${owner} has ${count} of their documents`);
  };
  const gets: number[] = [];
  const pages: number[] = [];
  for (let at = 0; at < 2 * reads; at++) {
    const first = (at * ISSUES_OF_OWNER) % records;
    gets.push((await timed(() => issues.get(issueKey(first))))[0]);
    pages.push((await timed(() => page(issueOf(first).owner)))[0]);
  }
  const getMicros = 1e6 * median(gets.slice(reads));
  const pageMicros = 1e6 * median(pages.slice(reads));
  const times = ratioOf(pages.slice(reads), gets.slice(reads));
  console.log(`\nOne request at a time, medians of ${reads}.\n`);
  console.log(
    markdown([{ "one `get`, µs": getMicros, [`a page of ${PAGE}, µs`]: pageMicros, relative: ratioText(times) }]),
  );
  return { what: `a page of ${PAGE}, in gets`, wanted: TIMES_MAX, reached: times.mean, met: times.mean <= TIMES_MAX };
}

async function compareUpdates(
  cluster: Cluster,
  plain: Documents<Issue>,
  indexed: Documents<Issue>,
  { records, rounds, roundMs, warmupMs }: Options,
): Promise<Goal[]> {
  let time = records;
  const contenderOf = (name: string, issues: Documents<Issue>, field: "updated" | "views") => {
    // The updates go through the keys in order, because the client would combine those of a hot key into one write.
    let updates = 0;
    const update = async (): Promise<void> => {
      const at = updates++ % records;
      await issues.update(issueKey(at), (old = issueOf(at)) => ({ ...old, [field]: time++ }));
    };
    const target = { update, modify: update, read: () => Promise.reject(new Error("this benchmark only writes")) };
    const workload = { nextOp: () => "update" as const, nextKey: () => "" };
    const load = { target, workload, values: new ValueSource(1, 1), concurrency: IN_FLIGHT, warmupMs: 0 };
    const run = (durationMs: number): Promise<Measured> => measureLoad(cluster.pids, { ...load, durationMs });
    return { name, run, done: [] as Measured[] };
  };
  const none = contenderOf("no index", plain, "updated");
  const others = [
    contenderOf("two indexes, an indexed field changes", indexed, "updated"),
    contenderOf("two indexes, another field changes", indexed, "views"),
  ];
  // The baseline runs between the others, so that it is next to both in each round.
  const contenders = others.toSpliced(1, 0, none);
  for (const { run } of contenders) await run(warmupMs);
  for (let round = 0; round < rounds; round++)
    for (const { run, done } of round % 2 === 0 ? contenders : contenders.toReversed()) done.push(await run(roundMs));
  const lines = [none, ...others].map(({ name, done }) => ({
    updates: name,
    "ops/s": throughputOf(done),
    "relative to no index": ratioText(shareOf(done, none.done)),
    "server CPU, µs": median(done.map(({ serverMicrosPerOp }) => serverMicrosPerOp ?? NaN)),
    failed: done.reduce((sum, each) => sum + failuresOf(each), 0),
  }));
  console.log(`\n${IN_FLIGHT} in flight, medians of ${rounds} rounds of ${roundMs / 1_000} s.\n\n${markdown(lines)}`);
  return others.map(({ name, done }) => atLeast(`updates with ${name}`, shareOf(done, none.done).mean, SHARE_MIN));
}
