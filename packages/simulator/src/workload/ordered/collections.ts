/** Writes and reads the items of the ordered buckets, and keeps their history for check/ranges.ts. */
import {
  keyIdOf,
  valued,
  type Bounds,
  type ItemPage,
  type KeyId,
  type Node,
  type Outcome,
  type PageItem,
} from "@kvorum/core";
import { judgeReadings, type ItemHistory, type Reading, type Shown } from "../../check/ranges.js";
import { BY_COLOUR, colourAt, orderedBuckets, stepIn, valueAt, type OrderedBucket } from "../../world/ordered.js";
import type { SimulatedWorld } from "../../world/simulated-world.js";
import { createBucket } from "../create-bucket.js";

export interface Item extends ItemHistory {
  readonly bucket: OrderedBucket;
  context: Uint8Array;
}

/** With a key, a range; with a colour, a query of the index; with neither, a scan. */
export interface Asked extends Pick<Bounds, "reverse"> {
  readonly bucket: OrderedBucket;
  readonly key?: string;
  readonly start?: string;
  readonly colour?: string;
  readonly limit: number;
}

const WRITE_MS = 1_000;
const PAGE_MS = 1_500;

export class Collections {
  readonly #items = new Map<string, Item>();
  readonly readings: Reading[] = [];
  readonly #losses = { lostAtMs: -Infinity, damagedAtMs: -Infinity };

  constructor(readonly world: SimulatedWorld) {
    world.on((event) => {
      if (event.kind !== "fault") return;
      if (event.fault === "wipe" || event.fault === "damage") this.#losses.lostAtMs = world.nowMs;
      if (event.fault === "damage") this.#losses.damagedAtMs = world.nowMs;
    });
  }

  /** Lets time pass until all members know the buckets. Returns false if they do not. */
  createBuckets(): boolean {
    return (
      createBucket(this.world, "orders", { ordered: true }) &&
      createBucket(this.world, "ledger", { ordered: true, consistency: "consistent" })
    );
  }

  item(bucket: OrderedBucket, key: string, sort: string): Item {
    const name = `${bucket}/${key}/${sort}`;
    const item = this.#items.get(name) ?? { bucket, key, sort, writes: [], context: new Uint8Array() };
    this.#items.set(name, item);
    return item;
  }

  keyOf({ bucket, key, sort }: Pick<Item, "bucket" | "key" | "sort">): KeyId {
    return keyIdOf(this.world.primitives, this.world.shape.partitions, bucket, key, orderedBuckets[bucket], sort);
  }

  /** Takes the item to its next step. After a delete, or a write whose outcome is unknown, it must not be written again. */
  write(node: string, item: Item, isDelete: boolean, done: (mayGoOn: boolean) => void): void {
    const { world } = this;
    const write = { isDelete, startMs: world.nowMs, endMs: Infinity, isFragile: false };
    const step = item.writes.push(write);
    const content = isDelete
      ? { value: undefined, contentType: "" }
      : { value: valueAt(step), contentType: "text/plain" };
    const manner = { w: undefined, sloppy: false, ifAbsent: false, operation: undefined, hops: 0 };
    const command = { kind: "put", id: this.keyOf(item).id, context: item.context, ...content, ...manner } as const;
    world.request("collector", node, command, WRITE_MS, (reply) => {
      const isRefused = reply?.kind === "failed" && reply.failure.effect === "none";
      if (isRefused) item.writes.pop();
      if (reply?.kind !== "put-done") return done(isRefused);
      [write.endMs, write.isFragile, item.context] = [world.nowMs, reply.needed < 2, reply.context.slice()];
      done(!isDelete);
    });
  }

  /** Reads all pages, each through the next of these members. `done` gets the reason if that fails. */
  read(nodes: readonly string[], asked: Asked, done: (failure: string | undefined) => void): void {
    const { world } = this;
    const startMs = world.nowMs;
    const shown: Shown[] = [];
    const page = (number: number, cursor: string | undefined): void => {
      const { node, process } = world.member(nodes[number % nodes.length] as string);
      if (node === undefined) return done("the member is down");
      let isOver = false;
      const end = (outcome: Outcome<ItemPage> | undefined): void => {
        if (isOver) return;
        isOver = true;
        cancel();
        if (outcome?.ok !== true) return done(outcome?.failure.detail ?? "no answer");
        shown.push(...outcome.value.items.flatMap((item) => this.#shownBy(node, asked.bucket, item)));
        const next = outcome.value.cursor;
        if (next !== null) return void world.after(0, () => page(number + 1, next));
        const description = `the read ${JSON.stringify(asked)} through ${nodes.join(" ")}`;
        this.readings.push({ ...demandsOf(asked), description, startMs, endMs: world.nowMs, shown });
        done(undefined);
      };
      const cancel = world.after(2 * PAGE_MS, () => end(undefined));
      process?.run(() => askPage(node, asked, cursor, end));
    };
    page(0, undefined);
  }

  judge(report: (invariant: string, what: string) => void): void {
    judgeReadings({ items: [...this.#items.values()], readings: this.readings, ...this.#losses }, report);
  }

  #shownBy(node: Node, bucket: OrderedBucket, { key, sort = "", got }: PageItem): Shown[] {
    const item = this.item(bucket, key, sort);
    return valued(node.states.decode(got.body)).map(({ value }) => ({ item, step: stepIn(value) }));
  }
}

function askPage(
  node: Node,
  { key, colour, ...rest }: Asked,
  cursor: string | undefined,
  done: (page: Outcome<ItemPage>) => void,
): void {
  const query = { ...rest, cursor };
  const options = { door: "embedded", timeoutMs: PAGE_MS } as const;
  if (key !== undefined) node.ranges.range({ ...query, key }, options, done);
  else if (colour !== undefined) node.indexes.query({ ...query, index: BY_COLOUR.id, equal: [colour] }, options, done);
  else node.ranges.scan(query, options, done);
}

function demandsOf({
  bucket,
  key,
  start = "",
  colour,
  reverse,
}: Asked): Omit<Reading, "description" | "startMs" | "endMs" | "shown"> {
  const by = key !== undefined ? "range" : colour !== undefined ? "index" : "scan";
  // All keys have one length.
  const nameOf = ({ item }: Shown): string => item.key + item.sort;
  const compare = (a: Shown, b: Shown): number =>
    nameOf(a) === nameOf(b) ? 0 : nameOf(a) < nameOf(b) === (reverse !== true) ? -1 : 1;
  return {
    by,
    bucket,
    isConsistent: orderedBuckets[bucket] === "ordered-consistent",
    asksFor: (item, step) =>
      (key ?? item.key) === item.key && item.sort >= start && (colour ?? colourAt(step)) === colourAt(step),
    compare: by === "scan" ? undefined : compare,
  };
}
