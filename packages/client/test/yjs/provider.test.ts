/** A provider's life: syncing, presence, outages and its end (I1305 and I1311 to I1314). */
import { KvorumError, signGrant, text as textCodec, ValidationError } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import { KvorumProvider, loadDoc } from "@kvorum/client/yjs";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { reactive } from "vue";
import { Awareness } from "y-protocols/awareness";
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
  updateOf,
  type User,
} from "./room.js";

const names = ({ provider }: User): unknown[] =>
  [...provider.awareness.getStates().values()].flatMap((state) => (state["name"] as string | undefined) ?? []).sort();

describe("syncing", () => {
  test("works on the fake, whose empty bucket it makes ordered, and in Vue's reactive", async () => {
    await using kv = await openFake({ timeout: PATIENT.timeout, resolve: ([first]) => first!.value });
    const { provider } = reactive({ provider: new KvorumProvider(kv, BUCKET, KEY, new Y.Doc()) });
    provider.doc.getText().insert(0, "before the first load");
    await provider.destroy();
    expect((await loadDoc(kv, BUCKET, KEY, new Y.Doc())).getText().toJSON()).toBe("before the first load");
  });

  test("has the events of y-websocket, also through an outage, and outlives a listener that throws", async () => {
    const ada = (await openRoom()).user();
    const events: unknown[] = [];
    ada.provider.once("sync", () => void JSON.parse("{"));
    ada.provider.on("status", ({ status }) => events.push(status));
    ada.provider.on("sync", (isSynced) => events.push(isSynced));
    await ada.provider.whenSynced;
    await disconnect(ada);
    ada.fail(undefined);
    await until(() => ada.provider.synced);
    await ada.provider.destroy();
    const visit = ["connecting", "connected", true, false, "disconnected"];
    expect([events, ada.errors]).toEqual([[...visit, ...visit], []]);
  });

  test("I1314: says that it is saved only while the cluster has all changes", async () => {
    const ada = (await openRoom()).user();
    const { provider } = ada;
    const events: boolean[] = [];
    provider.on("saved", (isSaved) => events.push(isSaved));
    expect(provider.saved).toBe(false);
    await provider.whenSynced;
    ada.fail(OFFLINE);
    for (const letter of "ab") provider.doc.getText().insert(0, letter);
    await until(() => !provider.synced);
    expect([provider.saved, events]).toEqual([false, [true, false]]);
    ada.fail(undefined);
    await provider.flush();
    expect([provider.saved, events]).toEqual([true, [true, false, true]]);
  });

  test.each(["before", "during", "after"])(
    "I1311: of a copy that is restored %s the first load, it stores the offline insertions and deletions, and nothing else",
    async (when) => {
      const room = await openRoom();
      const offline = new Y.Doc();
      await room.store([updateOf(offline, (text) => text.insert(0, "x".repeat(5_000)))]);
      offline.getText().delete(0, 1);
      const doc = new Y.Doc();
      for (const change of ["deletion", "insertion", "nothing"]) {
        if (change === "insertion") offline.getText().insert(0, "!");
        const copy = when === "before" ? doc : new Y.Doc();
        const restore = (): void => Y.applyUpdate(copy, Y.encodeStateAsUpdate(offline), "indexeddb");
        if (when === "before") restore();
        const ada = room.user(copy);
        if (when === "during") restore();
        await ada.provider.whenSynced;
        restore();
        await ada.provider.destroy();
        expect(await room.loaded()).toBe(offline.getText().toJSON());
        // A deletion is followed by the compaction that erases the deleted text.
        const small = { deletion: [true, false], insertion: [true], nothing: [] }[change];
        expect(ada.requests.filter(isUpdate).map(({ bytes }) => bytes < 100)).toEqual(small);
      }
    },
  );

  test("I1311: a restored change is stored although it had to wait for a stored one", async () => {
    const room = await openRoom();
    const [first, second] = keystrokes("ab") as [Uint8Array, Uint8Array];
    const ada = await room.synced();
    const twin = room.user(ada.provider.doc);
    Y.applyUpdate(ada.provider.doc, second, "indexeddb");
    await Promise.all([ada, twin].map(({ provider }) => provider.flush()));
    await room.store([first]);
    await expectText(ada, "ab");
    await ada.provider.destroy();
    expect(await room.loaded()).toBe("ab");
  });

  test("a burst of keystrokes is stored in the size of its text", async () => {
    const room = await openRoom();
    await room.store(keystrokes("<>"));
    const ada = await room.synced();
    ada.text.delete(0, 1);
    for (let at = 0; at < 2_000; at++) ada.text.insert(at, "x");
    await ada.provider.flush();
    expect(ada.requests.filter(isUpdate).map(({ bytes }) => bytes < 2_100)).toEqual([true]);
    expect(await room.loaded()).toBe(`${"x".repeat(2_000)}>`);
  });

  test("a put that is repeated after its item was compacted doubles nothing", async () => {
    const room = await openRoom();
    await room.store(keystrokes("x".repeat(80)));
    const ada = await room.synced();
    const bob = await room.synced();
    ada.around = async (request, send) => {
      if (!isUpdate(request) || ada.requests.filter(isUpdate).length > 1) return send();
      await send();
      await until(() => bob.text.length === 81);
      bob.text.delete(1, 80);
      await bob.provider.destroy();
      throw OFFLINE;
    };
    ada.text.insert(0, "a");
    await ada.provider.flush();
    expect(await room.stored()).toHaveLength(2);
    expect(await room.loaded()).toBe("a");
  });
});

describe("I1312: the bucket", () => {
  test.each([
    [{}, "it is not ordered; while it is empty, run `kvorum bucket other --ordered`"],
    [{ ordered: true, ttl: 60 }, "it has a TTL of 60 s"],
    [{ ordered: true, consistency: "consistent" }, "it is strongly consistent"],
  ] as const)("with %j is refused, and nothing is written", async (settings, why) => {
    const room = await openRoom();
    await room.admin.configure("other", settings);
    if (!("ordered" in settings)) await room.admin.bucket("other", { codec: textCodec() }).put("k", "");
    const ada = room.user(undefined, undefined, "other");
    ada.text.insert(0, "a");
    await expect(ada.provider.whenSynced).rejects.toThrow(`the bucket other cannot hold Yjs documents: ${why}`);
    await expect(ada.provider.flush()).rejects.toThrow(ValidationError);
    if (!("ttl" in settings)) await expect(loadDoc(room.admin, "other", KEY, new Y.Doc())).rejects.toThrow(why);
    expect([ada.errors.length, ada.requests.filter(({ name }) => name === "put")]).toEqual([1, []]);
  });

  test("gives no TTL to the text if it gets one later", async () => {
    const room = await openRoom();
    const ada = await room.synced();
    await room.admin.configure(BUCKET, { ttl: 60 });
    ada.text.insert(0, "a");
    await ada.provider.flush();
    expect((await room.stored()).map(({ siblings }) => siblings[0]!.expires)).toEqual([undefined]);
  });

  test("a key or a document that is none is refused", async () => {
    const { admin } = await openRoom();
    expect(() => new KvorumProvider(admin, BUCKET, KEY, undefined as never)).toThrow("must be a Y.Doc");
    for (const key of ["", undefined as never]) {
      await using provider = new KvorumProvider(admin, BUCKET, key, new Y.Doc());
      provider.on("error", () => {});
      await expect(provider.whenSynced).rejects.toThrow(ValidationError);
      await expect(loadDoc(admin, BUCKET, key, new Y.Doc())).rejects.toThrow(ValidationError);
    }
  });
});

describe("I1313: presence", () => {
  test("is one item for each provider, returns after an outage, and ends with destroy", async () => {
    const room = await openRoom();
    const ada = await room.synced();
    const bob = await room.synced();
    for (const name of ["A", "Ad", "Ada"]) {
      ada.provider.awareness.setLocalState({ name });
      await expect.poll(() => names(bob), PATIENT).toEqual([name]);
    }
    expect(new Set(ada.requests.filter(({ name }) => name === "put").map(({ sort }) => sort)).size).toBe(1);
    await disconnect(bob);
    expect(names(bob)).toEqual([]);
    bob.fail(undefined);
    await expect.poll(() => names(bob), PATIENT).toEqual(["Ada"]);

    // As under React's StrictMode.
    const destroyed = ada.provider.destroy();
    const again = room.user(ada.provider.doc);
    again.provider.awareness.setLocalState({ name: "Ada again" });
    await destroyed;
    await expect.poll(() => names(bob), PATIENT).toEqual(["Ada again"]);
    await again.provider.destroy();
    await expect.poll(() => names(bob), PATIENT).toEqual([]);
    expect(await room.items.range().toArray()).toHaveLength(1);
  });

  test("can be an awareness of the program, which outlives the provider", async () => {
    const room = await openRoom();
    const doc = new Y.Doc();
    onTestFinished(() => doc.destroy());
    const awareness = new Awareness(doc);
    const bob = await room.synced();
    awareness.setLocalState({ name: "Ada" });
    const provider = new KvorumProvider(room.admin, BUCKET, KEY, doc, { awareness });
    await expect.poll(() => names(bob), PATIENT).toEqual(["Ada"]);
    await provider.destroy();
    expect(awareness.getLocalState()).toEqual({ name: "Ada" });
  });

  test("of a page that has died expires, while that of an idle page stays", async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const room = await openRoom();
    const users = [await room.synced(), await room.synced(), await room.synced()] as const;
    for (const [at, { provider }] of users.entries()) provider.awareness.setLocalState({ name: `user ${at}` });
    await expect.poll(() => names(users[0]), PATIENT).toHaveLength(3);
    users[2].fail(OFFLINE);
    const expiries = async () => (await room.items.range().toArray()).map(({ siblings }) => siblings[0]!.expires!);
    // The node answers in real time, so the clock must wait for each renewal.
    for (const _ of [1, 2]) {
      const beforeMs = Date.now();
      // Awareness keeps the real date.
      for (const { provider } of users) provider.awareness.meta.get(provider.doc.clientID)!.lastUpdated = 0;
      await vi.advanceTimersByTimeAsync(18_500);
      await until(async () => (await expiries()).filter((ms) => ms > beforeMs + 31_000).length === 2);
    }
    await expect.poll(() => names(users[0]), PATIENT).toEqual(["user 0", "user 1"]);
    await expect.poll(() => room.items.range().toArray(), PATIENT).toHaveLength(2);
  });
});

describe("I1314: a provider", () => {
  test("waits through an outage of an hour with few requests, and then stores and gets everything", async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const room = await openRoom();
    const ada = await room.synced();
    await disconnect(ada);
    ada.text.insert(0, "a");
    const flushed = vi.fn<() => void>();
    void ada.provider.flush().then(flushed);
    await room.store(keystrokes("b"));
    await vi.advanceTimersByTimeAsync(3_600_000);
    expect(flushed).not.toHaveBeenCalled();
    expect(ada.requests.length).toBeLessThan(3_600);
    ada.fail(undefined);
    await vi.advanceTimersByTimeAsync(10_000);
    await until(() => flushed.mock.calls.length > 0 && ada.text.length === 2);
    expect([await room.loaded(), ada.errors]).toEqual([ada.text.toJSON(), []]);
  });

  test("confirms a put by a read if its watch never reports it", async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const room = await openRoom();
    const ada = room.user();
    hold(ada, ({ name }) => name === "watch" && ada.requests.some(({ name }) => name === "range"), "response");
    await ada.provider.whenSynced;
    ada.text.insert(0, "a");
    await expect.poll(() => vi.advanceTimersByTimeAsync(3_000).then(() => ada.provider.saved), PATIENT).toBe(true);
    expect([await room.loaded(), ada.errors]).toEqual(["a", []]);
  });

  test("rejects destroy during an outage, and a new one for the document stores its changes", async () => {
    const room = await openRoom();
    const ada = await room.synced();
    await disconnect(ada);
    ada.text.insert(0, "a");
    const flushing = expect(ada.provider.flush()).rejects.toThrow("the provider is destroyed");
    await expect(ada.provider.destroy()).rejects.toBe(OFFLINE);
    await flushing;
    const early = room.user(ada.provider.doc, ada);
    await expect(early.provider.destroy()).rejects.toBe(OFFLINE);
    await room.user(ada.provider.doc).provider.flush();
    expect(await room.loaded()).toBe("a");
  });

  test("stores the last change when its document is destroyed", async () => {
    const room = await openRoom();
    const ada = await room.synced();
    ada.text.insert(0, "a");
    ada.provider.doc.destroy();
    await until(() => ada.provider.status === "disconnected");
    expect(await room.loaded()).toBe("a");
  });

  test.each(["loading", "synced", "being destroyed"])(
    "stores its changes if the client closes while it is %s",
    async (state) => {
      await using fake = await openFake();
      await fake.configure(BUCKET, { ordered: true });
      const allow = [{ bucket: BUCKET, key: KEY, rights: ["read", "write"] }] as const;
      const kv = await fake.connect({ token: await signGrant(fake.grantKey, { user: "ada", ttl: "1h", allow }) });
      const provider = new KvorumProvider(kv, BUCKET, KEY, new Y.Doc());
      if (state !== "loading") await provider.whenSynced;
      provider.doc.getText().insert(0, "a");
      if (state === "being destroyed") void provider.destroy();
      await kv.close();
      expect((await loadDoc(fake, BUCKET, KEY, new Y.Doc())).getText().toJSON()).toBe("a");
    },
  );

  test("makes the client's close reject if it cannot store a change, and leaves no timer", async () => {
    const room = await openRoom();
    const ada = await room.synced();
    const bob = await room.synced();
    const stopped = vi.fn<() => void>();
    bob.provider.awareness.on("destroy", stopped);
    ada.fail(OFFLINE);
    ada.text.insert(0, "a");
    await expect(room.admin.close()).rejects.toMatchObject({ code: "unreachable" });
    await expect(ada.provider.flush()).rejects.toMatchObject({ code: "unreachable" });
    await until(() => stopped.mock.calls.length > 0);
    await bob.provider.destroy();
    expect([ada.errors.length, bob.errors, bob.provider.status]).toEqual([1, [], "disconnected"]);
  });

  test("tells once that its user has no watch left, and loads when one is free", async () => {
    const room = await openRoom();
    const line = room.line();
    line.fail(new KvorumError("overloaded", "this user's share of the node is used up: too many watches"));
    const ada = room.user(undefined, line);
    await until(() => ada.requests.length >= 2);
    ada.fail(undefined);
    await ada.provider.whenSynced;
    expect(ada.errors).toMatchObject([{ code: "overloaded" }]);
  });

  test("shows the cursor of a reader who has become a writer, with the first change", async () => {
    const room = await openRoom();
    const ada = room.user();
    ada.around = ({ name }, send) => (name === "put" ? Promise.reject(new KvorumError("forbidden", "no")) : send());
    const puts = (): number => ada.requests.filter(({ name }) => name === "put").length;
    await until(() => puts() === 1);
    ada.around = (_, send) => send();
    ada.text.insert(0, "a");
    await ada.provider.flush();
    // A read takes some turns, in which the cursor's put is sent.
    await room.loaded();
    expect(puts()).toBe(3);
  });

  test("keeps a change that is refused, and stores it once that is allowed", async () => {
    const room = await openRoom();
    const ada = await room.synced();
    ada.around = ({ name }, send) => (name === "put" ? Promise.reject(new KvorumError("forbidden", "no")) : send());
    ada.text.insert(0, "a");
    for (const _ of [1, 2, 3]) await expect(ada.provider.flush()).rejects.toMatchObject({ code: "forbidden" });
    ada.around = (_, send) => send();
    await ada.provider.flush();
    expect([await room.loaded(), ada.errors.length]).toEqual(["a", 1]);
  });
});
