/** `putMany` over real connections: which values share a message, and what happens to those that it did not store (I141). */
import { connect, text } from "@kvorum/client";
import type { ClientPuts, PutCommand, PutResult } from "@kvorum/core";
import { expect, it, onTestFinished } from "vitest";
import { bytes, cluster } from "../fake-cluster.js";
import { putDone, type Arrival } from "../fake-node.js";

type OnBatch = (arrival: Arrival, batch: ClientPuts) => void;

const entriesOf = (count: number, prefix = "k", value = "v") =>
  Array.from({ length: count }, (_, at) => ({ key: `${prefix}${at}`, value }));

/** The context of a stored value is its key. */
function answering(resultAt: (at: number) => PutResult): OnBatch {
  return ({ reply }, { entries }) => {
    const results = entries.map((_, at) => resultAt(at));
    const receipts = entries
      .filter((_, at) => results[at] === "stored")
      .map(({ key }) => ({ context: key, needed: 2 }));
    reply({ kind: "client-puts-said", results, receipts });
  };
}

/** A bucket on a member that stores every single put. */
async function bucketWith(onBatch = answering(() => "stored")) {
  const nodes = await cluster(1);
  const batches: ClientPuts[] = [];
  const puts: PutCommand[] = [];
  for (const node of nodes) {
    node.behaviour = (arrival) => {
      const { message } = arrival.envelope;
      if (message.kind === "client-puts") {
        batches.push(message);
        onBatch(arrival, message);
      } else if (message.kind === "put") {
        puts.push(message);
        arrival.reply(putDone(bytes(33)));
      }
    };
  }
  const kv = await connect(
    nodes.map(({ address }) => address),
    { timeout: 30_000 },
  );
  onTestFinished(() => kv.close());
  return { kv, bucket: kv.bucket("b", { codec: text() }), batches, puts };
}

it("values share one message; those that it did not store follow alone, with the same operation ids", async () => {
  const { bucket, batches, puts } = await bucketWith(
    answering((at) => (["stored", "alone", "unknown"] as const)[at] ?? "stored"),
  );
  const outcomes = await bucket.putMany(entriesOf(20));
  const contexts = outcomes.map((outcome) => outcome.ok && Buffer.from(outcome.context, "base64url").toString());
  expect(contexts.slice(0, 5)).toEqual(["k0", "!", "!", "k3", "k4"]);
  expect(batches).toHaveLength(1);
  expect(puts.map(({ operation }) => operation)).toMatchObject([
    { id: batches[0]?.entries[1]?.operationId, maybeRetry: false },
    { id: batches[0]?.entries[2]?.operationId, maybeRetry: true },
  ]);
  await bucket.put("k3", "again");
  expect(Buffer.from(puts[2]?.context ?? []).toString()).toBe("k3");
});

it("after a lost message all its values are retried, and the next call sends single puts", async () => {
  const { bucket, batches, puts } = await bucketWith(({ cut }) => cut());
  expect((await bucket.putMany(entriesOf(20))).every(({ ok }) => ok)).toBe(true);
  expect(puts.map(({ operation }) => operation?.maybeRetry)).toEqual(Array(20).fill(true));
  await bucket.putMany(entriesOf(20, "more"));
  expect([batches.length, puts.length]).toEqual([1, 40]);
});

it("the values of a refused message are first attempts when they are sent alone", async () => {
  const { bucket, puts } = await bucketWith(({ fail }) => fail({ code: "overloaded" }));
  await bucket.putMany(entriesOf(20));
  expect(puts.map(({ operation }) => operation?.maybeRetry)).toEqual(Array(20).fill(false));
});

it("closing the client says that the values may have been written; aborting gives the caller's reason", async () => {
  const closing = await bucketWith(() => void closing.kv.close());
  expect((await closing.bucket.putMany(entriesOf(20)))[7]).toMatchObject({
    error: { code: "closed", effect: "unknown" },
  });
  const abort = new AbortController();
  const { bucket, puts } = await bucketWith(() => abort.abort("enough"));
  expect((await bucket.putMany(entriesOf(20), { signal: abort.signal }))[7]).toMatchObject({ error: "enough" });
  expect(puts).toEqual([]);
});

it("what a shared message can't say is sent alone", async () => {
  const { bucket, batches } = await bucketWith();
  const options = [{ w: 3 }, { ttl: 0 }, { expires: Date.now() + 60_000 }, { ifAbsent: true }, { explain: true }];
  for (const [at, each] of options.entries()) await bucket.putMany(entriesOf(20, `${at}-`), each);
  await bucket.putMany(entriesOf(20, "read").map((entry) => ({ ...entry, context: "AQID" })));
  await bucket.putMany([...entriesOf(20, "twice"), ...entriesOf(1, "twice")]);
  await bucket.putMany(entriesOf(20, "large", "v".repeat(20_000)));
  expect(batches).toEqual([]);
});

it("calls at the same time have their own messages, and each message has a largest size", async () => {
  const { kv, bucket, batches } = await bucketWith();
  await Promise.all([
    bucket.putMany(entriesOf(20, "k", "v".repeat(16_000))),
    kv.bucket("c", { codec: text() }).putMany(entriesOf(30)),
  ]);
  expect(batches.map((batch) => `${batch.bucket} ${batch.entries.length}`).toSorted()).toEqual(["b 17", "b 3", "c 30"]);
});

it("a call whose keys exist stops sending each value twice", async () => {
  const { bucket, batches, puts } = await bucketWith(answering(() => "alone"));
  await bucket.putMany(entriesOf(1_000));
  expect([batches.length, puts.length]).toEqual([1, 1_000]);
});

it("later writes of a key follow the batch and its single put, in their order", async () => {
  const { bucket, puts } = await bucketWith(answering((at) => (at === 0 ? "alone" : "stored")));
  await Promise.all([bucket.putMany(entriesOf(20, "k", "old")), bucket.put("k0", "new"), bucket.delete("k0")]);
  expect(puts.map(({ value }) => value && Buffer.from(value).toString())).toEqual(["old", "new", undefined]);
});

it("a later put replaces what the batch has stored, and an earlier one keeps its key out of the batch", async () => {
  const { bucket, batches, puts } = await bucketWith();
  await Promise.all([bucket.put("k0", "first"), bucket.putMany(entriesOf(20)), bucket.put("k1", "last")]);
  expect(batches[0]?.entries).toHaveLength(19);
  expect(puts.map(({ context }) => Buffer.from(context).toString())).toEqual(["", "", "k1"]);
});

it("a write that waits for a batch keeps its own timeout", async () => {
  const { bucket } = await bucketWith(() => {});
  void bucket.putMany(entriesOf(20));
  await expect(bucket.put("k0", "new", { timeout: 50 })).rejects.toMatchObject({ code: "timeout", effect: "none" });
});
