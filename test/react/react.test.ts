// tier: more
/** React's hooks in Chromium under StrictMode and on a server, and the code of docs/guide/react.md. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { json, type Kvorum } from "@kvorum/client";
import { useEditor, useLive } from "@kvorum/client/react";
import { build } from "esbuild";
import { startCluster, type LocalCluster } from "kvorum/testing";
import type { Page } from "playwright-core";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { blockOf, root } from "../packages/manual/pages.js";
import { looks, openPage, useBrowser, type ConsolePage } from "../support/browser.js";
import { DEADLINE_MS } from "../support/until.js";
import type { Props } from "./probe.js";

const GUIDE = "docs/guide/react.md";

useBrowser();

let cluster: LocalCluster;
let kv: Kvorum;
let origin: string;
const scripts = new Map<string, string>();
const server = createServer(({ url = "" }, response) => {
  response.setHeader("content-type", scripts.has(url) ? "text/javascript" : "text/html");
  response.end(
    scripts.get(url) ?? `<div id="react"></div><div id="vue"></div><script type="module" src="${url}.js"></script>`,
  );
});

/** With React's development build, in which StrictMode runs each render and each effect twice. */
async function bundle(name: string, file: string): Promise<void> {
  const define = { "process.env.NODE_ENV": '"development"' };
  const options = { bundle: true, format: "esm", write: false, jsx: "automatic", tsconfigRaw: {}, define } as const;
  scripts.set(`/${name}.js`, String((await build({ ...options, entryPoints: [file] })).outputFiles[0]?.text));
}

beforeAll(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  [cluster] = await Promise.all([
    startCluster(1, { flags: ["--cors-origin", origin] }),
    bundle("probe", join(import.meta.dirname, "probe.ts")),
  ]);
  kv = await cluster.connect();
});
afterAll(async () => {
  server.close().closeAllConnections();
  await kv?.close();
  await cluster?.close();
});

const soon = <T>(message: string, read: () => T | Promise<T>) => expect.poll(read, { timeout: DEADLINE_MS, message });
const notesIn = (bucket: string) => kv.documents<{ text: string }>(bucket, { ordered: true });
const put = (bucket: string, key: string, text: string) => notesIn(bucket).put({ key, sort: "s" }, { text });
const stored = (bucket: string, key: string) =>
  soon(`the text of ${key}`, async () => (await notesIn(bucket).get({ key, sort: "s" }))?.value.text);
const show = (page: Page, props?: Props) => page.evaluate((props) => probe.show(props), props);
const shown = (page: Page) => soon("the last render", () => page.evaluate(() => probe.renders.at(-1)));
const gauge = (name: string) =>
  soon(name, async () => {
    const metrics = await (await fetch(`${cluster.urls[0]}/metrics`)).text();
    return Number(new RegExp(`^${name}\\S* (\\d+)`, "m").exec(metrics)?.[1]);
  });

async function open(name: string): Promise<ConsolePage> {
  const opened = await openPage(`${origin}/${name}`, looks.light);
  onTestFinished(() => opened.page.context().close());
  if (name === "probe") await opened.page.evaluate((url) => probe.connect(url), String(cluster.urls[0]));
  return opened;
}

it("I1295: hooks that are mounted and unmounted 1,000 times leave no watch and no connection", async () => {
  const { page, mistakes } = await open("probe");
  await put("many", "a", "A");
  await show(page, { bucket: "many", id: "a" });
  await shown(page).toBe("a A A none");
  await gauge("kvorum_watchers").toBeGreaterThanOrEqual(3);

  // Most end at once, some while their first request is on its way, and some when they have loaded.
  await page.evaluate(async (deadlineMs) => {
    const turn = () => new Promise((resolve) => setTimeout(resolve));
    for (let round = 0; round < 1_000; round++) {
      probe.show();
      probe.show({ bucket: "many", id: "a" });
      if (round % 5 === 0) await turn();
      for (const end = Date.now() + deadlineMs; round % 50 === 0 && probe.renders.at(-1) !== "a A A none"; await turn())
        if (Date.now() > end) throw new Error(`mount ${round} shows "${probe.renders.at(-1)}"`);
    }
  }, DEADLINE_MS);
  await put("many", "a", "B");
  await shown(page).toBe("a B B none");

  await show(page);
  await gauge("kvorum_watchers").toBe(0);
  await gauge("kvorum_websocket_connections").toBe(2);
  await page.evaluate(() => Promise.all([probe.close("first"), probe.close("second")]));
  await gauge("kvorum_websocket_connections").toBe(0);
  expect(mistakes).toEqual([]);
}, 300_000);

it("I1296: new objects for the same source and key restart nothing, and no render shows the data of other inputs", async () => {
  const { page, mistakes } = await open("probe");
  const rendersOf = (props: Props) =>
    page.evaluate((props) => ((probe.renders = []), probe.show(props), [...new Set(probe.renders)]), props);
  await Promise.all([put("keys", "a", "A"), put("keys", "b", "B"), put("others", "b", "O")]);
  await kv.consistentBucket("keys-consistent", { codec: json<string>() }).put("a", "C");
  const a = { bucket: "keys", id: "a" } as const;
  const b = { bucket: "keys", id: "b" } as const;

  expect(await rendersOf({ ...a, client: "none" })).toEqual(["a loading loading loading"]);
  await show(page, a);
  await shown(page).toBe("a A A C");
  // The newest `read` serves the next change.
  expect(await rendersOf({ ...a, suffix: "1" })).toEqual(["a A A C"]);
  await put("keys", "a", "Z");
  await shown(page).toBe("a Z Z1 C");
  for (const suffix of ["2", "3"]) {
    expect(await rendersOf({ ...a, suffix, inDeps: true })).toEqual(["a Z loading C"]);
    await shown(page).toBe(`a Z Z${suffix} C`);
    expect(await rendersOf({ ...a, suffix, inDeps: true })).toEqual([`a Z Z${suffix} C`]);
  }
  for (const [props, text] of [
    [b, "B"],
    [{ ...b, client: "second" }, "B"],
    [{ ...b, client: "second", bucket: "others" }, "O"],
  ] as const) {
    expect(await rendersOf(props)).toEqual(["b loading loading loading"]);
    await shown(page).toBe(`b ${text} ${text} none`);
  }

  // An error that ends `live` does not end the hook.
  await put("others", "b", "invalid");
  await shown(page).toBe("b O O! none");
  await put("others", "b", "valid");
  await shown(page).toBe("b valid valid none");
  expect(mistakes).toEqual([]);
});

it("I1493: useLive follows what also names, and its own other reads", async () => {
  const { page, mistakes } = await open("probe");
  const warnings: string[] = [];
  page.on("console", (message) => message.type() === "warning" && warnings.push(message.text()));
  await Promise.all([put("joined", "a", "A"), put("second", "a", "0"), put("third", "a", "T")]);
  // The editor and the other hook read at the same time.
  await show(page, { bucket: "joined", id: "a", second: "second", follows: true });
  await shown(page).toBe("a A A0 none");
  for (const text of "123") {
    await put("second", "a", text);
    await shown(page).toBe(`a A A${text} none`);
  }
  expect(warnings).toEqual([]);
  await show(page, { bucket: "joined", id: "a", second: "third" });
  await shown(page).toBe("a A AT none");
  await put("joined", "a", "B");
  await shown(page).toBe("a B BT none");
  await put("third", "a", "U");
  await shown(page).toBe("a B BU none");
  expect(warnings).toEqual([]);
  expect(mistakes).toEqual([]);
});

it("I1495: with keepPrevious, each render has the last result until the next one is there, but never that of another client", async () => {
  const { page, mistakes } = await open("probe");
  const listed = () => page.evaluate(() => [...new Set(probe.renders.splice(0).map((each) => each.split(" ")[2]))]);
  await Promise.all([put("kept", "a", "A"), put("kept", "b", "B")]);
  const steps: [Partial<Props>, string, string[]][] = [
    [{}, "a A A none", ["loading", "A"]],
    [{ suffix: "1" }, "a A A1 none", ["loadingA", "A1"]],
    [{ id: "b" }, "b B B none", ["loadingA1", "B"]],
    [{ client: "second" }, "a A A none", ["loading", "A"]],
    [{ client: "none" }, "a loading loading loading", ["loading"]],
  ];
  for (const [props, last, values] of steps) {
    await show(page, { bucket: "kept", id: "a", inDeps: true, keepPrevious: true, ...props });
    await shown(page).toBe(last);
    expect(await listed()).toEqual(values);
  }
  expect(mistakes).toEqual([]);
});

it("I1297: changes are saved under their own key when it changes or the component unmounts, and a failure is reported", async () => {
  const { page, mistakes } = await open("probe");
  const isGuarded = () => page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
  await Promise.all([put("saves", "a", "A"), put("saves", "b", "B")]);
  await show(page, { bucket: "saves", id: "a" });
  await shown(page).toBe("a A A none");
  expect(await isGuarded()).toBe(false);

  const refusals = await page.evaluate(() => {
    const { set } = probe.editor;
    for (const more of "12") set(({ text }) => ({ text: text + more }));
    probe.show({ bucket: "saves", id: "b" });
    return [set, probe.editor.set].map((each) => {
      try {
        return each(({ text }) => ({ text: `${text} late` }));
      } catch (error) {
        return (error as Error).message;
      }
    });
  });
  expect(refusals).toEqual([expect.stringContaining("closed"), expect.stringContaining("loading")]);
  await stored("saves", "a").toBe("A12");
  await shown(page).toBe("b B B none");

  await page.evaluate(() => (probe.editor.set({ text: "discarded" }), probe.editor.discard()));
  await shown(page).toBe("b B B none");
  await page.evaluate(() => probe.editor.set({ text: "flushed" }));
  expect(await isGuarded()).toBe(true);
  await page.evaluate(() => probe.editor.flush());
  await shown(page).toBe("b flushed flushed none");
  await page.evaluate(() => (probe.editor.set({ text: "last" }), probe.show()));
  await stored("saves", "b").toBe("last");

  for (const hearsOfUnsaved of [true, false]) {
    expect(mistakes).toEqual([]);
    await show(page, { bucket: "saves", id: "b", hearsOfUnsaved });
    await shown(page).toBe("b last last none");
    await page.evaluate(() => (probe.editor.set({ text: "invalid" }), probe.show()));
    const reports = () => (hearsOfUnsaved ? page.evaluate(() => probe.unsaved) : mistakes);
    await soon("the report of the failed save", reports).toEqual([expect.stringContaining("is invalid")]);
  }
  expect(await page.evaluate(() => probe.unsaved)).toEqual([expect.stringMatching(/^invalid: /)]);
  expect(await isGuarded()).toBe(false);
});

it("I1298: on a server, the hooks render as loading, with or without a client, and start nothing", () => {
  const notes = notesIn("server");
  const started = [vi.spyOn(notes, "live"), vi.spyOn(notes, "edit")];
  function Note({ source }: { source: typeof notes | undefined }): string {
    const live = useLive(source, (each) => each.get("a"));
    const editor = useEditor(source, "a");
    return `${live.isLoading} ${editor.status}`;
  }
  for (const source of [notes, undefined]) expect(renderToString(createElement(Note, { source }))).toBe("true loading");
  for (const spy of started) expect(spy).not.toHaveBeenCalled();
});

it("the code of the guide compiles strictly, and works in React and in Vue", async () => {
  mkdirSync(join(root, "node_modules/.cache"), { recursive: true });
  const folder = mkdtempSync(join(root, "node_modules/.cache/react-guide-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const codeOf = (page: string, language: string) =>
    blockOf(page, language).replace("http://127.0.0.1:7400", String(cluster.urls[0]));
  const files = {
    "package.json": '{ "type": "module" }',
    "with-react.tsx": codeOf(GUIDE, "tsx"),
    "with-vue.ts": codeOf(GUIDE, "ts"),
    "page.ts": `import { createApp, h } from "vue"; import "./with-react.js"; import { useList } from "./with-vue.js";
      createApp({ setup() {
        const { editor, all } = useList("a");
        const onInput = (event: Event) => editor.value.set({ title: (event.target as HTMLInputElement).value });
        return () => [editor.value.value && h("input", { value: editor.value.value.title, onInput }), all.value.join()];
      } }).mount("#vue");`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const flags =
    "--ignoreConfig --noEmit --strict --skipLibCheck --module nodenext --jsx react-jsx --types node page.ts";
  const compiled = promisify(execFile)(join(root, "node_modules/.bin/tsc"), flags.split(" "), { cwd: folder });
  expect((await compiled.catch((error: { stdout: string }) => error)).stdout).toBe("");

  await bundle("guide", join(folder, "page.ts"));
  const { page, mistakes } = await open("guide");
  for (const framework of ["react", "vue"]) await page.locator(`#${framework} input`).fill(`Typed in ${framework}`);
  await soon("React's list", () => page.locator("#react li").allTextContents()).toEqual(["Typed in react"]);
  await soon("Vue's list", () => page.locator("#vue").textContent()).toBe("Typed in vue");
  await kv.documents("lists").put("a", { title: "Changed" });
  await soon("Vue's input", () => page.locator("#vue input").inputValue()).toBe("Changed");
  expect(mistakes).toEqual([]);
});
