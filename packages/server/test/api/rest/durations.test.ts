/** Durations as text in JSON bodies and in queries (I991), on a real node. */
import { expect, test } from "vitest";
import { useServedNodes } from "../../dynamodb/served.js";

const served = useServedNodes();
const post = async (path: string, body: object): Promise<string> => (await served.rest("POST", path, body)).text();
const hoursLeft = (json: string): number =>
  Math.round((Number(/"expires\w*":(\d+)/.exec(json)?.[1]) - Date.now()) / 3_600_000);

test.each(["batch", "transactions"])("POST /v1/%s takes its ttl and timeout as texts", async (route) => {
  await served.rest("PUT", `/v1/buckets/${route}`, { consistency: "consistent" });
  const send = (operation: object, timeout = "30s"): Promise<string> =>
    post(`/v1/${route}?timeout=${timeout}`, { operations: [{ bucket: route, key: "k", ...operation }] });
  await send({ op: "put", value: "1", ttl: "2h" });
  expect(hoursLeft(await send({ op: "get" }))).toBe(2);
  expect(await send({ op: "put", value: "1", ttl: "2M" })).toContain("may mean months");
  for (const timeout of ["1d", "soon"]) expect(await send({ op: "get" }, timeout)).toContain("a duration such as 2s");
});

test("POST /v1/tokens takes its ttl as a text", async () => {
  const token = { name: "app", rights: ["read"] };
  expect(await post("/v1/tokens", { ...token, ttl: "none" })).toContain("at least a second");
  expect(hoursLeft(await post("/v1/tokens", { ...token, ttl: "2h" }))).toBe(2);
});
