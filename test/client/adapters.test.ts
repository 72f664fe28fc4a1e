// tier: more
/** The stores for Keyv, unstorage and express-session, each driven by its library, on every kind of client and bucket. */
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import keyvTestSuite, { keyvIteratorTests } from "@keyv/test-suite";
import { Bucket, bytes, connect, UnreachableError, type Kvorum } from "@kvorum/client";
import { KvorumStore } from "@kvorum/client/express-session";
import { KeyvKvorum } from "@kvorum/client/keyv";
import { openFake } from "@kvorum/client/testing";
import { kvorumDriver } from "@kvorum/client/unstorage";
import express from "express";
import session from "express-session";
import { Keyv } from "keyv";
import { open } from "kvorum";
import { startCluster } from "kvorum/testing";
import { createStorage } from "unstorage";
import * as vitest from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { seedsOf } from "../support/seeds.js";

const { afterAll, describe, expect, it, onTestFinished } = vitest;

const folder = await mkdtemp(join(tmpdir(), "kvorum-adapters-"));
const cluster = await startCluster(1);
const clients = {
  fake: await openFake(),
  embedded: await open({ data: folder }),
  connected: await connect(seedsOf(cluster)),
};
afterAll(async () => {
  await Promise.all(Object.values(clients).map((client) => client.close()));
  await cluster.close();
  await rm(folder, { recursive: true });
});

/** How many seconds the cluster will keep the key. */
async function secondsLeft(client: Kvorum, bucket: string, key: string): Promise<number | undefined> {
  const expires =
    (await client.configuration(bucket)).consistency === "consistent"
      ? (await client.consistentBucket(bucket, { codec: bytes() }).get(key))?.expires
      : (await client.bucket(bucket, { codec: bytes() }).get(key))?.siblings[0]?.expires;
  return expires && (expires - Date.now()) / 1000;
}

/** An application whose route `/slow` waits between loading the session and answering. */
async function shop(store: KvorumStore) {
  let hold = (goOn: () => void): void => goOn();
  const app = express().use(session({ store, secret: "s", resave: false, saveUninitialized: false }));
  app.get("/login", ({ session: own, query }, response) => {
    Object.assign(own, { user: "ann" });
    if (query.seconds !== undefined) own.cookie.maxAge = Number(query.seconds) * 1000;
    response.send(own.id);
  });
  app.get("/user", (request, response) => void response.send(request.session.user ?? "none"));
  app.get("/logout", (request, response) => void request.session.destroy(() => response.end()));
  app.get("/slow", (request, response) => hold(() => Object.assign(request.session, request.query) && response.end()));
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  let cookie = "";
  const get = async (path: string): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, {
      headers: { cookie },
    });
    cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
    return response.text();
  };
  return { get, held: () => new Promise<() => void>((resolve) => (hold = resolve)) };
}

/** Some cases of Keyv's suite read a value before it expires, within a second or three. They run only where no disk is involved. */
const withoutTimedCases = {
  ...vitest,
  it: (title: string, run: () => Promise<void>) => /expire|array value/.test(title) || it(title, run),
} as typeof vitest;

const cases = Object.entries(clients).flatMap(([name, client]) =>
  ["available", "consistent"].map((kind) => ({ name, kind, client: client as Kvorum })),
);

describe.each(cases)("$name client, $kind bucket", ({ name, kind, client }) => {
  const options = (library: string) => ({ client, bucket: `${library}-${kind}`, consistent: kind === "consistent" });

  if (name === "fake" || (name === "connected" && count(0, 1) > 0))
    describe("Keyv's own test suite", () => {
      const runner = name === "fake" ? vitest : withoutTimedCases;
      keyvTestSuite(runner, Keyv, () => new KeyvKvorum(options("suite")));
      keyvIteratorTests(runner, Keyv, () => new KeyvKvorum(options("iterator")));
    });

  it("Keyv: namespaces, expiry, and many writers of one key", async () => {
    const [a, b] = ["a", "ab"].map(
      (namespace) => new Keyv({ store: new KeyvKvorum(options("keyv")), namespace, throwOnErrors: true }),
    ) as [Keyv, Keyv];
    await a.set("k", 1, 3_600_000);
    expect(await secondsLeft(client, `keyv-${kind}`, "a:k")).toBeCloseTo(3_600, -3);
    await a.set("k", 2);
    expect(await secondsLeft(client, `keyv-${kind}`, "a:k")).toBeUndefined();
    expect(await Promise.all(Array.from({ length: 300 }, (_, n) => b.set("k", n)))).not.toContain(false);
    await a.clear();
    expect([await a.get("k"), await b.has("k"), await b.delete("k"), await b.delete("k")]).toEqual([
      undefined,
      true,
      true,
      false,
    ]);
  });

  it("unstorage: items, raw items, bases and expiry", async () => {
    const [one, two] = ["one", "two"].map((base) =>
      createStorage({ driver: kvorumDriver({ ...options("unstorage"), base, ttl: 7_200 }) }),
    );
    await one.setItems([
      { key: "a/b", value: { n: 1 } },
      { key: "a:c", value: "", options: { ttl: 3_600 } },
    ]);
    await two.setItemRaw("a:b", Uint8Array.of(0, 255, 1).subarray(1));
    await one.setMeta("a:b", { note: "x" });
    expect([await one.getItem("a:b"), await one.getItem("a:c"), await one.getItem("z")]).toEqual([{ n: 1 }, "", null]);
    expect(await one.getMeta("a:b")).toEqual({ size: 7, ttl: expect.closeTo(7_200, -3), note: "x" });
    expect((await one.getMeta("a:c")).ttl).toBeCloseTo(3_600, -3);
    await one.removeItem("a:c");
    expect([await one.getKeys("a"), await one.getKeys("b"), await one.hasItem("a:c")]).toEqual([["a:b"], [], false]);
    await one.clear();
    expect([await one.getKeys(), await two.getItemRaw("a:b")]).toEqual([[], Buffer.of(255, 1)]);
  });

  it("unstorage: a watch sees what other storages change", async () => {
    const [own, other] = [1, 2].map(() =>
      createStorage({ driver: kvorumDriver({ ...options("watched"), base: "b" }) }),
    );
    const seen: string[] = [];
    onTestFinished(await own.watch((event, key) => seen.push(`${event} ${key}`)));
    await other.setItem("k", 1);
    await expect.poll(() => seen.at(-1), { timeout: 60_000 }).toBe("update k");
    await other.removeItem("k");
    await expect.poll(() => seen.at(-1), { timeout: 60_000 }).toBe("remove k");
  });

  it("express-session: a session lives as long as its cookie, and each request extends it", async () => {
    const store = new KvorumStore({ ...options("sessions"), prefix: "life:" });
    const { get } = await shop(store);
    const id = await get("/login?seconds=3600");
    const left = () => secondsLeft(client, `sessions-${kind}`, `life:${id}`);
    expect(await left()).toBeCloseTo(3_600, -3);
    await promisify(store.touch.bind(store))(id, { cookie: {} } as never);
    expect(await left()).toBeCloseTo(86_400, -3);
    expect(await get("/user")).toBe("ann");
    expect(await left()).toBeCloseTo(3_600, -3);
    await get("/slow?user=bob");
    expect(await promisify(store.all.bind(store))()).toMatchObject({ [id]: { user: "bob" } });
    expect(await promisify(store.length.bind(store))()).toBe(1);
    await promisify(store.clear.bind(store))();
    expect(await get("/user")).toBe("none");
  });

  it.each([
    ["touches", "/slow"],
    ["saves", "/slow?seen=1"],
  ])("express-session: a logout wins over a request that %s the session later", async (_, path) => {
    const { get, held } = await shop(new KvorumStore(options("sessions")));
    await get("/login");
    const waiting = held();
    const slow = get(path);
    const goOn = await waiting;
    await get("/logout");
    goOn();
    await slow;
    expect(await get("/user")).toBe("none");
  });

  it("express-session: saving a session that touches have kept beyond its stored cookie keeps it", async () => {
    const store = new KvorumStore({ ...options("sessions"), prefix: "rolling:" });
    const [get, set, touch] = (["get", "set", "touch"] as const).map((call) => promisify(store[call].bind(store)));
    const lasting = (ms: number) => ({ cookie: { expires: new Date(Date.now() + ms), originalMaxAge: ms } });
    await set("s", lasting(600_000));
    await touch("s", lasting(3_600_000));
    const loaded = store.createSession({ sessionID: "s" } as never, await get("s"));
    const later = vitest.vi.spyOn(Date, "now").mockReturnValue(Date.now() + 700_000);
    const saving = set("s", Object.assign(loaded, { user: "ann" }));
    later.mockRestore();
    await saving;
    expect(await get("s")).toMatchObject({ user: "ann" });
    expect(await secondsLeft(client, `sessions-${kind}`, "rolling:s")).toBeCloseTo(3_600, -3);
    loaded.cookie.maxAge = -1;
    await set("s", loaded);
    expect(await get("s")).toBeNull();
  });

  it("express-session: with a ttl of 0, a session whose cookie has no expiry is kept", async () => {
    const store = new KvorumStore({ ...options("sessions"), prefix: "lasting:", ttl: 0 });
    const [get, set, touch] = (["get", "set", "touch"] as const).map((call) => promisify(store[call].bind(store)));
    await set("s", { cookie: {}, user: "ann" });
    await touch("s", { cookie: {} });
    expect(await get("s")).toMatchObject({ user: "ann" });
  });

  it("express-session: a logout wins over a touch at the same moment", async () => {
    const store = new KvorumStore({ ...options("sessions"), prefix: "race:" });
    const [set, touch, destroy] = (["set", "touch", "destroy"] as const).map((call) =>
      promisify(store[call].bind(store)),
    );
    for (let n = 0; n < 5; n++) {
      await set(`${n}`, { cookie: {} });
      await Promise.all([touch(`${n}`, { cookie: {} }), destroy(`${n}`)]);
    }
    expect(await promisify(store.all.bind(store))()).toEqual({});
  });
});

it("shows the newest of concurrent values, and the next write leaves one", async () => {
  const bucket = clients.fake.bucket("siblings", { codec: bytes() });
  await clients.fake.injectConflict(bucket, "k", [Buffer.from("1"), Buffer.from("2")]);
  const storage = createStorage({ driver: kvorumDriver({ client: clients.fake, bucket: "siblings" }) });
  expect(await storage.getItem("k")).toBe(2);
  await storage.setItem("k", 3);
  expect((await bucket.get("k"))?.siblings).toHaveLength(1);
});

it("unstorage: a watch outlasts a list that fails after a reset", async () => {
  const client = await openFake();
  onTestFinished(() => client.close());
  const [own, other] = [1, 2].map(() => createStorage({ driver: kvorumDriver({ client, consistent: false }) }));
  const seen: string[] = [];
  onTestFinished(await own.watch((_, key) => seen.push(key)));
  const keys = vitest.vi.spyOn(Bucket.prototype, "keys").mockImplementationOnce(() => {
    throw new UnreachableError("the cluster is away");
  });
  onTestFinished(() => keys.mockRestore());
  await client.deleteBucket("unstorage");
  await expect.poll(() => keys.mock.calls.length, { timeout: 60_000 }).toBeGreaterThan(1);
  await other.setItem("k", 1);
  await expect.poll(() => seen, { timeout: 60_000 }).toContain("k");
});

it("unstorage: dispose ends a watch, which would keep the process alive", async () => {
  const watch = vitest.vi.spyOn(Bucket.prototype, "watch");
  onTestFinished(() => watch.mockRestore());
  const storage = createStorage({
    driver: kvorumDriver({ client: clients.fake, bucket: "disposed", consistent: false }),
  });
  await storage.watch(() => {});
  await storage.dispose();
  expect(watch.mock.lastCall?.[0]?.signal?.aborted).toBe(true);
});

it.each(Object.entries(clients))("follows a bucket that is made consistent later: %s", async (_, client) => {
  const [reader, writer, lister] = [1, 2, 3].map(() =>
    createStorage({ driver: kvorumDriver({ client, bucket: "later", consistent: false }) }),
  );
  for (const storage of [reader, writer, lister]) expect(await storage.getItem("k")).toBeNull();
  const seen: string[] = [];
  const watcher = createStorage({ driver: kvorumDriver({ client, bucket: "later", consistent: false }) });
  onTestFinished(await watcher.watch((_event, key) => seen.push(key)));
  await client.configure("later", { consistency: "consistent" });
  await writer.setItem("k", 1);
  expect([await reader.getItem("k"), await lister.getKeys()]).toEqual([1, ["k"]]);
  await expect.poll(() => seen, { timeout: 60_000 }).toContain("k");
});

it("finds out that a bucket is consistent, and obeys its time to live", async () => {
  await clients.fake.configure("given", { consistency: "consistent", ttl: 3_600 });
  await new Keyv(new KeyvKvorum({ client: Promise.resolve(clients.fake), bucket: "given" })).set("k", 1);
  expect(await secondsLeft(clients.fake, "given", "keyv:k")).toBeCloseTo(3_600, -3);
});

it("reports a connection that failed at the calls", async () => {
  const store = new KvorumStore({ client: Promise.reject(new Error("no cluster")) });
  await expect(promisify(store.get.bind(store))("id")).rejects.toThrow("no cluster");
});
