/** Five people type into one Yjs document through the client and the provider that ship, while members, links and their own pages fail. */
import { ClientSession, Kvorum, RawClient, stackOver } from "@kvorum/client/internal";
import { KvorumError } from "@kvorum/client";
import { KvorumProvider, loadDoc } from "@kvorum/client/yjs";
import { Rng } from "@kvorum/core";
import * as Y from "yjs";
import { Entries, startOf, UPDATES } from "../../../../client/src/yjs/items.js";
import { applyAll } from "../../../../client/src/yjs/updates.js";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { SimSocket } from "../../../src/administration/socket.js";
import { Faults } from "../../../src/applications/faults.js";
import { inVirtualTime, played, sleep } from "../../../src/applications/virtual-time.js";
import { healSites } from "../../../src/sites/check/end.js";
import { LinkOperator } from "../../../src/sites/link-operator.js";
import { LinkedWorld } from "../../../src/sites/linked-world.js";
import type { Site } from "../../../src/sites/site.js";
import { until, type Routine } from "../../../src/workload/routines.js";
import { calmShape } from "../../../src/world/shape.js";

const BUCKET = "texts";
const KEY = "minutes";
const TYPISTS = 5;
const ACTIVE_MS = 25_000;
const LIMIT_MS = 200_000;
/** So that compacted updates have several pieces. */
const VALUE_BYTES_MAX = 2_000;
/** Each typed character is another one of this block of Unicode. */
const FIRST_CHARACTER = 0x4e00;

export interface Typed {
  /** Of the typists, and of a new reader at each site. */
  readonly texts: string[];
  /** The characters that were typed and not deleted, sorted. */
  readonly expected: string;
  readonly problems: string[];
  readonly counts: Record<string, number>;
}

/** Odd seeds have two linked sites, and even ones a cluster that is partitioned. */
export async function typeTogether(seed: number): Promise<Typed> {
  const world = new LinkedWorld(seed, { primitives });
  const run = new Run(world, seed);
  if (!(await inVirtualTime({ timeline: world.timeline, seed, limitMs: LIMIT_MS }, () => run.play())))
    run.problems.push(`the run still waits for ${run.waitsFor}`);
  const problems = [...run.problems, ...world.ledger.list.map((each) => JSON.stringify(each))];
  for (const [fault, count] of world.sites.flatMap((site) => [...site.faults])) run.count(fault, count);
  return { texts: run.texts, expected: [...run.alive].sort().join(""), problems, counts: run.counts };
}

interface Page {
  readonly kv: Kvorum;
  readonly provider: KvorumProvider;
  isDead: boolean;
}

class Run {
  readonly alive = new Set<string>();
  readonly problems: string[] = [];
  readonly counts: Record<string, number> = {};
  texts: string[] = [];
  waitsFor = "the sites";
  readonly #rng: Rng;
  /** All updates that typists have sent. */
  readonly #sent = new Entries(() => {});
  /** The same and the acknowledged compactions, without the items that a client has begun to delete. */
  readonly #kept = new Entries(() => {});
  readonly #deleted = new Set<string>();
  #typed = 0;
  #docs = 0;
  #compacting = 0;

  constructor(
    readonly world: LinkedWorld,
    readonly seed: number,
  ) {
    this.#rng = new Rng(seed).fork("typists");
  }

  count(what: string, by = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + by;
  }

  async play(): Promise<void> {
    const { world } = this;
    await played(world, this.#found());
    this.waitsFor = "the typists";
    const endMs = world.timeline.nowMs + ACTIVE_MS;
    const names = Array.from(
      { length: TYPISTS },
      (_, at) => [`typist${at + 1}`, world.sites[at % world.sites.length]!] as const,
    );
    const typing = Promise.all(names.map(([name, site]) => this.#type(name, site, endMs)));
    await Promise.all([
      ...new Faults(world, this.#rng.fork("faults"), 1).routines(ACTIVE_MS).map((routine) => played(world, routine)),
      ...names.map(([name, site]) => this.#disturb(name, site, endMs)),
      this.#checkKept(endMs),
    ]);
    healSites(world);
    const pages = await typing;
    this.waitsFor = "the last changes to be stored";
    await Promise.all(pages.map(({ provider }) => provider.flush()));
    const expected = [...this.alive].sort().join("");
    this.waitsFor = "all to have every character";
    do {
      await sleep(world.timeline, 1_000);
      this.texts = pages.map(({ provider }) => provider.doc.getText().toJSON());
    } while (!this.texts.every((text) => text.split("").sort().join("") === expected));
    this.waitsFor = "the last compactions";
    await Promise.all(pages.map(({ provider }) => provider.destroy()));
    // A link may deliver a compaction's deletes first.
    for (const line of world.lines) await played(world, new LinkOperator(world, [BUCKET], 0).wait(line) as Routine);
    this.waitsFor = "the new readers";
    for (const site of world.sites) {
      const doc = await loadDoc(await this.#connect(`reader-${site.name}`, site), BUCKET, KEY, new Y.Doc());
      this.texts.push(doc.getText().toJSON());
    }
  }

  *#found(): Routine {
    const { world } = this;
    const shape = { ...calmShape, gossipIntervalMs: 700, handoffIntervalMs: 1_000, reapIntervalMs: 5_000 };
    const sizes = this.seed % 2 === 1 ? [3, this.#rng.pick([1, 3])] : [this.#rng.pick([3, 4, 5])];
    const sites = sizes.map((nodes, at) => world.addSite("ab".charAt(at), { ...shape, nodes }));
    yield* until(() => sites.every(({ settled }) => settled));
    for (const site of sites)
      yield* site.insist((node, reply) => node.setBucketConfig(BUCKET, { ordered: true }, reply));
    if (sites.length === 1) return;
    const operator = new LinkOperator(world, [BUCKET], 3_600_000);
    const line = world.addLine(sites[1]!, sites[0]!, this.#rng.pick([2, 50, 150]));
    yield* operator.link(line);
    yield* operator.wait(line);
  }

  /** Returns the page that is open at the end. */
  async #type(name: string, site: Site, endMs: number): Promise<Page> {
    const rng = this.#rng.fork(name);
    let page = await this.#open(name, site, [], endMs);
    while (site.nowMs < endMs || page.isDead) {
      const text = page.provider.doc.getText();
      if (page.isDead) {
        // As y-indexeddb restores it after a reload.
        page = await this.#open(name, site, [Y.encodeStateAsUpdate(page.provider.doc)], endMs);
      } else if (text.length > 0 && rng.chance(0.15)) {
        const at = rng.below(text.length);
        this.alive.delete(text.toJSON().charAt(at));
        text.delete(at, 1);
      } else {
        const length = rng.chance(0.003) ? 800 : 1;
        const characters = Array.from({ length }, () => String.fromCharCode(FIRST_CHARACTER + this.#typed++));
        for (const character of characters) this.alive.add(character);
        text.insert(rng.chance(0.5) ? 0 : rng.below(text.length + 1), characters.join(""));
      }
      await sleep(this.world.timeline, rng.below(250));
    }
    return page;
  }

  /** Until `endMs`, a page may die at a put or a delete of its compaction. */
  async #open(name: string, site: Site, restored: Uint8Array[], endMs: number): Promise<Page> {
    const rng = this.#rng.fork(`page ${++this.#docs}`);
    const doc = new Y.Doc();
    doc.clientID = 1 + rng.below(2 ** 30);
    const kv = await this.#connect(name, site, () => {
      if (page.isDead || site.nowMs >= endMs || !rng.chance(0.01)) return;
      this.count("compaction stopped");
      page.isDead = true;
      // It rejects during an outage. The next page stores the changes from its copy.
      kv.close().catch(() => {});
    });
    const page = { kv, provider: new KvorumProvider(kv, BUCKET, KEY, doc), isDead: false };
    page.provider.on("error", (error) => page.isDead || this.problems.push(`${name}: ${error.message}`));
    page.provider.on("sync", (isSynced) => isSynced || this.count("outage"));
    applyAll(doc, restored);
    return page;
  }

  async #connect(name: string, site: Site, beforeCompactionStep = (): void => {}): Promise<Kvorum> {
    const dial = (address: string): SimSocket => new SimSocket(site.network, name, address);
    const seeds = site.standing.map((member) => site.member(member).address);
    const session = new ClientSession(site.primitives, { seeds, hasUrls: false, dial }, {});
    const raw = await RawClient.over(session).catch(() => undefined);
    if (raw === undefined) return this.#connect(name, site, beforeCompactionStep);
    const transport = stackOver(raw);
    const put = transport.put.bind(transport);
    const remove = transport.delete.bind(transport);
    transport.put = async (bucket, key, value, options) => {
      const { sort } = key as { sort: string };
      if (!sort.startsWith(UPDATES)) return put(bucket, key, value, options);
      if (value.length > VALUE_BYTES_MAX) throw new KvorumError("too-large", "the test has a low limit");
      const item = { sort, value: [value.slice()], context: "" };
      const keep = (): unknown => this.#deleted.has(sort) || this.#kept.add(item);
      if (sort.startsWith(startOf(0))) {
        this.#sent.add(item);
        keep();
        return put(bucket, key, value, options);
      }
      beforeCompactionStep();
      this.count(++this.#compacting > 1 ? "compactions raced" : "compaction put");
      const written = await put(bucket, key, value, options).finally(() => this.#compacting--);
      keep();
      return written;
    };
    transport.delete = (bucket, key, options) => {
      const { sort } = key as { sort: string };
      if (sort.startsWith(UPDATES)) beforeCompactionStep();
      this.#deleted.add(sort);
      this.#kept.delete(sort);
      return remove(bucket, key, options);
    };
    return new Kvorum(transport);
  }

  /** A typist goes offline, or its requests arrive and their responses do not. */
  async #disturb(name: string, site: Site, endMs: number): Promise<void> {
    const rng = this.#rng.fork(`${name}/line`);
    const { timeline } = this.world;
    for (let calmMs = rng.below(15_000); site.nowMs + calmMs < endMs; calmMs = rng.below(15_000)) {
      await sleep(timeline, calmMs);
      const direction = rng.pick(["one-way", "both"] as const);
      this.count(direction === "both" ? "offline" : "responses lost");
      const heal = site.partition(site.standing, [name], direction);
      await sleep(timeline, Math.min(endMs - site.nowMs, rng.pick([500, 3_000, 12_000])));
      heal();
    }
  }

  /** A typist that reconnects stores again what the cluster lacks. That would hide a compaction's loss from the check at the end. */
  async #checkKept(endMs: number): Promise<void> {
    const textOf = ({ updates }: Entries): string => {
      const doc = new Y.Doc();
      applyAll(doc, updates);
      return doc.getText().toJSON();
    };
    while (this.world.timeline.nowMs < endMs) {
      await sleep(this.world.timeline, 1_000);
      if (textOf(this.#kept) !== textOf(this.#sent)) return void this.problems.push("a compaction has lost a change");
    }
  }
}
