/** A document that is deleted, or loses items in another way, while providers have it open (I1500 to I1504). */
import { bytes } from "@kvorum/client";
import { deleteDoc } from "@kvorum/client/yjs";
import { describe, expect, test } from "vitest";
import * as Y from "yjs";
import { StoredDoc } from "../../src/yjs/stored-doc.js";
import { BUCKET, disconnect, expectText, hold, isUpdate, KEY, keystrokes, OFFLINE, openRoom, until } from "./room.js";
import type { Line, User } from "./room.js";

type Room = Awaited<ReturnType<typeof openRoom>>;

/** As single keystrokes, enough for a compaction. */
const TEXT = "abcdefghij".repeat(8);

async function typed(user: User, characters: string): Promise<void> {
  user.text.insert(user.text.length, characters);
  await user.provider.flush();
}

/** Each removes at least the last keystroke, and returns the text that is left. */
const removals: Record<string, (room: Room) => Promise<string>> = {
  deleteDoc: (room) => deleteDoc(room.admin, BUCKET, KEY).then(() => ""),
  "a delete of each item": async (room) => {
    for (const { sort } of await room.items.range().toArray()) await room.items.delete(sort);
    return "";
  },
  "a delete of the newest item": async (room) => {
    const isNewest = (update: Uint8Array): boolean => [...Y.parseUpdateMeta(update).from.values()][0] === 2;
    for (const { sort, siblings } of await room.stored())
      if (isNewest(siblings[0]!.value)) await room.items.delete(sort);
    return "ab";
  },
};

async function roomWith(count: number): Promise<[Room, ...User[]]> {
  const room = await openRoom();
  await room.store(keystrokes("abc"));
  return [room, ...(await Promise.all(Array.from({ length: count }, () => room.synced())))];
}

async function expireSoon(room: Room): Promise<void> {
  for (const { sort, siblings, context } of await room.stored())
    await room.items.put(sort, siblings[0]!.value, { context, ttl: 1 });
}

const compact = ({ kv }: Line) => new StoredDoc(kv, BUCKET, KEY, () => {}).compact(true, new AbortController().signal);

describe.each(Object.entries(removals))("after %s", (_, remove) => {
  test("I1500: what is typed at once is readable when flush resolves, and the other page is saved again", async () => {
    const [room, ada, bob] = (await roomWith(2)) as [Room, User, User];
    await remove(room);
    await typed(ada, "d");
    expect([ada.provider.saved, await room.loaded()]).toEqual([true, "abcd"]);
    await until(() => bob.text.length === 4 && bob.provider.saved);
    expect(bob.requests.filter(isUpdate)).toEqual([]);
  });

  test("I1500: an acknowledged put is not saved while the watch has not reported the deletes", async () => {
    const [room] = await roomWith(0);
    const ada = room.user();
    const release = hold(ada, ({ name }) => name === "watch" && ada.provider.synced, "response");
    await ada.provider.whenSynced;
    await remove(room);
    const before = (await room.stored()).length;
    const readAtSaved: Promise<string>[] = [];
    ada.text.insert(3, "d");
    ada.provider.on("saved", (isSaved) => isSaved && readAtSaved.push(room.loaded()));
    await until(async () => (await room.stored()).length > before);
    release();
    await ada.provider.flush();
    expect(await Promise.all(readAtSaved)).toEqual(["abcd"]);
  });

  test.each(["open", "in an outage", "disconnected"])(
    "I1501: a page that is %s stores nothing while it is idle, and everything with the next edit",
    async (state) => {
      const [room, ada] = (await roomWith(1)) as [Room, User];
      if (state === "in an outage") await disconnect(ada);
      if (state === "disconnected") ada.provider.disconnect();
      const left = await remove(room);
      ada.fail(undefined);
      if (state === "disconnected") ada.provider.connect();
      await until(() => ada.provider.synced && !ada.provider.saved);
      expect([await room.loaded(), ada.requests.filter(isUpdate)]).toEqual([left, []]);
      await typed(ada, "d");
      expect([await room.loaded(), ada.provider.saved]).toEqual(["abcd", true]);
    },
  );

  test("I1500: what was typed during an outage is readable afterwards", async () => {
    const [room, ada] = (await roomWith(1)) as [Room, User];
    await disconnect(ada);
    ada.text.insert(3, "d");
    await remove(room);
    ada.fail(undefined);
    await ada.provider.flush();
    expect(await room.loaded()).toBe("abcd");
  });
});

test("I1501: an idle page reports an expiry once, and neither tidying, flush nor its end brings the document back", async () => {
  const [room, ada] = (await roomWith(1)) as [Room, User];
  await expireSoon(room);
  await until(() => !ada.provider.saved);
  ada.provider.doc.getXmlFragment("default").push([new Y.XmlElement("paragraph")]);
  for (const _ of [1, 2]) await expect(ada.provider.flush()).rejects.toMatchObject({ code: "not-found" });
  await ada.provider.destroy();
  expect(ada.errors).toMatchObject([{ message: expect.stringContaining("no longer has all of texts/minutes") }]);
  expect(ada.requests.filter(isUpdate)).toEqual([]);
});

test("I1501: a page is not saved after its bucket was deleted", async () => {
  const [room, ada] = (await roomWith(1)) as [Room, User];
  await room.admin.deleteBucket(BUCKET);
  await until(() => !ada.provider.saved && ada.errors.length > 0);
});

test("I1500: an edit in the middle of a delete is readable after the rest", async () => {
  const [room, ada] = (await roomWith(1)) as [Room, User];
  const [first, ...rest] = await room.stored();
  await room.items.delete(first!.sort);
  await typed(ada, "d");
  for (const { sort } of rest) await room.items.delete(sort);
  expect(await room.loaded()).toBe("abcd");
});

test("I1501: a compaction is no loss, and one whose deletes come first is none once its result has arrived", async () => {
  const room = await openRoom();
  await room.store(keystrokes(TEXT));
  const ada = await room.synced();
  const events = [] as boolean[];
  ada.provider.on("saved", (isSaved) => events.push(isSaved));
  await compact(room.line());
  await room.store(keystrokes("!"));
  await until(() => ada.text.length > TEXT.length);
  expect(events).toEqual([]);

  const updates = (await room.stored()).map(({ siblings }) => siblings[0]!.value);
  await removals["a delete of each item"]!(room);
  await until(() => !ada.provider.saved);
  await room.store([Y.mergeUpdates(updates)]);
  await until(() => ada.provider.saved);
  expect(ada.requests.filter(isUpdate)).toEqual([]);
});

describe("I2702: a local copy", () => {
  async function roomWithCopy(): Promise<[Room, Uint8Array]> {
    const room = await openRoom();
    const ada = await room.synced();
    await typed(ada, "secret");
    await ada.provider.destroy();
    return [room, Y.encodeStateAsUpdate(ada.provider.doc)];
  }

  function withKeystroke(copy: Uint8Array): Uint8Array {
    const offline = new Y.Doc();
    Y.applyUpdate(offline, copy);
    keystrokes("!", offline);
    return Y.encodeStateAsUpdate(offline);
  }

  const endings: Record<string, (room: Room) => Promise<unknown>> = {
    deleteDoc: (room) => deleteDoc(room.admin, BUCKET, KEY),
    "a purge": async (room) => {
      for (const { sort } of await room.stored()) await room.items.delete(sort, { purge: true });
    },
    "an expiry": async (room) => {
      await expireSoon(room);
      await until(async () => (await room.stored()).length === 0);
    },
    "the deletion of its bucket": (room) => room.admin.deleteBucket(BUCKET),
  };

  async function openedWith(room: Room, copy: Uint8Array, when: string): Promise<User> {
    const doc = new Y.Doc();
    if (when === "before") Y.applyUpdate(doc, copy);
    const page = await room.synced(doc);
    Y.applyUpdate(doc, copy);
    return page;
  }

  describe.each(["before", "after"])("that arrives %s the first load", (when) => {
    describe.each(Object.entries(endings))("after %s", (_, end) => {
      test("does not bring the document back, and the page is told", async () => {
        const [room, copy] = await roomWithCopy();
        await end(room);
        const page = await openedWith(room, copy, when);
        await expect(page.provider.flush()).rejects.toMatchObject({ code: "not-found" });
        await page.provider.destroy();
        expect([page.provider.saved, page.errors.length, page.requests.filter(isUpdate)]).toEqual([false, 1, []]);
      });

      test("stays out of a new document with its key, even after an edit", async () => {
        const [room, copy] = await roomWithCopy();
        await end(room);
        await typed(await room.synced(), "new");
        const page = await openedWith(room, copy, when);
        await expect(typed(page, "!")).rejects.toMatchObject({ code: "not-found" });
        await expect(page.provider.destroy()).rejects.toMatchObject({ code: "not-found" });
        expect([await room.loaded(), page.requests.filter(isUpdate)]).toEqual(["new", []]);
      });
    });

    test("has its unsaved changes stored once its document arrives, as by a restore or over a link", async () => {
      const [room, copy] = await roomWithCopy();
      const updates = (await room.stored()).map(({ siblings }) => siblings[0]!.value);
      await deleteDoc(room.admin, BUCKET, KEY);
      const page = await openedWith(room, withKeystroke(copy), when);
      await expect(page.provider.flush()).rejects.toMatchObject({ code: "not-found" });
      expect(await room.stored()).toEqual([]);
      await room.store(updates);
      await until(() => page.provider.saved);
      expect(await room.loaded()).toMatch(/^(secret!|!secret)$/);
    });

    test("has its unsaved changes stored if the document is still there", async () => {
      const [room, copy] = await roomWithCopy();
      await (await openedWith(room, withKeystroke(copy), when)).provider.flush();
      expect(await room.loaded()).toMatch(/^(secret!|!secret)$/);
    });
  });

  test("can be stored in another bucket", async () => {
    const [room, copy] = await roomWithCopy();
    const page = room.user(undefined, undefined, "others");
    Y.applyUpdate(page.provider.doc, copy);
    await page.provider.flush();
    expect([page.provider.saved, page.errors]).toEqual([true, []]);
  });
});

describe("I1502: deleteDoc", () => {
  test("deletes all items of one key, can be repeated after a failure, and the key can be used again", async () => {
    const [room, line] = await openRoom().then((each) => [each, each.line()] as const);
    const other = room.admin.bucket(BUCKET, { codec: bytes() }).collection(`${KEY}2`);
    await Promise.all([room.store(keystrokes(TEXT)), room.items.put("z", Uint8Array.of(1))]);
    await other.put("a", Uint8Array.of(1));
    let deletes = 0;
    line.around = ({ name }, send) => (name === "delete" && ++deletes === 40 ? Promise.reject(OFFLINE) : send());
    await expect(deleteDoc(line.kv, BUCKET, KEY)).rejects.toBe(OFFLINE);
    for (const _ of [1, 2]) await deleteDoc(line.kv, BUCKET, KEY);
    expect(await room.items.range().toArray()).toEqual([]);

    await expect(deleteDoc(line.kv, BUCKET, `${KEY}2`)).rejects.toThrow("none of its items is of a Yjs document");
    expect(await other.range().toArray()).toHaveLength(1);
    for (const key of ["", undefined as never])
      await expect(deleteDoc(room.admin, BUCKET, key)).rejects.toMatchObject({ code: "bad-parameter" });
    const ada = await room.synced();
    await typed(await room.synced(), "new");
    await expectText(ada, "new");
  });

  test("also deletes the result of a compaction that overtakes it", async () => {
    const [room, line] = await openRoom().then((each) => [each, each.line()] as const);
    await room.store(keystrokes(TEXT));
    const release = hold(line, ({ name }) => name === "delete", "request");
    const deleted = deleteDoc(line.kv, BUCKET, KEY);
    await until(() => line.requests.some(({ name }) => name === "delete"));
    await compact(room.line());
    release();
    await deleted;
    expect(await room.stored()).toEqual([]);
  });
});

test("I1503: a compaction that a delete overtakes does not bring the document back", async () => {
  const [room, line] = await openRoom().then((each) => [each, each.line()] as const);
  await room.store(keystrokes(TEXT));
  const release = hold(line, isUpdate, "request");
  const compacted = compact(line);
  await until(() => line.requests.some(isUpdate));
  await removals["a delete of each item"]!(room);
  release();
  await compacted;
  expect(await room.stored()).toEqual([]);
});

test("I1504: deleting a document's key is refused, and names deleteDoc", async () => {
  const [room, ada] = (await roomWith(1)) as [Room, User];
  await ada.kv.bucket("other", { codec: bytes() }).delete(KEY);
  await ada.kv.bucket(BUCKET, { codec: bytes() }).collection(KEY).delete("z");
  await expect(ada.kv.bucket(BUCKET, { codec: bytes() }).delete(KEY)).rejects.toThrow(/texts\/minutes.*deleteDoc/);
  expect([await room.loaded(), ada.provider.saved, ada.errors]).toEqual(["abc", true, []]);
});
