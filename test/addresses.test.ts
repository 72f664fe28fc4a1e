// tier: more
/**
 * Members whose addresses change: after a reboot, Kubernetes pods may get each other's former addresses. A node then dials its own address, and must
 * not take itself for a second process on a copy of its data folder. The members restart without seeds here, so they must find each other at the
 * addresses that they have stored.
 */
import { describe, expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { freePort, type KvorumNode } from "./support/node.js";
import { until } from "./support/until.js";

useProcesses();

const cluster = useCluster();

/** Stops or kills all nodes together; then starts node i at `ports[i]`. */
async function moveTo(ports: readonly number[], how: "stop" | "kill"): Promise<void> {
  const { nodes } = cluster();
  await Promise.all(nodes.map((node) => node[how]()));
  await Promise.all(nodes.map((node, i) => node.start({ peerPort: ports[i] as number, seeds: [] })));
  await cluster().settled();
}

const portsOf = (nodes: readonly KvorumNode[]): number[] => nodes.map(({ options }) => options.peerPort);

async function expectAll(keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    for (const { name, http } of cluster().nodes) {
      const reply = await http.get(`${kv("moved", key)}?local=true`);
      expect([reply.status, reply.body.toString()], `${key} on ${name}`).toEqual([200, key]);
    }
  }
}

describe("three members", () => {
  it("keep their identity and their data when they restart at each other's former addresses, several times", async () => {
    const keys: string[] = [];
    const rounds = [
      { name: "rotated", to: ([a, b, c]: number[]) => [b, c, a], how: "kill" },
      { name: "two swapped", to: ([a, b, c]: number[]) => [b, a, c], how: "stop" },
      { name: "rotated back", to: ([a, b, c]: number[]) => [c, a, b], how: "kill" },
      { name: "rotated, one elsewhere", to: ([a, b]: number[], other: number) => [b, other, a], how: "stop" },
      { name: "rotated again", to: ([a, b, c]: number[]) => [b, c, a], how: "kill" },
    ] as const;
    for (const { name, to, how } of rounds) {
      keys.push(name);
      expect(
        (
          await cluster()
            .node(0)
            .http.put(`${kv("moved", name)}?w=all`, name)
        ).status,
      ).toBe(204);
      await moveTo(to(portsOf(cluster().nodes), await freePort()) as number[], how);
      await expectAll(keys);
    }
    const log = cluster().nodes.flatMap((node) => node.log);
    // Without this line in a log no node has dialled itself, and the test has shown nothing.
    expect(log.filter((line) => line.includes("an address leads back to this node"))).not.toEqual([]);
  });

  it("find each other when two of them swapped addresses while the third was down", async () => {
    const [first, second, third] = cluster().nodes as [KvorumNode, KvorumNode, KvorumNode];
    const [a, b] = portsOf([first, second]) as [number, number];
    await Promise.all(cluster().nodes.map((node) => node.kill()));
    await Promise.all([first.start({ peerPort: b }), second.start({ peerPort: a })]);
    await until("two of three write", async () => (await first.http.put(kv("moved", "pair"), "pair")).status === 204);
    await third.start();
    await cluster().settled();
  });
});

describe("a member with several addresses", () => {
  it("recognizes itself at each: at a former address, and at one of its seeds", async () => {
    const node = cluster().node(2);
    const { peerPort } = node.options;
    for (const host of ["localhost", "127.0.0.1"]) {
      await node.stop();
      const flags = [...cluster().flags, "--advertise", `${host}:${peerPort}`];
      await node.start({ flags, seeds: [`127.0.0.2:${peerPort}`, `localhost:${peerPort}`, `127.0.0.1:${peerPort}`] });
      await cluster().settled();
    }
  });

  it("logs a warning when another member advertises its address, and both keep running", async () => {
    const first = cluster().node(0);
    const second = cluster().node(1);
    await second.stop();
    await second.start({ flags: [...cluster().flags, "--advertise", first.peer] });
    await until("the first tells", () => first.log.some((line) => line.includes("give each its own --advertise")));
    expect([first.isRunning, second.isRunning]).toEqual([true, true]);
    await second.stop();
    await second.start({ flags: cluster().flags });
    await cluster().settled();
  });
});
