/** Tables on whole nodes in virtual time. */
import { ampleMemory, tableBucket, type Clock, type NodeSettings, type Outcome } from "@kvorum/core";
import { TestCluster } from "../../../core/test/node/cluster.js";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { ITEM_RULES } from "../../src/dynamodb/model/items/merging.js";
import type { Table } from "../../src/dynamodb/model/table.js";
import { ReadRoom } from "../../src/network/http/reading.js";
import { NodeFailure } from "../../src/base/node-failure.js";
import { Catalog, encodeTable } from "../../src/dynamodb/catalog/catalog.js";
import { tableHooks } from "../../src/dynamodb/catalog/hooks.js";
import { type Answer, ask, type Attempt, HELD_MS } from "../../src/testing/virtual-api.js";

export type { Answer };

export interface Sent extends Attempt {
  /** The node that gets the request. */
  readonly at?: string;
}

export class VirtualTables {
  readonly cluster: TestCluster;
  /** All nodes learn of a table before its creation is answered, so here they share n1's catalog, until {@link catalogueAt}. */
  readonly catalog = new Catalog();
  readonly clock: Clock;
  /** Shared by all nodes. */
  reads: ReadRoom;
  readonly #catalogs = new Map<string, Catalog>();
  #revision = 0;

  constructor(members = 3, settings: Partial<NodeSettings> = {}) {
    this.cluster = new TestCluster(1, settings);
    const { cluster, catalog } = this;
    const { timeline } = cluster;
    const optionsOf = (member: string) => {
      const own = (): Catalog => this.#catalogs.get(member) ?? catalog;
      return tableHooks({ ofBucket: (bucket) => own().ofBucket(bucket), find: (name) => own().find(name) });
    };
    for (let n = 1; n <= members; n++) {
      cluster.more = optionsOf(`n${n}`);
      cluster.start(`n${n}`);
    }
    cluster.more = optionsOf("");
    cluster.settle();
    catalog.follow(cluster.node("n1").tableBuckets, () => {});
    this.clock = {
      monotonicMs: () => timeline.nowMs,
      wallMs: () => 1_700_000_000_000 + timeline.nowMs,
      after: (delayMs, run) => timeline.after(delayMs, run),
    };
    this.reads = new ReadRoom(ampleMemory.httpReadsBytesMax, this.clock);
  }

  /** Gives a member's API, streams and indexes a catalog of its own, until it is restarted. */
  catalogAt(member: string): Catalog {
    const catalog = new Catalog();
    catalog.follow(this.cluster.node(member).tableBuckets, () => {});
    this.#catalogs.set(member, catalog);
    return catalog;
  }

  /** Creates the table, with the key `pk` by default, or changes it. */
  define(name: string, settings: Partial<Table> = {}): void {
    const { tableBuckets } = this.cluster.node("n1");
    const revision = (this.#revision = tableBuckets.revisionAfter(this.#revision));
    const table: Table = {
      name,
      id: name,
      bucket: tableBucket(name, "0".repeat(12)),
      createdAtMs: 0,
      isAvailable: false,
      key: { hash: [{ name: "pk", type: "S" }], range: [] },
      localIndexes: [],
      globalIndexes: [],
      streams: [],
      isProtected: false,
      capacity: {},
      ...this.catalog.find(name),
      ...settings,
      revision,
    };
    const kind = table.isAvailable ? { merge: ITEM_RULES } : { consistency: "consistent" as const };
    const bucket = {
      bucket: table.bucket,
      settings: { ordered: true, ...kind },
      definition: encodeTable(table),
      revision,
    };
    const outcome = this.cluster.wait<Outcome<unknown>>((done) => tableBuckets.define(bucket, done));
    if (!outcome.ok) throw new NodeFailure(outcome.failure);
  }

  call(operation: string, request: object, sent: Sent = {}): Promise<Answer> {
    return this.wait(this.begin(operation, request, sent));
  }

  /** The answer comes only while time passes. */
  begin(operation: string, request: object, { at = "n1", ...sent }: Sent = {}): Promise<Answer> {
    const { clock, reads } = this;
    const catalog = this.#catalogs.get(at) ?? this.catalog;
    return ask({ node: this.cluster.node(at), primitives, clock, catalog, reads }, operation, request, sent);
  }

  /** Lets time pass until the promise is settled. */
  async wait<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = (): boolean => (isSettled = true);
    void promise.then(settle, settle);
    for (let ms = 0; ms < 2 * HELD_MS; ms += 2) {
      await new Promise(setImmediate);
      if (isSettled) return promise;
      this.cluster.timeline.run(2);
    }
    throw new Error("no answer");
  }

  pass(ms: number): Promise<void> {
    return this.wait(new Promise((resolve) => this.clock.after(ms, resolve)));
  }
}

export const S = (text: string): { S: string } => ({ S: text });
export const N = (number: number | string): { N: string } => ({ N: String(number) });

/** The members that name an item of a table with the default key. */
export const at = (TableName: string, pk: string): { TableName: string; Key: object } => ({
  TableName,
  Key: { pk: S(pk) },
});

export const adding = (table: string, pk: string, amount = 1): object => ({
  ...at(table, pk),
  UpdateExpression: "ADD n :amount",
  ExpressionAttributeValues: { ":amount": N(amount) },
});

export const setting = (table: string, key: string, name: string, value: object): object => ({
  ...at(table, key),
  UpdateExpression: `SET ${name} = :v`,
  ExpressionAttributeValues: { ":v": value },
});

export function ownersOf(tables: VirtualTables, table: string, key: string): readonly string[] {
  const node = tables.cluster.node("n1");
  return node.place(node.keyOf(tables.catalog.find(table)?.bucket ?? "", key).id).preferenceList;
}
