/** Writes and reads the items of the ordered buckets, and keeps their history for check/ranges.ts. */
import {
  isOrderedKind,
  keyIdOf,
  valued,
  type Bounds,
  type ItemPage,
  type KeyId,
  type KeyPage,
  type Node,
  type Outcome,
  type PageItem,
  type PutCommand,
} from "@kvorum/core";
import type { Ends } from "../../check/ends.js";
import { judgeReadings, type ItemHistory, type PagedRead, type Shown } from "../../check/ranges.js";
import type { Report } from "../../excuses.js";
import { indexedBuckets } from "../../world/indexed.js";
import { BY_COLOUR, colourAt, orderedBuckets, stepIn, valueAt, type OrderedBucket } from "../../world/ordered.js";
import type { SimulatedWorld } from "../../world/simulated-world.js";
import { createBucket } from "../create-bucket.js";
import { PAGE_MS, PAGE_OPTIONS as options, readPages, type Paging } from "./pages.js";

export interface Item extends ItemHistory {
  readonly bucket: keyof typeof KINDS;
  context: Uint8Array;
}

/** With a key, a range; with a colour, a query of the index; with neither, a scan or a list. */
export interface Asked extends Pick<Bounds, "reverse"> {
  readonly bucket: OrderedBucket;
  readonly key?: string;
  readonly start?: string;
  readonly colour?: string;
  /** The id of the index, unless it is the lasting one. */
  readonly index?: string;
  /** Of the keys of a scan or a list. */
  readonly prefix?: string;
  readonly isList?: boolean;
  /** A range ends with the first page that has an item. */
  readonly isHead?: boolean;
  readonly limit: number;
}

/** `expire` puts a value with a TTL. */
export type ItemChange = "put" | "delete" | "expire";

const TTL_SECONDS = 1;
const WRITE_MS = 1_000;
const KINDS = { ...orderedBuckets, ...indexedBuckets };

export class Collections {
  readonly #items = new Map<string, Item>();
  readonly readings: PagedRead[] = [];
  #lostAtMs = -Infinity;
  acknowledged = 0;

  constructor(
    readonly world: SimulatedWorld,
    readonly ends: Ends,
  ) {
    world.on((event) => {
      if (event.kind !== "fault") return;
      if (event.fault === "wipe" || event.fault === "damage") this.#lostAtMs = world.nowMs;
    });
  }

  /** Lets time pass until all members know the buckets. Returns false if they do not. */
  createBuckets(): boolean {
    return (
      createBucket(this.world, "orders", { ordered: true }) &&
      createBucket(this.world, "ledger", { ordered: true, consistency: "consistent" })
    );
  }

  item(bucket: Item["bucket"], key: string, sort: string): Item {
    const name = `${bucket}/${key}/${sort}`;
    return this.#items.getOrInsertComputed(name, () => ({ bucket, key, sort, writes: [], context: new Uint8Array() }));
  }

  keyOf({ bucket, key, sort }: Pick<Item, "bucket" | "key" | "sort">): KeyId {
    const { primitives, shape } = this.world;
    const kind = KINDS[bucket];
    return keyIdOf(primitives, shape.partitions, bucket, key, kind, isOrderedKind(kind) ? sort : undefined);
  }

  /** Takes the item to its next step. After a delete, a TTL, or a write whose outcome is unknown, it must not be written again. */
  write(
    node: string,
    item: Item,
    change: ItemChange,
    done: (mayGoOn: boolean) => void,
    own: Partial<PutCommand> = {},
  ): void {
    const { world } = this;
    const isDelete = change === "delete";
    const ttlSeconds = change === "expire" ? TTL_SECONDS : undefined;
    const write = { isDelete, ttlSeconds, startMs: world.nowMs, endMs: Infinity, isFragile: false };
    const step = item.writes.push(write);
    const content = isDelete
      ? { value: undefined, contentType: "" }
      : { value: valueAt(step), contentType: "text/plain", ttlSeconds };
    const manner = { w: undefined, sloppy: false, ifAbsent: false, operation: undefined, hops: 0 };
    const command = {
      kind: "put",
      id: this.keyOf(item).id,
      context: item.context,
      ...content,
      ...manner,
      ...own,
    } as const;
    world.request("collector", node, command, WRITE_MS, (reply) => {
      const isRefused = reply?.kind === "failed" && reply.failure.effect === "none";
      if (isRefused) item.writes.pop();
      if (reply?.kind !== "put-done") return done(isRefused);
      write.endMs = world.nowMs;
      write.isFragile = reply.needed < 2;
      item.context = reply.context.slice();
      this.acknowledged++;
      done(change === "put");
    });
  }

  /** Reads all pages, each through the next of these members. `done` gets the reason if that fails. */
  read(nodes: readonly string[], asked: Asked, done: (failure: string | undefined) => void): void {
    const { world } = this;
    const startMs = world.nowMs;
    const shown: Shown[] = [];
    const keys: string[] = [];
    const lastSort = (): string | undefined => (asked.isHead === true ? shown.at(-1)?.item.sort : undefined);
    const paging: Paging<ItemPage | KeyPage> = {
      ask: (node, cursor, end) => askPage(node, asked, cursor, end),
      take: (node, page) => {
        if ("keys" in page) keys.push(...page.keys);
        else shown.push(...page.items.flatMap((item) => this.#shownBy(node, asked.bucket, item)));
        return lastSort() !== undefined;
      },
    };
    readPages(world, nodes, paging, (failure) => {
      const description = `the read ${JSON.stringify(asked)} through ${nodes.join(" ")}`;
      if (failure === undefined)
        this.readings.push({ ...demandsOf(asked, lastSort()), description, startMs, endMs: world.nowMs, shown, keys });
      done(failure);
    });
  }

  judge(report: Report): void {
    judgeReadings(
      { items: [...this.#items.values()], readings: this.readings, ends: this.ends, lostAtMs: this.#lostAtMs },
      report,
    );
  }

  #shownBy(node: Node, bucket: OrderedBucket, { key, sort = "", got }: PageItem): Shown[] {
    const item = this.item(bucket, key, sort);
    return valued(node.states.decode(got.body)).map(({ value }) => ({ item, step: stepIn(value) }));
  }
}

function askPage(
  node: Node,
  { key, colour, index = BY_COLOUR.id, isList, ...rest }: Asked,
  cursor: string | undefined,
  done: (page: Outcome<ItemPage | KeyPage>) => void,
): void {
  const query = { ...rest, cursor };
  if (key !== undefined) node.ranges.range({ ...query, key }, options, done);
  else if (colour !== undefined) node.indexes.query({ ...query, index, equal: [colour] }, options, done);
  else if (isList === true)
    node.listKeys({ prefix: "", ...rest, ...(cursor !== undefined && { cursor }) }, PAGE_MS, done);
  else node.ranges.scan(query, options, done);
}

/** `last`: the sort key at which the reader has stopped. */
function demandsOf(
  { bucket, key, start = "", colour, reverse, prefix = "", isList }: Asked,
  last: string | undefined,
): Omit<PagedRead, "description" | "startMs" | "endMs" | "shown" | "keys"> {
  const by = key !== undefined ? "range" : colour !== undefined ? "index" : isList === true ? "list" : "scan";
  // In an id, the byte behind the key is greater than any of a text.
  const nameOf = ({ item }: Shown): string => `${item.key}~${item.sort}`;
  const compare = (a: Shown, b: Shown): number =>
    nameOf(a) === nameOf(b) ? 0 : nameOf(a) < nameOf(b) === (reverse !== true) ? -1 : 1;
  return {
    by,
    bucket,
    isConsistent: orderedBuckets[bucket] === "ordered-consistent",
    asksFor: (item, step) =>
      (key ?? item.key) === item.key &&
      item.key.startsWith(prefix) &&
      item.sort >= start &&
      item.sort <= (last ?? item.sort) &&
      (colour ?? colourAt(step)) === colourAt(step),
    compare: by === "scan" ? undefined : compare,
  };
}
