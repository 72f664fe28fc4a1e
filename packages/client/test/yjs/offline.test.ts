/** A provider with the client's option `offline` keeps its document on the device (I2930). */
import { KvorumError, signGrant } from "@kvorum/client";
import { deleteDoc, KvorumProvider, loadDoc } from "@kvorum/client/yjs";
import { Rng } from "@kvorum/core";
import { expect, it } from "vitest";
import * as Y from "yjs";
import { LocalData } from "../../src/editing/offline/local-data.js";
import { MemoryStore } from "../offline/device.js";
import { fake } from "../typed/support.js";
import { BUCKET, disconnect, expectText, KEY, OFFLINE, openRoom, PATIENT, until } from "./room.js";

const FORBIDDEN = new KvorumError("forbidden", "no longer a member");
const pendingOf = async ({ kv }) =>
  (await kv.offline.pending()).map(({ bucket, key, value, error }) => [bucket, key, value, error?.code]);
const crashed = (store) => new MemoryStore(new Map(store.data));

/** A room whose document says "Dear all", and a device that has opened it. */
async function onDevice() {
  const room = await openRoom();
  async function client(store, failure) {
    const line = room.line(true);
    await LocalData.open(store, line.transport);
    line.fail(failure);
    return line;
  }
  const tab = async (store, failure) => room.user(new Y.Doc(), await client(store, failure));
  const store = new MemoryStore();
  const first = await tab(store);
  first.text.insert(0, "Dear all");
  await first.provider.flush();
  await expect.poll(() => pendingOf(first), PATIENT).toEqual([]);
  return { room, store, first, client, tab };
}

async function type(user, text) {
  user.text.insert(user.text.length, text);
  expect(user.provider.state).toMatchObject({ status: "unsaved", isKept: false });
  await until(() => user.provider.state.isKept);
}

it("one paste is pending at once, survives a crash, and is sent when the network returns", async () => {
  const { room, store, first, tab } = await onDevice();
  await disconnect(first);
  await type(first, ", hello");
  expect(await pendingOf(first)).toEqual([[BUCKET, KEY, { "": "Dear all, hello" }, "unreachable"]]);
  expect(await first.kv.offline.unsaved()).toBe(1);

  const next = await tab(crashed(store), OFFLINE);
  await expectText(next, "Dear all, hello");
  expect(next.provider.state).toMatchObject({ status: "unsaved", isKept: true });
  next.fail(undefined);
  await until(() => next.provider.state.status === "saved" && next.provider.state.error === undefined);
  expect([await room.loaded(), await pendingOf(next)]).toEqual(["Dear all, hello", []]);
});

it("a page that starts offline has what others wrote, and nothing pending", async () => {
  const { room, store, first, tab } = await onDevice();
  (await room.synced()).text.insert(0, "> ");
  await expectText(first, "> Dear all");
  await first.kv.offline.pending();
  const next = await tab(crashed(store), OFFLINE);
  await expectText(next, "> Dear all");
  expect([next.provider.state.status, await pendingOf(next)]).toEqual(["saved", []]);
  await next.provider.destroy();
});

it("a provider of another document delivers what a closed one has left, or records its refusal", async () => {
  const { room, store, first, client } = await onDevice();
  await disconnect(first);
  await type(first, "!");
  await first.provider.destroy();

  const refused = await client(crashed(store));
  refused.around = ({ name, sort }, send) =>
    name === "put" && sort.startsWith("u1/") ? Promise.reject(FORBIDDEN) : send();
  await using _one = new KvorumProvider(refused.kv, BUCKET, "other", new Y.Doc());
  await expect.poll(() => pendingOf(refused), PATIENT).toEqual([[BUCKET, KEY, { "": "Dear all!" }, "forbidden"]]);

  const allowed = await client(crashed(store));
  await using _other = new KvorumProvider(allowed.kv, BUCKET, "other", new Y.Doc());
  await expect.poll(() => pendingOf(allowed), PATIENT).toEqual([]);
  expect(await room.loaded()).toBe("Dear all!");
});

it("a discard in one tab ends each provider that has the text, and none sends it later", async () => {
  const { room, store, first, tab } = await onDevice();
  await disconnect(first, FORBIDDEN);
  await type(first, " secret");
  const second = await tab(store, FORBIDDEN);
  await expectText(second, "Dear all secret");
  let told = 0;
  for (const { provider } of [first, second]) provider.on("discarded", () => told++);
  const [entry] = await second.kv.offline.pending();
  await second.kv.offline.discard(entry);
  expect([told, await pendingOf(first)]).toEqual([2, []]);
  for (const each of [first, second]) each.fail(undefined);
  first.text.insert(0, "more ");
  await Promise.all([first.provider.flush(), second.provider.destroy()]);
  expect(() => room.user(first.provider.doc, first)).toThrow("discarded");

  const third = await tab(store);
  await third.provider.whenSynced;
  await type(third, ".");
  await third.provider.flush();
  expect([third.text.toJSON(), await room.loaded()]).toEqual(["Dear all.", "Dear all."]);
});

it("erase removes the copy and the unsent text, and an open provider stores nothing more", async () => {
  const { store, first } = await onDevice();
  await disconnect(first);
  await type(first, " secret");
  await first.kv.offline.erase();
  first.text.insert(0, "more ");
  expect([await pendingOf(first), [...store.data.keys()], first.provider.state.isKept]).toEqual([[], [], false]);
});

it("text is not called kept while the store is full, and is written whole when it has room", async () => {
  const { store, first, tab } = await onDevice();
  await disconnect(first);
  store.refuses = ["put"];
  first.text.insert(0, "1");
  await until(() => first.provider.state.error?.code === "storage-failed");
  expect([first.provider.state.isKept, await first.kv.offline.unsaved()]).toEqual([false, 1]);
  store.refuses = [];
  await type(first, "2");
  await expectText(await tab(crashed(store), OFFLINE), "1Dear all2");
});

it("the copy of a deleted document is not stored again, and is removed", async () => {
  const { room, store, first, tab } = await onDevice();
  await first.provider.destroy();
  await deleteDoc(room.admin, BUCKET, KEY);
  const next = await tab(store);
  await until(() => next.provider.state.error?.code === "not-found");
  await expect.poll(() => store.keysOf("/copy/"), PATIENT).toEqual([]);
  expect(await room.loaded()).toBe("");
});

it("a document that this device deletes can be made anew at once", async () => {
  const { room, store, first, tab } = await onDevice();
  await first.provider.destroy();
  await deleteDoc(first.kv, BUCKET, KEY);
  const next = await tab(store);
  await next.provider.whenSynced;
  await type(next, "Anew");
  await next.provider.flush();
  expect([next.text.toJSON(), await room.loaded()]).toEqual(["Anew", "Anew"]);
});

it("a document that a program has filled is stored by destroy, even if the store fails", async () => {
  const { room, store, client } = await onDevice();
  const line = await client(store);
  store.refuses = ["keys", "put"];
  const doc = new Y.Doc();
  doc.getText().insert(0, "!");
  await room.user(doc, line).provider.destroy();
  expect(await room.loaded()).toContain("!");
});

it("long typing leaves few pieces, with or without a network", async () => {
  const { room, store, first, tab } = await onDevice();
  await disconnect(first);
  for (let count = 0; count < 250; count++) {
    first.text.insert(first.text.length, "x");
    await first.kv.offline.unsaved();
  }
  expect(store.data.size).toBeLessThan(120);
  const other = await room.synced();
  await expectText(await tab(crashed(store), OFFLINE), `Dear all${"x".repeat(250)}`);
  first.fail(undefined);
  await expectText(other, `Dear all${"x".repeat(250)}`);
  await expect.poll(() => store.keysOf("/unsent/"), PATIENT).toEqual([]);
});

it.each([1, 2, 3, 4, 5, 6])("tabs that type, fail and close at random lose no kept text (%i)", async (seed) => {
  const { room, store, first, tab } = await onDevice();
  const rng = new Rng(seed);
  const tabs = [first, await tab(store)];
  const words: string[] = [];
  for (let step = 0; step < 30; step++) {
    const at = rng.below(2);
    const user = tabs[at];
    const action = rng.pick(["type", "type", "cut", "heal", "reload", "full"]);
    if (action === "cut" || action === "heal") user.fail(action === "cut" ? OFFLINE : undefined);
    else if (action === "reload") {
      await until(() => user.provider.state.isKept);
      user.fail(new KvorumError("closed", "the tab is gone"));
      await user.provider.destroy().catch(() => {});
      tabs[at] = await tab(store, rng.pick([OFFLINE, undefined]));
    } else {
      store.refuses = action === "full" ? ["put"] : [];
      user.text.insert(0, words[words.push(`<${step}>`) - 1]);
    }
    await new Promise((resolve) => setTimeout(resolve, rng.below(40)));
    store.refuses = [];
  }
  await until(() => tabs[1].provider.state.isKept);
  tabs[1].fail(new KvorumError("closed", "the tab is gone"));
  await tabs[1].provider.destroy().catch(() => {});
  tabs[0].fail(undefined);
  await until(async () => tabs[0].provider.state.status === "saved" && (await pendingOf(tabs[0])).length === 0);
  expect((await room.loaded()).match(/<\d+>/g).sort()).toEqual(words.sort());
});

it("I2902: text that was typed while another user may have been there is listed, and never sent", async () => {
  const cluster = await fake();
  await cluster.configure(BUCKET, { ordered: true });
  const offline = new MemoryStore();
  const allow = [{ bucket: BUCKET, key: KEY, rights: ["read", "write"] }];
  async function open(user) {
    const page = { user };
    const token = async () => {
      if (page.user === undefined) throw new Error("offline");
      return signGrant(cluster.grantKey, { user: page.user, ttl: "15m", allow });
    };
    const kv = await cluster.connect({ token, offline, timeout: 200 });
    const provider = new KvorumProvider(kv, BUCKET, KEY, new Y.Doc());
    provider.on("error", () => {});
    return Object.assign(page, { kv, provider, text: provider.doc.getText() });
  }
  const ada = await open("ada");
  ada.text.insert(0, "diary");
  await ada.provider.flush();
  await ada.kv.close();

  const unknown = await open(undefined);
  await expectText(unknown, "diary");
  await type(unknown, " typed");
  unknown.user = "bob";
  await until(() => unknown.provider.state.error?.message.includes("another user is signed in"));
  await unknown.kv.close();

  const again = await open("ada");
  await again.provider.whenSynced;
  expect(await pendingOf(again)).toEqual([[BUCKET, KEY, { "": "diary typed" }, "outcome-unknown"]]);
  await again.kv.close();
  expect((await loadDoc(cluster, BUCKET, KEY, new Y.Doc())).getText().toJSON()).toBe("diary");
});
