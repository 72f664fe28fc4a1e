// tier: more
/** A page costs what its answer costs, and a clean start reads no values (I587, I1013): counts what a node on the real log reads from its files. */
import type { ItemPage, KeyPage, Node, Outcome, PutDone } from "@kvorum/core";
import { beforeAll, describe, expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { watchForBugs } from "../../src/check/bugs.js";
import { createBucket } from "../../src/workload/create-bucket.js";
import type { LogDisk } from "../../src/world/log-disk.js";
import { BY_COLOUR } from "../../src/world/ordered.js";
import { calmShape } from "../../src/world/shape.js";
import { SimulatedWorld } from "../../src/world/simulated-world.js";

const KIB = 1024;
/** Blocks have their real size, and the cache has room for those of one page. */
const logSizes = { segmentBytes: 2048 * KIB, segmentBytesMin: 2048 * KIB, cacheBytes: 64 * KIB, orderBytes: 768 * KIB };
const BUCKETS = ["orders", "ledger", "plain"];
/** In each bucket. Together they take more than twice the memory of the caches. */
const ITEMS = 600;
const VALUE_BYTES = KIB;
const WRITES_AT_ONCE = 50;
const PAGE = 20;
/** The reaper makes its first pass after the pages, and the scrub begins still later. */
const IDLE_MS = 500;
const REAP_MS = 10_000;
const options = { via: "embedded", timeoutMs: 10_000 } as const;

type Done = (page: Outcome<ItemPage | KeyPage>) => void;
type Ask = (node: Node, query: { bucket: string; limit: number; cursor?: string }, done: Done) => void;

/** Ten times the data has ten times the keys with a common prefix, and no more with the others. */
const prefixes = {
  "no prefix": "",
  "a common prefix": "odd",
  "a middling prefix": "odd-early",
  "a rare prefix": "odd-early-first",
};
/** The indexes of `orders` are defined as a table's are, and those of the other two by their settings. */
const indexes = { byN: { paths: ["/n"] }, byTag: { paths: ["/tags/*", "/n"] } };
const finds: Record<string, Ask> = {
  find: (node, query, done) => node.find({ ...query, index: "byN", start: 3 }, options, done),
  "find in a list": (node, query, done) =>
    node.find({ ...query, index: "byTag", equal: ["red"], reverse: true }, options, done),
  "local find": (node, query, done) => node.find({ ...query, index: "mine", key: "large", end: 50 }, options, done),
};
/** By default, a read is tried on all buckets. */
const bucketsOf: Record<string, string[]> = {
  range: ["orders", "ledger"],
  "reverse range": ["orders", "ledger"],
  "index query": ["orders"],
  find: ["ledger", "plain"],
  "find in a list": ["ledger", "plain"],
  "local find": ["ledger"],
};
const ofOrdered: Record<string, Ask> = {
  range: (node, query, done) => node.ranges.range({ ...query, key: "large", start: "3" }, options, done),
  "reverse range": (node, query, done) => node.ranges.range({ ...query, key: "large", reverse: true }, options, done),
  "index query": (node, query, done) =>
    node.indexes.query({ ...query, index: BY_COLOUR.id, equal: ["red"] }, options, done),
};
const reads = { ...ofOrdered, ...finds };
for (const [name, prefix] of Object.entries(prefixes)) {
  reads[`scan with ${name}`] = (node, query, done) => node.ranges.scan({ ...query, prefix }, options, done);
  reads[`list with ${name}`] = (node, query, done) => node.listKeys({ ...query, prefix }, options.timeoutMs, done);
}

class LoadedNode {
  #failure: string | undefined;
  readonly #world = SimulatedWorld.founded({
    seed: 1,
    primitives,
    shape: { ...calmShape, nodes: 1, ordered: true, engine: "log", logSizes, reapIntervalMs: REAP_MS },
  });
  readonly #disk = this.#world.member("n1").disk as LogDisk;

  constructor(readonly items: number) {
    watchForBugs(this.#world, ({ what }) => (this.#failure = what));
    createBucket(this.#world, "orders", { ordered: true });
    const mine = { paths: ["/n"], local: true };
    createBucket(this.#world, "ledger", { ordered: true, consistency: "consistent", indexes: { ...indexes, mine } });
    createBucket(this.#world, "plain", { indexes });
    let open = 0;
    for (let at = 0; at < items; at++) {
      for (const bucket of BUCKETS) {
        open++;
        this.#write(bucket, at, () => open--);
      }
      this.#until(() => open < WRITES_AT_ONCE);
    }
    this.#until(() => open === 0);
    this.#world.run(IDLE_MS);
  }

  get node(): Node {
    return this.#world.node("n1") as Node;
  }

  /** Stops and starts the node, which empties its caches. Returns what it has read when it has been idle for a while. */
  restart(idleMs = IDLE_MS): { bytes: number; records: number } {
    const world = this.#world;
    world.stop("n1");
    this.#until(() => !world.member("n1").isRunning);
    world.start("n1");
    this.#until(() => world.node("n1")?.ready() === true);
    world.run(idleMs);
    return { bytes: this.#disk.files.bytesRead, records: this.#disk.running?.stats().fileReads ?? NaN };
  }

  /** A page may be short, so this follows cursors until it has a whole one. */
  bytesFor(read: string, bucket: string): number {
    const before = this.#disk.files.bytesRead;
    let left = PAGE;
    let cursor: string | null | undefined;
    while (left > 0) {
      expect(cursor).not.toBeNull();
      let page: Outcome<ItemPage | KeyPage> | undefined;
      reads[read]?.(this.node, { bucket, limit: left, ...(cursor && { cursor }) }, (outcome) => (page = outcome));
      this.#until(() => page !== undefined);
      if (page?.ok !== true) throw new Error(page?.failure.detail);
      left -= ("keys" in page.value ? page.value.keys : page.value.items).length;
      cursor = page.value.cursor;
    }
    // Reading that goes on after the answer counts too.
    this.#world.run(IDLE_MS / 5);
    return this.#disk.files.bytesRead - before;
  }

  /** Of five items, one has a TTL, one is deleted, and one is written twice without a context. Half share one key. */
  #write(bucket: string, at: number, done: () => void): void {
    const { node } = this;
    const name = primitives
      .hash64(new TextEncoder().encode(String(at)))
      .toString()
      .slice(-12)
      .padEnd(40, "-");
    const key =
      bucket !== "plain" && at % 2 === 0
        ? "large"
        : [at % 2 === 0 ? "even" : "odd", at < ITEMS ? "early" : "late", at < 3 * PAGE ? "first" : "then", name].join(
            "-",
          );
    const { id } = node.keyOf(bucket, key, undefined, bucket === "plain" ? undefined : name);
    const valueOf = (digit: string): Uint8Array => {
      const text = digit.repeat(VALUE_BYTES);
      const json = JSON.stringify({ text, n: at % 97, tags: ["red", at % 7] });
      return new TextEncoder().encode(bucket === "orders" ? `${text} red` : json);
    };
    const put = (value: Uint8Array | undefined, context: Uint8Array, then: (said: PutDone) => void): void => {
      const manner = { w: undefined, sloppy: false, ifAbsent: false, hops: 0, contentType: "" };
      const write = { ...manner, id, value, context, ttlSeconds: at % 5 === 0 ? 86_400 + at : undefined };
      // The tombstone of a named delete outlasts the tests.
      const operation = value === undefined ? node.operationOf(bucket + name, write) : undefined;
      node.put(node.request(id, options), { kind: "put", ...write, operation }, (outcome) => {
        if (outcome.ok) then(outcome.value);
        else this.#failure = outcome.failure.detail;
      });
    };
    put(valueOf("1"), new Uint8Array(), ({ context }) => {
      if (at % 5 === 1) put(undefined, context.slice(), done);
      else if (at % 5 === 2) put(valueOf("2"), new Uint8Array(), done);
      else done();
    });
  }

  #until(condition: () => boolean): void {
    if (!this.#world.until(condition, 60_000)) throw new Error(this.#failure ?? `never: ${condition.toString()}`);
  }
}

it("a clean start reads no records", () => {
  expect(new LoadedNode(ITEMS).restart().records).toBe(0);
});

describe("with ten times the data", () => {
  let small: LoadedNode;
  let large: LoadedNode;
  beforeAll(() => {
    small = new LoadedNode(ITEMS);
    large = new LoadedNode(10 * ITEMS);
  });

  it("a clean start reads no values, and still counts keys, tombstones and conflicts", () => {
    const { bytes, records } = large.restart(REAP_MS + IDLE_MS);
    const all = BUCKETS.length * large.items;
    const fifth = large.items / 5;
    expect(large.node.stats()).toMatchObject({ liveKeys: all * 0.8, tombstones: 3 * fifth, conflicts: 2 * fifth });
    expect(records).toBe(0);
    // The index of keys is in memory, so a start reads its files.
    expect(bytes / all).toBeLessThan(VALUE_BYTES / 8);
  });

  /** How many times as much the larger node reads for one page of each bucket. Those pages share upper blocks. */
  function growthOf(read: string): number {
    for (const each of [small, large]) each.restart();
    const buckets = bucketsOf[read] ?? BUCKETS;
    const bytesOn = (node: LoadedNode): number => buckets.reduce((sum, bucket) => sum + node.bytesFor(read, bucket), 0);
    return bytesOn(large) / bytesOn(small);
  }

  const middling = Object.keys(reads).filter((read) => read.includes("middling"));

  it.each(Object.keys(reads).filter((read) => !middling.includes(read)))(
    "a page reads at most twice as much: %s",
    (read) => {
      expect(growthOf(read)).toBeLessThanOrEqual(2);
    },
  );

  // Keys do not come sorted by name (decision 72).
  it.each(middling)("a page grows at most with the square root: %s", (read) => {
    expect(growthOf(read)).toBeLessThanOrEqual(Math.sqrt(10));
  });
});
