/** The routes for links, between two real nodes that ask for tokens (I654). */
import { expect, test } from "vitest";
import { openAccess } from "@kvorum/core";
import { linkDocuments } from "../../../src/api/rest/links/schemas.js";
import { runCli } from "../../cli/run-cli.js";
import { tableInput, useServedNodes, type ServedNodes } from "../../dynamodb/served.js";
import { serveRest } from "./harness.js";

const lines: Record<string, unknown>[] = [];
const log = (_level: string, event: string, about?: object): void => void lines.push({ event, ...about });
const hq = useServedNodes({ auth: true, log });
const shop = useServedNodes({ auth: true, log });

const urlOf = (site: ServedNodes): string => `http://${site.nodes[0]?.httpAddress}`;
const ask = async (site: ServedNodes, method: string, path: string, body?: unknown) =>
  (await site.rest(method, path, body)).json();
const link = async (site: ServedNodes, words: string, token = site.token) =>
  (await runCli(["link", ...words.split(" "), "--json"], { env: { KVORUM_URL: urlOf(site), KVORUM_TOKEN: token } }))
    .json;
const FORBIDDEN = { type: "urn:kvorum:forbidden" };

test("a link is made, awaited and removed, and only the invitation shows its token", async () => {
  await hq.rest("PUT", "/v1/kv/carts/k", 7);
  const { token, ...invited } = await link(hq, "invite shop --bucket stock --bucket carts");
  expect(invited).toMatchObject({ to: null, buckets: ["carts", "stock"], state: "waiting", syncedAt: null });
  const added = await link(shop, `add hq --to ${urlOf(hq)} --link-token ${token}`);
  expect(await link(shop, "wait hq")).toMatchObject({ name: "hq", to: urlOf(hq), state: "live", reason: null });
  expect(await ask(shop, "GET", "/v1/kv/carts/k")).toBe(7);

  const lists = [await link(hq, "list"), await link(shop, "list")];
  for (const list of lists) expect(linkDocuments.LinkList.parse(list)).toEqual(list);
  expect(await ask(shop, "GET", "/v1/cluster")).toMatchObject({ links: [{ name: "hq" }] });
  expect(await ask(shop, "POST", "/v1/links/hq/resync")).toMatchObject({ name: "hq" });
  expect(lines).toContainEqual(expect.objectContaining({ event: "audit", buckets: "carts,stock", to: urlOf(hq) }));
  expect(JSON.stringify([added, lists, lines])).not.toContain(token.slice(-40));
  expect(await link(shop, "remove hq")).toEqual({ removed: "hq" });
  expect(await link(shop, "remove hq")).toMatchObject({ type: "urn:kvorum:not-found" });
}, 120_000);

test("an administrator of some buckets changes only their links", async () => {
  const order = { name: "some", rights: ["administer"], buckets: ["own-*"] };
  const atHq = await ask(hq, "POST", "/v1/tokens", order);
  const atShop = await ask(shop, "POST", "/v1/tokens", order);
  const { token } = await link(hq, "invite wide --bucket own-a,pay");
  for (const words of ["invite new --bucket own-a,pay", "invite wide --bucket own-a", "resync wide", "remove wide"])
    expect(await link(hq, words, atHq.token), words).toMatchObject(FORBIDDEN);
  const add = `--to ${urlOf(hq)} --merge --link-token`;
  expect(await link(shop, `add wide ${add} ${token}`, atShop.token)).toMatchObject(FORBIDDEN);
  const narrow = await link(hq, "invite narrow --bucket own-b", atHq.token);
  expect(await link(shop, `add narrow ${add} ${narrow.token}`, atShop.token)).toMatchObject({ buckets: ["own-b"] });
  expect(await link(shop, "list")).toMatchObject({ links: [{ name: "narrow" }] });
});

test("the commands for tokens point to the link that has one", async () => {
  const env = { KVORUM_URL: urlOf(hq), KVORUM_TOKEN: hq.token };
  const token = (words: string) => runCli(["token", ...words.split(" ")], { env });
  await link(hq, "invite kiosk --bucket menu,sold");
  const listed = await token("list");
  expect(listed.out).toMatch(/^kiosk +- +link +menu sold +never/m);
  expect(listed.err).toContain("kvorum link remove NAME");
  expect((await token("revoke kiosk")).err).toContain("`kvorum link remove kiosk` revokes it");
  await token("create kiosk --right read");
  expect((await token("revoke kiosk")).err).toMatch(/revoked 1 token.*the link kiosk still has its own token/s);
  await link(hq, "remove kiosk");
  expect((await token("list")).out).not.toContain("kiosk");
});

test("keepDeletes is seconds or a duration, and other bodies are refused", async () => {
  for (const keepDeletes of [3_600, "3600", "1h"]) {
    lines.length = 0;
    await ask(hq, "PUT", "/v1/links/kept", { buckets: ["b"], keepDeletes });
    expect(lines).toContainEqual(expect.objectContaining({ keepDeletesMs: 3_600_000 }));
  }
  const times = [599, -1, 1e300, "soon", "", null].map((keepDeletes) => ({ buckets: ["b"], keepDeletes }));
  for (const body of [...times, undefined, null, [], {}, { buckets: [] }, { buckets: ["b"], to: urlOf(shop) }])
    expect(await ask(hq, "PUT", "/v1/links/bad", body), JSON.stringify(body)).toMatchObject({ status: 400 });
});

test("a table's name is refused with the reason", async () => {
  const credentials = await ask(hq, "POST", "/v1/tokens", { name: "sdk", rights: ["configure"], dynamodb: true });
  await hq.client(0, { credentials }).createTable(tableInput("orders"));
  expect(await link(hq, "invite tables --bucket orders")).toMatchObject({
    type: "urn:kvorum:link-refused",
    detail: expect.stringContaining("tables can't be linked"),
  });
});

test("failed keys are named only to callers that may list their bucket", async () => {
  const may = (right: string, bucket?: string): boolean => right === "observe" || bucket === "open";
  const identify = () => ({ name: "some", isValid: true, buckets: ["open"], may });
  const api = await serveRest({}, 0, { access: { ...openAccess, isRequired: true, identify } });
  const failedKeys = ["open", "shut"].map((bucket) => ({ bucket, key: "k", sort: "s", reason: "why" }));
  api.node.links.list = () => [{ name: "hq", buckets: ["open", "shut"], failedKeys }];
  const answers = [await api.ask("GET", "/v1/links"), await api.ask("GET", "/v1/cluster")];
  await api.api.close();
  for (const answer of answers)
    expect(answer.json().links[0].failedKeys).toEqual([
      failedKeys[0],
      { bucket: "shut", key: "(hidden)", reason: "why" },
    ]);
});
