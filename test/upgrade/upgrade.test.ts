// tier: more
/** Today's members and clients meet the real ones of each release (I196, I216). */
import { once } from "node:events";
import { connect as dial } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { frameFor } from "@kvorum/client/internal";
import { PROTOCOL_VERSION, RELEASE } from "@kvorum/core";
import { describe, expect, it, onTestFinished } from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { useCluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { restartAll, ServiceClients } from "../support/service.js";
import { until } from "../support/until.js";
import { addBatch, createOrders, expectBatches } from "./ordered-reads.js";
import {
  FIRST_RELEASE,
  firstAndLast,
  releases,
  rollingReleases,
  runsAll,
  upgradeAllAtOnce,
  useRelease,
} from "./releases.js";
import { inRounds, keyWrites, tableWrites } from "./retried-writes.js";
import { nodeOn } from "./stored.js";

type Client = typeof today;
const load = (file: string): Promise<Client> => import(/* @vite-ignore */ pathToFileURL(file).href);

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
    expect((await http.put(path, JSON.stringify({ [name]: settings[name] }))).status).toBe(200);
    for (const other of nodes)
      await until(`${other.name} applies ${JSON.stringify(settings)}`, async () => {
        const applied = await other.http.json<Record<string, unknown>>(path);
        return Object.entries(settings).every(([each, value]) => applied[each] === value);
      });
  }
}

async function expectNewCallsRefused(kvorum: today.Kvorum): Promise<void> {
  const names = kvorum.consistentBucket("names", { codec: today.text() });
  await expect(names.put("ada", "1")).rejects.toThrow(/consistentBucket.*upgrade all members/);
  const later = kvorum.bucket("later", { codec: today.text() });
  for (const call of [
    () => later.watch().next(),
    () => later.entries().next(),
    () => later.collection("k").range().next(),
    () => later.collection("k").put("s", "1"),
    () => kvorum.deleteBucket("later"),
  ])
    await expect(call()).rejects.toThrow("needs every member to run release 0.2");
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

describe.each(rollingReleases.filter(runsAll))("a cluster of %s", (releaseName) => {
  const release = useRelease(releaseName);
  // With tokens, because then members also prove to each other who they are.
  const cluster = useCluster({
    program: release.program,
    flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`],
  });

  it("is upgraded member by member under load, while its clients and today's go on and lose nothing", async () => {
    const { nodes } = cluster();
    const programs = await Promise.all(
      Object.entries({ old: await load(release.client), new: today }).map(async ([name, client]) => {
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
      await changeSettings(nodes, settings);
      await retry(nodes);
      for (const { name, client, kvorum } of programs) await useEverything(client, kvorum, `${name}-${node.name}`);
    };
    await restartAll(nodes, ready, { delayMs: 100, readyMs: 500, start: upgrade });
    await clients.stop();
    expect(clients.failures).toEqual([]);
    for (const { check } of programs) await check();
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
    expect(nodes.flatMap(({ log }) => log).filter((line) => /invalid message|met a release/.test(line))).toEqual([]);
  });
});

describe.each(rollingReleases.filter(runsAll))("a cluster of %s with a table", (releaseName) => {
  const cluster = useCluster({ count: 4, program: useRelease(releaseName).program, hasDynamodb: true });

  it("I574: serves ranges, lists, indexes and retries while the operator goes on after each `ready`", async () => {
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
    for (const node of nodes) {
      const ended = new AbortController();
      const upgrade = node
        .stop()
        .then(() => node.start({ program: undefined }))
        .finally(() => ended.abort());
      while (!ended.signal.aborted) await work(nodes.filter((other) => other !== node));
      await upgrade;
      await retry(nodes);
    }
    await work(nodes);
    await retry(nodes);
    expect(nodes.flatMap(({ log }) => log).filter((line) => line.includes("invalid message"))).toEqual([]);
  });
});

describe.each(firstAndLast(rollingReleases))("a member of %s", (releaseName) => {
  const cluster = useCluster({ count: 1, program: useRelease(releaseName).program });

  it("admits a node of today, which admits another of that release", async () => {
    const current = await cluster().plan("current");
    await current.start({ program: undefined });
    await (await cluster().plan("old")).start({ seeds: [current.peer] });
    await until("it has admitted the node", () => current.log.some((line) => line.includes("member joined")));
    await cluster().settled();
  });
});

const stoppedReleases = releases.filter((name) => name !== FIRST_RELEASE && !rollingReleases.includes(name));

describe.each(stoppedReleases)("a cluster of %s whose members are all stopped", (releaseName) => {
  const release = useRelease(releaseName);
  const cluster = useCluster({
    program: release.program,
    flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`],
  });

  it("is upgraded with its data and settings, and its clients and today's go on", async () => {
    const { nodes } = cluster();
    const programs = await Promise.all(
      Object.entries({ old: await load(release.client), new: today }).map(async ([name, client]) => {
        const kvorum = await client.connect(
          nodes.map(({ peer }) => peer),
          { token: cluster().node(0).http.token, timeout: 60_000 },
        );
        onTestFinished(() => kvorum.close());
        return { name, client, kvorum };
      }),
    );
    const hasRegisters = releaseName !== "e6a9945";
    if (!hasRegisters) await expectNewCallsRefused(programs[1]?.kvorum as today.Kvorum);
    const settings = {};
    await changeSettings(nodes, settings);
    const retry = hasRegisters ? inRounds(await keyWrites(programs)) : undefined;
    await retry?.(nodes);
    for (const { name, client, kvorum } of programs) await useEverything(client, kvorum, `${name}-before`);

    await upgradeAllAtOnce(cluster());
    await changeSettings(nodes, settings);
    await retry?.(nodes, { repeatsLast: false });
    await retry?.(nodes);
    for (const { name, client, kvorum } of programs) {
      const before = kvorum.bucket(`${name}-before`, { codec: client.text() });
      expect((await before.get("k1", { r: "all" }))?.siblings).toMatchObject([{ value: "k1!" }]);
      await useEverything(client, kvorum, `${name}-after`);
    }
    const [old, current] = programs as [(typeof programs)[number], (typeof programs)[number]];
    await current.kvorum.consistentBucket("names", { codec: today.text() }).put("ada", "1", { ifAbsent: true });
    const plain = old.kvorum.bucket("names", { codec: old.client.text() });
    await expect(plain.update("ada", () => "2")).rejects.toThrow("consistentBucket");
    expect(nodes.flatMap(({ log }) => log).filter((line) => /invalid message|met a release/.test(line))).toEqual([]);
  });
});

describe("the first release", () => {
  const release = useRelease(FIRST_RELEASE);
  const old = useCluster({ count: 1, prefix: "old", program: release.program });
  const current = useCluster({ count: 1 });
  const both = new RegExp(`0\\.1\\.0 of commit b8fd16d.*${RELEASE}.*stop all members.*upgrading\\.md`);
  const linesOf = ({ log }: KvorumNode, part: string): string[] =>
    log.filter((line) => line.includes("met a release") && line.includes(part));

  it("today's client says which member it met, and what to do", async () => {
    const error: unknown = await today
      .connect([old().node(0).peer], { timeout: 60_000 })
      .catch((each: unknown) => each);
    expect(error).toMatchObject({ code: "protocol", message: expect.stringMatching(both) });
  });

  it("today's command backs it up, and restores that backup", async () => {
    const run = async (...args: string[]): Promise<void> => {
      const { code, stderr } = await kvorum(args, { cwd: old().folder });
      expect(code, stderr).toBe(0);
    };
    await old().node(0).http.put(kv("b", "k"), "kept");
    await run("backup", "--url", old().node(0).http.url, "--to", "place");
    await run("restore", "place", "--data", "restored", "--new-cluster", "x");
    const node = await nodeOn(`${old().folder}/restored`, { name: "old1" });
    await node.start();
    expect((await node.http.get(kv("b", "k"))).body.toString()).toBe("kept");
  });

  it("its client is told the same by today's member, which writes one line for many attempts", async () => {
    const { connect } = await load(release.client);
    const node = current().node(0);
    for (let attempt = 0; attempt < 5; attempt++)
      await expect(connect([node.peer], { name: "shop".repeat(attempt * 10 + 1) })).rejects.toThrow(both);
    await until("the line is in the log", () => linesOf(node, '"client"').length > 0);
    expect(linesOf(node, '"client"')).toEqual([expect.stringMatching(both)]);
    expect(node.log.filter((line) => line.includes("invalid message"))).toEqual([]);
  });

  it("its node dials today's, which writes both versions and the steps to its log", async () => {
    const joining = await old().plan("joining");
    const node = current().node(0);
    // It never gets ready.
    joining.start({ seeds: [node.peer] }).catch(() => {});
    await until("the line is in the log", () => linesOf(node, '"joiner"').length > 0);
    await joining.kill();
    expect(linesOf(node, '"joiner"')).toEqual([expect.stringMatching(both)]);
  });

  it("a release that is too far ahead is refused in its own protocol, with both numbers", async () => {
    const node = current().node(0);
    const socket = dial(node.options.peerPort, "127.0.0.1");
    await once(socket, "connect");
    socket.write(frameFor(PROTOCOL_VERSION + 2, 1, new Uint8Array(20)));
    const answer = await buffer(socket);
    expect([...answer.subarray(2, 4)]).toEqual([PROTOCOL_VERSION + 2, 2]);
    expect(answer.toString()).toMatch(new RegExp(`protocol ${PROTOCOL_VERSION + 2}.*protocol ${PROTOCOL_VERSION}`));
    await until("the line is in the log", () => linesOf(node, `protocol ${PROTOCOL_VERSION + 2}`).length === 1);
  });
});
