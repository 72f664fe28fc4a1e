// tier: more
/**
 * One user's grant against every route and every message of clients (I1021). The requests are derived from the tables of
 * both, so a new route or message is tried without a change here.
 */
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { signGrant } from "kvorum";
import { asPurging } from "../../../../core/src/versions/operation.js";
import { descriptors, type Message } from "../../../../core/src/wire/messages.js";
import { operations as routes } from "../../../src/api/rest/operations.js";
import { greet, messagesOf, shown } from "./client-messages.js";
import { requestsFor } from "./http-requests.js";
import { CLOSED, openUsers, OTHER, reveals, SHARED, type Users } from "./users.js";

let users: Users;
let before: unknown;
beforeAll(async () => {
  users = await openUsers();
  before = await users.ofOthers();
}, 120_000);
afterAll(() => users.close());

/** All else that needs a right is refused, unless it names a key of the grant. */
const SETTINGS = ["GET /v1/buckets/:bucket", "GET /v1/indexes/:bucket", "client-bucket"];
/** These must serve ada, which also shows that the derived requests are valid. */
const SERVED = [
  ...SETTINGS,
  ...["GET", "PUT", "PATCH", "DELETE"].map((method) => `${method} /v1/kv/:bucket/:key`),
  "GET /v1/kv/:bucket",
  "GET /v1/ranges/:bucket/:key",
  "GET /v1/indexes/:bucket/:index",
  "GET /v1/watch/:bucket",
  "GET /v1/kv/:bucket/:key/history",
  "GET /v1/conflicts/:bucket/:key",
  "POST /v1/batch",
  "POST /v1/transactions",
  "get",
  "put",
  "client-puts",
  "transact",
  "client-list",
  "client-states",
  "client-entries",
  "client-range",
  "client-find",
  "client-watch",
  "ring",
  "ping",
];

/** The random name of a read, and the time. */
const VARYING = /"context":"\w{24}|"(requestId|instance|now)":("[^"]*"|\d+)/g;

interface Result {
  readonly request: string;
  readonly answer: string;
  readonly status: "served" | "refused" | "failed";
}

async function judge(name: string, needs: unknown, results: readonly Result[]): Promise<void> {
  const was = before;
  // So that only the test fails whose requests have changed something.
  before = await users.ofOthers();
  expect(before).toEqual(was);
  expect(results.filter(({ answer }) => reveals(answer)).slice(0, 3)).toEqual([]);
  if (SERVED.includes(name)) expect(results.map(({ status }) => status)).toContain("served");
  // These check the operations in their body, if they have any.
  if (needs === "nothing" || needs === "credential") return;
  // A filtered list would be empty, and so is the first page of a watch.
  const mayPass = ({ request }: Result): boolean =>
    SETTINGS.includes(name) ? !request.includes(CLOSED) : /ada(?!m)/.test(request);
  expect(results.filter((result) => result.status !== "refused" && !mayPass(result)).slice(0, 3)).toEqual([]);
}

test.each(routes.map((route) => [`${route.method} ${route.path}`, route] as const))(
  "I1021: %s shows, changes and names no key of another user",
  async (name, route) => {
    const results: Result[] = [];
    for (const { url, contentType = "application/json", body } of requestsFor(route)) {
      const response = await users.send(users.grant, route.method, url, body, { "content-type": contentType });
      const isStream = response.headers.get("content-type")?.startsWith("text/event-stream") === true;
      const answer =
        JSON.stringify([...response.headers]) + (await (isStream ? response.body?.cancel() : response.text()));
      const status = response.status === 403 ? "refused" : response.status < 400 ? "served" : "failed";
      results.push({ request: `${url} ${body}`, answer, status });
    }
    await judge(name, route.needs, results);
  },
);

const ofClients = Object.entries(descriptors).filter(([, { needs }]) => needs !== undefined);

test.each(ofClients)(
  "I1021: the message %s shows, changes and names no key of another user",
  async (kind, { needs }) => {
    const client = await greet(users.node.address as string, users.grant);
    onTestFinished(client.close);
    const results: Result[] = [];
    for (const message of await messagesOf(kind as Message["kind"])) {
      const answer = await client.ask(message);
      const status = answer.kind !== "failed" ? "served" : answer.failure.code === "forbidden" ? "refused" : "failed";
      results.push({ request: shown(message), answer: shown(answer), status });
    }
    await judge(kind, needs, results);
  },
);

test("I1774: no response to a limited token or a grant changes when others write", { timeout: 120_000 }, async () => {
  const { asAdmin, send, grant } = users;
  const rights = ["read", "list", "write", "configure"];
  const { token } = await asAdmin("POST", "/v1/tokens", { name: "limited", rights, buckets: ["own"] });
  for (const n of [1, 2]) await asAdmin("PUT", "/v1/kv/own/ada", { n });
  const reads = routes
    .filter(({ method, needs }) => method === "GET" && needs !== "nothing")
    .flatMap(requestsFor)
    // What a node finds within a millisecond depends on the machine.
    .filter(({ url }) => !/[?&](within|timeout)=/.test(url));
  const asked = [
    ...reads.map(({ url }) => [grant, url]),
    ...reads.flatMap(({ url }) => [url, url.replaceAll("plain", "own")]).map((url) => [token, url]),
  ];
  const answers = async (): Promise<string[]> => {
    const all: string[] = [];
    for (const [credential, url] of new Map(asked.map((each) => [each.join(), each])).values()) {
      const response = await send(credential, "GET", url);
      const isStream = response.headers.get("content-type")?.startsWith("text/event-stream") === true;
      const text = (await (isStream ? response.body?.cancel() : response.text())) ?? "";
      all.push(`${credential === grant ? "grant" : "token"} ${url} ${response.status} ${text}`.replaceAll(VARYING, ""));
    }
    return all;
  };
  const earlier = await answers();
  for (const bucket of [...Object.keys(SHARED), CLOSED, "zelda"])
    for (const key of [OTHER, "zelda3"])
      for (const n of [7, 8]) await asAdmin("PUT", `/v1/kv/${bucket}/${key}`, { n, text: "SECRET" });
  await asAdmin("DELETE", "/v1/kv/plain/zelda");
  const later = await answers();
  before = await users.ofOthers();
  expect(later.filter(reveals).slice(0, 3)).toEqual([]);
  expect(later.flatMap((each, at) => (each === earlier[at] ? [] : [[earlier[at], each]])).slice(0, 3)).toEqual([]);
});

test("I1773: the purge of a prefix needs a grant for that prefix", async () => {
  const statuses = ["ada", "ada%2F"].map(
    async (key) => (await users.send(users.grant, "DELETE", `/v1/kv/plain/${key}?purge=prefix`)).status,
  );
  expect(await Promise.all(statuses)).toEqual([403, 204]);
  const client = await greet(users.node.address as string, users.grant);
  onTestFinished(client.close);
  const puts = (await messagesOf("put")).filter(
    (put) => put.kind === "put" && Buffer.from(put.id).toString() === "plain/ada",
  );
  const operation = asPurging({ id: new Uint8Array(16).fill(7), check: 1n, maybeRetry: false }, "prefix");
  expect(await client.ask({ ...puts[0], value: undefined, operation })).toMatchObject({
    failure: { code: "forbidden" },
  });
});

test("I1022: another user's cursor or context opens nothing", async () => {
  const { asAdmin, send, grant } = users;
  const { cursor: ofKeys } = await asAdmin("GET", `/v1/kv/plain?prefix=${OTHER}%2F&limit=1`);
  // So the walk would notice a name in a cursor.
  expect(reveals(ofKeys)).toBe(true);
  const lists = ["/v1/kv/plain?prefix=USER%2F", "/v1/ranges/ordered/USER?", "/v1/indexes/ordered/own?key=USER"];
  await asAdmin("PUT", `/v1/kv/ordered/${OTHER}?sort=z`, { n: 5, text: "SECRET" });
  for (const list of lists) {
    const { cursor } = await asAdmin("GET", `${list.replace("USER", OTHER)}&limit=1`);
    const response = await send(grant, "GET", `${list.replace("USER", "ada")}&cursor=${cursor}`);
    expect([list, response.status, reveals(await response.text())]).toEqual([list, 400, false]);
  }
  const [{ context }] = (await asAdmin("GET", `/v1/kv/plain?prefix=${OTHER}%2F&values=true`)).entries;
  const written = await send(grant, "PUT", "/v1/kv/plain/ada", "{}", { "kvorum-context": context });
  expect([written.status, reveals(await written.text())]).toEqual([400, false]);
});

test("I1023: a grant for whole buckets lists their conflicts, and reaches no tables, traces or members", async () => {
  const allow = ["plain", "ordered"].map((bucket) => ({
    bucket,
    prefix: "",
    rights: ["read", "list", "write"] as const,
  }));
  const grant = await signGrant(users.grantKey, { user: "eve", ttl: 900, allow });
  const statusOf = async (method: string, path: string) => [path, (await users.send(grant, method, path)).status];
  for (const path of ["/v1/conflicts?bucket=plain", "/v1/kv/plain", "/v1/indexes/ordered/all"])
    expect(await statusOf("GET", path)).toEqual([path, 200]);
  const refused = [
    "/v1/conflicts",
    `/v1/conflicts?bucket=${CLOSED}`,
    "/v1/buckets",
    "/v1/resolutions",
    "/v1/kv/plain/ada?explain=true",
    "/v1/kv/plain/ada/explain",
    "/v1/indexes/ordered?progress=true",
  ].map((path) => ({ method: "GET", path }));
  for (const { method, path } of [...refused, ...routes.filter((route) => route.path.startsWith("/v1/tables/"))])
    expect(await statusOf(method, path.replace(":name", "plain"))).toEqual([expect.anything(), 403]);
});
