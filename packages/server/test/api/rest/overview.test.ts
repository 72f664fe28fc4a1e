/** Previews of keys and the usage of members over HTTP, on a real node in memory. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { overviewDocuments } from "../../../src/api/rest/console/overview-schemas.js";
import { serveRest, type Answer, type Harness } from "./harness.js";

const usage = { upMs: 5, storedBytes: 6, disk: { size: 9, free: 1 }, processor: 0.5 };

let api: Harness;
let close: () => Promise<void>;
beforeAll(async () => {
  const { node, primitives, close: stop } = await memoryNode();
  api = await serveRest({}, 0, { node, primitives, usage: () => usage });
  close = stop;
});
afterAll(async () => {
  await api.api.close();
  await close();
});

const put = (key: string, body: string, type: string, more = {}): Promise<Answer> =>
  api.ask("PUT", `/v1/kv/shop/${key}`, { body, headers: { "content-type": type, ...more } });
const preview = (keys: unknown): Promise<Answer> =>
  api.ask("POST", "/v1/buckets/shop/previews", { body: JSON.stringify({ keys }) });

test("a preview has the beginning of the newest value on one line, its size, its age and its expiry", async () => {
  await put("cart", '{\n  "id": 12345678901234567890\n}\n', "application/json", { "kvorum-ttl": "3600" });
  await put("long", `a${"ä".repeat(5_000)}`, "text/plain");
  await put("logo", "<svg/>", "image/svg+xml");
  for (const text of ["first", "second"]) await put("two", text, "text/plain");
  const answer = (await preview(["cart", "long", "logo", "two", "none"])).json();
  const { previews } = overviewDocuments.Previews.strict().parse(answer);
  expect(previews).toMatchObject([
    { key: "cart", siblings: 1, newest: { kind: "json", text: '{ "id": 12345678901234567890 }', bytes: 33 } },
    { newest: { kind: "text", text: `a${"ä".repeat(119)}…`, bytes: 10_001 } },
    { newest: { kind: "image", text: "", contentType: "image/svg+xml" } },
    { siblings: 2, newest: { text: "second" } },
    { key: "none", siblings: 0 },
  ]);
  expect(previews[0]?.newest?.expires).toBeGreaterThan(previews[0]?.newest?.timestamp ?? Infinity);
  expect(previews[1]?.newest?.expires).toBeUndefined();
});

test.each([[[""]], [Array<string>(101).fill("k")], ["cart"]])("previews of %#: refused", async (keys) => {
  expect((await preview(keys)).json()).toMatchObject({ status: 400, type: "urn:kvorum:bad-parameter" });
});

test("usage names each member with its keys, and one whose release does not tell as unreached", async () => {
  const ask = async () => overviewDocuments.Usage.strict().parse((await api.ask("GET", "/v1/usage")).json());
  expect(await ask()).toMatchObject({ members: [{ ...usage, keys: expect.any(Number) }], unreached: [] });
  const { node, primitives, close: stop } = await memoryNode();
  const silent = await serveRest({}, 0, { node, primitives });
  expect((await silent.ask("GET", "/v1/usage")).json()).toMatchObject({ members: [], unreached: [expect.any(String)] });
  await silent.api.close();
  await stop();
});
