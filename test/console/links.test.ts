// tier: more
/** Two sites whose members are both called n1, as programs and people see them (I657, I658). */
import { connect, json, resolvers } from "@kvorum/client";
import { beforeAll, expect, test } from "vitest";
import { openConsole, useBrowser, type Look } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { useProcesses } from "../support/node-host.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";

useProcesses();

const [hq, shop] = [0, 1].map(() => {
  const cluster = useCluster({ count: 1, flags: ["--replicas", "1"] });
  return () => cluster().node(0);
});
useBrowser();

const JSON_TYPE = { "content-type": "application/json" };
const looks: Look[] = process.env["KVORUM_SCREENSHOTS"] ? ["light", "dark", "phone"] : ["light"];
const put = (site, path: string, value: object) => site().http.put(path, JSON.stringify(value), JSON_TYPE);
const run = (...args: string[]) => kvorum([...args, "--url", hq().http.url]);
const metrics = async () => (await hq().http.get("/metrics")).body.toString();

beforeAll(async () => {
  await put(shop, "/v1/kv/prices/lamp", { price: 45 });
  await put(hq, "/v1/kv/prices/lamp", { price: 49 });
  const { token } = JSON.parse((await put(hq, "/v1/links/shop7", { buckets: ["prices"] })).body.toString());
  await put(shop, "/v1/links/hq", { to: hq().http.url, token, merge: true });
  await until("a live link", async () => (await metrics()).includes('{link="shop7",state="live"} 1'));
});

async function shows(name: string, at: string, text: RegExp): Promise<void> {
  for (const look of looks) {
    const opened = await openConsole(hq(), at, look);
    await opened.page.getByText(text).first().waitFor();
    await opened.picture(`${name}-${look}`);
    await opened.check();
    await opened.page.context().close();
  }
}

test("every entrance names the sites, also of candidates that a write has carried", async () => {
  const { siblings } = await shop().http.envelope("/v1/kv/prices/lamp");
  expect(siblings).toMatchObject([{ origin: { site: "shop7" } }, { origin: { site: "hq" } }]);
  await using kv = await connect([hq().peer]);
  const paths = [
    {
      path: "/price",
      candidates: [
        { value: 45, site: "shop7" },
        { value: 49, site: "hq" },
      ],
    },
  ];
  const prices = kv.documents("prices");
  expect((await prices.update("lamp", (lamp) => ({ ...lamp, colour: "red" }))).questions).toMatchObject(paths);
  expect((await prices.get("lamp")).questions).toMatchObject(paths);
  const bucket = kv.bucket("prices", { codec: json(), resolve: resolvers.threeWay() });
  await expect(bucket.get("lamp")).rejects.toMatchObject({ paths });
  expect(await hq().http.envelope("/v1/kv/prices/lamp?siblings=document")).toMatchObject({ paths });
  expect((await run("get", "prices", "lamp", "--document")).stderr).toContain("49 from hq (shown) or 45 from shop7");
  await shows("sites-conflict", "/conflicts/prices/lamp", /at shop7/);
  await shows("sites-key", "/data/prices/lamp", /from shop7/);
});

test("an undo does not make the candidates those of its own site", async () => {
  await put(hq, "/v1/kv/prices/desk", { price: 1 });
  await put(shop, "/v1/kv/prices/desk", { price: 2 });
  const read = () => hq().http.envelope("/v1/kv/prices/desk?siblings=document");
  await until("both versions", async () => (await read()).siblings.length === 2);
  await run("resolve", "prices", "desk", "--pick", "1", "--context", (await read()).context);
  await run("resolve", "prices", "desk", "--undo");
  expect((await read()).paths[0].candidates.map(({ site }) => site)).toEqual([undefined, undefined]);
  const { siblings } = await hq().http.json("/v1/conflicts/prices/desk");
  expect(siblings.map(({ origin }) => origin.site).sort()).toEqual(["hq", "shop7"]);
});

test("a link that is down shows in risk, the metrics and the console, until it is removed", async () => {
  await shop().kill();
  await until("an offline link", async () => (await metrics()).includes('{link="shop7",state="offline"} 1'));
  expect(await metrics()).toMatch(/^kvorum_link_lag_seconds\{link="shop7"\} \d/m);
  expect([(await run("risk", "--check")).code, (await run("risk", "--check", "--ignore-links")).code]).toEqual([1, 0]);
  await shows("cluster-links", "/cluster", /Last contact/);
  await hq().http.delete("/v1/links/shop7");
  expect(await metrics()).not.toContain("shop7");
});
