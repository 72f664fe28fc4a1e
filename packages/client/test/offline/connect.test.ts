/** The option `offline` where a program connects, and the store on files. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { connect, fileStore, signGrant } from "@kvorum/client";
import { fake, rejection } from "../typed/support.js";
import { MemoryStore, until } from "./device.js";

function directory(): string {
  const path = mkdtempSync(join(tmpdir(), "kvorum-offline-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return join(path, "store");
}

/** A port that closes every connection. */
async function deadPort(): Promise<number> {
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  onTestFinished(() => void server.close());
  return (server.address() as { port: number }).port;
}

test.each(["127.0.0.1:PORT", "http://127.0.0.1:PORT"])(
  "connect to %s does not wait, and other calls fail",
  async (seed) => {
    const kv = await connect(seed.replace("PORT", String(await deadPort())), {
      offline: new MemoryStore(),
      timeout: 200,
    });
    const error = await rejection(kv.documents("dishes").put("soup", {}));
    expect([["unreachable", "timeout"].includes(error.code), error.effect]).toEqual([true, "none"]);
    expect(await kv.offline.unsaved()).toBe(0);
    await kv.close();
  },
);

test.each([
  [true, "lacks the methods get, put, delete, keys"],
  [new Map(), "lacks the methods put"],
  ["", "not empty"],
  ["potluck/ada", "fileStore(directory)"],
])("the option %s is refused", async (offline, text) => {
  expect(String(await rejection(connect("127.0.0.1:1", { offline: offline as never })))).toContain(text);
});

test("I1772: a store on files keeps a user's changes, and shows them to no other user", async () => {
  const cluster = await fake();
  const offline = fileStore(directory());
  const grantOf = (user: string) =>
    signGrant(cluster.grantKey, {
      user,
      ttl: "15m",
      allow: [{ bucket: "notes", key: "k", rights: ["read", "write"] }],
    });
  const ada = await cluster.connect({ token: await grantOf("ada"), offline, timeout: 100 });
  const editor = ada.documents<{ text: string }>("notes").edit("k");
  await until(() => expect(editor.status).toBe("saved"));
  ada.injectFailure({ how: "lost-request", times: Infinity });
  editor.set({ text: "kept" });
  await ada.close();

  const bobs = await grantOf("bob");
  for (const token of [bobs, async () => bobs]) {
    const bob = await cluster.connect({ token, offline, timeout: 100 });
    bob.injectFailure({ how: "lost-request", times: Infinity });
    const other = bob.documents<{ text: string }>("notes").edit("k");
    await until(() => expect(other.error).toBeDefined());
    expect([other.value, await bob.offline.unsaved()]).toEqual([undefined, 0]);
    await bob.close();
  }
  expect(await cluster.documents("notes").get("k")).toBeUndefined();
  (await cluster.connect({ token: await grantOf("ada"), offline })).documents("notes");
  await until(async () => expect((await cluster.documents("notes").get("k"))?.value).toEqual({ text: "kept" }));
});

test("I1780: a store on files touches only its own files", async () => {
  const path = directory();
  mkdirSync(path);
  const others = ["kvorum.json", "process-4711", "process-orders.mjs", "video.mp4.partial"];
  for (const name of [...others, "kvorum_a.0.partial"]) writeFileSync(join(path, name), "");
  const kv = await connect(`127.0.0.1:${await deadPort()}`, { offline: fileStore(path) });
  expect(await fileStore(path).keys("")).toEqual([]);
  await kv.offline.erase();
  await kv.close();
  expect(readdirSync(path)).toEqual(others);
});

test("I1780: a store on files fails while another process uses its directory, and opens once that is killed", async () => {
  // Longer than the path of a socket may be.
  const path = join(directory(), "deep".repeat(40));
  const script = `
    const { fileStore } = await import("@kvorum/client");
    await fileStore(process.argv[1]).put("kvorum/a", Uint8Array.of(1));
    console.log("open");
    process.stdin.resume();`;
  const holder = spawn(process.execPath, ["--input-type=module", "-e", script, path], { cwd: import.meta.dirname });
  onTestFinished(() => void holder.kill());
  await once(holder.stdout, "data");
  await expect(fileStore(path).get("kvorum/a")).rejects.toThrow("another process uses");
  holder.kill("SIGKILL");
  await once(holder, "exit");
  // What 0.6.0 left after a crash, if another process has since got its ID.
  writeFileSync(join(path, `process-${process.ppid}`), "");
  expect([...(await fileStore(path).get("kvorum/a"))!]).toEqual([1]);
}, 60_000);

test("without the option, the device has nothing", async () => {
  const kv = await fake();
  await kv.offline.erase();
  expect([await kv.offline.unsaved(), await kv.offline.pending()]).toEqual([0, []]);
});
