// tier: more
/** Members of 0.5.0 have no setting for weights, but admit a weighted node and compute the same ring (I1433). */
import { expect, it } from "vitest";
import { useCluster, type ClusterView } from "../support/cluster.js";
import { kv } from "../support/http.js";
import { until } from "../support/until.js";
import { useRelease } from "./releases.js";

const release = useRelease("0.5.0");
const cluster = useCluster({ count: 2, program: release.program, flags: ["--partitions", "64", "--replicas", "1"] });
const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);

async function expectEverywhere(shares: readonly number[]): Promise<void> {
  const { nodes } = cluster();
  for (const { name, http } of nodes) {
    await until(`${name} has the shares ${shares.join(", ")}`, async () => {
      const { settled, members } = await http.json<ClusterView>("/v1/cluster");
      expect(members.map(({ ownership }) => ownership)).toEqual(shares);
      return settled;
    });
    for (const key of keys) expect((await http.get(kv("b", key))).body.toString()).toBe(key);
  }
  const [first, ...others] = await Promise.all(nodes.map(({ http }) => http.json("/v1/ring")));
  for (const ring of others) expect(ring).toEqual(first);
}

it("a node joins members of 0.5.0 with a weight, and changes it", async () => {
  for (const key of keys) expect((await cluster().node(0).http.put(kv("b", key), key)).status).toBe(204);
  const n3 = await cluster().plan("n3");
  const { flags = [] } = n3.options;
  await n3.start({ program: undefined, flags: [...flags, "--weight", "2"] });
  await expectEverywhere([1 / 4, 1 / 4, 1 / 2]);
  await n3.stop();
  await n3.start({ flags: [...flags, "--weight", "6", "--change-weight"] });
  await expectEverywhere([1 / 8, 1 / 8, 3 / 4]);
});
