// tier: more
/** Today's members and clients meet the real members, clients and a linked site of the last release (I196, I216, I1770). */
import { once } from "node:events";
import { connect as dial } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import * as today from "@kvorum/client";
import { FRAME_HEADER_BYTES, FRAME_MAGIC, PROTOCOL_VERSION, RELEASE } from "@kvorum/core";
import { describe, expect, it, onTestFinished } from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { useCluster, type Cluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";
import { restartAll, ServiceClients } from "../support/service.js";
import { until } from "../support/until.js";
import { continuedReads } from "./continued-reads.js";
import { DocumentLoad } from "./document-load.js";
import { addBatch, createOrders, expectBatches } from "./ordered-reads.js";
import { clientOf, LAST_RELEASE, useRelease } from "./releases.js";
import { inRounds, keyWrites, tableWrites } from "./retried-writes.js";
import { send } from "./sites.mjs";
import { succeeds } from "./stored.js";

type Client = typeof today;

const release = useRelease(LAST_RELEASE);

/** Uses each kind of request that a typed client sends, with new keys. */
async function useEverything(client: Client, kvorum: today.Kvorum, name: string): Promise<void> {
  const bucket = kvorum.bucket(name, { codec: client.text() });
  expect(await kvorum.configure(name, { r: "all", w: "all" })).toMatchObject({ r: "all" });
  const keys = Array.from({ length: 20 }, (_, at) => `k${at}`);
  const stored = await bucket.putMany(keys.map((key) => ({ key, value: key })));
  expect(stored.filter(({ ok }) => !ok)).toEqual([]);
  await bucket.put("k0", "beside", { context: null, ttl: 3600, w: "all" });
  const read = await bucket.get("k0", { r: "all", explain: true });
  expect(read?.siblings.map(({ value }) => value).toSorted()).toEqual(["beside", "k0"]);
  await expect(bucket.put("k1", "again", { ifAbsent: true })).rejects.toMatchObject({ code: "exists" });
  expect((await bucket.update("k1", (value) => `${value}!`, { w: "all" })).value).toBe("k1!");
  await bucket.delete("k2", { w: "all" });
  const listed = [];
  for await (const key of bucket.keys()) listed.push(key);
  expect(listed.toSorted()).toEqual(keys.filter((key) => key !== "k2").toSorted());
  const conflicts = [];
  for await (const { key } of bucket.conflicts()) conflicts.push(key);
  expect(conflicts).toEqual(["k0"]);
}

/** A program that writes new keys, one after the other, and repeats nothing itself. Returns the function that stops it and checks all of them. */
function keepWriting(client: Client, kvorum: today.Kvorum, name: string): () => Promise<void> {
  const bucket = kvorum.bucket(name, { codec: client.text() });
  const keys: string[] = [];
  const failures: unknown[] = [];
  const stop = new AbortController();
  const writing = (async () => {
    for (let at = 0; !stop.signal.aborted; at++, await sleep(count(100, 25))) {
      await bucket.put(`k${at}`, `k${at}`).then(
        () => keys.push(`k${at}`),
        (error: unknown) => failures.push(error),
      );
    }
  })();
  return async () => {
    stop.abort();
    await writing;
    expect(failures).toEqual([]);
    expect(keys.length).toBeGreaterThan(0);
    const read = await bucket.getMany(keys, { r: "all" });
    expect(read).toMatchObject(keys.map((key) => ({ key, ok: true, found: { siblings: [{ value: key }] } })));
  };
}

/** Changes one setting through each member in turn, whichever release it runs. The others must stay as they were. */
async function changeSettings(nodes: readonly KvorumNode[], settings: Record<string, unknown>): Promise<void> {
  const path = "/v1/buckets/settings";
  for (const [at, { http }] of nodes.entries()) {
    const name = ["ttl", "r", "w"][at % 3] as string;
    settings[name] = (Number(settings[name] ?? 0) % 3) + 1;
    const reply = await http.persist("PUT", path, JSON.stringify({ [name]: settings[name] }));
    expect(reply.status, reply.body.toString()).toBe(200);
    for (const other of nodes)
      await until(`${other.name} applies ${JSON.stringify(settings)}`, async () => {
        const applied = await other.http.json<Record<string, unknown>>(path);
        return Object.entries(settings).every(([each, value]) => applied[each] === value);
      });
  }
}

/** Moves 1 between two accounts, again and again. Returns the function that stops it and tells how much it has moved. */
function keepTransferring(client: Client, kvorum: today.Kvorum): () => Promise<number> {
  const accounts = kvorum.consistentBucket("accounts", { codec: client.json<number>() });
  const transfer = async (tx: today.Transaction): Promise<void> => {
    const [from = 0, to = 0] = await Promise.all([tx.get(accounts, "from"), tx.get(accounts, "to")]);
    tx.put(accounts, "from", from - 1);
    tx.put(accounts, "to", to + 1);
  };
  const stop = new AbortController();
  const moving = (async () => {
    let moved = 0;
    for (; !stop.signal.aborted; moved++, await sleep(count(300, 100)))
      await kvorum.transaction(transfer, { timeout: 120_000 });
    return moved;
  })();
  return () => {
    stop.abort();
    return moving;
  };
}

/** Links the bucket `name`. The caller may dial every member of the host. */
async function link(name: string, caller: Cluster, host: Cluster): Promise<void> {
  const put = ({ http }: KvorumNode, body: object) =>
    send(http.url, "PUT", `links/${name}`, body, http.token && { authorization: `Bearer ${http.token}` });
  const { token } = await put(host.node(0), { buckets: [name] });
  await put(caller.node(0), { to: host.nodes.map(({ http }) => http.url).join(), token });
}

describe(`a cluster of ${LAST_RELEASE}`, () => {
  // With tokens, because then members also prove to each other who they are.
  const cluster = useCluster({
    program: release.program,
    flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`],
  });
  const site = useCluster({ count: 1, prefix: "site", program: release.program });

  it("is upgraded member by member under load, while a linked site and clients of both releases lose nothing", async () => {
    const { nodes } = cluster();
    const programs = await Promise.all(
      Object.entries({ old: await clientOf(release), new: today }).map(async ([name, client]) => {
        const kvorum = await client.connect(
          nodes.map(({ peer }) => peer),
          { token: cluster().node(0).http.token, timeout: 60_000 },
        );
        onTestFinished(() => kvorum.close());
        return { name, client, kvorum, check: keepWriting(client, kvorum, name) };
      }),
    );
    const [old, current] = programs as [(typeof programs)[number], (typeof programs)[number]];
    const names = current.kvorum.consistentBucket("names", { codec: today.text() });
    const transfers = programs.map(({ client, kvorum }) => keepTransferring(client, kvorum));
    const remote = await old.client.connect([site().node(0).peer], { timeout: 60_000 });
    onTestFinished(() => remote.close());
    const loads = [new DocumentLoad("site-calls"), new DocumentLoad("cluster-calls")];
    // The inviting site's merge rules hold for both, so each document is created there.
    await loads[0]!.create(old.kvorum);
    await loads[1]!.create(remote);
    await link("site-calls", site(), cluster());
    await link("cluster-calls", cluster(), site());
    for (const load of loads) {
      for (const reader of [old.kvorum, remote])
        await until(`both sites have the document in ${load.bucket}`, () => load.existsAt(reader));
      for (const { name, kvorum } of programs) load.add(name, kvorum);
      load.add("site", remote);
    }
    const settings = {};
    await changeSettings(nodes, settings);
    const retry = inRounds(await keyWrites(programs));
    await retry(nodes);
    const ready = new Set(nodes);
    const clients = new ServiceClients(ready, count(100, 500), 20);
    const upgrade = async (node: KvorumNode): Promise<void> => {
      await node.start({ program: undefined });
      // Both kinds of members have to see each other as up, and agree on the ring.
      await cluster().settled();
      const marks = loads.map((load) => load.mark());
      await changeSettings(nodes, settings);
      await retry(nodes);
      for (const { name, client, kvorum } of programs) await useEverything(client, kvorum, `${name}-${node.name}`);
      await until("each program has edited the documents", () => marks.every((hasEdited) => hasEdited()));
    };
    await restartAll(nodes, ready, { delayMs: 100, readyMs: 500, start: upgrade });
    await clients.stop();
    expect(clients.failures).toEqual([]);
    for (const { check } of programs) await check();
    await Promise.all(loads.map((load) => load.stop()));
    for (const load of loads) {
      await succeeds(site().folder, "link", "wait", load.bucket, "--url", site().node(0).http.url);
      for (const reader of [old.kvorum, current.kvorum, remote]) await load.expectEachEditOnce(reader);
    }
    const moved = (await Promise.all(transfers.map((stop) => stop()))).reduce((a, b) => a + b);
    const balances = await current.kvorum.consistentBucket("accounts", { codec: today.json() }).getMany(["from", "to"]);
    expect(balances).toMatchObject([{ found: { value: -moved } }, { found: { value: moved } }]);
    for (const [at, key] of clients.written.entries()) {
      if (at % 10 > 0) continue;
      const { status, body } = await cluster()
        .node(at % 3)
        .http.get(`${kv("service", key)}?r=all`);
      expect([key, status, body.toString()]).toEqual([key, 200, key]);
    }
    const { members } = await cluster().node(0).http.json<{ members: readonly { version: string }[] }>("/v1/cluster");
    expect(members.map((member) => member.version)).toEqual([RELEASE, RELEASE, RELEASE]);
    await names.put("ada", "1", { ifAbsent: true });
    const plain = old.kvorum.bucket("names", { codec: old.client.text() });
    await expect(plain.update("ada", () => "2")).rejects.toThrow("consistentBucket");
    const many = await plain.putMany(Array.from({ length: 20 }, (_, at) => ({ key: `k${at}`, value: "2" })));
    expect(many.filter(({ ok }) => ok)).toEqual([]);
    const lines = [...nodes, ...site().nodes].flatMap(({ log }) => log);
    expect(lines.filter((line) => /invalid message|met a release/.test(line))).toEqual([]);
  }, 400_000);
});

describe(`a cluster of ${LAST_RELEASE} with a table`, () => {
  const cluster = useCluster({ count: 4, program: release.program, hasDynamodb: true });

  it("I574: serves ranges, lists, indexes, watches and retries while the operator goes on after each `ready`", async () => {
    const { nodes } = cluster();
    let batches = 0;
    await createOrders(cluster().node(0));
    while (batches < 20) await addBatch(cluster().node(0), batches++);
    const work = async (through: readonly KvorumNode[]): Promise<void> => {
      await addBatch(through[batches % through.length] as KvorumNode, batches++);
      await Promise.all(through.map((node) => expectBatches(node, batches)));
    };
    const retry = inRounds(await tableWrites(cluster().node(0)));
    await retry(nodes);
    const expectContinued = await continuedReads(nodes);
    for (const node of nodes) {
      const ended = new AbortController();
      const upgrade = node
        .stop()
        .then(() => node.start({ program: undefined }))
        .finally(() => ended.abort());
      while (!ended.signal.aborted) await work(nodes.filter((other) => other !== node));
      await upgrade;
      await retry(nodes);
      await cluster().settled();
      await expectContinued();
    }
    await work(nodes);
    await retry(nodes);
    expect(nodes.flatMap(({ log }) => log).filter((line) => line.includes("invalid message"))).toEqual([]);
  });
});

describe(`a member of ${LAST_RELEASE}`, () => {
  const cluster = useCluster({ count: 1, program: release.program });

  it("admits a node of today, which admits another of that release", async () => {
    const current = await cluster().plan("current");
    await current.start({ program: undefined });
    await (await cluster().plan("old")).start({ seeds: [current.peer] });
    await until("it has admitted the node", () => current.log.some((line) => line.includes("member joined")));
    await cluster().settled();
  });

  it("the node of today refuses a release that is too far ahead in that release's protocol, with both numbers", async () => {
    const node = cluster().node(1);
    const socket = dial(node.options.peerPort, "127.0.0.1");
    await once(socket, "connect");
    // A hello of 20 bytes, whose other header fields are zero.
    const hello = Buffer.alloc(FRAME_HEADER_BYTES + 20);
    hello.writeUInt16BE(FRAME_MAGIC);
    hello.set([PROTOCOL_VERSION + 2, 1], 2);
    hello.writeUInt32BE(20, 4);
    socket.write(hello);
    const answer = await buffer(socket);
    expect([...answer.subarray(2, 4)]).toEqual([PROTOCOL_VERSION + 2, 2]);
    expect(answer.toString()).toMatch(new RegExp(`protocol ${PROTOCOL_VERSION + 2}.*protocol ${PROTOCOL_VERSION}`));
    const isAboutIt = (line: string): boolean =>
      line.includes("met a release") && line.includes(`protocol ${PROTOCOL_VERSION + 2}`);
    await until("the line is in the log", () => node.log.filter(isAboutIt).length === 1);
  });
});
