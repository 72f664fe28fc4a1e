/** The requests through `@kvorum/client` with its defaults. */
import type * as Client from "@kvorum/client";
import { found } from "../tail/requests.js";
import {
  BATCH,
  checkCount,
  ORDERS_OF_OWNER,
  PAGE,
  visited,
  type Data,
  type OwnedOrder,
  type Requests,
} from "./requests.js";

export function clientRequests(library: typeof Client, client: Client.Kvorum, data: Data): Requests {
  const orders = client.documents<OwnedOrder>("orders");
  const checked = client.documents<OwnedOrder>("checked");
  const subscribed = client.documents<OwnedOrder>("subscribed");
  const indexed = client.documents<OwnedOrder>("indexed");
  const strong = client.consistentBucket("strong", { codec: library.json<OwnedOrder>() });
  return {
    get: async () => found(await orders.get(data.key())),
    put: () => orders.put(data.key(), data.changed()),
    patch: () => orders.patch(data.key(), { status: data.status() }),
    "minimal-patch": () => orders.patch(data.key(), { status: data.status() }, { returning: false }),
    update: () => orders.update(data.key(), (old) => visited(found(old))),
    async save() {
      const key = data.key();
      const base = found(await orders.get(key));
      await orders.put(key, visited(base.value), { base });
    },
    "schema-patch": () => checked.patch(data.key(), { status: data.status() }),
    "subscribed-patch": () => subscribed.patch(data.key(), { status: data.status() }),
    async find() {
      let count = 0;
      for await (const _ of indexed.find("byOwner", { equal: [data.owner()], limit: PAGE })) count++;
      checkCount(count, PAGE);
    },
    async query() {
      const where = { owner: data.owner(), visits: { $gte: 0 } };
      checkCount((await Array.fromAsync(indexed.find({ where, limit: PAGE }))).length, PAGE);
    },
    count: async () => checkCount(await indexed.count("byOwner", { equal: [data.owner()] }), ORDERS_OF_OWNER),
    "get-many": async () => checkBatch(await orders.getMany(data.keys(BATCH))),
    "put-many": async () =>
      checkBatch(await orders.putMany(data.keys(BATCH).map((key) => ({ key, value: data.changed() })))),
    "consistent-get": async () => found(await strong.get(data.key())),
    "consistent-put": () => strong.put(data.key(), data.changed()),
    transaction() {
      const keys = data.keys(2);
      return client.transaction((tx) =>
        Promise.all(keys.map(async (key) => tx.put(strong, key, visited(found(await tx.get(strong, key)))))),
      );
    },
  };
}

function checkBatch(outcomes: readonly Client.Outcome<unknown>[]): void {
  for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
}
