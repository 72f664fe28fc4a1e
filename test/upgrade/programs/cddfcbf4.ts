/** A program for 0.2.0. It uses what that release added: merging, patches, registers, transactions, locks, collections and watches. */
import assert from "node:assert/strict";
import { json, open, resolvers } from "kvorum";

const kv = await open({ data: String(process.argv[2]) });

await kv.configure("stock", { merge: { "/count": "sum" } });
const stock = kv.bucket("stock", { codec: json<{ count: number }>(), resolve: resolvers.threeWay() });
const events = stock.watch();
await events.next();
await stock.put("tea", { count: 10 });
assert.equal((await events.next()).value?.type, "change");
await events.return?.(undefined);
await stock.patch("tea", { increment: { "/count": -3 } });
assert.deepEqual((await stock.get("tea"))?.value, { count: 7 });

const seats = kv.consistentBucket("seats", { codec: json<string>() });
const { version } = await seats.put("12A", "ada", { ifAbsent: true });
await seats.put("12A", "bob", { ifVersion: version });
await assert.rejects(seats.put("12A", "eve", { ifVersion: version }), { code: "condition-failed" });
const [taken] = await seats.batch([{ op: "put", key: "12A", value: "eve", ifAbsent: true }]);
assert.equal(taken?.ok, false);

const account = kv.consistentBucket("ledger", { codec: json<number>(), ordered: true }).collection("ada");
await kv.transaction(async (tx) => {
  tx.put(account, "balance", ((await tx.get(account, "balance")) ?? 0) + 25);
  tx.put(account, "entry/1", 25);
});
const sorts: string[] = [];
for await (const { sort } of account.range({ reverse: true })) sorts.push(sort);
assert.deepEqual(sorts, ["entry/1", "balance"]);

const lock = await kv.lock("report", { ttl: 60 });
assert.equal(await kv.tryLock("report"), undefined);
await lock.release();

await kv.deleteBucket("stock");
await kv.close();
console.log("end");
