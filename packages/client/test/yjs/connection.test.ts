/** `connect` and `disconnect`, and changes that outlive their provider or their page (I1506 to I1509). */
import { loadDoc } from "@kvorum/client/yjs";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import * as Y from "yjs";
import {
  BUCKET,
  disconnect,
  expectText,
  hold,
  isUpdate,
  KEY,
  keystrokes,
  OFFLINE,
  openRoom,
  PATIENT,
  until,
} from "./room.js";

describe("I1506: a provider that is disconnected", () => {
  test("stores the earlier changes, removes its cursor, and exchanges the later ones after connect", async () => {
    const room = await openRoom();
    const ada = await room.synced();
    const bob = await room.synced();
    const cursors = (): number => bob.provider.awareness.getStates().size;
    await until(() => cursors() === 2);
    ada.text.insert(0, "a");
    ada.provider.disconnect();
    ada.text.insert(1, "b");
    expect([ada.provider.status, ada.provider.synced]).toEqual(["disconnected", false]);
    await until(() => bob.text.length > 0 && cursors() === 1);
    bob.text.insert(0, "c");
    await bob.provider.flush();
    expect([ada.text.toJSON(), ada.provider.saved, await room.loaded()]).toEqual(["ab", false, "ca"]);
    ada.provider.connect();
    for (const user of [ada, bob]) await expectText(user, "cab");
    await until(() => cursors() === 2 && ada.provider.saved);
    expect(ada.errors).toEqual([]);
  });

  test("and connected again at once, as under React's StrictMode, follows the document", async () => {
    const room = await openRoom();
    const ada = room.user();
    for (const expected of ["a", "aa"]) {
      for (const call of ["connect", "disconnect", "disconnect", "connect", "connect"] as const) ada.provider[call]();
      await room.store(keystrokes("a"));
      await expectText(ada, expected);
    }
    await ada.provider.destroy();
    ada.provider.connect();
    expect([ada.provider.status, ada.errors]).toEqual(["disconnected", []]);
  });

  test("from the start sends nothing, until destroy stores its changes", async () => {
    const room = await openRoom();
    const ada = room.user(undefined, undefined, undefined, { connect: false });
    ada.text.insert(0, "a");
    await room.synced();
    expect(ada.requests).toEqual([]);
    await ada.provider.destroy();
    expect(await room.loaded()).toBe("a");
  });
});

describe.each(["destroy", "disconnect"] as const)("I1507: after %s in an outage", (leave) => {
  test.each(["before", "after"])("text that was typed %s the first load arrives", async (when) => {
    const room = await openRoom();
    const ada = room.user();
    if (when === "after") await ada.provider.whenSynced;
    await disconnect(ada);
    ada.text.insert(0, "a");
    const count = ada.requests.length;
    await Promise.allSettled([ada.provider[leave]()]);
    await until(() => ada.requests.length > count);
    if (leave === "destroy") ada.provider.doc.destroy();
    ada.fail(undefined);
    await expect.poll(() => room.loaded(), PATIENT).toBe("a");
    await ada.kv.close();
    expect(ada.errors).toEqual([]);
  });

  test("the client's close rejects while the text is not stored", async () => {
    const ada = await (await openRoom()).synced();
    await disconnect(ada);
    ada.text.insert(0, "a");
    await Promise.allSettled([ada.provider[leave]()]);
    await expect(ada.kv.close()).rejects.toBe(OFFLINE);
  });
});

test("I1508: when the page ends, all changes are handed to the client in the same task, also behind a running put", async () => {
  const page = new EventTarget();
  for (const name of ["addEventListener", "removeEventListener"] as const) vi.stubGlobal(name, page[name].bind(page));
  onTestFinished(() => void vi.unstubAllGlobals());
  const room = await openRoom();
  const ada = await room.synced();
  hold(ada, isUpdate, "response");
  for (const [at, letter] of ["a", "b"].entries()) {
    ada.text.insert(at, letter);
    page.dispatchEvent(new Event("pagehide"));
    for (let turn = 0; turn < 50; turn++) await Promise.resolve();
    expect(ada.requests.filter(isUpdate)).toHaveLength(at + 1);
  }
  await expect.poll(() => room.loaded(), PATIENT).toBe("ab");
  ada.fail(OFFLINE);
});

test("I1509: the document's own whenSynced and whenLoaded resolve, and follow the last provider", async () => {
  const room = await openRoom();
  const doc = new Y.Doc();
  await room.store(keystrokes("a"));
  const old = await room.synced(doc);
  const successor = await room.synced(doc);
  expect([doc.isSynced, doc.isLoaded]).toEqual([true, true]);
  await Promise.all([doc.whenSynced, doc.whenLoaded]);
  await old.provider.destroy();
  expect(doc.isSynced).toBe(true);
  await disconnect(successor);
  expect(doc.isSynced).toBe(false);
});

test("I1311: with gc: false, text that is typed and deleted before the first load stays for snapshots", async () => {
  const room = await openRoom();
  const ada = room.user(new Y.Doc({ gc: false }));
  ada.text.insert(0, "draft");
  const snapshot = Y.snapshot(ada.provider.doc);
  ada.text.delete(0, 5);
  await ada.provider.flush();
  const doc = await loadDoc(room.admin, BUCKET, KEY, new Y.Doc({ gc: false }));
  expect(Y.createDocFromSnapshot(doc, snapshot).getText().toJSON()).toBe("draft");
});
