/** `bucket.watch`, on the fake. */
import { expect, onTestFinished, test } from "vitest";
import { ClosedError, ConflictError, json, resolvers, text, ValidationError } from "../../src/index.js";
import { openFake } from "../../src/testing.js";

async function fake() {
  const kv = await openFake();
  onTestFinished(() => kv.close());
  return kv;
}

async function next<T>(events: AsyncGenerator<T, void>): Promise<T> {
  return (await events.next()).value as T;
}

test("a change has what get gives, and its cursor continues in another watch", async () => {
  const carts = (await fake()).bucket("carts", { codec: json<number>(), resolve: resolvers.max() });
  const events = carts.watch();
  expect(await next(events)).toMatchObject({ type: "ready" });
  await carts.put("ada", 1);
  const change = await next(events);
  expect(change).toEqual({
    type: "change",
    key: "ada",
    deleted: false,
    cursor: change.cursor,
    ...(await carts.get("ada")),
  });
  await events.return();
  await carts.delete("ada");
  const again = carts.watch({ cursor: change.cursor });
  expect([await next(again), await next(again)]).toMatchObject([{ type: "ready" }, { key: "ada", deleted: true }]);
});

test("a watch of a consistent bucket creates it, and follows one collection", async () => {
  const kv = await fake();
  const orders = kv.consistentBucket("orders", { codec: text(), ordered: true });
  const events = orders.watch({ key: "ada", prefix: "2026" });
  await next(events);
  await orders.collection("bob").put("2026-1", "ink");
  const { version } = await orders.collection("ada").put("2026-2", "pen");
  expect(await next(events)).toMatchObject({ type: "change", key: "ada", sort: "2026-2", value: "pen", version });
  await kv.deleteBucket("orders");
  expect(await next(events)).toMatchObject({ type: "reset" });
});

test("a watch refuses the keys of the other kind of bucket (I383)", async () => {
  const kv = await fake();
  const events = kv.bucket("seats", { codec: text() }).watch();
  const seats = kv.consistentBucket("seats", { codec: text() });
  await seats.get("12a");
  await next(events);
  await seats.put("12a", "ada");
  await expect(events.next()).rejects.toThrow("open it with consistentBucket");
});

test("a key that cannot be resolved does not end the watch", async () => {
  const kv = await fake();
  const notes = kv.bucket("notes", { codec: json<string>(), resolve: resolvers.threeWay() });
  const events = notes.watch();
  await next(events);
  await kv.injectConflict(notes, "torn", ["a", "b"]);
  await notes.put("whole", "c");
  const seen = [];
  for await (const event of events) if (seen.push(event) && "key" in event && event.key === "whole") break;
  expect(seen.at(-2)).toMatchObject({ type: "unreadable", key: "torn", error: expect.any(ConflictError) });
});

test("it resumes by itself after failures", async () => {
  const kv = await fake();
  const notes = kv.bucket("notes", { codec: text(), resolve: resolvers.max() });
  const events = notes.watch();
  await next(events);
  await notes.put("k", "v");
  kv.injectFailure({ operation: "watch", how: "lost-answer" });
  kv.injectFailure({ operation: "watch", how: "timeout", times: 2 });
  expect(await next(events)).toMatchObject({ key: "k", value: "v" });
});

test("its signal ends it without an error, and closing the client with one", async () => {
  const kv = await fake();
  const notes = kv.bucket("notes", { codec: text() });
  const ended = new AbortController();
  const aborted = notes.watch({ signal: ended.signal });
  const closed = notes.watch();
  await Promise.all([next(aborted), next(closed)]);
  const waiting = Promise.allSettled([aborted.next(), closed.next()]);
  ended.abort();
  await kv.close();
  expect(await waiting).toMatchObject([{ value: { done: true } }, { reason: expect.any(ClosedError) }]);
});

test.each([{ key: "" }, { key: "\ud800" }, { key: "k", prefix: "p" }, { cursor: "17" }, { key: 7 as never }])(
  "refuses %j",
  async (options) => {
    await expect((await fake()).bucket("notes", { codec: text() }).watch(options).next()).rejects.toThrow(
      ValidationError,
    );
  },
);
