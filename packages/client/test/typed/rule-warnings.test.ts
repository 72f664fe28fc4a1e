/** Each way to write warns once about a merge rule that does not apply (I1480). */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { z } from "zod";
import { json, msgpack, resolvers } from "../../src/index.js";
import { openFake, type FakeKvorum } from "../../src/testing.js";

type Untyped = ReturnType<typeof JSON.parse>;

const merge = { "/options/*/votes": "sum" } as const;
const pollOf = (id?: string): Untyped => ({ options: [{ ...(id && { id }), votes: 0 }] });
const codec = json<Untyped>();

let kv: FakeKvorum;
let warnings: string[];
beforeEach(async () => {
  warnings = [];
  vi.spyOn(process, "emitWarning").mockImplementation((text, options) => {
    if ((options as Untyped).code === "KVORUM_RULE_NOT_APPLIED") warnings.push(String(text));
  });
  kv = await openFake({ timeout: 30_000 });
});
afterEach(async () => {
  vi.restoreAllMocks();
  await kv.close();
});

const polls = (options: object = {}) => kv.documents<Untyped>("polls", { merge, ...options });
const bucket = (options: object = { merge }) =>
  kv.bucket<Untyped>("polls", { codec, resolve: resolvers.threeWay(), ...options });

const ways: Record<string, (poll: Untyped, key: string) => Promise<unknown>> = {
  put: (poll, key) => polls().put(key, poll),
  "a creation": (poll, key) => polls().put(key, poll, { context: null }),
  update: (poll, key) => polls({ initial: { options: [] } }).update(key, () => poll),
  patch: (poll, key) => polls().patch(key, poll),
  "an increment of the initial value": (poll, key) => polls({ initial: poll }).patch(key, { set: { "/title": "a" } }),
  putMany: (value, key) => polls().putMany([{ key, value }]),
  batch: (value, key) => polls().batch([{ op: "put", key, value }]),
  collection: (poll, key) => polls({ ordered: true }).collection("c").put(key, poll),
  session: (poll, key) => kv.session().documents("polls", { merge }).put(key, poll),
  editor: async (poll, key) => {
    const editor = polls({ initial: { options: [] } }).edit(key);
    await vi.waitUntil(() => editor.value !== undefined, { timeout: 30_000, interval: 1 });
    editor.set(poll);
    await editor.close();
  },
  "a bucket's put": (poll, key) => bucket().put(key, poll),
  "a bucket's putMany": (value, key) => bucket().putMany([{ key, value }]),
  "a bucket's patch": (poll, key) => bucket().patch(key, poll),
  "a configured rule": (poll, key) => kv.configure("polls", { merge }).then(() => bucket({}).put(key, poll)),
  "a resolver's rule": (poll, key) => bucket({ resolve: resolvers.threeWay({ rules: merge }) }).update(key, () => poll),
};

test.each(Object.entries(ways))("%s warns at the first write without ids, and only then", async (_, write) => {
  await write(pollOf("a"), "good");
  expect(warnings).toEqual([]);
  await write(pollOf(), "first");
  expect(warnings).toEqual([expect.stringMatching(/sum for "\/options\/\*\/votes" in the bucket polls .* add ids/)]);
  await write(pollOf(), "second");
  expect(warnings).toHaveLength(1);
});

test("ids that a schema's default or a migration gives count", async () => {
  const schemaWith = (id: z.ZodType) => z.object({ options: z.array(z.object({ id, votes: z.number() })) });
  const vote = (poll: Untyped): unknown => (poll.options[0].votes++, poll);
  const defaults = polls({ schema: schemaWith(z.string().default(() => crypto.randomUUID())) });
  await kv.documents("polls").put("old", pollOf());
  await defaults.put("new", pollOf());
  await defaults.update("new", (poll) => ({ options: [...poll.options, { votes: 1 }] }));
  await polls({ schema: schemaWith(z.string()), migrate: () => pollOf("a") }).update("old", vote);
  expect(warnings).toEqual([]);
});

test("a codec and a bucket that merge nothing are named", async () => {
  await bucket({ merge, codec: msgpack() }).put("k", pollOf("a"));
  await kv.configure("last", { conflicts: "lww", merge });
  await kv.documents("last").put("k", pollOf("a"));
  expect(warnings).toEqual([expect.stringContaining("not JSON"), expect.stringContaining("lww")]);
});

test("a rule that was removed gives no warning", async () => {
  await kv.configure("polls", { merge });
  await kv.configure("polls", { merge: null });
  await bucket({}).put("k", pollOf());
  expect(warnings).toEqual([]);
});
