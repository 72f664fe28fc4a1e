// tier: more
/**
 * Always writable (Dynamo §4.6), with five nodes and N = 3: when two of a key's three owners are killed, sloppy requests succeed, and strict ones
 * report how many answers are missing. When the nodes return, hinted handoff gives them every missed write without a request to any key, and deletes
 * the hints.
 */
import { describe, expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { expectProblem } from "./support/expect-problem.js";
import { kv, type Problem } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum } from "./support/program.js";
import type { KvorumNode } from "./support/node.js";
import { hintsAt, hintsDrained, ownersOf } from "./support/owners.js";
import { until } from "./support/until.js";

useProcesses();

interface Explanation {
  readonly agree: boolean;
  readonly replicas: readonly { readonly node: string; readonly role: string; readonly reply: string }[];
}

const BUCKET = "sloppy";
const KEYS = Array.from({ length: 40 }, (_, i) => `k${i}`);

// Only hinted handoff repairs replicas here, so a write that a returned node holds came by a hint.
const cluster = useCluster({
  count: 5,
  // Gossip is slow enough that a busy machine is not taken for a dead one; the test does not depend on how soon a death is noticed.
  flags: ["--no-read-repair", "--no-anti-entropy", "--handoff-interval", "300ms", "--gossip-interval", "600ms"],
});

/** The keys of which exactly two of the three owners are down. */
async function keysWithoutTwo(down: readonly KvorumNode[]): Promise<string[]> {
  const hit: string[] = [];
  for (const key of KEYS) {
    const owners = await ownersOf(cluster().nodes, BUCKET, key);
    if (down.every((node) => owners.includes(node))) hit.push(key);
  }
  return hit;
}

describe("two of three owners killed", () => {
  it("sloppy reads and writes succeed, strict ones fail with `needed` and `received`, and hints deliver every write", async () => {
    const { nodes } = cluster();
    const down = [cluster().node(3), cluster().node(4)];
    const up = nodes.filter((node) => !down.includes(node));
    for (const key of KEYS) await cluster().node(0).http.put(kv(BUCKET, key), "before");
    const hit = await keysWithoutTwo(down);
    expect(hit.length).toBeGreaterThan(2);
    await Promise.all(down.map((node) => node.kill()));
    for (const node of down) await cluster().sees(node.name, "down");

    for (const [i, key] of hit.entries()) {
      const through = up[i % up.length] as KvorumNode;
      const put = await through.http.put(kv(BUCKET, key), `during ${key}`);
      expect([put.status, put.headers["kvorum-fallbacks"]]).toEqual([204, expect.stringMatching(/^[12]$/)]);
      for (const node of up) {
        const envelope = await node.http.envelope(kv(BUCKET, key));
        expect(envelope.siblings.map(({ value }) => value)).toContain(`during ${key}`);
        expect(envelope.quorum).toMatchObject({ needed: 2, received: 2, fallbacks: 1 });
        const strict = `${kv(BUCKET, key)}?sloppy=false`;
        const refused = expectProblem(await node.http.get(strict), 503, "quorum-not-met");
        expect(refused).toMatchObject({ needed: 2, received: 1 });
        // The node waits for the only live owner's flush, but not for long: on a busy machine it may answer first, and then counts no owner.
        const answers: number[] = [];
        await until(`${node.name} counts the one primary of ${key}`, async () => {
          const { body, status } = await node.http.put(strict, "no");
          const { needed, received = Number.NaN, effect } = JSON.parse(body.toString()) as Problem;
          answers.push(received);
          return [status, needed, received, effect].join() === "503,2,1,unknown";
        });
        expect(
          answers.every((received) => received === 0 || received === 1),
          answers.join(),
        ).toBe(true);
      }
    }
    const hints = await Promise.all(up.map(hintsAt));
    expect(hints.reduce((sum, each) => sum + each, 0)).toBeGreaterThanOrEqual(2 * hit.length);
    const status = await kvorum(["members", "--url", (up[0] as KvorumNode).http.url]);
    expect(status.stdout.toString()).toMatch(/n4 .*down/);

    for (const node of down) await node.start({ seeds: [] });
    await cluster().settled();
    await hintsDrained(nodes);
    for (const key of hit) {
      const { agree, replicas } = await until(`no fallback has ${key}`, async () => {
        const explained = await (up[0] as KvorumNode).http.json<Explanation>(`${kv(BUCKET, key)}/explain`);
        return explained.replicas.length === 3 && explained;
      });
      expect([key, agree, replicas.map(({ role, reply }) => `${role} ${reply}`)]).toEqual([
        key,
        true,
        ["primary ok", "primary ok", "primary ok"],
      ]);
    }
  });

  it("with all three owners down a write succeeds too, and a read does not take the fallbacks' lack of a key for its absence", async () => {
    const { nodes } = cluster();
    const key = "alone";
    const owners = await ownersOf(nodes, BUCKET, key);
    const up = nodes.filter((node) => !owners.includes(node));
    await Promise.all(owners.map((node) => node.kill()));
    for (const node of owners) await cluster().sees(node.name, "down");
    const [first, second] = up as [KvorumNode, KvorumNode];
    expectProblem(await first.http.get(kv(BUCKET, key)), 503, "quorum-not-met");
    expect((await first.http.put(kv(BUCKET, key), "v")).status).toBe(204);
    const read = await second.http.envelope(kv(BUCKET, key));
    expect(read.quorum).toMatchObject({ needed: 2, received: 2, fallbacks: 2 });
    expect(read.siblings.map(({ value, origin }) => [value, origin.fallback])).toEqual([["v", true]]);
    // A write that only fallbacks hold survives their restart.
    await Promise.all(up.map((node) => node.kill()));
    for (const node of nodes) await node.start({ seeds: [] });
    await cluster().settled();
    await hintsDrained(nodes);
    for (const owner of owners) {
      const { siblings } = await owner.http.envelope(`${kv(BUCKET, key)}?local=true`);
      expect(siblings.map(({ value }) => value)).toEqual(["v"]);
    }
    for (const node of up)
      await until(
        "the copy is gone",
        async () => (await node.http.get(`${kv(BUCKET, key)}?local=true`)).status === 404,
      );
  });
});
