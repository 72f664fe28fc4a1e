// tier: more
/** A member's share follows its weight, which changes only on request (I1430 to I1432). */
import { expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { ChangeView } from "../../../src/node/api/api.js";
import type { NodeSettings } from "../../../src/node/api/settings.js";
import { TestCluster } from "../cluster.js";

const KEYS = Array.from({ length: 40 }, (_, i) => `k${i}`);
const ALL_REPLICAS = 64 * 3;

type Given = Pick<NodeSettings, "weight" | "changesWeight" | "changesZone"> & { zone?: string; isEmpty?: boolean };

/** Starts or restarts a member with exactly these settings, and waits until its replicas have moved. */
function start(cluster: TestCluster, name: string, { zone, isEmpty, ...given }: Given = {}): void {
  if (cluster.members.has(name)) cluster.kill(name);
  Object.assign(cluster.settings, { weight: undefined, changesWeight: false, changesZone: false }, given);
  cluster.start(name, isEmpty === true ? cluster.emptyStorage() : undefined, zone);
  cluster.timeline.run(2_000);
  cluster.settle();
}

/** Members n1, n2, … with these weights. Only transfers move data. */
function clusterOf(...weights: readonly (number | undefined)[]): TestCluster {
  const cluster = new TestCluster(1, { antiEntropy: false, readRepair: false });
  for (const [at, weight] of weights.entries()) start(cluster, `n${at + 1}`, { weight });
  for (const key of KEYS) cluster.put("n1", key, key);
  return cluster;
}

const viewOf = (cluster: TestCluster) => cluster.node("n1").cluster();
const replicasOf = (cluster: TestCluster): number[] =>
  viewOf(cluster).members.map(({ ownership }) => Math.round(ownership * ALL_REPLICAS));
const logged = (cluster: TestCluster, text: string): string[] => cluster.log.filter((line) => line.includes(text));

function planJoin(cluster: TestCluster, name: string, weight: number): ChangeView {
  const plan = cluster.wait<Outcome<ChangeView>>((done) =>
    cluster.node("n2").planChange({ change: "join", name, zone: "default", weight }, done),
  );
  if (!plan.ok) throw new Error(plan.failure.detail);
  return plan.value;
}

function expectKeysOnOwners(cluster: TestCluster): void {
  for (const key of KEYS)
    for (const owner of cluster.owners(key)) expect(cluster.values(owner, key, { local: true })).toEqual([key]);
}

it("the founder and a joiner get shares by their weights, and the join moves what its plan has said", () => {
  const cluster = clusterOf(2, undefined, 1, 1, 1);
  expect(replicasOf(cluster)).toEqual([64, 32, 32, 32, 32]);
  const plan = planJoin(cluster, "n6", 2);
  start(cluster, "n6", { weight: 2 });
  expect(viewOf(cluster).members.map(({ weight }) => weight)).toEqual([2, 1, 1, 1, 1, 2]);
  expect(replicasOf(cluster)).toEqual([48, 24, 24, 24, 24, 48]);
  const keys = KEYS.filter((key) => cluster.owners(key).includes("n6")).length;
  expect(plan).toMatchObject({ warnings: [], arrivals: [{ to: "n6", partitions: 48, keys }] });
  expect(viewOf(cluster).unmetWeights).toBeUndefined();
  expectKeysOnOwners(cluster);
});

it("a restart keeps the weight, also with an empty folder, and warns only if it is given another", () => {
  const cluster = clusterOf(1, 2, 1);
  for (const [given, warnings] of [
    [{}, 0],
    [{ weight: 2 }, 0],
    [{ weight: 1 }, 1],
    [{ isEmpty: true }, 1],
    [{ weight: 3, isEmpty: true }, 2],
    [{ weight: 3, zone: "b", changesZone: true }, 3],
  ] as const) {
    start(cluster, "n2", given);
    expect([viewOf(cluster).members[1]?.weight, logged(cluster, "--change-weight").length]).toEqual([2, warnings]);
  }
  expect(logged(cluster, "--change-weight").at(-1)).toContain('{"weight":2,"given":3}');
});

it("the weight changes on request, once, in both directions and with all data, and leaves the zone alone", () => {
  const cluster = clusterOf(1, 1, 1, 1, 1);
  start(cluster, "n5", { weight: 2, changesWeight: true, zone: "b" });
  expect(viewOf(cluster).members[4]).toMatchObject({ weight: 2, zone: "default" });
  expect(replicasOf(cluster)).toEqual([32, 32, 32, 32, 64]);
  expectKeysOnOwners(cluster);
  const { version } = cluster.node("n1").ring;
  start(cluster, "n5", { weight: 2, changesWeight: true });
  expect(cluster.node("n1").ring.version).toBe(version);
  start(cluster, "n5", { weight: 1, changesWeight: true, isEmpty: true });
  expect(Math.max(...replicasOf(cluster))).toBe(39);
  expectKeysOnOwners(cluster);
});

it("a new zone and a new weight are one change of the ring", () => {
  const cluster = clusterOf(1, 1, 1);
  start(cluster, "n3", { weight: 2, changesWeight: true, zone: "b", changesZone: true });
  expect(cluster.node("n1").ring.events.slice(3)).toMatchObject([{ kind: "changed", zone: "b", weight: 2 }]);
});

it("the plan, the log and the cluster's view say so if a weight asks for more than a node can hold", () => {
  const cluster = clusterOf(1, 1, 1);
  const { warnings } = planJoin(cluster, "n4", 3);
  expect(warnings).toEqual([expect.stringMatching(/weight 3 of n4 asks for 50.0% .* gets 33.3%/)]);
  start(cluster, "n4", { weight: 3 });
  expect([viewOf(cluster).unmetWeights]).toEqual(warnings);
  expect(logged(cluster, "n4 warn the shares cannot follow the weights")).toHaveLength(1);
  expectKeysOnOwners(cluster);
});

it("a member that is too light for any partition joins, serves requests and leaves", () => {
  const cluster = clusterOf(1_000_000, 1_000_000, 1_000_000, 1);
  expect(replicasOf(cluster)).toEqual([64, 64, 64, 0]);
  expect(viewOf(cluster).members[3]?.status).toBe("up");
  expect(logged(cluster, "more partitions")).not.toEqual([]);
  expect(cluster.values("n4", "k1")).toEqual(["k1"]);
  cluster.leave("n4");
});
