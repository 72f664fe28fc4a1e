// tier: more
/** The client at real members with grants: over slow and broken lines, and in two pages behind nginx (I1047, I1048, I1050, I1052). */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { bytes, connect, signGrant, text, type ConnectOptions, type Kvorum } from "@kvorum/client";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, it, type TestContext } from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { openPage, useBrowser } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { runNginx } from "../support/nginx.js";
import { freePort } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { SlowLine } from "../../bench/src/slow-line.js";
import { useProcesses } from "../support/node-host.js";
import { until } from "../support/until.js";

useProcesses();

const BUCKETS = ["counts", "seats", "files", "_locks"];
const ONE_MORE = { increment: { "/n": 1 } };

const PAGE_PORT = await freePort();
const cluster = useCluster({
  flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`, "--cors-origin", `https://localhost:${PAGE_PORT}`],
});
useBrowser();

let admin: Kvorum;
let grantKey: string;
beforeAll(async () => {
  const { peer, http } = cluster().node(2);
  admin = await connect(peer, { token: http.token, timeout: 60_000 });
  await admin.configure("counts", { merge: { "/n": "sum" } });
  for (const bucket of ["seats", "_locks"]) await admin.configure(bucket, { consistency: "consistent" });
  const args = [
    "token",
    "create",
    "app",
    "--grants",
    "--right",
    "read,list,write",
    "--bucket",
    BUCKETS.join(),
    "--json",
  ];
  const { stdout } = await kvorum([...args, "--url", http.url], { env: { KVORUM_TOKEN: http.token as string } });
  ({ grantKey } = JSON.parse(stdout) as { grantKey: string });
});
afterAll(() => admin?.close());

function grant(user: string, ttl: number): Promise<string> {
  const allow = BUCKETS.map((bucket) => ({ bucket, prefix: "", rights: ["read", "list", "write"] as const }));
  return signGrant(grantKey, { user, ttl, allow });
}

const counted = async (key: string) => (await admin.documents<{ n: number }>("counts").get(key))?.value.n;

async function connected(context: TestContext, seed: string, options: ConnectOptions): Promise<Kvorum> {
  const kv = await connect(seed, options);
  context.onTestFinished(() => kv.close());
  return kv;
}

const balanced = () => SlowLine.to(...cluster().nodes.map(({ http }) => http.port));

describe.concurrent("a program", () => {
  it("with round trips of a second needs no option", async (context) => {
    using line = await balanced();
    line.roundTripMs = 1_000;
    const kv = await connected(context, line.url, { token: () => grant("far", 600) });
    const counts = kv.documents<{ n: number }>("counts");
    const seats = kv.consistentBucket("seats", { codec: text() });
    const events = counts.watch({ key: "far" });
    await events.next();
    const results = await Promise.all([
      counts.update("far", (old) => ({ n: (old?.n ?? 0) + 1 })).then(({ value }) => value),
      events.next().then(({ value }) => value?.type),
      seats.update("far", () => "taken").then(({ value }) => value),
      kv.transaction(async (tx) => tx.put(seats, "far-too", (await tx.get(seats, "none"))?.value ?? "free")),
      kv.lock("far").then((lock) => lock.release()),
    ]);
    expect(results).toEqual([{ n: 1 }, "change", "taken", undefined, undefined]);
  });

  it("writes and reads a value that takes longer than the default timeout", async (context) => {
    using line = await balanced();
    const kv = await connected(context, line.url, { token: () => grant("slow", 600) });
    const files = kv.bucket("files", { codec: bytes() });
    const value = Uint8Array.from({ length: 600_000 }, (_, at) => at % 251);
    line.bytesPerMs = 100;
    await files.put("large", value);
    expect(Buffer.compare((await files.getSiblings("large"))?.siblings[0]?.value as Uint8Array, value)).toBe(0);
  });

  it("I1253: a keystroke moves at most three times the document, and 200 kB save at 256 kbit/s", async (context) => {
    using line = await balanced();
    const kv = await connected(context, line.url, { token: () => grant("typist", 600) });
    const pages = admin.documents<{ text: string }>("files", { merge: { "/text": "text" } });
    const short = Array.from({ length: 1_000 }, (_, at) => `${at}`.padEnd(49, " word")).join("\n");
    const typedIn = async (key: string, text: string) => {
      await pages.put(key, { text });
      const editor = kv.documents<{ text: string }>("files").edit(key);
      await until("the editor has loaded", () => editor.status === "saved");
      const before = line.bytes;
      editor.set({ text: `${text}!` });
      await editor.flush();
      // The watch brings this change after all that it brings for the keystroke.
      await pages.delete(key);
      await until("the editor has followed", () => editor.value === undefined);
      expect(line.bytes - before, key).toBeLessThanOrEqual(3 * text.length);
      return editor;
    };
    await typedIn("one line", short.replaceAll("\n", " "));
    const editor = await typedIn("page", short);

    await pages.put("page", { text: "" });
    await until("the editor has followed", () => editor.value?.text === "");
    line.bytesPerMs = 32;
    editor.set({ text: short.repeat(4) });
    await until("the editor has saved or failed", () => editor.status === "saved" || editor.error !== undefined);
    expect(editor.error).toBeUndefined();
  });

  it("counts once if the response is lost, and the grant expires before the retry", async (context) => {
    using line = await balanced();
    const grants: string[] = [];
    const token = async () => (grants[grants.length] = await grant("lost", grants.length === 0 ? 6 : 600));
    const counts = (await connected(context, line.url, { token, timeout: 120_000 })).documents<{ n: number }>("counts");
    line.losesResponse = (chunk) => (line.isOffline ||= chunk.includes('{"n":1}'));
    const patched = counts.patch("lost", ONE_MORE);
    await until("the response is lost", () => line.isOffline);
    const { peer } = cluster().node(0);
    const refusal = () => connect(peer, { token: grants[0] }).then((kv) => kv.close(), String);
    expect(await until("the grant has expired", () => sleep(200).then(refusal))).toContain("expired");
    line.losesResponse = undefined;
    line.isOffline = false;
    expect((await patched).value).toEqual({ n: 1 });
    expect([await counted("lost"), grants.length]).toEqual([1, 2]);
  });

  it.for(["peer", "url"] as const)(
    "keeps its watch, list and lock through renewals, with a %s",
    async (kind, context) => {
      const { peer, http } = cluster().node(1);
      let asked = 0;
      const token = () => (asked++, grant(kind, 3));
      const kv = await connected(context, kind === "url" ? http.url : peer, { token, timeout: 60_000 });
      const seats = kv.consistentBucket("seats", { codec: text() });
      await seats.putMany([1, 2].map((at) => ({ key: `${kind}/${at}`, value: "free" })));
      await using lock = await kv.lock(kind, { ttl: 20 });
      const keys = seats.keys({ prefix: `${kind}/`, pageSize: 1 });
      const events = seats.watch({ key: `${kind}/1` });
      const [first] = await Promise.all([keys.next(), events.next()]);
      const event = events.next();
      const before = asked;
      await until("three grants have expired", () => asked >= before + 3);
      await admin.consistentBucket("seats", { codec: text() }).put(`${kind}/1`, "taken");
      expect((await event).value).toMatchObject({ type: "change", value: "taken" });
      expect(new Set([first.value, (await keys.next()).value])).toEqual(new Set([`${kind}/1`, `${kind}/2`]));
      expect(lock.signal.aborted).toBe(false);
    },
  );

  it("that only watches recovers by itself from a connection that has died in silence", async (context) => {
    using line = await balanced();
    const kv = await connected(context, line.url, { token: () => grant("asleep", 600) });
    const events = kv.documents("counts").watch({ key: "asleep" });
    await events.next();
    line.freeze();
    await admin.documents("counts").patch("asleep", ONE_MORE);
    expect((await events.next()).value).toMatchObject({ type: "change", value: { n: 1 } });
  });
});

/** Counts until it is told to stop, and follows the count. */
const PAGE = `
  import { connect } from "@kvorum/client";
  const state = (globalThis.state = { added: 0, seen: 0, grants: 0, errors: [], isCounting: true, hasStopped: false });
  const token = () => (state.grants++, fetch("/grant" + location.search).then((response) => response.text()));
  const counts = (await connect(location.origin + "/db", { token })).documents("counts");
  const count = async (add) => {
    while (state.isCounting) await add().then(() => state.added++, (error) => state.errors.push(String(error)));
  };
  Promise.all([
    count(() => counts.patch("pages", { increment: { "/n": 1 } })),
    count(() => counts.update("pages", (old) => ({ n: (old?.n ?? 0) + 1 }))),
  ]).then(() => (state.hasStopped = true));
  for await (const event of counts.watch({ key: "pages" })) {
    state.seen = event.type === "change" ? event.value.n : ((await counts.get("pages"))?.value.n ?? 0);
  }`;

interface PageState {
  readonly added: number;
  readonly seen: number;
  readonly grants: number;
  readonly errors: readonly string[];
  readonly hasStopped: boolean;
}

it("two pages count exactly through nginx with TLS and round trips of 300 ms, while members die and grants expire", async (context) => {
  const stdin = { contents: PAGE, resolveDir: fileURLToPath(new URL(".", import.meta.url)) };
  const { outputFiles } = await build({ stdin, bundle: true, format: "esm", write: false });
  const app = createServer(({ url = "" }, response) => {
    const [path, user = ""] = url.split("?");
    if (path === "/grant") return void grant(user, 6).then((signed) => response.end(signed));
    response.setHeader("content-type", path === "/page.js" ? "text/javascript" : "text/html");
    response.end(path === "/page.js" ? outputFiles[0]?.contents : '<script type="module" src="/page.js"></script>');
  }).listen(0, "127.0.0.1");
  context.onTestFinished(() => app.close().closeAllConnections());
  await once(app, "listening");

  const { folder, nodes } = cluster();
  await cluster().certify("init");
  await cluster().certify("node", "proxy");
  const port = await freePort();
  const certificate = join(folder, "certs/proxy/tls");
  // The pages can only reach these two, so that each loses its member at least once.
  const reached = nodes.slice(0, 2);
  const lines = `upstream kvorum { ${reached.map(({ http }) => `server 127.0.0.1:${http.port} max_fails=0;`).join(" ")} }
    server {
      listen 127.0.0.1:${port} ssl; ssl_certificate ${certificate}.crt; ssl_certificate_key ${certificate}.key;
      error_log /dev/null;
      location / { proxy_pass http://127.0.0.1:${(app.address() as AddressInfo).port}; }
      location = /db/v1/client {
        proxy_pass http://kvorum/v1/client; proxy_http_version 1.1;
        proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;
      }
    }`;
  await runNginx(context, folder, port, lines);
  using line = await SlowLine.at(PAGE_PORT, port);
  line.roundTripMs = 300;

  const open = (user: string) => openPage(`https://localhost:${PAGE_PORT}/?${user}`, { ignoreHTTPSErrors: true });
  const pages = await Promise.all(["ada", "bob"].map(open));
  const states = () => Promise.all(pages.map(({ page }) => page.evaluate<PageState>("globalThis.state")));
  const goOn = async (what: string, grants = 0): Promise<void> => {
    const before = await states();
    const isFurther = (now: PageState, at: number): boolean => {
      const old = before[at] as PageState;
      return now.added >= old.added + 3 && now.seen > old.seen && now.grants >= old.grants + grants;
    };
    await until(`both pages count and watch ${what}`, () =>
      sleep(100).then(async () => (await states()).every(isFurther)),
    );
  };
  await goOn("at the start");
  for (let round = 0; round < count(1, 5); round++) {
    for (const node of reached) {
      await node.kill();
      await goOn(`without ${node.name}, with new grants`, 1);
      await node.start();
      await cluster().settled();
    }
  }

  for (const { page } of pages) await page.evaluate("state.isCounting = false");
  await until("the pages have stopped", async () => (await states()).every(({ hasStopped }) => hasStopped));
  const ends = await states();
  const added = ends.reduce((sum, each) => sum + each.added, 0);
  expect([await counted("pages"), ends.flatMap(({ errors }) => errors)]).toEqual([added, []]);
  await until("both watches show the count", async () => (await states()).every(({ seen }) => seen === added));
  // The browser itself reports each WebSocket that fails.
  expect(pages.flatMap(({ mistakes }) => mistakes).filter((text) => !text.startsWith("WebSocket"))).toEqual([]);
});
