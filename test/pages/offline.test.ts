// tier: more
/** The option `offline` in Chromium, with its IndexedDB and its Web Locks, on real nodes that require grants. */
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { connect, createServer as createRelay, type AddressInfo, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { signGrant, type Kvorum } from "@kvorum/client";
import { build } from "esbuild";
import { startCluster, type LocalCluster } from "kvorum/testing";
import type { BrowserContext, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { STORE_CASES } from "../../packages/client/test/offline/store-suite.js";
import { looks, openPage, openProfile, useBrowser } from "../support/browser.js";
import { kvorum } from "../support/program.js";
import { DEADLINE_MS } from "../support/until.js";
import type { Dish, Visit } from "./offline-page.js";

useBrowser();

const DISHES = { bread: { portions: 0 }, salad: { portions: 0 }, soup: { portions: 0 } };
const SLOW = { timeout: 300_000 };

let cluster: LocalCluster;
let admin: Kvorum;
let asBob: Kvorum;
let origin: string;
let script: string;
let grants: Record<"ada" | "bob" | "reader", string>;
let parties = 0;
const server = createServer(({ url }, response) => {
  response.setHeader("content-type", url === "/app.js" ? "text/javascript" : "text/html");
  response.end(url === "/app.js" ? script : '<body><script src="/app.js"></script>');
});

async function urlOf(listener: Server): Promise<string> {
  await once(listener.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
}

const dishesOf = (kv: Kvorum, party: string) =>
  kv.documents<Dish>("dishes", { ordered: true, merge: { "/portions": "sum" } }).collection(party);

beforeAll(async () => {
  origin = await urlOf(server);
  const entryPoints = [join(import.meta.dirname, "offline-page.ts")];
  const bundling = build({ entryPoints, bundle: true, minify: true, write: false, tsconfigRaw: {} });
  cluster = await startCluster(3, { flags: ["--auth", "--cors-origin", origin] });
  script = String((await bundling).outputFiles[0]?.text);
  admin = await cluster.connect({ timeout: "30s" });
  const args = `token create app --grants --right read,write --bucket dishes --json --url ${cluster.urls[0]}`;
  const { stdout } = await kvorum(args.split(" "), { env: { KVORUM_TOKEN: String(cluster.token) } });
  const { grantKey } = JSON.parse(stdout) as { grantKey: string };
  const grantOf = (user: string, rights: ("read" | "write")[] = ["read", "write"]) =>
    signGrant(grantKey, { user, ttl: "1h", allow: [{ bucket: "dishes", prefix: "", rights }] });
  grants = { ada: await grantOf("ada"), bob: await grantOf("bob"), reader: await grantOf("ada", ["read"]) };
  asBob = await cluster.connect({ token: grants.bob, timeout: "30s" });
}, 180_000);
afterAll(async () => {
  server.close().closeAllConnections();
  await Promise.all([admin?.close(), asBob?.close()]);
  await cluster?.close();
});

const soon = <T>(message: string, read: () => Promise<T>) => expect.poll(read, { timeout: DEADLINE_MS, message });
const state = (page: Page) => soon("the list", () => page.evaluate(() => app.state));
const shown = (page: Page) => soon("the list's dishes", () => page.evaluate(() => app.state.dishes));
const unsaved = (page: Page) => soon("the unsaved documents", () => page.evaluate(() => app.kv.offline.unsaved()));
const add = (page: Page, ...change: Parameters<typeof app.add>) => page.evaluate((each) => app.add(...each), change);

/** A new collection, and the way from Ada's pages to the first node. Her pages themselves always load, as from a service worker. */
async function newParty() {
  const party = `party-${parties++}`;
  for (const [sort, dish] of Object.entries(DISHES)) await dishesOf(admin, party).put(sort, dish);
  let lines: [page: Socket, node: Socket][] = [];
  let isOnline = true;
  const relay = createRelay((page) => {
    if (!isOnline) return void page.destroy();
    const node = connect(Number(new URL(String(cluster.urls[0])).port), "127.0.0.1");
    for (const socket of [page, node]) socket.on("error", () => {});
    page.pipe(node).pipe(page);
    lines.push([page, node]);
  });
  const goOffline = (): void => {
    isOnline = false;
    for (const socket of lines.flat()) socket.destroy();
    lines = [];
  };
  onTestFinished(() => {
    relay.close();
    goOffline();
  });
  const url = await urlOf(relay);
  const read = async () => {
    const items = await dishesOf(admin, party).range().toArray();
    expect(items.flatMap(({ questions }) => questions)).toEqual([]);
    return Object.fromEntries(items.map(({ sort, value }) => [sort, value]));
  };
  return {
    bob: dishesOf(asBob, party),
    stored: () => soon("the cluster's dishes", read),
    goOffline,
    goOnline: () => void (isOnline = true),
    loseResponses: () => lines.forEach(([page, node]) => node.unpipe(page)),
    /** Loads the page, or loads it again. */
    visit: async (page: Page, options: Partial<Visit> = {}): Promise<Page> => {
      await page.goto(origin);
      const visit = { url, party, grant: grants.ada, offline: "potluck/ada", ...options };
      await page.evaluate((each) => app.open(each), visit);
      return page;
    },
  };
}

/** The pages of this context must throw nothing. They leave even if they ask first. */
function watched(context: BrowserContext): BrowserContext {
  const errors: string[] = [];
  context.on("weberror", (error) => errors.push(String(error.error().stack)));
  context.on("dialog", (dialog) => void dialog.accept());
  onTestFinished(async () => {
    await context.close();
    expect(errors).toEqual([]);
  });
  return context;
}

async function newTab(): Promise<Page> {
  const { page } = await openPage(origin, looks.light);
  watched(page.context());
  return page;
}

/** The client says nothing of its local copy, which is only a cache. */
const copies = (page: Page) =>
  soon("the local copies", () =>
    page.evaluate(async () => {
      const resultOf = <T>(request: IDBRequest<T>) =>
        new Promise<T>((resolve) => request.addEventListener("success", () => resolve(request.result)));
      const database = await resultOf(indexedDB.open("potluck/ada"));
      const keys = await resultOf(database.transaction("kvorum").objectStore("kvorum").getAllKeys());
      database.close();
      return keys.filter((key) => /kvorum\/(copy|list)\//.test(key as string)).length;
    }),
  );

async function loaded(page: Page): Promise<Page> {
  await state(page).toMatchObject({ status: "saved", dishes: DISHES });
  await copies(page).toBe(4);
  return page;
}

it("the store in IndexedDB does what every offline store must", SLOW, async () => {
  const page = await newTab();
  for (const [name, { expected }] of Object.entries(STORE_CASES))
    expect(await page.evaluate((each) => app.runStoreCase(each), name), name).toEqual(expected);
});

it("I1650: two tabs edit offline, reload and end with their browser, and each change counts once", SLOW, async () => {
  const { visit, bob, stored, goOffline, goOnline } = await newParty();
  const profile = await mkdtemp(join(tmpdir(), "kvorum-profile-"));
  onTestFinished(() => rm(profile, { recursive: true, force: true }));
  const twoTabs = (context: BrowserContext) =>
    Promise.all([context.newPage().then(visit), context.newPage().then(visit)]);
  const isKept = (page: Page) => state(page).toMatchObject({ status: "unsaved", isKept: true });

  let browser = watched(await openProfile(profile));
  let [first, second] = await twoTabs(browser);
  await Promise.all([first, second].map(loaded));
  goOffline();
  for (const page of [first, second]) await state(page).toMatchObject({ code: expect.any(String) });
  await add(first, "salad", 1, { cook: "Ada" });
  await add(first, "cake", 2);
  await first.evaluate(() => app.list?.delete("soup"));
  await add(second, "salad", 10);
  await add(second, "bread", 20);
  await bob.patch("salad", { increment: { "/portions": 1000 } });
  await bob.patch("salad", { note: "No nuts" });
  await Promise.all([first, second].map(isKept));
  await unsaved(second).toBe(4);

  // A reloaded tab gets its own records back, and none of the other's.
  await visit(first);
  await shown(first).toEqual({ bread: { portions: 0 }, cake: { portions: 2 }, salad: { cook: "Ada", portions: 1 } });
  await visit(second);
  await shown(second).toEqual({ bread: { portions: 20 }, salad: { portions: 10 }, soup: { portions: 0 } });
  await add(first, "salad", 100);
  await add(second, "bread", 200);
  await Promise.all([first, second].map(isKept));
  await browser.close();

  await bob.patch("bread", { increment: { "/portions": 2000 } });
  browser = watched(await openProfile(profile));
  [first, second] = await twoTabs(browser);
  for (const page of [first, second]) await state(page).toSatisfy(({ status }) => /saved/.test(status));
  await unsaved(first).toBe(4);
  goOnline();
  const all = {
    bread: { portions: 2220 },
    cake: { portions: 2 },
    salad: { cook: "Ada", note: "No nuts", portions: 1111 },
  };
  await unsaved(first).toBe(0);
  await stored().toEqual(all);
  for (const page of [first, second]) await state(page).toEqual({ dishes: all, status: "saved", isKept: true });
});

it("I1650: a tab delivers the records of a closed one, also a save whose response was lost", SLOW, async () => {
  const { visit, bob, stored, goOffline, goOnline, loseResponses } = await newParty();
  const closing = await loaded(await visit(await newTab()));
  const staying = await loaded(await visit(await closing.context().newPage()));
  loseResponses();
  await add(closing, "salad", 1);
  await stored().toMatchObject({ salad: { portions: 1 } });
  goOffline();
  await add(closing, "salad", 10);
  await state(closing).toMatchObject({ status: "unsaved", isKept: true });
  await closing.close();
  await bob.patch("salad", { increment: { "/portions": 100 } });
  goOnline();
  await unsaved(staying).toBe(0);
  await stored().toMatchObject({ salad: { portions: 111 } });
  await shown(staying).toMatchObject({ salad: { portions: 111 } });
});

it("I1651: a page whose browser refuses IndexedDB says so, and saves from memory", SLOW, async () => {
  const { visit, stored } = await newParty();
  const page = await newTab();
  // As Chromium does when the user has blocked the data of sites.
  await page.addInitScript(() => {
    const denied = () => new DOMException("Access is denied in this context.", "SecurityError");
    indexedDB.open = () => {
      throw denied();
    };
    navigator.locks.request = () => Promise.reject(denied());
  });
  await visit(page);
  const failed = { code: "storage-failed", message: expect.stringContaining("Access is denied") };
  await state(page).toMatchObject({ ...failed, status: "saved", dishes: DISHES });
  await add(page, "salad", 1);
  await stored().toMatchObject({ salad: { portions: 1 } });
  await state(page).toMatchObject({ status: "saved", isKept: true });
});

it("I1651: a full store is reported, and the change that it has kept counts once", SLOW, async () => {
  const { visit, stored, goOffline, goOnline } = await newParty();
  const page = await newTab();
  const devTools = await page.context().newCDPSession(page);
  await devTools.send("Storage.overrideQuotaForOrigin", { origin, quotaSize: 200_000 });
  await loaded(await visit(page));
  goOffline();
  await add(page, "salad", 1);
  await state(page).toMatchObject({ status: "unsaved", isKept: true });
  // Random, because Chromium compresses large values.
  const note = Array.from({ length: 12_000 }, () => crypto.randomUUID()).join("");
  await add(page, "salad", 10, { note });
  const full = { code: "storage-failed", message: expect.stringContaining("it is full") };
  await state(page).toMatchObject({ ...full, isKept: false });
  expect(await page.evaluate(() => dispatchEvent(new Event("beforeunload", { cancelable: true })))).toBe(false);
  goOnline();
  await state(page).toMatchObject({ status: "saved", isKept: true });
  await unsaved(page).toBe(0);
  await visit(page);
  await state(page).toMatchObject({ status: "saved", dishes: { salad: { portions: 11 } } });
  await stored().toMatchObject({ salad: { portions: 11 } });
});

it("I1777: a page writes everything again after the browser has cleared its store", SLOW, async () => {
  const { visit, stored, goOffline, goOnline } = await newParty();
  const page = await loaded(await visit(await newTab()));
  goOffline();
  await add(page, "salad", 1);
  await state(page).toMatchObject({ status: "unsaved", isKept: true });
  const devTools = await page.context().newCDPSession(page);
  await page.evaluate(() => (app.wasAtRisk = false));
  await devTools.send("Storage.clearDataForOrigin", { origin, storageTypes: "indexeddb" });
  await soon("whether the page has noticed", () => page.evaluate(() => app.wasAtRisk)).toBe(true);
  await state(page).toMatchObject({ status: "unsaved", isKept: true });
  await copies(page).toBe(4);
  await visit(page);
  await shown(page).toEqual({ ...DISHES, salad: { portions: 1 } });
  goOnline();
  await stored().toEqual({ ...DISHES, salad: { portions: 1 } });
});

it("I1778: after an erase, the user's other tab stores nothing", SLOW, async () => {
  const { visit, bob, stored } = await newParty();
  const leaving = await loaded(await visit(await newTab()));
  const staying = await loaded(await visit(await leaving.context().newPage()));
  await leaving.evaluate(() => app.kv.offline.erase());
  await bob.patch("soup", { cook: "Bob" });
  await add(staying, "salad", 1);
  await stored().toMatchObject({ salad: { portions: 1 } });
  await state(staying).toMatchObject({ status: "saved", dishes: { soup: { cook: "Bob" } } });
  await unsaved(staying).toBe(0);
  await copies(staying).toBe(0);
});

it("I1778: a page on plain HTTP can sign out", SLOW, async () => {
  const { visit } = await newParty();
  const page = await newTab();
  // As on an origin that is neither HTTPS nor this machine.
  await page.addInitScript(() => {
    Object.defineProperty(globalThis, "isSecureContext", { value: false });
    Reflect.deleteProperty(Navigator.prototype, "locks");
  });
  await visit(page);
  await state(page).toMatchObject({ code: "storage-failed", dishes: DISHES });
  await page.evaluate(() => app.kv.offline.erase());
  await unsaved(page).toBe(0);
});

it("I1779: a tab lists the change that was refused in another, and discards it there", SLOW, async () => {
  const { visit, stored, goOffline, goOnline } = await newParty();
  const page = await loaded(await visit(await newTab()));
  goOffline();
  await add(page, "salad", 1);
  await state(page).toMatchObject({ status: "unsaved", isKept: true });
  await visit(page, { grant: grants.reader });
  goOnline();
  await state(page).toMatchObject({ status: "unsaved", code: "forbidden" });

  const other = await visit(await page.context().newPage(), { grant: grants.reader });
  const pending = async () =>
    (await app.kv.offline.pending()).map(({ error, ...entry }) => ({ ...entry, code: error?.code }));
  await soon("the pending changes", () => other.evaluate(pending)).toEqual([
    { bucket: "dishes", key: expect.any(String), sort: "salad", value: { portions: 1 }, code: "forbidden" },
  ]);
  await other.evaluate(async () => app.kv.offline.discard((await app.kv.offline.pending())[0]!));
  await state(page).toMatchObject({ status: "saved", dishes: DISHES });
  await unsaved(page).toBe(0);
  await stored().toEqual(DISHES);
});

it(
  "I1772: another user of the browser sees neither the copies nor the changes, which wait for their own",
  SLOW,
  async () => {
    const { visit, stored, goOffline, goOnline } = await newParty();
    const page = await loaded(await visit(await newTab()));
    goOffline();
    await add(page, "salad", 1);
    await state(page).toMatchObject({ status: "unsaved", isKept: true });
    await page.goto("about:blank");
    await visit(page, { grant: grants.bob });
    await state(page).toMatchObject({ status: "loading", code: "unreachable" });
    await shown(page).toEqual({});
    goOnline();
    await state(page).toMatchObject({ status: "saved", dishes: DISHES });
    await unsaved(page).toBe(0);
    await stored().toEqual(DISHES);
    await visit(page);
    await stored().toEqual({ ...DISHES, salad: { portions: 1 } });
  },
);

it("I1652: without the option nothing is stored on the device, and a keystroke renders one row", SLOW, async () => {
  const { visit, stored } = await newParty();
  const page = await visit(await newTab(), { offline: undefined });
  await page.locator("[name=soup]").waitFor();
  await state(page).toMatchObject({ status: "saved", dishes: DISHES });
  await page.evaluate(() => app.rendered.clear());
  await page.locator("[name=salad]").pressSequentially("Ada");
  await stored().toMatchObject({ salad: { cook: "Ada" } });
  await state(page).toMatchObject({ status: "saved" });
  expect(await page.evaluate(() => [...app.rendered])).toEqual(["salad"]);
  const traces = await page.evaluate(async () => [
    ...(await indexedDB.databases()),
    ...(await caches.keys()),
    ...((await navigator.locks.query()).held ?? []),
    ...Object.keys(localStorage),
    ...Object.keys(sessionStorage),
  ]);
  expect(traces).toEqual([]);
});
