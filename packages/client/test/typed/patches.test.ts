/** What every kind of bucket makes of a patch whose type the program has not stated. */
import { afterAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { json, resolvers } from "../../src/index.js";
import { openFake } from "../../src/testing.js";

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());
for (const name of ["documents", "checked", "bucket"]) await kv.configure(name, { merge: { "/n": "sum" } });

const STEPS = [{ op: "replace", path: "/title", value: "b" }];

describe.each([
  kv.documents("documents"),
  kv.documents("checked", { schema: z.any() }),
  kv.bucket("bucket", { codec: json(), resolve: resolvers.threeWay() }),
  kv.consistentBucket("consistent", { codec: json() }),
])("$name", (values) => {
  const after = async (key, value, patch, options) => {
    await values.update(key, () => value);
    return (await values.patch(key, patch, options)).value;
  };

  test.each([
    [STEPS, "JSON Patch"],
    [[], "a list"],
    [null, "null"],
    ['{"title":"b"}', "a string"],
  ])("refuses to replace an object by %j", async (patch, cause) => {
    for (const options of [undefined, { idempotencyKey: `not ${cause}` }, { mergePatch: true }]) {
      await expect(after("kept", { title: "a" }, patch, options)).rejects.toMatchObject({
        code: "bad-parameter",
        effect: "none",
        message: expect.stringContaining(cause),
      });
      expect((await values.get("kept")).value).toEqual({ title: "a" });
    }
  });

  test("creates no key from a JSON Patch", async () => {
    await expect(values.patch("missing", STEPS)).rejects.toThrow("JSON Patch");
    expect(await values.get("missing")).toBeUndefined();
  });

  test("replaces a list by a list", async () => {
    expect(await after("list", [1], [2, 3])).toEqual([2, 3]);
  });

  test("assigns paths with set, which is otherwise the name of a field", async () => {
    const patch = { increment: { "/n": 1 }, set: { "/note": null } };
    expect(await after("beside", { n: 1, note: "x" }, patch)).toEqual({ n: 2, note: null });
    expect(await after("alone", { note: "x" }, { set: { "/note": null } })).toEqual({ note: null });
    expect(await after("field", {}, { set: { games: 6 } })).toEqual({ set: { games: 6 } });
  });
});
