/**
 * `npm run bench -- yjs`: how long a keystroke takes to reach another client, beside `@y/websocket-server` in memory. Then the load time and
 * the stored size of a document after many keystrokes.
 */
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { bytes, connect } from "@kvorum/client";
import { KvorumProvider, loadDoc } from "@kvorum/client/yjs";
import { WebSocket } from "ws";
import * as Y from "yjs";
import { subcommandFlags, whole } from "../arguments.js";
import { Child } from "../child.js";
import { Cluster, until } from "../cluster.js";
import { timed } from "../measure.js";
import { median } from "../median.js";
import { machine, markdown } from "../output.js";
import { freePorts } from "../ports.js";

const INSTALL = "npm install --no-save @y/websocket-server@0.1.1 y-websocket@3";
const USAGE = `usage: npm run bench -- yjs [--samples 200] [--keystrokes 100000] [--burst 10] [--check]
--samples keystrokes are timed. --keystrokes are stored before the load, --burst of them in each item.
The other server runs if it is installed: ${INSTALL}`;
const BUCKET = "texts";
const WARM_SAMPLES = 20;
const TYPING_PAUSE_MS = 100;
const LOADS = 5;
const GOALS = { laterMs: 70, loadMs: 1_000, sizeRatio: 3 };

const flags = subcommandFlags(USAGE, { samples: "200", keystrokes: "100000", burst: "10" }, ["check"]);
const samples = whole("--samples", flags.samples);
const keystrokes = whole("--keystrokes", flags.keystrokes);
const burst = whole("--burst", flags.burst);

const cluster = await Cluster.start(3);
const admin = await cluster.connect();
await admin.configure(BUCKET, { ordered: true });
console.log(
  `Three members, and clients over WebSockets. ${machine.model}, ${machine.cpus} cores, Node ${machine.node}.\n`,
);

const own = await delaysMs(async (doc, at) => {
  const provider = new KvorumProvider(await connect(cluster.urls[at] as string), BUCKET, "delay", doc);
  await provider.whenSynced;
  return provider;
});
const other = await otherDelaysMs();
const lineOf = (server: string, times: number[]): Record<string, string> => ({
  server,
  "a keystroke's delay, median, ms": median(times).toFixed(1),
  "p99, ms": (times.toSorted((a, b) => a - b)[Math.ceil(0.99 * times.length) - 1] as number).toFixed(1),
});
console.log(markdown([lineOf("Kvorum", own), ...(other ? [lineOf("@y/websocket-server, in memory", other)] : [])]));

const { loadMs, stateBytes, storedBytes, items } = await afterTyping();
const line = {
  keystrokes,
  "load, ms": loadMs,
  "encoded state, bytes": stateBytes,
  "stored, bytes": storedBytes,
  items,
};
console.log(`\n${markdown([line])}`);
await cluster.stop();
const isLate = median(own) - median(other ?? [0]) > GOALS.laterMs;
if (flags.check && (isLate || loadMs > GOALS.loadMs || storedBytes > GOALS.sizeRatio * stateBytes))
  process.exitCode = 1;

/** One client types in a text of 50 kB, and moves its cursor. The other one only watches. */
async function delaysMs(
  open: (doc: Y.Doc, at: number) => Promise<Pick<KvorumProvider, "awareness" | "destroy">>,
): Promise<number[]> {
  const typed = new Y.Doc();
  const watched = new Y.Doc();
  const providers = [await open(typed, 0), await open(watched, 1)];
  const times = [];
  for (let at = 0; at < WARM_SAMPLES + samples; at++) {
    const arrived = new Promise((resolve) => watched.once("update", resolve));
    const [seconds] = await timed(() => {
      typed.getText().insert(at, at === 0 ? "x".repeat(50_000) : "y");
      providers[0]?.awareness.setLocalStateField("cursor", at);
      return arrived;
    });
    times.push(1_000 * seconds);
    await pause(TYPING_PAUSE_MS);
  }
  for (const provider of providers) await provider.destroy();
  return times.slice(WARM_SAMPLES);
}

async function otherDelaysMs(): Promise<number[] | undefined> {
  let folders: string[];
  try {
    const { resolve } = createRequire(import.meta.url);
    folders = ["@y/websocket-server", "y-websocket"].map((name) => dirname(resolve(`${name}/package.json`)));
  } catch {
    console.error(`@y/websocket-server is left out: ${INSTALL}`);
    return undefined;
  }
  const [serverFolder = "", clientFolder = ""] = folders;
  const { WebsocketProvider } = await import(pathToFileURL(join(clientFolder, "src/y-websocket.js")).href);
  const port = await freePorts(1);
  const command = ["HOST=127.0.0.1", `PORT=${port}`, process.execPath, join(serverFolder, "src/server.js")];
  const server = Child.run("y-websocket-server", "env", command);
  const times = await delaysMs(async (doc) => {
    // Its broadcast channel would pass the keystrokes within this process.
    const options = { WebSocketPolyfill: WebSocket, disableBc: true };
    const provider = new WebsocketProvider(`ws://127.0.0.1:${port}`, "delay", doc, options);
    await until("the other server has synced", () => provider.synced as boolean);
    return provider;
  });
  await server.stop();
  return times;
}

/** A typist who deletes with every tenth keystroke, and moves elsewhere after every hundred. */
async function afterTyping(): Promise<Record<"loadMs" | "stateBytes" | "storedBytes" | "items", number>> {
  const kv = await connect(cluster.url());
  const provider = new KvorumProvider(kv, BUCKET, "long", new Y.Doc());
  const text = provider.doc.getText();
  for (let count = 1, at = 0; count <= keystrokes; count++) {
    if (count % 10 === 0) text.delete(--at, 1);
    else text.insert(at++, "etaoin shr".charAt(count % 10));
    if (count % 100 === 0) at = (count * 7_919) % (text.length + 1);
    if (count % burst === 0) await provider.flush();
  }
  await provider.destroy();

  const times = [];
  for (let round = 0; round < LOADS; round++) {
    const [seconds, doc] = await timed(() => loadDoc(kv, BUCKET, "long", new Y.Doc()));
    if (doc.getText().toJSON() !== text.toJSON()) throw new Error("the loaded text differs");
    times.push(1_000 * seconds);
  }
  const stored = await admin.bucket(BUCKET, { codec: bytes() }).collection("long").range().toArray();
  const sizes = stored.flatMap(({ sort, siblings }) => siblings.map(({ value }) => sort.length + value.length));
  return {
    loadMs: median(times),
    stateBytes: Y.encodeStateAsUpdate(provider.doc).length,
    storedBytes: sizes.reduce((sum, size) => sum + size, 0),
    items: stored.length,
  };
}
