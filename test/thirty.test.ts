// tier: more
/** A cluster of real processes grows from 3 to 30 members under load, while one of the first three is dead throughout (I330). */
import { setTimeout as sleep } from "node:timers/promises";
import { connect, resolvers, text } from "@kvorum/client";
import { expect, onTestFinished, test } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { useCluster, type ClusterView } from "./support/cluster.js";
import { inTurns } from "./support/in-turns.js";
import { useProcesses } from "./support/node-host.js";
import { until } from "./support/until.js";

useProcesses("n3");

const MEMBERS = count(6, 30);
const JOINING_AT_ONCE = count(3, 9);
const LANES = 4;
/** Without a pause, the load would take the processor from the members that are starting. */
const THINK_MS = 20;
/** Thirty processes share this machine. The client repeats a request for so long. */
const TIMEOUT_MS = 60_000;
const SETTLE_MS = 600_000;

const cluster = useCluster({ flags: ["--gossip-interval", "1s"] });

test("no request fails, and nothing is lost or comes back when the dead member returns", async () => {
  const all = cluster();
  const first = all.node(0);
  const second = all.node(1);
  const dead = all.node(2);
  const client = await connect([first.peer, second.peer], { timeout: TIMEOUT_MS });
  onTestFinished(() => client.close());
  const bucket = client.bucket("growth", { codec: text(), resolve: resolvers.lww() });
  /** What each key must show; undefined after its delete. */
  const expected = new Map<string, string | undefined>();
  const put = async (key: string, value: string): Promise<void> => {
    await bucket.put(key, value);
    expected.set(key, value);
  };
  // Written while all three are up, so that the dead member holds what is deleted later.
  const early = Array.from({ length: 300 }, (_, at) => `early-${at}`);
  await inTurns(early, LANES, (key) => put(key, key));
  await dead.kill();

  let isGrowing = true;
  const failures: unknown[] = [];
  const turn = async (key: string): Promise<void> => {
    await sleep(THINK_MS);
    await put(key, "first");
    await put(key, "second");
    await bucket.get(key);
    const old = expected.size % 10 === 0 ? early.pop() : undefined;
    if (old === undefined) return;
    await bucket.delete(old);
    expected.set(old, undefined);
  };
  const lane = async (name: number): Promise<void> => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the test's own flow ends it
    for (let at = 0; isGrowing; at++) await turn(`${name}-${at}`).catch((error: unknown) => failures.push(error));
  };
  const lanes = Promise.all(Array.from({ length: LANES }, (_, name) => lane(name)));
  try {
    while (all.nodes.length < MEMBERS) {
      const joining = [];
      for (let i = 0; i < JOINING_AT_ONCE; i++) joining.push(await all.plan(`n${all.nodes.length + 1}`));
      await Promise.all(joining.map((node) => node.start()));
      await all.sees(`n${all.nodes.length}`, "up", [first]);
    }
    await all.sees(dead.name, "down");
    for (const { name } of all.running) await all.sees(name, "up", [all.node(MEMBERS - 1)]);
    await until("a hundred new keys are written without it", () => expected.size > 400);
    // It owns every partition, so only now can they move.
    await dead.start();
    await until("all have settled", async () => (await dead.http.json<ClusterView>("/v1/cluster")).settled, SETTLE_MS);
  } finally {
    isGrowing = false;
    await lanes;
  }
  expect(failures).toEqual([]);

  await all.settled();
  const { members } = await dead.http.json<ClusterView>("/v1/cluster");
  expect(members.filter(({ status, ownership }) => status === "up" && ownership > 0)).toHaveLength(MEMBERS);
  await inTurns([...expected], 4 * LANES, async ([key, value]) => {
    expect((await bucket.get(key, { r: "all" }))?.value, key).toBe(value);
  });
});
