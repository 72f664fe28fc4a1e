/** A newcomer's first mistakes get an error that names the mistake and its remedy. */
// oxlint-disable typescript/no-explicit-any -- the compiler would catch these mistakes, and JavaScript does not
import { afterAll, expect, test } from "vitest";
import { json, resolvers } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import { z } from "zod";
import { rejection } from "./support.js";

const kv: any = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());

const schema = z.object({ n: z.number().default(0), title: z.string().optional() });
const documents = kv.documents("documents", { merge: { "/n": "sum" }, ordered: true });
const consistent = kv.consistentBucket("consistent", { codec: json(), ordered: true });
const queried = [documents, consistent];
const all = [
  ...queried,
  kv.bucket("bucket", { codec: json(), resolve: resolvers.threeWay() }),
  kv.documents("documents", { schema }),
  kv.consistentBucket("consistent", { schema }),
];
const collections = queried.map((each) => each.collection("k"));

// oxfmt-ignore
test.each<[string, any[], (place: any) => unknown, string]>([
  ["a field beside an operation", all, (it) => it.patch("k", { increment: { "/n": 1 }, title: "a" }), 'write "set":{"/title":…}'],
  ["a name in place of a path", all, (it) => it.patch("k", { increment: { "a.n": 1 } }), 'such as "/a/n"'],
  ["an operator of another store", all, (it) => it.patch("k", { $inc: { n: 1 } }), 'the operations are "set", "rename", "increment"'],
  ["a function as a patch", all, (it) => it.patch("k", (old: unknown) => old), "use update"],
  ["fields as an update", all, (it) => it.update("k", { n: 1 }), "use patch"],
  ["a filter in place of a query", queried, (it) => it.find({ owner: "ada" }).toArray(), "as in { where: { owner: … } }"],
  ["values in place of options", [...queried, ...collections], (it) => it.find("byTag", ["a"]).toArray(), 'find("byTag", { equal: ['],
  ["a value in place of options", [...queried, ...collections], (it) => it.count("byTag", "a"), 'count("byTag", { equal: ['],
  ["documents in a transaction", [documents, collections[0], all[2]], (it) => kv.transaction((tx: any) => tx.get(it, "k")), "eventually consistent"],
  ["a name in a transaction", ["consistent"], (it) => kv.transaction((tx: any) => tx.put(it, "k", 1)), "tx.get(stock, key)"],
  ["a schema as options", [schema, json()], (it) => kv.bucket("b", it), "such as { schema } or { codec }"],
  ["a schema as a codec", [schema], (codec) => kv.consistentBucket("b", { codec }), "pass it as { schema }"],
  ["a codec that is none", [json, "json", null], (codec) => kv.bucket("b", { codec }), "leave it out for JSON"],
  ["migrate without a schema", [String], (migrate) => kv.documents("b", { migrate }), "pass { schema } too"],
])("%s", async (_, places, call, remedy) => {
  for (const place of places) {
    const error = await rejection(Promise.resolve().then(() => call(place)));
    expect(error).toMatchObject({ code: "bad-parameter", effect: "none", message: expect.stringContaining(remedy) });
  }
});

test("a bucket without a codec holds JSON", async () => {
  await kv.consistentBucket("plain").put("k", { a: 1 });
  await kv.bucket("siblings").put("k", [1]);
  expect((await kv.consistentBucket("plain", { codec: json() }).get("k")).value).toEqual({ a: 1 });
  expect((await kv.documents("siblings").get("k")).value).toEqual([1]);
});
