/**
 * Adds an index to a large bucket while writes go on, and kills all members during the build. Afterwards it compares the
 * whole index with the bucket's entries, and searches straight after a further restart.
 */
import { deepStrictEqual } from "node:assert";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { Documents } from "@kvorum/client";
import { Rng, type IndexView } from "@kvorum/core";
import { Cluster, KVORUM, runNode, until } from "../cluster.js";
import { memoryOf } from "../cpu-time.js";
import { timed, writeLines } from "../measure.js";
import { median } from "../median.js";
import { markdown } from "../output.js";
import { atLeast, type Goal } from "../summary.js";
import { byOwner, issueKey, issueOf, PAGE, type Issue } from "./indexes-issues.js";

const BUCKET = "issues";
/** The members are killed when each has built this much. In a large bucket, a build that starts again cannot get so far before the next look. */
const KILL_AT = 0.4;
const WRITERS = 8;
const WRITE_PAUSE_MS = 10;
const LOOK_MS = 250;
const OWNERS_COMPARED = 100;
const PAGE_SIZE = 1_000;

interface Options {
  readonly members: number;
  readonly documents: number;
  readonly memory: string;
}

/** A document with its place in the index. */
type Row = Pick<Issue, "owner" | "updated"> & { readonly key: string };

export async function measureBuild({ members, documents, memory }: Options): Promise<Goal[]> {
  const cluster = await Cluster.start(members, { flags: ["--memory", memory] });
  const lines: { figure: string; value: string | number }[] = [];
  const note = (figure: string, value: string | number): void => {
    lines.push({ figure, value });
    console.error(`${figure}: ${typeof value === "number" ? Math.round(value) : value}`);
  };
  const peakMb = (): number => Math.max(...cluster.pids.map((pid) => memoryOf(pid, "VmHWM"))) / 2 ** 20;
  const startAll = () => Promise.all(cluster.names.map((name) => cluster.startNode(name)));
  const file = join(cluster.folder, "lines");
  await writeLines(file, documents, (at) => JSON.stringify({ key: issueKey(at), value: issueOf(at) }));
  const [loading] = await timed(() => runNode(KVORUM, "import", BUCKET, file, "--url", cluster.url()));
  note("loading, documents a second", documents / loading);
  note("peak memory while loading, MB", peakMb());

  let client = await cluster.connect();
  const issues = client.documents<Issue>(BUCKET);
  const writers = new Writers(issues, documents);
  await client.configure(BUCKET, { indexes: { byOwner } });
  const [untilKill, before] = await timed(() => builtTo(cluster, KILL_AT));
  note("peak memory until the kill, MB", peakMb());
  note("built before kill -9, %", percents(before));
  const after = await writers.duringOutage(async () => {
    await cluster.stop(cluster.names, "SIGKILL");
    await startAll();
    const shares = await builtTo(cluster, 0);
    await cluster.settled();
    return { shares, atMs: performance.now() };
  });
  note("built after the next start, %", percents(after.shares));
  await builtTo(cluster, 1);
  note("the build without the outage, s", (untilKill + (performance.now() - after.atMs) / 1_000).toFixed(1));
  note("peak memory in the rest of the build, MB", peakMb());
  await writers.stop();
  note("writes during the build", writers.timesMs.length);
  note("their median, ms", median(writers.timesMs));
  note(
    "the slowest, ms",
    writers.timesMs.reduce((most, ms) => Math.max(most, ms), 0),
  );
  note("writes that failed", writers.failed);

  const expected = (await rowsOf(issues.entries({ pageSize: PAGE_SIZE }))).sort(inIndexOrder);
  compare("the whole index", await rowsOf(issues.find("byOwner", { pageSize: PAGE_SIZE })), expected);
  note("documents that find and entries list alike", expected.length);
  note("peak memory while comparing, MB", peakMb());

  await client.close();
  await cluster.stop();
  const rng = new Rng(2);
  const owners = Array.from({ length: OWNERS_COMPARED }, () => issueOf(rng.below(documents)).owner);
  const rowsOfOwner = (owner: string | undefined): Row[] => expected.filter((row) => row.owner === owner);
  // Over HTTP, because the client would hide a refusal by its retries.
  const firstPage = `/v1/indexes/${BUCKET}/byOwner?limit=${PAGE}&equal=${encodeURIComponent(`["${owners[0]}"]`)}`;
  const [starting] = await timed(startAll);
  const [asking, { entries }] = await timed(() => cluster.json<{ entries: Row[] }>("n1", firstPage));
  const keysOf = (rows: readonly Row[]): string[] => rows.map(({ key }) => key);
  deepStrictEqual(keysOf(entries), keysOf(rowsOfOwner(owners[0]).slice(0, PAGE)));
  note("a further start until the first page, s", (starting + asking).toFixed(1));
  note("of that the page, ms", 1_000 * asking);
  const kept = await builtTo(cluster, 0);
  client = await cluster.connect();
  for (const owner of owners) {
    const found = await rowsOf(client.documents<Issue>(BUCKET).find("byOwner", { equal: [owner] }));
    compare(`${owner} after the start`, found, rowsOfOwner(owner));
  }
  await client.close();
  await cluster.stop();

  console.log(`\nAn index is added to ${documents.toLocaleString("en")} documents, with --memory ${memory}.\n`);
  console.log(markdown(lines));
  const least = Math.min(...before);
  return [
    { what: "the kill came during the build, at a share below", wanted: 1, reached: least, met: least < 1 },
    atLeast(
      "progress after the kill, relative to before",
      Math.min(...after.shares.map((share, at) => share / (before[at] as number))),
      1,
    ),
    { what: "failed writes", wanted: 0, reached: writers.failed, met: writers.failed === 0 },
    atLeast("the share that is built after a further start", Math.min(...kept), 1),
  ];
}

/** Moves documents to other owners, adds some and deletes some, until it is stopped. */
class Writers {
  /** How long each acknowledged write took. This and `failed` leave out the writes that overlapped the outage. */
  readonly timesMs: number[] = [];
  failed = 0;
  readonly #rng = new Rng(1);
  readonly #running: Promise<unknown>;
  #time: number;
  #outageEndMs = 0;
  #isStopped = false;

  constructor(
    readonly issues: Documents<Issue>,
    readonly count: number,
  ) {
    this.#time = count;
    this.#running = Promise.all(Array.from({ length: WRITERS }, () => this.#run()));
  }

  async duringOutage<T>(work: () => Promise<T>): Promise<T> {
    this.#outageEndMs = Infinity;
    const result = await work();
    this.#outageEndMs = performance.now();
    return result;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const beganMs = performance.now();
      try {
        await this.#write();
        if (beganMs > this.#outageEndMs) this.timesMs.push(performance.now() - beganMs);
      } catch (error) {
        if (beganMs > this.#outageEndMs && this.failed++ === 0) console.error("the first failed write:", error);
      }
      await pause(WRITE_PAUSE_MS);
    }
  }

  #write(): Promise<unknown> {
    const at = this.#rng.below(this.count);
    const updated = this.#time++;
    const { owner } = issueOf(this.#rng.below(this.count));
    if (updated % 10 === 0) return this.issues.delete(issueKey(at));
    if (updated % 10 === 1) return this.issues.put(issueKey(updated), { ...issueOf(updated), owner });
    return this.issues.update(issueKey(at), (old = issueOf(at)) => ({ ...old, owner, updated }));
  }
}

/** Waits until each member says that it has built this share of the index, and returns their shares. */
function builtTo(cluster: Cluster, least: number): Promise<number[]> {
  return until(`each member has built ${least} of the index`, async () => {
    const { indexes } = await cluster.json<{ indexes: IndexView[] }>("n1", `/v1/indexes/${BUCKET}?progress=true`);
    const shares = indexes[0]?.members.map(({ progress }) => progress ?? -1) ?? [-1];
    if (shares.every((share) => share >= least)) return shares;
    // Each look asks all members, which would slow the build down.
    return pause(LOOK_MS, undefined);
  });
}

function percents(shares: readonly number[]): string {
  return shares.map((share) => (100 * share).toFixed(1)).join(", ");
}

async function rowsOf(found: AsyncIterable<{ readonly key: string; readonly value: Issue }>): Promise<Row[]> {
  const rows: Row[] = [];
  for await (const { key, value } of found) rows.push({ key, owner: value.owner, updated: value.updated });
  return rows;
}

/** No two documents have the same `updated`. */
function inIndexOrder(a: Row, b: Row): number {
  return a.owner === b.owner ? a.updated - b.updated : a.owner < b.owner ? -1 : 1;
}

/** Names only the first difference, because the lists are long. */
function compare(what: string, found: readonly Row[], expected: readonly Row[]): void {
  for (let at = 0; at < Math.max(found.length, expected.length); at++) {
    const is = JSON.stringify(found[at]);
    const should = JSON.stringify(expected[at]);
    if (is !== should) throw new Error(`${what}: result ${at} of find is ${is}, and entries has ${should}`);
  }
}
