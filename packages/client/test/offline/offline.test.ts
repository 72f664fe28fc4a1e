/** I1640 to I1646: with the option `offline`, changes outlast the page, and count once. */
// oxlint-disable typescript/no-explicit-any -- the models differ
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { KvorumError } from "../../src/base/errors.js";
import { Kvorum } from "../../src/handles/kvorum.js";
import { realTime } from "../../src/base/platform/node.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import type { Transport } from "../../src/port/transport.js";
import { sleepFor } from "../typed/line.js";
import { MemoryStore, pageOn, until, type PageOptions } from "./device.js";

const model = { ordered: true, merge: { "/votes": "sum" } } as const;
const WEEK_MINUTES = 7 * 24 * 60;
let node: Transport;
let kv: Kvorum;
let parties = 0;
beforeAll(async () => void (kv = Kvorum.over((node = await startMemoryNode()), { timeout: 60_000 })), 120_000);
afterEach(() => void vi.restoreAllMocks());
afterAll(() => kv.close());

const SOUP = { cook: "Bob", votes: 0 };

async function party(dishes: Record<string, object> = { soup: SOUP, tea: SOUP }) {
  const key = `party-${parties++}`;
  const other: any = kv.documents("dishes", model).collection(key);
  await other.putMany(Object.entries(dishes).map(([sort, value]) => ({ sort, value })));
  const byKey = (items: readonly any[]) => Object.fromEntries(items.map(({ sort, value }) => [sort, value]));
  async function open(store: MemoryStore, options: PageOptions & { own?: object; on?: Transport } = {}) {
    const page = await pageOn(options.on ?? node, store, options);
    const collection: any = page.kv.documents("dishes", { ...model, ...options.own }).collection(key);
    const list = collection.editAll({ delay: "1m" });
    await until(() => expect(list.status).not.toBe("loading"));
    const shown = () => byKey(list.items);
    return {
      ...page,
      store,
      collection,
      list,
      shown,
      vote: (sort: string) => list.set(sort, { ...shown()[sort], votes: shown()[sort].votes + 1 }),
      kept: () => until(() => expect(list.isKept).toBe(true)),
    };
  }
  /** A page that has loaded the list, and has then lost its network. */
  async function offline(options: PageOptions & { own?: object } = {}) {
    const first = await open(new MemoryStore(), options);
    await first.kv.offline.unsaved();
    return open(first.crash(), { ...options, isOffline: true });
  }
  return { key, other, open, offline, stored: async () => byKey(await other.range().toArray()) };
}

test("I1640: a page starts without a network, keeps its edits through crashes, and merges them a week later", async () => {
  const { other, open, offline, stored } = await party({ soup: SOUP, tea: SOUP, figs: SOUP });
  const first = await offline();
  first.vote("soup");
  first.list.set("salad", { cook: "Ada", votes: 1 });
  first.list.delete("tea");
  expect(first.list.isKept).toBe(false);
  await first.kept();
  const second = await open(first.crash(), { isOffline: true });
  expect([second.shown(), second.list.status]).toEqual([first.shown(), "unsaved"]);
  second.vote("soup");
  await second.kept();
  expect(await second.kv.offline.unsaved()).toBe(3);

  await other.patch("soup", { set: { "/cook": "Cy" }, increment: { "/votes": 10 } });
  await other.delete("figs");
  sleepFor(WEEK_MINUTES);
  const third = await open(second.crash());
  await third.list.flush();
  const expected = { salad: { cook: "Ada", votes: 1 }, soup: { cook: "Cy", votes: 12 } };
  expect(await stored()).toEqual(expected);
  await until(() => expect(third.shown()).toEqual(expected));
  expect(await third.kv.offline.unsaved()).toBe(0);
  expect((await open(third.crash(), { isOffline: true })).shown()).toEqual(expected);
});

test("an editor of one document starts from the copy, and shares its records with the list", async () => {
  const { key, open, offline, stored } = await party();
  const first = await offline();
  first.vote("soup");
  await first.kept();
  const page = await pageOn(node, first.crash(), { isOffline: true });
  const dishes = page.kv.documents<any>("dishes", model).collection(key);
  const soup = dishes.edit("soup");
  const salad = dishes.edit("salad");
  await until(() => expect([soup.status, salad.status, soup.value?.votes]).toEqual(["unsaved", "saved", 1]));
  soup.set({ ...soup.value, votes: 2 });
  salad.set({ cook: "Ada" });
  await Promise.all([soup.close(), salad.close()]);
  await (await open(page.crash())).list.flush();
  expect(await stored()).toMatchObject({ soup: { votes: 2 }, salad: { cook: "Ada" } });
});

test("an item that was created and deleted before any save gives way to another user's", async () => {
  const { other, open } = await party();
  const { list, shown } = await open(new MemoryStore());
  list.set("salad", SOUP);
  list.delete("salad");
  await other.put("salad", { cook: "Cy" });
  await other.put("figs", SOUP);
  await until(() => expect(shown()).toHaveProperty("figs"));
  await list.flush();
  await until(() => expect(shown().salad).toEqual({ cook: "Cy" }));
});

test("a keystroke writes one record, and a second start rewrites no copy", async () => {
  const { open } = await party();
  const first = await open(new MemoryStore());
  await first.kv.offline.unsaved();
  const { list, store, kept, vote, line } = await open(first.crash());
  await until(() => expect(line.requests.filter((each) => each === "watch")).toHaveLength(2));
  expect(store.puts.filter((key) => key.includes("/copy/"))).toEqual([]);
  vote("soup");
  await kept();
  store.puts.length = 0;
  vote("soup");
  await kept();
  expect(store.puts).toHaveLength(1);
  await list.close();
});

describe.each(["request", "response"] as const)("a save whose %s is lost", (lost) => {
  test.each([0, WEEK_MINUTES])("counts once after a crash and %i minutes", async (minutes) => {
    const { open, stored } = await party();
    const first = await open(new MemoryStore());
    first.line[lost === "request" ? "downInWrite" : "downAfterWrite"] = "unauthorized";
    first.vote("soup");
    await first.list.flush().catch(() => {});
    first.vote("soup");
    await first.kept();
    sleepFor(minutes);
    await (await open(first.crash())).list.flush();
    expect((await stored()).soup.votes).toBe(2);
  });

  test("I2700: is followed by its delete after a crash, so that the next value is a new document", async () => {
    const { other, open, stored } = await party();
    const base = await other.get("soup");
    const first = await open(new MemoryStore());
    first.line[lost === "request" ? "downInWrite" : "downAfterWrite"] = "unauthorized";
    first.vote("soup");
    await first.list.flush().catch(() => {});
    first.list.delete("soup");
    first.list.set("soup", { cook: "Eve", votes: 0 });
    await first.kept();
    await (await open(first.crash())).list.flush();
    const late = other.put("soup", { ...SOUP, note: "for Bob" }, { base });
    await expect(late).rejects.toMatchObject({ code: "condition-failed" });
    expect((await stored()).soup).toEqual({ cook: "Eve", votes: 0 });
  });
});

test("the device has a save before the cluster does", async () => {
  const { open, stored } = await party();
  const { list, line, store, vote, kept } = await open(new MemoryStore());
  vote("soup");
  await kept();
  const put = store.put.bind(store);
  store.put = (key, bytes) => delay(20).then(() => put(key, bytes));
  let left = store;
  line.beforeWrite = async () => (left = new MemoryStore(new Map(store.data)));
  await list.flush();
  await (await open(left)).list.flush();
  expect((await stored()).soup.votes).toBe(1);
});

test("a save that stays in doubt holds up only its document", async () => {
  const { other, open, stored } = await party();
  const first = await open(new MemoryStore());
  first.line.downInWrite = "unauthorized";
  first.vote("soup");
  await first.list.flush().catch(() => {});
  first.vote("tea");
  await first.kept();
  await other.patch("soup", { increment: { "/votes": 10 } });
  sleepFor(WEEK_MINUTES);
  const { list } = await open(first.crash());
  await expect(list.flush()).rejects.toMatchObject({ code: "outcome-unknown" });
  expect(list.items.map(({ error }: any) => error?.code)).toEqual(["outcome-unknown", undefined]);
  list.saveAgain("soup");
  await list.flush();
  expect(await stored()).toMatchObject({ soup: { votes: 11 }, tea: { votes: 1 } });
});

test("attempts during an outage leave no save in doubt", async () => {
  const { other, open, stored } = await party();
  const first = await open(new MemoryStore());
  first.line.down = "protocol";
  await other.patch("soup", { increment: { "/votes": 10 } });
  await until(() => expect(first.list.error).toBeDefined());
  first.vote("soup");
  void first.list.flush().catch(() => {});
  await until(() => expect(first.list.items[0].error).toBeDefined());
  expect(first.store.puts.filter((key) => key.includes("/unsent/"))).toHaveLength(1);
  sleepFor(WEEK_MINUTES);
  await (await open(first.crash())).list.flush();
  expect((await stored()).soup.votes).toBe(11);
});

describe("I1641: changes that no editor shows", () => {
  test("are delivered by a program that opens their bucket", async () => {
    const { offline, stored } = await party();
    const first = await offline();
    first.vote("soup");
    await first.kv.close();
    const page = await pageOn(node, first.store);
    expect(await page.kv.offline.unsaved()).toBe(1);
    page.kv.documents("dishes", model);
    await until(async () => expect(await page.kv.offline.unsaved()).toBe(0));
    expect((await stored()).soup.votes).toBe(1);
  });

  test("are shown again by the next editor of the same page", async () => {
    const { offline, stored } = await party();
    const { list, line, collection, vote } = await offline();
    vote("soup");
    const flushed = list.flush();
    await list.close();
    const next = collection.editAll();
    await until(() => expect(next.items[0]).toMatchObject({ value: { votes: 1 }, status: "unsaved" }));
    line.down = undefined;
    await flushed;
    expect((await stored()).soup.votes).toBe(1);
    await next.close();
  });
});

test("I1642: two tabs send each change once, and one adopts those of the other when that is closed", async () => {
  const { open, offline, stored } = await party();
  const ada = await offline();
  ada.vote("soup");
  await ada.kept();
  const twin = await open(ada.store, { isOffline: true });
  expect(twin.shown().soup.votes).toBe(0);
  twin.vote("soup");
  await twin.kept();
  expect(await twin.kv.offline.unsaved()).toBe(1);
  twin.line.down = undefined;
  await twin.list.flush();
  expect((await stored()).soup.votes).toBe(1);
  await ada.kv.close();
  await until(() => expect(twin.shown().soup.votes).toBe(2));
  await until(async () => expect(await twin.kv.offline.unsaved()).toBe(0));
  expect((await stored()).soup.votes).toBe(2);
});

describe("I1644: a store that fails", () => {
  /** A refused write is tried again after a pause, when a watch makes its next request. */
  async function passRetry(other: any): Promise<void> {
    const realNow = realTime.now;
    vi.spyOn(realTime, "now").mockImplementation(() => realNow() + 10_000);
    await other.put("figs", SOUP);
  }

  test("is reported, and the page goes on in memory", async () => {
    const { open, stored } = await party();
    const store = new MemoryStore();
    store.refuses = ["get", "put", "delete", "keys"];
    const { list, vote } = await open(store);
    vote("soup");
    await until(() =>
      expect(list.items[0].error).toMatchObject({
        code: "storage-failed",
        message: expect.stringMatching(/it is full/),
      }),
    );
    expect([list.isKept, list.error.code]).toEqual([false, "storage-failed"]);
    await list.flush();
    expect([list.isKept, (await stored()).soup.votes]).toEqual([true, 1]);
  });

  test("I1661: keeps a closed list waiting, also when the next list has taken its changes", async () => {
    const { offline, stored } = await party();
    const { list, line, store, collection, vote } = await offline();
    store.refuses = ["put"];
    vote("soup");
    let hasClosed = false;
    const closed = list.close().then(() => (hasClosed = true));
    const next = collection.editAll();
    await until(() => expect(next.items[0]).toMatchObject({ value: { votes: 1 }, error: { code: "storage-failed" } }));
    expect([hasClosed, next.isKept]).toEqual([false, false]);
    line.down = undefined;
    await closed;
    expect((await stored()).soup.votes).toBe(1);
    await next.close();
  });

  test("I1662: gets all that it has refused when it works again, and its error ends", async () => {
    const { other, open } = await party();
    const store = new MemoryStore();
    store.refuses = ["get", "put", "delete", "keys"];
    const page = await open(store);
    const { kv, list, vote } = page;
    vote("soup");
    await until(() => expect(list.items[0].error).toBeDefined());
    store.refuses = [];
    await passRetry(other);
    await until(() => expect([list.isKept, list.error]).toEqual([true, undefined]));
    expect(await kv.offline.unsaved()).toBe(1);
    expect((await open(page.crash(), { isOffline: true })).shown()).toMatchObject({ soup: { votes: 1 }, tea: SOUP });
  });

  test("to remove a saved record removes it later, although its list is closed", async () => {
    const { other, open } = await party();
    const { kv, list, store, collection, vote, kept } = await open(new MemoryStore());
    vote("soup");
    await kept();
    store.refuses = ["delete"];
    await list.close();
    const next = collection.editAll();
    await until(() => expect(next.status).toBe("saved"));
    store.refuses = [];
    await passRetry(other);
    await until(async () => expect(await kv.offline.unsaved()).toBe(0));
  });

  test("to list its unsent changes still gives its copies", async () => {
    const { open, offline } = await party();
    const store = (await offline()).crash();
    const keys = store.keys.bind(store);
    store.keys = (prefix) => (prefix.includes("/unsent/") ? Promise.reject(new Error("no")) : keys(prefix));
    const { list, shown } = await open(store, { isOffline: true });
    expect([shown(), list.error.code]).toEqual([{ soup: SOUP, tea: SOUP }, "storage-failed"]);
  });

  test("does not make the next run send a kept change again", async () => {
    const { open, offline, stored } = await party();
    const first = await offline();
    first.vote("soup");
    await first.kept();
    first.store.refuses = ["put"];
    first.line.down = undefined;
    first.line.downAfterWrite = "unauthorized";
    await first.list.flush().catch(() => {});
    const { list } = await open(first.crash());
    await expect(list.flush()).rejects.toMatchObject({ code: "outcome-unknown" });
    expect((await stored()).soup.votes).toBe(1);
  });

  test("lets the next run send an increment only if no owner of the document has it", async () => {
    const { open, offline, stored } = await party();
    const first = await offline();
    first.vote("soup");
    await first.kept();
    first.store.refuses = ["put"];
    first.vote("soup");
    await until(() => expect(first.store.keysOf("/trust/")).toEqual([]));
    const { list, line } = await open(first.crash(), { isOffline: true });
    const { get } = line;
    // A quorum that is not met would be retried until the timeout of the call.
    const away = new KvorumError("protocol", "an owner is away");
    line.get = (bucket, key, options) => (options.r === "all" ? Promise.reject(away) : get(bucket, key, options));
    line.down = undefined;
    const flushed = list.flush();
    await until(() => expect(line.writes.length > 0 || list.items[0].error?.message.includes(away.message)).toBe(true));
    expect(line.writes).toEqual([]);
    line.get = get;
    await flushed;
    expect((await stored()).soup.votes).toBe(1);
  });

  test("holds back an increment that it can neither update nor mark, but no assignment", async () => {
    const { offline, stored } = await party();
    const { list, line, store, vote, kept } = await offline();
    vote("soup");
    list.set("tea", { ...SOUP, cook: "Ada" });
    await kept();
    store.refuses = ["put", "delete"];
    line.down = undefined;
    const flushed = list.flush();
    await until(async () => expect(await stored()).toEqual({ soup: SOUP, tea: { ...SOUP, cook: "Ada" } }));
    store.refuses = [];
    await flushed;
    expect((await stored()).soup.votes).toBe(1);
  });
});

describe("I1645: a record", () => {
  const damage = (store: MemoryStore, key: string, at = 20) =>
    store.data.set(key, store.data.get(key)!.with(at, store.data.get(key)![at]! ^ 2));

  test.each([
    ["is damaged", 20],
    ["was written by a later release", 0],
  ])("that %s stays until it is discarded, and holds up no other", async (why, at) => {
    vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const { open, offline, stored } = await party();
    const first = await offline();
    first.vote("soup");
    await first.kept();
    const [key] = first.store.keysOf("/unsent/");
    first.vote("tea");
    await first.kept();
    const store = first.crash();
    damage(store, key!, at);
    const { kv, list } = await open(store);
    await list.flush();
    expect(await stored()).toEqual({ soup: SOUP, tea: { ...SOUP, votes: 1 } });
    expect([list.error.message, list.items[0].error.code]).toEqual([expect.stringContaining(why), "bad-value"]);
    expect(await kv.offline.unsaved()).toBe(1);
    list.discard("soup");
    await until(async () => expect([await kv.offline.unsaved(), list.error]).toEqual([0, undefined]));
  });

  test("of any kind may be damaged without holding up the changes of another document", async () => {
    const { open, offline, stored } = await party();
    const first = await offline();
    first.vote("soup");
    await first.kept();
    const store = first.crash();
    for (const key of store.keysOf("")) if (!key.includes("/unsent/")) damage(store, key, 9);
    const damaged = await open(new MemoryStore(new Map(store.data)), { isOffline: true });
    expect([Object.keys(damaged.shown()), damaged.list.error.message]).toEqual([
      ["soup"],
      expect.stringContaining("damaged"),
    ]);
    damaged.crash();
    const { list, shown } = await open(store);
    await list.flush();
    await until(async () => expect([shown(), list.error]).toEqual([await stored(), undefined]));
    expect(shown().soup.votes).toBe(1);
  });

  const v1 = z.object({ cook: z.string().min(1), votes: z.number() });
  async function underModel(own: object, change: object = { cook: "Ada", votes: 1 }) {
    const made = await party({ soup: SOUP });
    const first = await made.offline({ own: { schema: v1 } });
    first.list.set("soup", change);
    await first.kept();
    await made.other.patch("soup", { increment: { "/votes": 10 } });
    return { ...made, ...(await made.open(first.crash(), { own })) };
  }

  test("is migrated by a newer model", async () => {
    const schema = z.object({ chef: z.string(), votes: z.number() });
    const { list, stored } = await underModel({
      schema,
      migrate: ({ cook, ...rest }: any) => ({ ...rest, chef: cook }),
    });
    await list.flush();
    expect(await stored()).toEqual({ soup: { chef: "Ada", votes: 11 } });
  });

  test("keeps the change of a field that the newer model does not show", async () => {
    const { list, stored } = await underModel({ schema: v1.omit({ cook: true }) });
    await list.flush();
    expect(await stored()).toEqual({ soup: { cook: "Ada", votes: 11 } });
  });

  test.each([
    ["the newer model", { schema: v1.extend({ cook: z.enum(["Bob", "Cy"]) }) }, "Ada"],
    ["its own model", { schema: v1 }, ""],
  ])("that %s refuses stays, until the user corrects it", async (_, own, cook) => {
    const { kv, list, shown, stored } = await underModel(own, { cook, votes: 1 });
    await expect(list.flush()).rejects.toMatchObject({ code: "bad-value", message: expect.stringContaining("cook") });
    expect([shown().soup, await kv.offline.unsaved()]).toEqual([{ cook, votes: 1 }, 1]);
    list.set("soup", { cook: "Cy", votes: 1 });
    await list.flush();
    expect(await stored()).toEqual({ soup: { cook: "Cy", votes: 11 } });
  });

  test("outlasts a revoked permission", async () => {
    const { open, offline, stored } = await party();
    const first = await offline();
    first.line.down = "forbidden";
    first.vote("soup");
    await expect(first.list.flush()).rejects.toMatchObject({ code: "forbidden" });
    await first.kv.close();
    await (await open(first.store)).list.flush();
    expect((await stored()).soup.votes).toBe(1);
  });

  test("I1779: is listed with its refusal, also after a reload, until it is discarded", async () => {
    const { key, open, offline, stored } = await party();
    const first = await offline();
    first.line.down = "forbidden";
    first.vote("soup");
    first.list.delete("tea");
    await expect(first.list.flush()).rejects.toMatchObject({ code: "forbidden" });
    const error = expect.objectContaining({ code: "forbidden" });
    const soup = { bucket: "dishes", key, sort: "soup", value: { ...SOUP, votes: 1 }, error };
    const tea = { ...soup, sort: "tea", value: undefined, deleted: expect.objectContaining({ votes: 0 }) };
    await until(async () => expect(await first.kv.offline.pending()).toEqual([soup, tea]));

    // This page has not even opened the bucket.
    const second = await pageOn(node, first.crash());
    expect(await second.kv.offline.pending()).toEqual([soup, tea]);
    await second.kv.offline.discard(soup);
    await second.kv.offline.discard(soup);
    expect(await second.kv.offline.pending()).toEqual([tea]);
    await (await open(second.crash())).list.flush();
    expect(await stored()).toEqual({ soup: SOUP });
  });

  test("is sent to another cluster only if the user says so", async () => {
    const { key, open, offline } = await party();
    const first = await offline();
    first.vote("soup");
    first.list.set("salad", SOUP);
    await first.kept();
    const restored = await startMemoryNode();
    Object.defineProperty(restored, "cluster", { value: "restored" });
    const there = Kvorum.over(restored, { timeout: 60_000 });
    const dishes = there.documents("dishes", model).collection(key);
    await dishes.put("soup", { cook: "Cy", votes: 5 });
    const { list, shown } = await open(first.crash(), { on: restored });
    await expect(list.flush()).rejects.toMatchObject({
      code: "outcome-unknown",
      message: expect.stringMatching(/another cluster/),
    });
    expect(await dishes.range().toArray()).toMatchObject([{ value: { votes: 5 } }]);
    list.saveAgain("soup");
    list.discard("salad");
    await list.flush();
    await until(() => expect(shown()).toEqual({ soup: { cook: "Cy", votes: 6 } }));
    await there.close();
  });
});

describe("I1646: a store belongs to one user:", () => {
  test.each(["bob", undefined])("the client of %s does not send Ada's changes", async (user) => {
    const { open, offline, stored } = await party();
    const ada = await offline({ user: "ada" });
    ada.vote("soup");
    await ada.kept();
    const other = await open(ada.crash(), { user });
    await expect(other.list.flush()).rejects.toMatchObject({
      code: "unauthorized",
      message: expect.stringMatching(/"ada"/),
    });
    expect((await stored()).soup.votes).toBe(0);
    await other.kv.close();
    await (await open(other.store, { user: "ada" })).list.flush();
    expect((await stored()).soup.votes).toBe(1);
  });

  test("erase leaves nothing, although a list is open", async () => {
    const { other, offline, stored } = await party();
    const { kv, list, line, store, collection, vote, shown } = await offline();
    const editor = collection.edit("tea");
    await until(() => expect(editor.status).toBe("saved"));
    editor.set({ ...SOUP, votes: 7 });
    await editor.close();
    vote("soup");
    store.data.set("the program's own", new Uint8Array());
    await kv.offline.erase();
    expect([await kv.offline.unsaved(), list.isKept]).toEqual([0, false]);
    line.down = undefined;
    await other.put("figs", SOUP);
    await list.flush();
    await until(() => expect(shown()).toHaveProperty("figs"));
    expect([store.keysOf(""), (await stored()).tea.votes]).toEqual([["the program's own"], 0]);
  });
});
