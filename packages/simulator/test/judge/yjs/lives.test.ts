// tier: more
/** The rows for Yjs in the table of writes and events: each kind of page meets each event in a document's life (I2702). */
import { bytes, type Kvorum } from "@kvorum/client";
import { deleteDoc, KvorumProvider, loadDoc } from "@kvorum/client/yjs";
import { limits } from "@kvorum/core";
import { expect, it } from "vitest";
import * as Y from "yjs";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { clientAt } from "../../../src/applications/client.js";
import { inVirtualTime, played, sleep } from "../../../src/applications/virtual-time.js";
import { LinkOperator } from "../../../src/sites/link-operator.js";
import { LinkedWorld } from "../../../src/sites/linked-world.js";
import type { Site } from "../../../src/sites/site.js";
import { until, type Routine } from "../../../src/workload/routines.js";
import { calmShape } from "../../../src/world/shape.js";

const BUCKET = "texts";
/** The first document, its successor, a concurrent change, and the change of the page under test. */
const TEXTS = { old: "o", next: "n", other: "c", trace: "t" };

async function write(kv: Kvorum, key: string, text: string): Promise<Uint8Array> {
  const provider = new KvorumProvider(kv, BUCKET, key, new Y.Doc());
  await new Promise((resolve) => provider.on("sync", resolve));
  provider.doc.getText().insert(0, text);
  await provider.flush();
  await provider.destroy();
  return Y.encodeStateAsUpdate(provider.doc);
}

const remove = (kv: Kvorum, key: string): Promise<unknown> => deleteDoc(kv, BUCKET, key);
const purge = async (kv: Kvorum, key: string): Promise<void> => {
  const collection = kv.bucket(BUCKET, { ordered: true, codec: bytes() }).collection(key);
  for await (const { sort } of collection.range()) await collection.delete(sort, { purge: true });
};

interface LifeEvent {
  readonly first?: (kv: Kvorum, key: string) => Promise<unknown>;
  readonly isEnd?: boolean;
  readonly hasSuccessor?: boolean;
}

const EVENTS: Record<string, LifeEvent> = {
  "changed concurrently": { first: (kv, key) => write(kv, key, TEXTS.other) },
  removed: { first: remove, isEnd: true },
  "created again": { first: remove, isEnd: true, hasSuccessor: true },
  purged: { first: purge, isEnd: true },
  "created after a purge": { first: purge, isEnd: true, hasSuccessor: true },
};

/** Each page has the first document from before the event: it was open, it was offline, or it has a local copy. */
const PAGES = ["open", "offline", "local copy"].flatMap((how) => [true, false].map((types) => ({ how, types })));

class Cell {
  readonly key: string;
  #copy: Uint8Array = new Uint8Array();
  #provider: KvorumProvider | undefined;
  #refusal: string | undefined;

  constructor(
    readonly page: (typeof PAGES)[number],
    readonly eventName: string,
  ) {
    this.key = `${page.how}${page.types ? ", types" : ""} × ${eventName}`;
  }

  get event(): LifeEvent {
    return EVENTS[this.eventName]!;
  }

  async create(kv: Kvorum): Promise<void> {
    this.#copy = await write(kv, this.key, TEXTS.old);
  }

  async read(kv: Kvorum): Promise<void> {
    if (this.page.how !== "local copy") await this.#open(kv, new Y.Doc());
    if (this.page.how === "offline") this.#provider?.disconnect();
  }

  async act(kv: Kvorum): Promise<void> {
    const doc = this.#provider?.doc ?? new Y.Doc();
    Y.applyUpdate(doc, this.#copy);
    if (this.page.types) doc.getText().insert(doc.getText().length, TEXTS.trace);
    const provider = this.#provider ?? (await this.#open(kv, doc));
    provider.connect();
    await provider.flush().catch(({ code }) => (this.#refusal = code));
  }

  close(): Promise<unknown> | undefined {
    return this.#provider?.destroy().catch(() => {});
  }

  /** A change is stored with the document that its user saw, or is refused. It never reaches the successor. */
  async problem(kv: Kvorum): Promise<string | undefined> {
    const text = (await loadDoc(kv, BUCKET, this.key, new Y.Doc())).getText().toJSON();
    const { isEnd = false, hasSuccessor = false } = this.event;
    // An edit in an open page brings a deleted document back. One that only a local copy has does not.
    const isRefused = hasSuccessor || (isEnd && this.page.how === "local copy");
    const trace = this.page.types && !isRefused ? TEXTS.trace : "";
    const kept = hasSuccessor ? TEXTS.next : isEnd ? trace && TEXTS.old : TEXTS.other + TEXTS.old;
    const expected = kept + trace;
    const isTold = !this.page.types || this.#refusal === (isRefused ? "not-found" : undefined);
    return text === expected && isTold ? undefined : `${this.key}: "${text}", refused with ${this.#refusal}`;
  }

  async #open(kv: Kvorum, doc: Y.Doc): Promise<KvorumProvider> {
    const provider = (this.#provider = new KvorumProvider(kv, BUCKET, this.key, doc));
    await new Promise((resolve) => {
      provider.on("sync", resolve);
      provider.on("error", resolve);
    });
    return provider;
  }
}

function* found(world: LinkedWorld, sizes: readonly number[]): Routine {
  const shape = { ...calmShape, gossipIntervalMs: 4_000, reapIntervalMs: 20_000 };
  const sites = sizes.map((nodes, at) => world.addSite("ab".charAt(at), { ...shape, nodes }));
  yield* until(() => sites.every(({ settled }) => settled));
  for (const site of sites) yield* site.insist((node, reply) => node.setBucketConfig(BUCKET, { ordered: true }, reply));
  if (sites.length === 1) return;
  const operator = new LinkOperator(world, [BUCKET], 3_600_000);
  const line = world.addLine(sites[1]!, sites[0]!, 2);
  yield* operator.link(line);
  yield* operator.wait(line);
}

it.each([
  ["at once", [3], 3_000],
  ["at a linked site", [3, 1], 3_000],
  ["after the tombstones are collected", [4], limits.operationMemoryMs + 60_000],
])("each page acts on each event %s", async (_, sizes, waitMs) => {
  const world = new LinkedWorld(1, { primitives });
  const cells = PAGES.flatMap((page) => Object.keys(EVENTS).map((event) => new Cell(page, event)));
  const userAt = (name: string, site: Site): Kvorum =>
    clientAt({ name, site, reach: () => site.standing, knowsRing: true });
  const each = async <T>(step: (cell: Cell) => T, pauseMs = 3_000): Promise<Awaited<T>[]> => {
    const results = await Promise.all(cells.map(step));
    await sleep(world.timeline, pauseMs);
    return results;
  };
  let problems: unknown[] = ["the table has not ended"];
  await inVirtualTime({ timeline: world.timeline, seed: 1, limitMs: 30 * 60_000 }, async () => {
    await played(world, found(world, sizes));
    const clerk = userAt("clerk", world.sites[0]!);
    const writer = userAt("writer", world.sites.at(-1)!);
    await each((cell) => cell.create(clerk));
    await each((cell) => cell.read(writer));
    await each(({ event, key }) => event.first?.(clerk, key), waitMs);
    await each(({ event, key }) => event.hasSuccessor && write(clerk, key, TEXTS.next));
    await each((cell) => cell.act(writer));
    await each((cell) => cell.close());
    problems = (await each((cell) => cell.problem(clerk))).filter(Boolean);
  });
  expect([...problems, ...world.ledger.list]).toEqual([]);
});
