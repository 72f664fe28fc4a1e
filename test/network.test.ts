// tier: more
/**
 * The network between real processes fails under load: it splits in two, loses one direction, or isolates one node; and one process is stopped with
 * SIGSTOP. Each side keeps accepting sloppy writes, and after the repair every owner holds every acknowledged write. Only hinted handoff may repair
 * replicas here: read repair and anti-entropy would hide a lost hint (known disaster 32).
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { Cluster, type ClusterView } from "./support/cluster.js";
import { Net } from "./support/netns.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { History } from "./support/operations.js";
import { hintsDrained, judgeOwners, ownersOf } from "./support/owners.js";
import { Traffic } from "./support/traffic.js";
import { until } from "./support/until.js";

useProcesses();

const NAMES = ["n1", "n2", "n3", "n4", "n5"];
const FLAGS = ["--no-read-repair", "--no-anti-entropy", "--handoff-interval", "300ms"];
const BUCKET = "traffic";
/** If fewer writes are acknowledged during a fault, on each side that should keep working, the run proves nothing. */
const ACKNOWLEDGED_MIN = 60;
const ROUNDS = count(1, 5);
const THINK_MS = count(15, 0);

let net: Net;
let cluster: Cluster;

beforeAll(async () => {
  net = new Net(NAMES);
  cluster = await Cluster.start({ count: NAMES.length, flags: FLAGS, hosts: net.hosts });
});
beforeEach(({ onTestFailed }) => onTestFailed(() => cluster.show()));
afterAll(async () => {
  await cluster.destroy();
  net.destroy();
});

interface Fault {
  readonly name: string;
  readonly begin: () => void;
  readonly end: () => void;
  /** Each of these groups of nodes must keep accepting writes by itself. */
  readonly goOn: readonly (readonly string[])[];
  /** The fault has taken effect once the first of these nodes considers the second one down. */
  readonly bites: readonly [string, string];
}

const a = ["n1", "n2"];
const b = ["n3", "n4", "n5"];

const faults: readonly Fault[] = [
  {
    name: "split in two",
    begin: () => net.cut(a as string[], b as string[], "both"),
    end: () => net.heal(),
    goOn: [a as string[], b as string[]],
    bites: ["n1", "n3"],
  },
  {
    name: "what one side sends does not reach the other",
    begin: () => net.cut(a as string[], b as string[], "one-way"),
    end: () => net.heal(),
    goOn: [b as string[]],
    bites: ["n3", "n1"],
  },
  {
    name: "one node is cut off from all others",
    begin: () => net.cut(["n5"], ["n1", "n2", "n3", "n4"], "both"),
    end: () => net.heal(),
    goOn: [["n1", "n2", "n3", "n4"]],
    bites: ["n1", "n5"],
  },
  {
    name: "one process stands still",
    begin: () => void process.kill(node("n4").pid, "SIGSTOP"),
    end: () => void process.kill(node("n4").pid, "SIGCONT"),
    goOn: [["n1", "n2", "n3", "n5"]],
    bites: ["n1", "n4"],
  },
];

function node(name: string): KvorumNode {
  return cluster.node(NAMES.indexOf(name));
}

async function sees([by, other]: readonly [string, string], accept: (status: string) => boolean): Promise<void> {
  await until(`${by} sees ${other} so`, async () => {
    const { members } = await node(by).http.json<ClusterView>("/v1/cluster");
    return members.some(({ name, status }) => name === other && accept(status));
  });
}

function hasBitten(pair: readonly [string, string]): Promise<void> {
  return sees(pair, (status) => status !== "up");
}

/** Keeps the fault until each group has acknowledged enough writes. */
async function suffer(fault: Fault, acknowledged: Map<string, number>): Promise<void> {
  fault.begin();
  try {
    await hasBitten(fault.bites);
    acknowledged.clear();
    const enough = (group: readonly string[]): boolean =>
      group.reduce((sum, name) => sum + (acknowledged.get(name) ?? 0), 0) >= ACKNOWLEDGED_MIN;
    await until(`every side goes on taking writes: ${fault.name}`, () => fault.goOn.every(enough));
  } finally {
    fault.end();
  }
  await sees(fault.bites, (status) => status === "up");
}

describe("a failing network", () => {
  it(
    "loses no acknowledged write, and every side keeps accepting writes",
    { timeout: count(180_000, 900_000) },
    async () => {
      const history = new History();
      const traffic = new Traffic(history, { name: "net", query: "?timeout=2000", lanesPerNode: 1, thinkMs: THINK_MS });
      const acknowledged = new Map<string, number>();
      traffic.onAcknowledged = (name) => acknowledged.set(name, (acknowledged.get(name) ?? 0) + 1);
      traffic.start(cluster.nodes);
      try {
        for (let round = 0; round < ROUNDS; round++) for (const fault of faults) await suffer(fault, acknowledged);
      } finally {
        traffic.halt();
      }
      await traffic.stop();
      expect(traffic.acknowledged).toBeGreaterThanOrEqual(200);
      await cluster.settled();
      // A coordinator writes a hint only when an owner has been silent for two seconds after the answer, so an empty list of hints may fill again.
      await until("every owner holds what was acknowledged", async () => {
        await hintsDrained(cluster.nodes);
        const wrong = await judgeOwners(cluster.nodes, BUCKET, history);
        if (wrong.length === 0) return true;
        throw new Error(wrong.join("; "));
      });
    },
  );

  it("split in two: the writes of both sides to one key become siblings", async () => {
    const value = (side: string, i: number): string => `${side} wrote k${i}`;
    const keys = Array.from({ length: 20 }, (_, i) => i);
    net.cut(a as string[], b as string[], "both");
    try {
      // Before a node considers the members on the other side down, it may forward a write to one of them and get no answer.
      for (const one of a as string[]) {
        for (const other of b as string[]) {
          await hasBitten([one, other]);
          await hasBitten([other, one]);
        }
      }
      for (const i of keys) {
        expect((await node("n1").http.put(`/v1/kv/sides/k${i}`, value("n1", i))).status).toBe(204);
        expect((await node("n4").http.put(`/v1/kv/sides/k${i}`, value("n4", i))).status).toBe(204);
      }
    } finally {
      net.heal();
    }
    await cluster.settled();
    await hintsDrained(cluster.nodes);
    for (const i of keys) {
      for (const owner of await ownersOf(cluster.nodes, "sides", `k${i}`)) {
        const { siblings } = await owner.http.envelope(`/v1/kv/sides/k${i}?local=true`);
        expect(siblings.map((sibling) => sibling.value).sort()).toEqual([value("n1", i), value("n4", i)]);
      }
    }
  });
});
