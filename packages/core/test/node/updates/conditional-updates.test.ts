// tier: more
/**
 * An update that comes straight from its read is written without a second one, but only where that would find nothing (I1110).
 * It and a patch that is alone take the fast path, and make what the general one makes (I1330).
 */
import { afterEach, expect, test, vi } from "vitest";
import { limits } from "../../../src/base/limits.js";
import type { BucketChange } from "../../../src/node/api/api.js";
import { LoneCalls } from "../../../src/node/updates/functions/lone-calls.js";
import { patchTypeFor } from "../../../src/merging/values/patch.js";
import { decodePast } from "../../../src/versions/past-operation.js";
import type { Got, PutCommand } from "../../../src/wire/messages.js";
import { hasFastPath, showStoredStates, TestCluster } from "../cluster.js";

const START = '{"n":1,"list":[1,2],"items":[{"id":"a"}],"text":"a\\nb\\n"}';

const SUM: BucketChange = { merge: { "/n": "sum", "/list": "set" } };
const ONE_MORE = '{"increment":{"/n":1}}';

const useOnlyRounds = () => vi.spyOn(LoneCalls.prototype, "apply").mockReturnValue(undefined);
afterEach(() => void vi.restoreAllMocks());

function written(settings?: BucketChange, more: Partial<PutCommand> = {}) {
  showStoredStates();
  const cluster = TestCluster.of(3);
  if (settings) cluster.wait((done) => cluster.node("n1").setBucketConfig("b", settings, done));
  const [first, second, third] = cluster.owners("k") as [string, string, string];
  let writes = 0;
  const write = (via: string, value: string, each: Partial<PutCommand>, key = "k") => {
    const id = new Uint8Array(16).fill(++writes).fill(1 + (writes >> 8), 0, 1);
    const operation = { id, check: 2n ** 60n, maybeRetry: false };
    const startMs = cluster.timeline.nowMs;
    const done = cluster.put(via, key, value, { contentType: "application/json", operation, ...each });
    return { said: done.ok ? "done" : done.failure.code, done, tookMs: cluster.timeline.nowMs - startMs };
  };
  const read = (via = first) => (cluster.get(via, "k", { lostForMs: 0 }) as { value: Got }).value;
  const update = (from: Got, value: string, each: Partial<PutCommand> = {}, isImmediate = true, via = first) => {
    const document = { ...each.document, action: "update", read: from.body, isImmediate } as const;
    return write(via, value, { context: from.context, ttlSeconds: 0, ...each, document });
  };
  const patch = (text: string, isOfDocument = true, each: Partial<PutCommand> = {}) => {
    const kind = isOfDocument ? ({ document: { action: "patch" } } as const) : { patch: { r: undefined } };
    return write(first, text, { contentType: patchTypeFor(text), ...kind, ...each });
  };
  write(first, START, { document: { action: "put" }, ...more });
  cluster.timeline.run(50);
  return { cluster, first, second, third, write, read, update, patch };
}

test.each<[string, string, BucketChange?, Partial<PutCommand>?]>([
  ["a number", START.replace('"n":1', '"n":2')],
  ["an append to a list", START.replace("[1,2]", "[1,2,3]")],
  ["a new element and a new field", START.replace('{"id":"a"}]', '{"id":"a"},{"id":"b"}],"new":true')],
  ["a line of a text", START.replace("b\\n", "b\\nc\\n"), { merge: { "/text": "text" } }],
  ["nothing", START],
  ["an expiry", "{}", undefined, { ttlSeconds: undefined, expiresAtMs: 1_800_000_000_000 }],
  ["records with values", "{}", { changes: "values" }],
  ["no records", "{}", { changes: "off" }],
  ["last write wins", "{}", { conflicts: "lww" }],
  ["a counter", START.replace('"n":1', '"n":2'), SUM],
  ["a field beside a counter", START.replace('"a"}]', '"b"}]'), SUM],
  [
    "a field that a schema has renamed",
    START.replace('"n":1', '"m":2'),
    undefined,
    { document: { action: "update", start: new TextEncoder().encode('[{"n":1},{"m":1}]') } },
  ],
])("it saves a round trip, and gives what a round gives: %s", (_, value, settings, each) => {
  const [short, long] = [true, false].map((isImmediate) => {
    if (!isImmediate) useOnlyRounds();
    const { cluster, read, update, third } = written(settings);
    const { done, tookMs } = update(read(), value, { writer: "w", ...each }, isImmediate);
    if (!done.ok) throw new Error(done.failure.detail);
    cluster.timeline.run(50);
    const stored = cluster.get(third, "k", { local: true });
    const { after, context, siblings, expiresAtMs } = done.value;
    expect(after).toMatchObject({ body: (stored as { value: Got }).value.body, context });
    const versions = cluster.stateOf(stored).siblings.map((version) => ({
      ...version,
      stamp: 0,
      replaced: version.replaced && decodePast(version.replaced).map((past) => ({ ...past, stamp: 0 })),
    }));
    return { tookMs, result: { versions, siblings, expiresAtMs } };
  });
  expect(short?.result).toEqual(long?.result);
  expect((short?.tookMs ?? 0) < (long?.tookMs ?? 0)).toBe(hasFastPath);
});

test.each<[string, BucketChange, Partial<PutCommand>?]>([
  ["counters and sets", SUM],
  ["a value that expires", SUM, { ttlSeconds: 600 }],
  ["last write wins", { conflicts: "lww", ttl: 900 }],
])("patches take the fast path at all owners, and give the bytes and answers of rounds: %s", (_, settings, first) => {
  const counting = settings === SUM ? [ONE_MORE, '{"add":{"/list":[3]},"increment":{"/n":0.10}}'] : [];
  const [fast, general] = [true, false].map((isFast) => {
    if (!isFast) useOnlyRounds();
    const { cluster, patch, read, update, third } = written(settings, first);
    const merges = [...cluster.members.keys()].flatMap((name) =>
      (["encode", "join"] as const).map((method) => vi.spyOn(cluster.node(name).states, method)),
    );
    const steps = [true, false].flatMap((isOfDocument) => [
      ...['{"title":"a"}', "{}", ...counting].map((text) => () => patch(text, isOfDocument)),
      () => patch('{"title":"b"}', isOfDocument, { operation: undefined, writer: "w" }),
      () => update(read(), START, { ttlSeconds: undefined }, false),
      () => patch('{"title":null}', isOfDocument, { ttlSeconds: 300 }),
    ]);
    const results = steps.map((step, at) => {
      // The third owner misses two versions, so their receipts are passed on.
      if (at === 1) cluster.cut(cluster.owners("k")[0] as string, third);
      if (at === 3) cluster.heal(cluster.owners("k")[0] as string, third);
      const { said, done } = step();
      cluster.timeline.run(20);
      return { said, done, stored: cluster.get(third, "k", { local: true }) };
    });
    expect(new Set(results.map(({ said }) => said))).toEqual(new Set(["done"]));
    return { results, merges: merges.reduce((sum, { mock }) => sum + mock.calls.length, 0) };
  });
  expect(fast?.results).toEqual(general?.results);
  expect([fast?.merges === 0, general?.merges === 0]).toEqual([hasFastPath, false]);
});

test("I1331: a key is back on the fast path after a shared round, and its state stays bounded", () => {
  const { cluster, first, patch, read } = written(SUM);
  const receipts = (): number =>
    decodePast(cluster.stateOf({ ok: true, value: read() }).siblings[0]?.replaced as Uint8Array).length;
  let open = 40;
  for (let at = 0; at < 40; at++) {
    const operation = { id: new Uint8Array(16).fill(at, 8), check: 2n ** 60n, maybeRetry: false };
    const command = { contentType: patchTypeFor(ONE_MORE), patch: { r: undefined }, operation };
    cluster.begin(first, "k", ONE_MORE, ({ ok }) => (open -= Number(ok)), command);
  }
  cluster.timeline.until(() => open === 0, 1_000, "the increments");
  expect(receipts()).toBeGreaterThanOrEqual(39);
  const encode = vi.spyOn(cluster.node(first).states, "encode");
  const sizes = Array.from({ length: 700 }, () => (patch(ONE_MORE), read().body.length));
  expect(receipts()).toBe(1);
  expect(Math.max(...sizes)).toBeLessThan(limits.receiptsBytesUsual + 1_000);
  // Now and then, an increment drops receipts in a round.
  expect(encode.mock.calls.length < 20).toBe(hasFastPath);
  expect(cluster.values(first, "k")).toEqual([START.replace('"n":1', '"n":741')]);
});

test("I53: a tombstone waits for the retries of a patch, although no later write has a name", () => {
  const { cluster, first, patch, read } = written();
  for (const each of [{}, { operation: undefined }]) {
    patch('{"title":"a"}', true, each);
    cluster.timeline.run(20);
  }
  cluster.put(first, "k", undefined, { context: read().context });
  expect(cluster.node(first).states.reapableFromMs(read().body)).toBeGreaterThan(limits.operationMemoryMs);
});

test("it loses against a write that the first owner has, and a value that is no JSON is refused", () => {
  const { cluster, first, read, update } = written();
  const mine = read();
  const other = read();
  const deep = "[".repeat(limits.jsonDepthMax) + "]".repeat(limits.jsonDepthMax);
  for (const value of ['{"n":', START.replace('"n":1', '"n":1x'), START.replace('"n":1', `"n":${deep}`)])
    expect(update(mine, value).said).toBe("bad-parameter");
  expect(update(other, '{"n":5}').said).toBe("done");
  expect(update(mine, '{"n":2}').said).toBe("condition-failed");
  expect(cluster.values(first, "k")).toEqual(['{"n":5}']);
});

test("the same attempt counts once if it arrives twice", () => {
  const { cluster, first, read, update } = written();
  const from = read();
  const operation = { id: new Uint8Array(16).fill(99), check: 2n ** 60n, maybeRetry: false };
  expect([1, 2].map(() => update(from, '{"n":2}', { operation }).said)).toEqual(["done", "done"]);
  expect(cluster.values(first, "k")).toEqual(['{"n":2}']);
});

/** A plain put of the second owner, which the first one misses. */
function putPast({ cluster, first, second, third, write }: ReturnType<typeof written>, from: Got): void {
  cluster.cut(first, second);
  expect(write(second, '{"n":5}', { context: from.context, sloppy: false }).said).toBe("done");
  expect([first, third].map((name) => cluster.values(name, "k", { local: true }))).toEqual([[START], ['{"n":5}']]);
}

test("an update whose function has waited, or whose read is old, finds a write that the first owner has missed", () => {
  const waited = written();
  const from = waited.read();
  putPast(waited, from);
  expect(waited.update(from, '{"n":2}', {}, false).said).toBe("condition-failed");

  const late = written();
  const old = late.read();
  late.cluster.timeline.run(490);
  putPast(late, old);
  late.cluster.timeline.run(11);
  expect(late.update(old, '{"n":2}').said).toBe("condition-failed");
});

test("so does an update whose owner has given a permit away since its read, and has got it back", () => {
  const scene = written();
  const { cluster, first, second, third, write, read, update } = scene;
  const partitionOf = (key: string) => cluster.place(key).partition;
  const neighbour = Array.from({ length: 2_000 }, (_, at) => `k${at}`).find(
    (key) => partitionOf(key) === partitionOf("k"),
  );
  const from = read();
  const readAtMs = cluster.timeline.nowMs;
  for (const via of [third, first])
    expect(write(via, "{}", { document: { action: "put" }, hops: 1 }, neighbour).said).toBe("done");
  putPast(scene, from);
  expect(cluster.timeline.nowMs - readAtMs).toBeLessThan(400);
  expect(update(from, '{"n":2}').said).toBe("condition-failed");
  expect(cluster.values(second, "k")).toEqual(['{"n":5}']);
});
