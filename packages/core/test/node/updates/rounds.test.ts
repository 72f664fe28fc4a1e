// tier: more
/** Patches and writes of documents keep their own conditions, also when they share a round or take a shortcut (I912, I1110, I1330). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import { patchTypeFor } from "../../../src/merging/values/patch.js";
import { ConfirmedStates } from "../../../src/node/updates/functions/confirmed-states.js";
import type { Got, Message, PutCommand, PutDone } from "../../../src/wire/messages.js";
import { codeOf, valueOf } from "../consensus/register-cluster.js";
import { beginPatch, merged, ONE_MORE } from "../patching.js";
import { scene } from "../scenes.js";
import { begun, holdBack, intercept, ownState, reassign, send } from "../wiretap.js";

type Scene = ReturnType<typeof scene>;

const JSON_TYPE = { contentType: "application/json" };
const AS_PATCH = { contentType: patchTypeFor(ONE_MORE), patch: { r: undefined } };
const DOCUMENT_PATCH = { contentType: patchTypeFor(ONE_MORE), document: { action: "patch" } } as const;
const DOCUMENT_PUT = { ...JSON_TYPE, document: { action: "put" } } as const;
const operation = { id: new Uint8Array(16).fill(1), check: 2n ** 60n, maybeRetry: false };

function withDocument(members = 3, settings = {}): Scene {
  const written = scene(members, settings, { merge: { "/n": "sum" } });
  valueOf(written.cluster.put(written.a, "k", '{"n":0}', { ...DOCUMENT_PUT, w: "all" }));
  return written;
}

describe("a patch that waits for the same round as another", () => {
  it.each<[string, Partial<PutCommand>]>([
    ["w", { w: "all" }],
    ["r", { patch: { r: "all" } }],
  ])("keeps its own %s", (_, strict) => {
    const { cluster, a, c } = withDocument();
    cluster.kill(c);
    const patches = [{}, {}, strict].map((asked) =>
      begun<Outcome<PutDone>>(cluster, (done) => beginPatch(cluster, a, ONE_MORE, done, asked)),
    );
    expect(patches.map((outcome) => codeOf(outcome()))).toEqual(["ok", "ok", "quorum-not-met"]);
  });

  it("counts no fallback if it is strict", () => {
    const { cluster, a, b, c } = withDocument(4, { hints: true });
    for (const name of [b, c]) cluster.kill(name);
    const patches = [true, true, false].map((sloppy) =>
      begun<Outcome<PutDone>>(cluster, (done) => beginPatch(cluster, a, ONE_MORE, done, { sloppy })),
    );
    expect(patches.map((outcome) => codeOf(outcome()))).toEqual(["ok", "ok", "quorum-not-met"]);
  });

  it("is not applied after its client was told that it had no effect", () => {
    const { cluster, a, own } = withDocument();
    const node = cluster.node(a);
    const command = cluster.putCommand("k", ONE_MORE, AS_PATCH);
    const begin = (timeoutMs: number) =>
      begun<Outcome<PutDone>>(cluster, (done) =>
        node.put(node.request(command.id, { via: "client", timeoutMs }), command, done),
      );
    const first = begin(2_000);
    const second = begin(2_000);
    const brief = begin(100);
    first();
    const release = holdBack(cluster, a, ["digests-said", "digested"]);
    expect(brief()).toMatchObject({ failure: { effect: "none" } });
    release();
    valueOf(second());
    expect(own(a)).toEqual(['{"n":2}']);
  });
});

it.each<[string, Partial<PutCommand>]>([
  ["a patch", AS_PATCH],
  ["a patch of a document", DOCUMENT_PATCH],
])("%s does not start from nothing while only fallbacks can be reached", (_, how) => {
  const { cluster, a, b, c, d, own } = withDocument(5, { hints: true });
  for (const name of [a, b, c]) cluster.kill(name);
  cluster.timeline.run(15_000);
  const document = how.document && { ...how.document, initial: cluster.bytes("{}") };
  expect([codeOf(cluster.put(d, "k", ONE_MORE, { ...how, document })), own(d)]).toEqual(["quorum-not-met", []]);
});

it("a write of a document waits for the permit of a member that has become an owner while it was reading", () => {
  const { cluster, all, a, b, c, d, partition, own } = withDocument(4);
  const releaseRead = holdBack(cluster, a, ["digests-said", "digested"]);
  const releasePermit = holdBack(cluster, d, ["ask-permit"]);
  const patch = begun<Outcome<PutDone>>(cluster, (done) => cluster.begin(a, "k", ONE_MORE, done, DOCUMENT_PATCH));
  cluster.timeline.run(5);
  reassign(cluster, all, partition, { from: [a, b, c], to: [a, b, d], phase: 1 });
  releaseRead();
  cluster.timeline.run(20);
  expect(own(a)).toEqual(['{"n":0}']);
  releasePermit();
  valueOf(patch());
  expect(own(a)).toEqual(['{"n":1}']);
});

it("a first attempt of a patch that arrives again undoes no later patch", () => {
  const { cluster, a, own } = withDocument();
  const setTitle = (title: number) => {
    const text = `{"title":${title}}`;
    const named = { ...operation, id: new Uint8Array(16).fill(title) };
    valueOf(cluster.put(a, "k", text, { ...AS_PATCH, contentType: patchTypeFor(text), operation: named, w: "all" }));
  };
  for (const title of [1, 2, 1, 3, 4, 1]) setTitle(title);
  expect(own(a)).toEqual(['{"n":0,"title":4}']);
});

it("the retry of a patch returns a context that covers all that its first attempt has replaced", () => {
  const { cluster, a, b, own } = withDocument();
  valueOf(cluster.put(b, "k", '{"n":0,"by":"b"}', { ...JSON_TYPE, w: "all" }));
  const attempt = (maybeRetry: boolean) =>
    valueOf(cluster.put(a, "k", ONE_MORE, { ...DOCUMENT_PATCH, w: "all", operation: { ...operation, maybeRetry } }));
  const first = attempt(false);
  expect(attempt(true).context).toEqual(first.context);
  expect(own(a)).toEqual(['{"n":1,"by":"b"}']);
});

it("two owners that renew a document's expiry at the same time leave one version of it", () => {
  const { cluster, a, b, without, shown } = withDocument();
  const touch = (name: string) =>
    valueOf(cluster.put(name, "k", "", { ...JSON_TYPE, document: { action: "touch", r: 1 }, w: 1, ttlSeconds: 600 }));
  for (const name of [a, b]) without(name, () => touch(name));
  const got = cluster.get(a, "k", { r: "all" });
  expect([cluster.stateOf(got).siblings.length, shown(got)]).toEqual([2, ['{"n":0}']]);
});

it("a patch takes no effect if its bucket has become consistent while it was reading", () => {
  const { cluster, a } = scene();
  const text = '{"title":"a"}';
  const release = holdBack(cluster, a, ["digests-said", "digested"]);
  const patch = begun<Outcome<PutDone>>(cluster, (done) => beginPatch(cluster, a, text, done));
  cluster.timeline.run(5);
  valueOf(
    cluster.wait<Outcome<unknown>>((done) => cluster.node(a).setBucketConfig("b", { consistency: "consistent" }, done)),
  );
  release();
  expect(patch()).toMatchObject({ failure: { effect: "none" } });
});

describe("the shortcuts give what a round gives, for an update", () => {
  const read = ({ cluster, a }: Scene): Got => valueOf(cluster.get(a, "k", { lostForMs: 0 }));

  it.each<[string, (scene: Scene) => Got, Partial<PutCommand>?, string?]>([
    ["that names no expiry", read, { ttlSeconds: undefined }],
    ["whose value is too large", read, {}, JSON.stringify({ n: "x".repeat(2_000) })],
    [
      "of a document that has expired since its read",
      (scene) => {
        scene.cluster.timeline.run(900);
        const got = read(scene);
        scene.cluster.timeline.run(200);
        return got;
      },
    ],
    [
      "of a deleted document",
      (scene) => {
        scene.replace(scene.a, undefined, { w: "all" });
        return read(scene);
      },
    ],
    [
      "of a document that was replaced since its read",
      (scene) => {
        const got = read(scene);
        scene.replace(scene.b, '{"n":5}', { ...JSON_TYPE, w: "all" });
        return got;
      },
    ],
    [
      "after a later read has found a write that the first owner has missed",
      (scene) => {
        const got = read(scene);
        scene.without(scene.a, () => scene.replace(scene.b, '{"n":5}', JSON_TYPE));
        read(scene);
        return got;
      },
    ],
  ])("%s", (_, prepare, more = {}, value = '{"n":1}') => {
    const [fast, general] = [true, false].map((fastPath) => {
      const written = scene(3, { fastPath, valueBytesMax: 1_000 });
      const { cluster, a } = written;
      const expiresAtMs = 1_700_000_000_000 + cluster.timeline.nowMs + 1_000;
      valueOf(cluster.put(a, "k", '{"n":0}', { ...DOCUMENT_PUT, expiresAtMs, w: "all" }));
      const { context, body } = prepare(written);
      const document = { action: "update", read: body, isImmediate: true } as const;
      const done = cluster.put(a, "k", value, { ...JSON_TYPE, operation, context, document, ttlSeconds: 0, ...more });
      const { siblings } = cluster.stateOf(cluster.get(a, "k", { r: "all" }));
      const versions = siblings.map((each) => [
        cluster.text(each.value),
        each.expiresAtMs === expiresAtMs,
        each.changes,
      ]);
      return { code: codeOf(done), versions };
    });
    expect(fast).toEqual(general);
  });
});

describe("an update over HTTP", () => {
  function updateOf({ cluster, a }: Scene, context: Uint8Array, attempt: "first" | "unknown"): string {
    const document = { action: "update", attempt } as const;
    return codeOf(cluster.put(a, "k", '{"n":1}', { ...JSON_TYPE, operation, context, document }));
  }

  it("tells the other owners before it is applied, so that they recognise its retry", () => {
    const written = withDocument();
    const { cluster, a, b } = written;
    const kinds: string[] = [];
    intercept(cluster, b, (message, deliver) => {
      kinds.push(message.kind);
      deliver(message);
    });
    expect(updateOf(written, cluster.contextOf(a, "k"), "first")).toBe("ok");
    expect(kinds.find((kind) => kind === "find-receipts" || kind.startsWith("store"))).toBe("find-receipts");
  });

  it("that has lost a race is not refused if another member has applied it, and has not replicated it yet", () => {
    const written = withDocument();
    const { cluster, a, b, without, replace } = written;
    const context = cluster.contextOf(a, "k");
    without(b, () => {
      valueOf(cluster.put(b, "k", '{"n":1}', { ...JSON_TYPE, operation, context, w: 1 }));
      replace(a, '{"n":5}', JSON_TYPE);
    });
    holdBack(cluster, a, ["digests-said", "digested"], b);
    expect(updateOf(written, context, "unknown")).toBe("ok");
  });

  it.each([
    [false, "condition-failed"],
    [true, "ok"],
  ])("that has lost a race is refused, unless another member may have applied it (%s)", (hasBegun, code) => {
    const written = withDocument();
    const { cluster, a, b, replace } = written;
    const context = cluster.contextOf(a, "k");
    replace(a, '{"n":5}', { ...JSON_TYPE, w: "all" });
    if (hasBegun)
      send(cluster, a, { kind: "find-receipts", id: cluster.id("b", "k"), of: "dot", ids: [operation.id] }, b)();
    expect(updateOf(written, context, "unknown")).toBe(code);
  });
});

it.each<[string, (scene: Scene, message: Message, from: string) => Message]>([
  [
    "an owner may lack writes",
    ({ c }, message, from) => (from === c && message.kind === "fetched" ? { ...message, status: "unknown" } : message),
  ],
  [
    "a fallback does not tell what it has",
    ({ d }, message, from) => (from === d && message.kind === "fetched" ? { kind: "pong" } : message),
  ],
])("a counter keeps the records of its increments while %s", (_, change) => {
  const counting = withDocument(4);
  const { cluster, a } = counting;
  let isChanging = true;
  intercept(cluster, a, (message, deliver, from) => deliver(isChanging ? change(counting, message, from) : message));
  let names = 0;
  const increment = (times: number): number => {
    const begin = () =>
      begun<Outcome<PutDone>>(cluster, (done) => beginPatch(cluster, a, ONE_MORE, done, { name: `${names++}` }));
    for (const outcome of Array.from({ length: times }, begin)) valueOf(outcome());
    return ownState(cluster, a).length;
  };
  for (let burst = 0; burst < 4; burst++) increment(250);
  const sizeLater = (): number => {
    cluster.timeline.run(limits.receiptsPauseMs);
    increment(1);
    return increment(1);
  };
  expect(sizeLater()).toBeGreaterThan(limits.receiptsBytesUsual);
  isChanging = false;
  expect(sizeLater()).toBeLessThan(limits.receiptsBytesUsual);
});

it("I1331: a version drops the deduplication records of the state before it only if all owners have exactly that state", () => {
  const states = new ConfirmedStates();
  const key = { id: new Uint8Array(), hash: 1n, partition: 0 };
  const drops = (digest: bigint | undefined): boolean => states.passedOnMax(key, digest, 1, true) === 0;
  expect(drops(undefined)).toBe(false);
  states.spread(key, 7n, true);
  states.spread(key, 8n, false);
  expect([7n, 8n, undefined].map(drops)).toEqual([true, false, false]);
});

it("an increment that an owner outside the read quorum has applied a second time counts once, although the counter drops its record meanwhile", () => {
  const { cluster, a, c, without } = withDocument();
  const increment = (name: string, via = a, asked = {}) =>
    begun<Outcome<PutDone>>(cluster, (done) => beginPatch(cluster, via, ONE_MORE, done, { name, ...asked }));
  without(c, () => {
    for (const via of [a, c]) valueOf(increment("twice", via, { w: 1, patch: { r: 1 } })());
  });
  cluster.timeline.run(2_000);
  const release = holdBack(cluster, a, ["digests-said", "digested"], c);
  for (let burst = 0; burst < 4; burst++)
    for (const outcome of Array.from({ length: 250 }, (_, at) => increment(`${burst} ${at}`))) valueOf(outcome());
  cluster.timeline.run(limits.receiptsPauseMs);
  for (const name of ["before last", "last"]) valueOf(increment(name)());
  release();
  expect(merged(cluster)).toEqual({ n: 1_003 });
});

it("the context of a stale save does not cover the merge of the other siblings that was written with it", () => {
  const { cluster, a } = withDocument();
  const read = cluster.contextOf(a, "k");
  const save = (value: object, context: Uint8Array) =>
    valueOf(cluster.put(a, "k", JSON.stringify(value), { ...DOCUMENT_PUT, context, w: "all" })).context;
  const writers = Array.from({ length: 20 }, (_, at) => `w${at}`);
  for (const writer of writers) [1, 2, 3].reduce((context, step) => save({ n: 0, [writer]: step }, context), read);
  expect(cluster.stateOf(cluster.get(a, "k")).siblings.length).toBeLessThan(writers.length);
  expect(merged(cluster)).toEqual({ n: 0, ...Object.fromEntries(writers.map((writer) => [writer, 3])) });
});
