/**
 * The sorted ids of the groups that were read last (decision 72). The store's index has no keys, so the first read of a
 * group scans its records. Writes add their ids from the start of that scan, so an order lacks no stored item (I411).
 */
import { BucketNames, keyStartOf, SLASH, type KeyId } from "../../base/key-id.js";
import { groupOfHash, hashesOf, partitionOfGroup, positionOf } from "../../ordering/item-positions.js";
import { SortedSet } from "../../ordering/sorted-set.js";
import type { Scanned } from "../../ports/storage.js";
import type { PartSaid } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Follower } from "../replica/record-writer.js";
import type { Replica } from "../replica/replica.js";
import type { Deadlines } from "../rpc/deadlines.js";
import { scanSlowly } from "./slow-scan.js";
import { Waiters } from "../order/waiters.js";

export interface OrderCacheOptions {
  readonly environment: Environment;
  readonly replica: Pick<Replica, "scan">;
  readonly deadlines: Deadlines;
}

export type NoOrder = Exclude<PartSaid["status"], "ok" | "fenced">;

/** What an order takes beside its ids. */
const ORDER_BYTES = 600;
/** For how long a group that does not fit into the budget is not scanned again. */
const TOO_LARGE_MS = 60_000;

/** The items of one bucket in one group. */
class Order {
  positions = new SortedSet();
  state: "sorting" | "ready" | "too-large" = "sorting";
  /** The hashes of records that could not be read. Each may be an item that the order lacks. */
  damaged: readonly bigint[] = [];
  tooLargeUntilMs = 0;
  readonly waiters = new Waiters();

  constructor(
    readonly group: number,
    readonly bucket: string,
    readonly prefix: Uint8Array,
  ) {}
}

export class OrderCache implements Follower {
  readonly #options: OrderCacheOptions;
  readonly #names: BucketNames;
  readonly #groups = new Map<number, Order[]>();
  /** The least recently used one first. */
  readonly #orders = new Set<Order>();
  #isStopped = false;
  memoryBytes = 0;

  constructor(options: OrderCacheOptions) {
    this.#options = options;
    this.#names = new BucketNames(options.environment.primitives);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** `prefix`: of ids, with at least their bucket and kind. */
  has(group: number, prefix: Uint8Array): boolean {
    return this.#find(group, prefix) !== undefined;
  }

  /** Gives the positions of the bucket's items in the group. If they are not sorted yet, it waits for that briefly. */
  use(group: number, prefix: Uint8Array, done: (positions: SortedSet | NoOrder) => void): void {
    const { environment, deadlines } = this.#options;
    let order = this.#find(group, prefix);
    if (order?.state === "too-large" && environment.clock.monotonicMs() >= order.tooLargeUntilMs) {
      this.#drop(order);
      order = undefined;
    }
    if (order === undefined) order = this.#begin(group, prefix);
    else if (order.state === "ready" && order.damaged.length > 0) this.#recheck(order);
    if (this.#orders.delete(order)) this.#orders.add(order);
    const used = order;
    const answer = (): void =>
      done(used.state !== "ready" ? used.state : used.damaged.length > 0 ? "unknown" : used.positions);
    if (order.state === "sorting") order.waiters.add(deadlines, answer);
    else answer();
  }

  changed(key: KeyId, before: Uint8Array | undefined, after: Uint8Array | undefined): void {
    if (this.#groups.size === 0 || (before !== undefined && after !== undefined)) return;
    const order = this.#find(groupOfHash(key.hash), key.id);
    if (order === undefined) return;
    this.#change(order, after === undefined ? "delete" : "add", key.hash, key.id);
    // Its bucket may have been deleted, or its partition has moved away.
    if (order.state === "ready" && order.positions.size === 0) this.#drop(order);
  }

  undone(key: KeyId): void {
    this.changed(key, undefined, key.id);
  }

  #find(group: number, id: Uint8Array): Order | undefined {
    const orders = this.#groups.get(group);
    if (orders === undefined) return undefined;
    const bucket = this.#names.countedAs(id);
    return orders.find((order) => order.bucket === bucket);
  }

  #begin(group: number, id: Uint8Array): Order {
    const order = new Order(group, this.#names.countedAs(id), id.slice(0, keyStartOf(id, id.indexOf(SLASH))));
    this.#groups.set(group, [...(this.#groups.get(group) ?? []), order]);
    this.#orders.add(order);
    this.memoryBytes += ORDER_BYTES;
    this.#fit();
    this.#scan(order, hashesOf(group, group));
    return order;
  }

  /** The damaged records may have been repaired, or removed. */
  #recheck(order: Order): void {
    const hashes = order.damaged.toSorted((a, b) => (a < b ? -1 : 1));
    order.state = "sorting";
    this.#scan(order, { from: hashes[0] as bigint, to: hashes.at(-1) as bigint });
  }

  #scan(order: Order, hashes: ReturnType<typeof hashesOf>): void {
    const { environment, replica } = this.#options;
    const end = ({ damaged, hashes: named }: Required<Scanned>): void => {
      order.damaged = damaged > named.length ? [hashes.from, hashes.to] : named;
      order.state = "ready";
      order.waiters.wake();
    };
    scanSlowly(
      { clock: environment.clock, replica },
      {
        partition: partitionOfGroup(order.group, environment.identity.partitions),
        hashes,
        prefix: order.prefix,
        visit: ({ hash, key }) => this.#change(order, "add", hash, key),
        isWanted: () => order.state === "sorting" && this.#orders.has(order) && !this.#isStopped,
      },
      end,
    );
  }

  #change(order: Order, change: "add" | "delete", hash: bigint, id: Uint8Array): void {
    const { positions } = order;
    if (order.state === "too-large" || !this.#orders.has(order)) return;
    const before = positions.memoryBytes;
    positions[change](positionOf(hash, id));
    this.memoryBytes += positions.memoryBytes - before;
    if (positions.memoryBytes + ORDER_BYTES > this.#options.environment.settings.orderCacheBytesMax)
      this.#refuse(order);
    this.#fit();
  }

  #refuse(order: Order): void {
    const { clock, log } = this.#options.environment;
    log("warn", "a collection is too large for the order cache", { items: order.positions.size });
    this.memoryBytes -= order.positions.memoryBytes;
    order.positions = new SortedSet();
    order.state = "too-large";
    order.tooLargeUntilMs = clock.monotonicMs() + TOO_LARGE_MS;
  }

  #fit(): void {
    const { orderCacheBytesMax } = this.#options.environment.settings;
    if (this.memoryBytes <= orderCacheBytesMax) return;
    for (const order of this.#orders) {
      this.#drop(order);
      if (this.memoryBytes <= orderCacheBytesMax) return;
    }
  }

  #drop(order: Order): void {
    const others = (this.#groups.get(order.group) ?? []).filter((other) => other !== order);
    if (others.length === 0) this.#groups.delete(order.group);
    else this.#groups.set(order.group, others);
    if (this.#orders.delete(order)) this.memoryBytes -= ORDER_BYTES + order.positions.memoryBytes;
  }
}
