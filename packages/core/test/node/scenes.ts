/** Situations of the key `b/k` from which tests of stale reads and lost writes start. */
import type { Outcome } from "../../src/base/failure.js";
import type { BucketChange } from "../../src/node/api/api.js";
import type { NodeSettings } from "../../src/node/api/settings.js";
import { valued } from "../../src/versions/key-state.js";
import type { Got, PutCommand } from "../../src/wire/messages.js";
import { TestCluster } from "./cluster.js";
import { valueOf } from "./consensus/register-cluster.js";
import { freezeAssignments } from "./wiretap.js";

/** Nothing repairs an owner that has missed a write. `a`, `b` and `c` own the key, `d` and `e` do not. */
export function scene(members = 3, settings: Partial<NodeSettings> = {}, bucket?: BucketChange) {
  const cluster = TestCluster.of(members, 1, {
    readRepair: false,
    antiEntropy: false,
    hints: false,
    gossipIntervalMs: 250,
    ...settings,
  });
  if (bucket !== undefined) valueOf(cluster.wait((done) => cluster.node("n1").setBucketConfig("b", bucket, done)));
  freezeAssignments(cluster);
  const all = [...cluster.members.keys()];
  const owners = cluster.owners("k");
  const [a, b, c] = owners as [string, string, string];
  const [d, e] = all.filter((name) => !owners.includes(name)) as [string, string];

  /** Runs `step` while the member is cut off from all others. */
  function without<T>(name: string, step: () => T): T {
    for (const other of all) cluster.cut(name, other);
    const result = step();
    cluster.timeline.run(20);
    for (const other of all) cluster.heal(name, other);
    return result;
  }

  /** Writes in place of the values that the member has itself. */
  function replace(by: string, value: string | undefined, more: Partial<PutCommand> = {}): Uint8Array {
    const { context } = valueOf(cluster.get(by, "k", { local: true }));
    return valueOf(cluster.put(by, "k", value, { context, sloppy: false, ...more })).context;
  }

  /** The values that a read has returned, or the code of its failure. */
  function shown(got: Outcome<Got>): string[] | string {
    if (!got.ok) return got.failure.code;
    return valued(cluster.stateOf(got))
      .map(({ value }) => cluster.text(value))
      .sort();
  }

  const own = (name: string): string[] | string => shown(cluster.get(name, "k", { local: true }));
  return { cluster, all, a, b, c, d, e, partition: cluster.place("k").partition, without, replace, shown, own };
}
