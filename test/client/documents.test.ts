// tier: more
/** Eight processes update one document: on a healthy cluster, and while its first owner is cut off or killed (I634). */
import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { connect, json, type Kvorum } from "@kvorum/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { count, isLong } from "../../packages/core/test/counts.js";
import { Cluster } from "../support/cluster.js";
import { Net } from "../support/netns.js";
import { useProcesses } from "../support/node-host.js";
import type { KvorumNode } from "../support/node.js";
import { hintsDrained, ownersOf } from "../support/owners.js";
import { seedsOf } from "../support/seeds.js";
import { underFaults, type Fault } from "../support/under-faults.js";

useProcesses();

const PROCESSES = 8;
const UPDATES = count(120, 1_000);
/** Only the long run has the machine to itself. */
const TIMEOUT = isLong ? undefined : 30_000;

interface List {
  readonly n: number;
  readonly todos: readonly { readonly name: number }[];
}

describe.each(isLong ? [3, 4] : [3])("%i members", (members) => {
  let net: Net;
  let cluster: Cluster;
  let kv: Kvorum;
  let clients: ChildProcess[] = [];

  beforeAll(async () => {
    net = new Net(["n1", "n2", "n3", "n4"].slice(0, members));
    cluster = await Cluster.start({
      count: members,
      hosts: net.hosts,
      flags: isLong ? ["--gossip-interval", "1s"] : [],
    });
    const seeds = seedsOf(cluster);
    kv = await connect(seeds, { timeout: 60_000 });
    clients = Array.from({ length: PROCESSES }, () =>
      fork(new URL("document-updater.mjs", import.meta.url), seeds, { execArgv: [] }),
    );
    await Promise.all(clients.map((each) => once(each, "message")));
  });
  afterAll(async () => {
    for (const each of clients) each.kill();
    await kv.close();
    await cluster.destroy();
    net.destroy();
  });

  /** Checks that every call succeeds, and adds its todo once. Returns how many questions the calls have met. */
  async function run(key: string, faults: readonly Fault[]): Promise<number> {
    const idle = [...clients];
    let questions = 0;
    await underFaults(faults, { total: UPDATES, clients: PROCESSES }, async (name) => {
      const client = idle.pop() as ChildProcess;
      client.send({ key, name, timeout: TIMEOUT });
      const [told] = (await once(client, "message")) as [{ error?: string; questions?: number }];
      expect(told.error).toBeUndefined();
      questions += told.questions ?? 0;
      idle.push(client);
    });
    await cluster.settled();
    await hintsDrained(cluster.nodes);
    const found = await kv.documents<List>("lists").get(key, { r: "all", sloppy: false });
    expect(found?.value.todos.map(({ name }) => name).sort((a, b) => a - b)).toEqual([...Array(UPDATES).keys()]);
    return questions;
  }

  it(`${UPDATES} updates count exactly, without a question or a sibling`, async () => {
    expect(await run("healthy", [])).toBe(0);
    const found = await kv.bucket("lists", { codec: json<List>() }).getSiblings("healthy", { r: "all" });
    expect(found?.siblings.map(({ value }) => value.n)).toEqual([UPDATES]);
  });

  it("every update succeeds and is kept once, with a split and kills", async () => {
    const owners = await ownersOf(cluster.nodes, "lists", "faults");
    const [first, second] = owners as [KvorumNode, KvorumNode];
    const others = owners.slice(1).map(({ name }) => name);
    // With four members, the first owner keeps a fallback, so both sides take writes.
    const side = cluster.nodes.map(({ name }) => name).filter((name) => !others.includes(name));
    const back = (node: KvorumNode) => () => node.start().then(() => cluster.settled());
    await run("faults", [
      ...(isLong ? [() => first.kill(), back(first), () => second.kill(), back(second)] : []),
      () => net.cut(side, others, "both"),
      () => first.kill(),
      () => (net.heal(), first.start()),
    ]);
  });
});
