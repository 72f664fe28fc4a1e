/** Requests on documents store the merge of concurrent versions as one, unless their caller does that itself (I2654). */
import { afterAll, expect, test } from "vitest";
import { contextOf, documentApi } from "./document-api.js";

const { ask, fork, close } = await documentApi();
afterAll(close);

const SIDES = ['{"diagnosis":"flu","views":0}', '{"diagnosis":"flu","views":1}', '{"views":0}'] as const;
const OWN = { prefer: "write-back=false" };
const siblings = async (key: string) => (await ask("GET", `kv/${key}`)).headers["kvorum-siblings"];

test.each([
  ["a-save", {}, "1"],
  ["a-save-with-a-model", OWN, "2"],
])("%s that has missed a patch", async (key, headers, count) => {
  const at = `kv/p/${key}?siblings=document`;
  await ask("PUT", at, SIDES[0]);
  const form = contextOf(await ask("GET", at));
  await ask("PATCH", at, '{"views":1}', { "content-type": "application/merge-patch+json" });
  expect((await ask("PUT", at, SIDES[2], { ...form, ...headers })).status).toBe(204);
  expect(await siblings(`p/${key}`)).toBe(count);
});

test.each([
  ["read/k", "kv/read/k?siblings=document"],
  ["listed/k", "kv/listed?values=true&siblings=document"],
])("%s becomes one version", async (key, path) => {
  await fork(key, ...SIDES);
  expect(await siblings(key)).toBe("2");
  await ask("GET", path);
  await expect.poll(() => siblings(key), { timeout: 60_000 }).toBe("1");
  expect((await ask("GET", `kv/${key}`)).json()).toEqual({ views: 1 });
});

test("a caller with a model writes back with a touch", async () => {
  await fork("own/k", ...SIDES);
  const read = contextOf(await ask("GET", "kv/own/k?siblings=document", "", OWN));
  const touch = (headers: object) => ask("PATCH", "kv/own/k?siblings=document&touch=true", "", { ...OWN, ...headers });
  expect([(await touch({})).status, (await touch({ ...read, "kvorum-ttl": "5" })).status]).toEqual([400, 400]);
  expect(await siblings("own/k")).toBe("2");
  expect([(await touch(read)).json(), await siblings("own/k")]).toEqual([{ views: 1 }, "1"]);
});
