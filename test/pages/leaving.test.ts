// tier: more
/** What a page in Chromium has not saved when the user follows a link, reloads or closes the tab. */
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, createServer as createRelay, type AddressInfo, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { signGrant, type Kvorum } from "@kvorum/client";
import { loadDoc } from "@kvorum/client/yjs";
import { build } from "esbuild";
import { startCluster, type LocalCluster } from "kvorum/testing";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { Doc } from "yjs";
import { looks, openPage, useBrowser } from "../support/browser.js";
import { kvorum } from "../support/program.js";
import { DEADLINE_MS } from "../support/until.js";
import type { Note } from "./leaving-page.js";

useBrowser();

let cluster: LocalCluster;
let kv: Kvorum;
let origin: string;
let script: string;
let grant: string;
let keys = 0;
const server = createServer(({ url }, response) => {
  const pages: Record<string, string> = { "/": '<a href="/next">Next</a><script src="/app.js"></script>' };
  response.setHeader("content-type", url === "/app.js" ? "text/javascript" : "text/html");
  response.end(url === "/app.js" ? script : (pages[String(url)] ?? "The next page"));
});

async function urlOf(listener: Server): Promise<string> {
  await once(listener.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
}

beforeAll(async () => {
  origin = await urlOf(server);
  const entryPoints = [join(import.meta.dirname, "leaving-page.ts")];
  const bundling = build({ entryPoints, bundle: true, minify: true, write: false, tsconfigRaw: {} });
  cluster = await startCluster(3, { flags: ["--auth", "--cors-origin", origin] });
  script = String((await bundling).outputFiles[0]?.text);
  kv = await cluster.connect();
  // A node wants the first write of a connection confirmed if its bucket was ever deleted.
  await kv.documents("notes").put("earlier", {});
  await kv.deleteBucket("notes");
  await kv.configure("notes", { merge: { "/n": "sum" } });
  await kv.configure("texts", { ordered: true });
  const args = `token create app --grants --right read,list,write --bucket notes,texts --json --url ${cluster.urls[0]}`;
  const { stdout } = await kvorum(args.split(" "), { env: { KVORUM_TOKEN: String(cluster.token) } });
  grant = await signGrant((JSON.parse(stdout) as { grantKey: string }).grantKey, {
    user: "ada",
    ttl: "1h",
    allow: [{ buckets: ["notes", "texts"], prefix: "", rights: ["read", "list", "write"] }],
  });
}, 120_000);
afterAll(async () => {
  server.close().closeAllConnections();
  await kv?.close();
  await cluster?.close();
});

const ends = {
  "a link": (page: Page) => Promise.all([page.waitForURL("**/next"), page.click("a")]),
  "a reload": (page: Page) => page.reload(),
  "a closed tab": (page: Page) => page.close({ runBeforeUnload: true }),
};

async function open(urls = cluster.urls.slice(0, 1)): Promise<Page> {
  const { page, mistakes } = await openPage(`${origin}/`, looks.light);
  onTestFinished(async () => {
    await page.context().close();
    expect(mistakes).toEqual([]);
  });
  page.on("dialog", (dialog) => void dialog.accept());
  await page.evaluate(({ urls, grant }) => app.connect(urls, grant), { urls: [...urls], grant });
  return page;
}

async function created(text = "a"): Promise<string> {
  const key = `k${keys++}`;
  await kv.documents("notes").put(key, { text, n: 0 });
  return key;
}

const soon = <T>(message: string, read: () => Promise<T>) => expect.poll(read, { timeout: DEADLINE_MS, message });
const isStored = (key: string, value: Note) =>
  soon(`the note ${key}`, () => kv.documents("notes").get(key)).toMatchObject({ value, questions: [] });

/** A way to the first node on which the responses can be held back. */
async function relayed(): Promise<{ url: string; hold: () => void; release: () => void }> {
  const lines: [page: Socket, node: Socket][] = [];
  const relay = createRelay((page) => {
    const node = connect(Number(new URL(String(cluster.urls[0])).port), "127.0.0.1");
    for (const socket of [page, node]) socket.on("error", () => {});
    page.pipe(node).pipe(page);
    lines.push([page, node]);
  });
  onTestFinished(() => {
    relay.close();
    for (const socket of lines.flat()) socket.destroy();
  });
  return {
    url: await urlOf(relay),
    hold: () => lines.forEach(([page, node]) => node.unpipe(page)),
    release: () => lines.forEach(([page, node]) => node.pipe(page)),
  };
}

describe.each(Object.entries(ends))("%s", (_, leave) => {
  it.each([1, 3])("I1490: all editors save, with %i URLs", async (count) => {
    const page = await open(cluster.urls.slice(0, count));
    const large = "x".repeat(100_000);
    const notes = [
      { key: await created(), model: "plain", text: "ab" },
      { key: await created(), model: "schema", text: "ab" },
      { key: `k${keys++}`, model: "plain", text: "b" },
      { key: `k${keys++}`, model: "initial", text: "b" },
      { key: await created(large), model: "plain", text: `${large}b` },
    ] as const;
    for (const { key, model } of notes)
      await page.evaluate(([key, model]) => app.edit(key, model), [key, model] as const);
    // After a second without a ping, a client with a choice of nodes sends one before it writes.
    if (count > 1) await sleep(1_200);
    await page.evaluate(() => app.type("b"));
    await leave(page);
    for (const { key, text } of notes) await isStored(key, { text, n: 1 });
  });

  it("I1491: what is typed while a save waits for its response is saved too, and counts once", async () => {
    const relay = await relayed();
    const page = await open([relay.url]);
    const key = await created("");
    const newKey = `k${keys++}`;
    for (const each of [key, newKey]) await page.evaluate((key) => app.edit(key), each);
    relay.hold();
    await page.evaluate(() => (app.type("a"), app.editors.forEach((editor) => void editor.flush())));
    for (const each of [key, newKey]) await isStored(each, { text: "a", n: 1 });
    // The second listener runs after that of the client.
    await page.evaluate(() => (app.type("b"), addEventListener("pagehide", () => app.type("c"))));
    await leave(page);
    for (const each of [key, newKey]) await isStored(each, { text: "abc", n: 3 });
  });

  it("I1490: useEditor, a Yjs provider and a write in the page's own listener save", async () => {
    const page = await open();
    const key = await created();
    await page.evaluate((key) => Promise.all([app.mount(key), app.share(key)]), key);
    await page.evaluate((key) => {
      app.type("b");
      const last = (): void => {
        app.doc.getText().insert(0, "shared");
        void app.notes().put(`${key}-own`, { text: "own" });
      };
      addEventListener("pagehide", last, { capture: true });
    }, key);
    await leave(page);
    await isStored(key, { text: "ab", n: 1 });
    await isStored(`${key}-own`, { text: "own" });
    await soon("the Yjs text", async () => (await loadDoc(kv, "texts", key, new Doc())).getText().toJSON()).toBe(
      "shared",
    );
  });
});

it("I1491: a page that lives on after pagehide, as in the back/forward cache, goes on from the saves that it has sent ahead", async () => {
  const relay = await relayed();
  const page = await open([relay.url]);
  const key = await created("");
  await page.evaluate((key) => app.edit(key, "schema"), key);
  relay.hold();
  for (const [at, more] of ["a", "b", "c"].entries()) {
    await page.evaluate((more) => (app.type(more), dispatchEvent(new Event("pagehide"))), more);
    await isStored(key, { text: "abc".slice(0, at + 1), n: at + 1 });
  }
  await kv.documents("notes").patch(key, { increment: { "/n": 10 } });
  await page.evaluate(() => app.type("d"));
  relay.release();
  await page.evaluate(() => app.editors[0]?.flush());
  await isStored(key, { text: "abcd", n: 14 });
  await soon("the editor", () => page.evaluate(() => app.editors[0]?.value)).toMatchObject({ text: "abcd", n: 14 });
});

it.each(["edit", "editAll", "share"] as const)(
  "I1494: %s lets the browser ask before it leaves a change that is too large for the last save",
  async (kind) => {
    const relay = await relayed();
    const page = await open([relay.url]);
    const key = await created();
    await page.evaluate(([kind, key]) => app[kind](key), [kind, key] as const);
    // A browser asks only a user who has done something on the page.
    await page.mouse.click(200, 200);
    relay.hold();
    await page.evaluate((kind) => app.paste(kind, 300_000), kind);
    const asked: string[] = [];
    page.removeAllListeners("dialog").on("dialog", (dialog) => void (asked.push(dialog.type()), dialog.dismiss()));
    await page.evaluate(() => void setTimeout(() => location.assign("/next")));
    await soon("the question", async () => asked).toEqual(["beforeunload"]);
    relay.release();
    await page.evaluate(() => Promise.all([...app.editors, app.list, app.provider].map(async (each) => each?.flush())));
    await ends["a link"](page);
    expect(asked).toHaveLength(1);
  },
);

it("I1494: useEditor listens to beforeunload only while something is unsaved, and nothing listens to unload", async () => {
  const page = await open();
  const key = await created();
  const devTools = await page.context().newCDPSession(page);
  const listened = async (): Promise<string[]> => {
    const { result } = await devTools.send("Runtime.evaluate", { expression: "window" });
    const { listeners } = await devTools.send("DOMDebugger.getEventListeners", { objectId: String(result.objectId) });
    return listeners.map(({ type }) => type).filter((type) => type.endsWith("unload"));
  };
  await page.evaluate((key) => Promise.all([app.mount(key), app.edit(key), app.share(key)]), key);
  expect(await listened()).toEqual([]);
  for (const end of ["flush", "discard"] as const) {
    await page.evaluate((text) => app.hook?.set({ text }), end);
    expect(await listened()).toEqual(["beforeunload"]);
    await page.evaluate((end) => app.hook?.[end](), end);
    await soon("the listeners", listened).toEqual([]);
  }
});
