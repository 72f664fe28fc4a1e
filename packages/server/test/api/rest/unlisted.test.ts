/** Without the right `list`, no route names a key that the request has not named (I550). On a real node in memory. */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { openAccess, type Caller } from "@kvorum/core";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { operations as routes } from "../../../src/api/rest/operations.js";
import { serveRest, type Answer, type Harness } from "./harness.js";

/** A token has all rights but the one that it is named after. */
const identify = ({ token = "" }): Caller => ({
  name: token,
  isValid: true,
  buckets: undefined,
  may: (right) => right !== token,
});

let api: Harness;
let close: () => Promise<void>;
const without = (right: string, method: string, path: string, body?: unknown): Promise<Answer> =>
  api.ask(method, path, {
    headers: { authorization: `Bearer ${right}` },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });

beforeAll(async () => {
  const { node, primitives, close: stop } = await memoryNode();
  close = stop;
  const oldest = { bucket: "b", key: "secret-key", sort: "secret-key", since: 1, why: "n3 is away" };
  const view = { ...node.cluster(), tombstones: { count: 1, reaped: 0, oldest } };
  vi.spyOn(node, "cluster").mockReturnValue(view);
  api = await serveRest({}, 0, { node, primitives, access: { ...openAccess, isRequired: true, identify } });
  await without("none", "PUT", "/v1/buckets/b", { ordered: true });
  for (const [at, sort] of ["", "", "a", "b"].entries())
    await without("none", "PUT", `/v1/kv/b/secret-key?sort=${sort}`, `secret-value ${at}`);
});
afterAll(async () => {
  await api.api.close();
  await close();
});

test.each([
  ["list", "other", "secret-"],
  ["read", "secret-key", "secret-value"],
])("no GET shows what needs the right %s", async (right, key, secret) => {
  const paths = routes.flatMap(({ method, path }) =>
    method === "GET" && !/events|backup|openapi/.test(path) ? [path] : [],
  );
  const telling: string[] = [];
  for (const path of [...paths, "/v1/kv/b?values=true", "/v1/conflicts?questions=true"]) {
    const { body } = await without(right, "GET", path.replace(":bucket", "b").replaceAll(/:\w+/g, key));
    if (body.includes(secret)) telling.push(path);
  }
  expect(telling).toEqual([]);
});

test("reports name keys to those who may list them, and the live data to no one", async () => {
  for (const path of ["/v1/cluster", "/v1/risk"])
    expect(String((await without("none", "GET", path)).body)).toContain("secret-key");
  const { body } = await fetch(`http://127.0.0.1:${api.port}/v1/events`, {
    headers: { authorization: "Bearer list" },
  });
  let text = "";
  for await (const chunk of body!) if ((text += Buffer.from(chunk).toString()).includes("n3 is away")) break;
  expect(text).not.toContain("secret-");
});

test("a rule for many keys needs the right to list, unless the request names them", async () => {
  const apply = async (more: object) =>
    (await without("list", "POST", "/v1/resolutions", { rule: "newest", ...more })).json();
  for (const more of [{ dryRun: true }, { dryRun: true, bucket: "b" }, {}])
    expect(await apply(more)).toMatchObject({ status: 403, detail: expect.stringContaining("list") });
  expect(await apply({ keys: [{ bucket: "b", key: "other", seen: "x" }] })).toMatchObject({ skipped: 1 });
});
