/** The option `offline` where a program connects, and the store on files. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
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

test("I1646: a store on files keeps a user's changes, and refuses another user's grant", async () => {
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

  const refusal = await rejection(cluster.connect({ token: await grantOf("bob"), offline }));
  expect(refusal).toMatchObject({ code: "unauthorized", message: expect.stringContaining('"ada"') });
  (await cluster.connect({ token: await grantOf("ada"), offline })).documents("notes");
  await until(async () => expect((await cluster.documents("notes").get("k"))?.value).toEqual({ text: "kept" }));
});

test("a store on files fails while another process uses its directory, and clears what a dead one has left", async () => {
  const path = directory();
  const store = fileStore(path);
  await store.put("kvorum/a", Uint8Array.of(1));
  const copy = directory();
  await fileStore(copy).keys("");
  await (fileStore(copy) as never as Record<symbol, () => Promise<void>>)[Symbol.for("kvorum.offline.release")]!();
  writeFileSync(join(copy, `process-${process.ppid}`), "");
  await expect(fileStore(copy).get("kvorum/a")).rejects.toThrow("another process uses");
  rmSync(join(copy, `process-${process.ppid}`));
  for (const name of [`process-${2 ** 30}`, "kvorum_a.0.partial"]) writeFileSync(join(copy, name), "");
  expect([await fileStore(copy).keys(""), readdirSync(copy)]).toEqual([[], [`process-${process.pid}`]]);
  expect([await store.keys("kvorum/"), [...(await store.get("kvorum/a"))!]]).toEqual([["kvorum/a"], [1]]);
});

test("without the option, the device has nothing", async () => {
  const kv = await fake();
  await kv.offline.erase();
  expect(await kv.offline.unsaved()).toBe(0);
});
