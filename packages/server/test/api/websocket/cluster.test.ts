// tier: more
/** Clients over a WebSocket at real nodes: who gets in, what they learn, and that any member serves them (I1040, I1043, I1044). */
import { connect, json } from "@kvorum/client";
import type { Hello } from "@kvorum/core";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { descriptors } from "../../../../core/src/wire/messages.js";
import { PieceStream } from "../../../src/api/websocket/piece-stream.js";
import { useServedNodes } from "../../dynamodb/served.js";
import { Sites } from "../embedded/sites.js";
import { frameOf, Page } from "./page.js";

const timeout = 60_000;
const collect = async <T>(items: AsyncIterable<T>): Promise<T[]> => {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
};

async function expectOnlyClients(url: string, token: string | undefined): Promise<void> {
  const page = await Page.open(url);
  const member = (await page.greet({ credential: token })) as Hello;
  expect(member).toMatchObject({ kind: "hello", role: "member", name: expect.any(String) });
  const stolen = { ...member, process: 99, credential: token };
  const challenge = { random: new Uint8Array(16), dialled: "" };
  for (const hello of [stolen, { ...stolen, challenge }, { ...stolen, role: "joiner" }]) {
    const impostor = await Page.open(url);
    await impostor.greet(hello, page.clusterId);
    await impostor.closed;
    expect(impostor.received).toMatchObject([{ message: { reason: expect.stringContaining("admits only clients") } }]);
  }
  const ofOthers = Object.values(descriptors).filter(({ senders }) => !senders.includes("client"));
  expect(ofOthers.length).toBeGreaterThan(50);
  for (const { number } of ofOthers) {
    const client = await Page.open(url);
    client.send(frameOf({ ...member, role: "client", process: 4, credential: token }));
    // Only a header that announces a payload: a node that took this kind would wait for more.
    const header = Buffer.from(frameOf({ kind: "ping" }, 1));
    header.writeUInt8(number, 3);
    header.writeUInt32BE(8, 4);
    client.send(header);
    await client.closed;
  }
  const metrics = await fetch(new URL("/metrics", url), { headers: { authorization: `Bearer ${token}` } });
  expect(await metrics.text()).toContain(`kvorum_websocket_malformed_total ${ofOthers.length}\n`);
}

test("an embedded node without a peer port or tokens serves pages, admits no member, and says goodbye", async () => {
  const sites = new Sites();
  onTestFinished(() => sites.close());
  await sites.start();
  const url = `http://${sites.hq.http}/v1/client`;
  await expectOnlyClients(url, undefined);
  const page = await Page.open(url);
  await page.greet();
  const watch = { kind: "client-watch", bucket: "b", key: "k", prefix: "", cursor: "", waitMs: 5_000 } as const;
  const waiting = page.ask({ ...watch, cursor: (await page.ask(watch)).cursor });
  expect(await page.ask({ kind: "ring" })).toMatchObject({ members: [], owners: [[]] });
  await sites.close();
  await page.closed;
  expect(await waiting).toMatchObject({ failure: { code: "stopping", effect: "none" } });
  expect(page.received.at(-1).message).toEqual({ kind: "pong", lastRead: 3 });
});

describe("four members with tokens", () => {
  const log = vi.fn();
  const served = useServedNodes({ count: 4, auth: true, log });
  const urls = (): string[] => served.nodes.map(({ httpAddress }) => `http://${httpAddress}`);
  async function clientAt(...seeds: string[]) {
    const kv = await connect(seeds, { token: served.token, timeout });
    onTestFinished(() => kv.close());
    return kv;
  }

  test("admit no member either", () => expectOnlyClients(`${urls()[0]}/v1/client`, served.token));

  test("take the token only from the greeting", async () => {
    const headers = { authorization: `Bearer ${served.token}`, cookie: `token=${served.token}` };
    const page = await Page.open(`${urls()[0]}/v1/client`, { headers });
    const reason = expect.stringMatching(/^unauthorized/);
    expect(await page.greet()).toMatchObject({ kind: "refused", reason });
    expect(log).toHaveBeenCalledWith("warn", "a client's WebSocket was refused", { from: "127.0.0.1", why: reason });
  });

  test("name the WebSocket and its address in the audit log", async () => {
    const origin = expect.objectContaining({ door: "websocket", from: "127.0.0.1" });
    await (await Page.open(`${urls()[1]}/v1/client`)).greet();
    expect(log).toHaveBeenCalledWith("warn", "audit: refused", origin);
    await (await clientAt(...urls())).configure("audited", { r: 1 });
    expect(log).toHaveBeenCalledWith("info", "audit", origin);
  });

  /** Each key has three owners, and is asked for at all four members. */
  test("each serve every call, also for keys of others, and name no address", async () => {
    const sent: Buffer[] = [];
    const { write } = Object.getOwnPropertyDescriptors(PieceStream.prototype);
    const spy = vi.spyOn(PieceStream.prototype, "write").mockImplementation(function (bytes, done) {
      sent.push(Buffer.from(bytes));
      write.value.call(this, bytes, done);
    });
    onTestFinished(() => spy.mockRestore());
    const clients = await Promise.all(urls().map((url) => clientAt(url)));
    const indexes = { all: { paths: ["/at"] }, own: { paths: ["/at"], local: true } };
    await clients[0].configure("items", { ordered: true, indexes });
    await clients[0].configure("counts", { merge: { "/count": "sum" } });
    const watches = clients.map((kv) => kv.documents("counts").watch({ key: "k" }));
    await Promise.all(watches.map((watch) => watch.next()));

    for (const [at, kv] of clients.entries()) {
      const counts = kv.documents("counts");
      const items = kv.documents("items", { ordered: true });
      await counts.patch("k", { increment: { "/count": 1 } });
      await counts.update("k", ({ count }) => ({ count: count + 10 }));
      expect((await counts.get("k", { explain: true })).value).toEqual({ count: 11 * (at + 1) });

      const plain = kv.bucket("plain", { codec: json(), resolve: ([first]) => first.value });
      const keys = Array.from({ length: 30 }, (_, each) => `${at}/${each}`);
      const outcomes = await plain.putMany(keys.map((key) => ({ key, value: key })));
      expect(outcomes.filter(({ error }) => error !== undefined)).toEqual([]);
      expect((await plain.getMany(keys)).map(({ found }) => found.value)).toEqual(keys);
      expect(await collect(plain.keys({ prefix: `${at}/` }))).toHaveLength(30);
      expect(await collect(plain.entries({ prefix: `${at}/` }))).toHaveLength(30);
      await plain.put("k", at);
      await plain.delete("k", { context: (await plain.get("k")).context });

      const ada = items.collection("ada");
      await ada.put(`s${at}`, { at });
      for (const list of [ada.range(), ada.find("own"), items.find("all")])
        expect(await collect(list)).toHaveLength(at + 1);

      const wallets = kv.consistentBucket("wallets", { codec: json<number>() });
      await wallets.update("k", (value = 0) => value + 1);
      await kv.transaction(async (tx) => tx.put(wallets, "k", (await tx.get(wallets, "k")) + 10));
      expect((await wallets.get("k")).value).toBe(11 * (at + 1));

      const lock = await kv.lock("k", { ttl: 60 });
      expect(await clients[(at + 1) % 4].tryLock("k")).toBeUndefined();
      await lock.release();
    }
    for (const watch of watches) for await (const { value } of watch) if (value?.count === 44) break;

    await served.stop(3);
    const keys = Array.from({ length: 30 }, (_, each) => `k${each}`);
    const failed = await clients[0].documents("counts").getMany(keys, { r: "all", sloppy: false, timeout: 500 });
    expect(failed.some(({ error }) => error !== undefined)).toBe(true);
    const text = Buffer.concat(sent).toString("latin1");
    expect(text).toContain("ada");
    expect(text).not.toContain("127.0.0.1");
  });

  test("let a client count exactly while its member stops", async () => {
    await served.start(3);
    await served.settled();
    const counts = (await clientAt(...urls())).documents("counts");
    const add = () => counts.patch("stops", { increment: { "/count": 1 } });
    const connected = async (url: string) => {
      const answer = await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${served.token}` } });
      return !(await answer.text()).includes("kvorum_websocket_connections 0");
    };
    await add();
    const at = (await Promise.all(urls().map(connected))).indexOf(true);
    let added = 1;
    let isStopped = false;
    const adding = Array.from({ length: 4 }, async () => {
      for (let isLast = false; !isLast; added++) {
        isLast = isStopped;
        await add();
      }
    });
    await served.stop(at);
    isStopped = true;
    await Promise.all(adding);
    expect((await counts.get("stops")).value).toEqual({ count: added });
  });
});
