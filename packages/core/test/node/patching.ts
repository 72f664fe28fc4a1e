/** Patches of the key `b/k` in a {@link TestCluster}. */
import type { Outcome } from "../../src/base/failure.js";
import { mergeVersions } from "../../src/merging/read/merge.js";
import { patchTypeFor } from "../../src/merging/values/patch.js";
import type { BucketChange } from "../../src/node/api/api.js";
import type { Got, PutCommand, PutDone } from "../../src/wire/messages.js";
import { testPrimitives } from "../primitives.js";
import { TestCluster } from "./cluster.js";

export const KEY = "k";
export const ONE_MORE = '{"increment":{"/n":1}}';
const RULES = { "/n": "sum", "/tags": "set" } as const;

export interface Asked extends Partial<PutCommand> {
  /** The idempotency key. */
  readonly name?: string;
}

export function clusterWithRules(members: number, settings: BucketChange = {}, seed = 1): TestCluster {
  const cluster = TestCluster.of(members, seed);
  cluster.wait((done) => cluster.node("n1").setBucketConfig("b", { merge: RULES, ...settings }, done));
  return cluster;
}

export function beginPatch(
  cluster: TestCluster,
  node: string,
  text: string,
  done: (outcome: Outcome<PutDone>) => void,
  { name, ...asked }: Asked = {},
): void {
  const more = { contentType: patchTypeFor(text), patch: { r: undefined }, ...asked };
  const command = cluster.putCommand(KEY, text, more);
  const operation = name === undefined ? undefined : cluster.node(node).operationOf(name, command);
  cluster.begin(node, KEY, text, done, { ...more, operation });
}

/** The new value, or the code of the failure. */
export function patch(cluster: TestCluster, node: string, text: string, asked?: Asked): string {
  return shown(
    cluster,
    cluster.wait((done) => beginPatch(cluster, node, text, done, asked)),
  );
}

export function shown(cluster: TestCluster, outcome: Outcome<PutDone>): string {
  return outcome.ok ? cluster.text(outcome.value.value as Uint8Array) : outcome.failure.code;
}

/** The merge of what all owners have. */
export function merged(cluster: TestCluster): unknown {
  const read = (): Outcome<Got> => cluster.get("n1", KEY, { r: "all", sloppy: false });
  cluster.timeline.until(() => read().ok, 20_000, "all owners answer", 200);
  const { siblings } = cluster.stateOf(read());
  const { value, open } = mergeVersions(siblings, RULES, testPrimitives);
  return open.length === 0 ? value : open;
}

export function split(cluster: TestCluster, side: readonly string[], act: "cut" | "heal"): void {
  for (const a of side) for (const b of cluster.members.keys()) if (!side.includes(b)) cluster[act](a, b);
}
