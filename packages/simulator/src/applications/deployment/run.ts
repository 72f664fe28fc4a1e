/**
 * A deployment (I1204): versions 1 and 2 of an application run side by side and restart, while their cluster is split and its members restart.
 * After version 1 has stopped, version 2 renames a counter under the same faults.
 */
import { KvorumError, type Document, type Documents } from "@kvorum/client";
import { Rng } from "@kvorum/core";
import type { RunSummary } from "../../run/result.js";
import type { RunOptions } from "../../run/runner.js";
import { healSites } from "../../sites/check/end.js";
import { LinkedWorld } from "../../sites/linked-world.js";
import type { Site } from "../../sites/site.js";
import { calmShape } from "../../world/shape.js";
import { clientAt } from "../client.js";
import { Faults } from "../faults.js";
import { isAtRest } from "../rest.js";
import { FAULTS } from "../user.js";
import { inVirtualTime, played, sleep } from "../virtual-time.js";
import { START, Tally, type Noted } from "./tally.js";
import { BUCKET, FIRST, open, RENAMING, SECOND, type Item, type Version } from "./versions.js";

export const FINDS_COMPARED = "finds compared with the entries";
export const STARTS_WHILE_SPLIT = "programs started during a split";

const ACTIVE_MS = 10_000;
const LIMIT_MS = 300_000;
const PAUSE_MS = 400;
const SHELVES = 3;
const KEYS = ["ink", "lamp", "pen", "ruler"];
/** Only the backfill writes it. */
const UNTOUCHED = "globe";

/** A thread must make its runs one after the other. */
export async function runDeployment(seed: number, options: RunOptions): Promise<RunSummary> {
  const world = new LinkedWorld(seed, options);
  const { timeline, ledger } = world;
  const run = new Deployment(world, new Rng(seed).fork("deployment"));
  if (!(await inVirtualTime({ timeline, seed, limitMs: LIMIT_MS }, () => run.play())))
    ledger.report("settles", `the deployment still waits for ${run.waitsFor}`);
  const writes = [...run.tallies.values()].flatMap((tally) => tally.writes);
  const count = (wanted: string): number => writes.filter(({ outcome }) => outcome === wanted).length;
  return {
    seed,
    steps: timeline.steps,
    virtualMs: Math.round(timeline.nowMs),
    digest: timeline.digest.value,
    acknowledged: count("acknowledged"),
    unknown: count("unknown"),
    faults: Object.fromEntries(run.site.faults),
    sometimes: ledger.sometimes,
    excused: {},
    violations: ledger.list,
  };
}

/** One start of a program. */
interface Program {
  readonly name: string;
  readonly version: Version;
  readonly items: Documents<Item>;
}

class Deployment {
  readonly site: Site;
  readonly tallies = new Map([...KEYS, UNTOUCHED].map((key) => [key, new Tally()]));
  waitsFor = "the founding";
  readonly #faults: Faults;
  /** Undefined: the bucket's default. With 1, a single member goes on when it is cut off. */
  readonly #quorum: 1 | undefined;
  #starts = 0;

  constructor(
    readonly world: LinkedWorld,
    readonly rng: Rng,
  ) {
    const nodes = rng.pick([3, 3, 4, 5]);
    this.site = world.addSite("d", { ...calmShape, gossipIntervalMs: 700, handoffIntervalMs: 1_000, nodes });
    this.#quorum = nodes === 3 ? 1 : undefined;
    this.#faults = new Faults(world, rng.fork("faults"), this.#quorum ?? 2);
  }

  async play(): Promise<void> {
    while (!this.site.settled) await sleep(this.world.timeline, 200);
    const { items } = this.#start(FIRST, 0, undefined);
    for (const key of this.tallies.keys()) await items.put(key, { shelf: 0, notes: [], count: START });
    await this.#rest();

    await this.#workUnderFaults([FIRST, FIRST, SECOND, SECOND]);
    await this.#judge(FIRST);
    await this.#judge(SECOND, true);
    await this.#workUnderFaults([RENAMING, RENAMING, RENAMING, RENAMING]);
    await this.#judge(RENAMING, true);
  }

  /** Each version runs on both sides. */
  async #workUnderFaults(versions: readonly Version[]): Promise<void> {
    const { world } = this;
    this.waitsFor = "programs and faults to end";
    const endMs = world.timeline.nowMs + ACTIVE_MS;
    await Promise.all([
      ...this.#faults.routines(ACTIVE_MS).map((routine) => played(world, routine)),
      ...versions.map((version, at) => this.#work(version, at, endMs)),
    ]);
    healSites(world);
    await this.#rest();
  }

  async #work(version: Version, at: number, endMs: number): Promise<void> {
    const { timeline } = this.world;
    const rng = this.rng.fork(`${version.name}/${at}`);
    // Its first declaration may fall into a split.
    await sleep(timeline, rng.below(2_000));
    for (let program: Program | undefined; timeline.nowMs < endMs; await sleep(timeline, rng.below(2 * PAUSE_MS))) {
      if (program === undefined || rng.chance(0.2)) program = this.#start(version, at % 2, this.#quorum);
      await this.#visit(program, rng.pick(KEYS), rng);
    }
  }

  #start(version: Version, side: number, quorum: 1 | undefined): Program {
    const { site } = this;
    const name = `${version.name}-${++this.#starts}`;
    const reach = (): readonly string[] => this.#faults.reach(site, side);
    if (reach().length < site.standing.length) this.world.ledger.mark(STARTS_WHILE_SPLIT);
    const knowsRing = this.rng.fork(name).chance(0.6);
    return { name, version, items: open(clientAt({ name, site, reach, knowsRing }), version, quorum) };
  }

  async #visit(program: Program, key: string, rng: Rng): Promise<void> {
    const { name, version, items } = program;
    const tally = this.tallies.get(key) as Tally;
    const how = rng.pick(["find", "increment", "increment", "update", "update", "form", "form", "form"]);
    const write: Noted = { outcome: "unknown" };
    const counter = rng.pick(version.counters);
    const by = how === "increment" || (how !== "find" && rng.chance(0.6)) ? tally.step(counter, write) : undefined;
    const note = how === "update" || how === "form" ? tally.note(write) : "";
    const moved = version === FIRST || rng.chance(0.5) ? { shelf: rng.below(SHELVES) } : { archived: rng.chance(0.5) };
    const assigned = rng.chance(0.3) ? moved : {};
    const edit = (item: Item): Item => ({
      ...item,
      ...assigned,
      ...(by !== undefined && { [counter]: (item[counter] as number) + by }),
      notes: [...item.notes, note],
    });
    const what = `${name}'s ${how} of ${key}${by === undefined ? "" : `, ${counter} + ${by}`} ${note}`;
    let isSent = how !== "form";
    try {
      let seen: Document<Item> | undefined;
      if (how === "find") await items.find(rng.pick(version.indexed), { limit: 2 }).toArray();
      else if (how === "update") seen = await items.update(key, (item) => edit(item as Item), { ifExists: true });
      else if (how === "increment")
        seen = await items.patch(key, { increment: { [`/${counter}`]: by ?? 0 } }, { ifExists: true });
      else if ((seen = await items.get(key)) !== undefined) {
        await sleep(this.world.timeline, rng.below(1_000));
        isSent = true;
        await items.put(key, edit(seen.value), { context: seen.context });
      }
      write.outcome = isSent ? "acknowledged" : "refused";
      if (seen !== undefined) this.#judgeItem(program, key, seen.value, false);
      this.world.tell(`${BUCKET}/${key}: ${what} has seen ${JSON.stringify(seen?.value)}`);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (!isSent || error.effect === "none") write.outcome = "refused";
      this.world.tell(`${BUCKET}/${key}: ${what} fails with ${error.code}`);
      // A side without an owner of the key finds no document.
      if (!FAULTS.includes(error.code) && (how === "find" || error.code !== "not-found"))
        this.world.ledger.report("no-ordinary-call-is-refused", `${what} fails with ${error.code}: ${error.message}`);
    }
  }

  /** An index has the stored values, so old documents are found under a default or a new name only after a backfill. */
  async #judge(version: Version, backfills = false): Promise<void> {
    const program = this.#start(version, 0, undefined);
    const { items } = program;
    this.waitsFor = `the last reads of ${version.name}`;
    if (backfills) {
      const before = await this.#insist(() => items.entries().toArray());
      for (const { key, value } of before) this.#judgeItem(program, key, value, true);
      for (const { key } of before) await this.#insist(() => items.update(key, (item) => item as Item));
      await this.#rest();
    }
    const entries = await this.#insist(() => items.entries().toArray());
    const { ledger } = this.world;
    if (entries.length < this.tallies.size)
      ledger.report("each-edit-is-shown-once", `only ${keysOf(entries)} are left`);
    for (const { key, value } of entries) this.#judgeItem(program, key, value, true);
    for (const field of version.indexed)
      for (const wanted of new Set(entries.map(({ value }) => value[field] as number | boolean))) {
        const found = keysOf(await this.#insist(() => items.find(field, { equal: [wanted] }).toArray()));
        const expected = keysOf(entries.filter(({ value }) => value[field] === wanted));
        ledger.mark(FINDS_COMPARED);
        if (found !== expected)
          ledger.report(
            "finds-equal-the-entries",
            `${version.name} finds ${field} ${wanted} in [${found}], not [${expected}]`,
          );
      }
  }

  #judgeItem({ name, version }: Program, key: string, item: Item, isFinal: boolean): void {
    const tally = this.tallies.get(key) as Tally;
    const counted = version.counters.flatMap((counter) => tally.judgeCounter(counter, item[counter], isFinal));
    for (const [invariant, what] of [...counted, ...tally.judgeNotes(item.notes, isFinal)])
      this.world.ledger.report(invariant, `${BUCKET}/${key}, as ${name} reads it: ${what}`);
  }

  /** After the healing, members may still take each other for dead, or build an index. */
  async #insist<R>(call: () => Promise<R>): Promise<R> {
    for (; ; await sleep(this.world.timeline, 500)) {
      try {
        return await call();
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        this.waitsFor = `a call that fails with ${error.code}: ${error.message}`;
      }
    }
  }

  async #rest(): Promise<void> {
    const { site } = this;
    this.waitsFor = "the cluster to come to rest";
    while (!site.settled || !this.tallies.keys().every((key) => isAtRest([site], BUCKET, key)))
      await sleep(this.world.timeline, 500);
  }
}

function keysOf(items: readonly { readonly key: string }[]): string {
  return items
    .map(({ key }) => key)
    .sort()
    .join(", ");
}
