// tier: more
/** `--weight` and `--change-weight` on real processes and in an embedded node (I1430 to I1432). */
import { join } from "node:path";
import { open } from "kvorum";
import { expect, test } from "vitest";
import { useCluster, type ClusterView } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { freePort } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

const cluster = useCluster({ count: 2, flags: ["--partitions", "64", "--replicas", "1"] });
const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);

async function run(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await kvorum([...args, "--url", cluster().node(0).http.url]);
  expect(code, stderr).toBe(0);
  return stdout.toString();
}

/** Waits until the members, by name, have these weights and these numbers of partitions. */
async function untilPlaced(...wanted: readonly (readonly [weight: number, partitions: number])[]): Promise<void> {
  await until(`the members have ${JSON.stringify(wanted)}`, async () => {
    const { settled, members } = await cluster().node(0).http.json<ClusterView>("/v1/cluster");
    expect(members.map(({ weight, ownership }) => [weight, ownership * 64])).toEqual(wanted);
    return settled;
  });
}

test("a node joins with a weight as planned, keeps it, and changes it on request", async () => {
  const { http } = cluster().node(0);
  for (const key of keys) expect((await http.put(kv("b", key), key)).status).toBe(204);
  const plan = JSON.parse(await run("plan", "join", "n3", "--weight", "2", "--json")) as { keys: number };
  expect(plan).toMatchObject({ arrivals: [{ to: "n3", partitions: 32 }] });

  const n3 = await cluster().plan("n3");
  const { flags = [] } = n3.options;
  await n3.start({ flags: [...flags, "--weight", "2"] });
  await untilPlaced([1, 16], [1, 16], [2, 32]);
  const own = await Promise.all(keys.map((key) => n3.http.get(`${kv("b", key)}?local=true`)));
  expect(own.filter(({ status }) => status === 200)).toHaveLength(plan.keys);
  expect(await run("members")).toMatch(/WEIGHT[^]*^n3 +up +50\.0% .* 2( +slow)?$/m);

  await n3.stop();
  await n3.start({ flags, env: { KVORUM_WEIGHT: "6" } });
  await until("n3 warns", () => n3.log.some((line) => line.includes("--weight is ignored")));
  await untilPlaced([1, 16], [1, 16], [2, 32]);

  await n3.stop();
  await n3.start({ flags: [...flags, "--change-weight"] });
  await untilPlaced([1, 8], [1, 8], [6, 48]);
  for (const key of keys) expect((await http.get(kv("b", key))).body.toString()).toBe(key);
});

test("an embedded node has a weight too, and a copy that is restored keeps it", async () => {
  const data = join(cluster().folder, "embedded");
  const http = `127.0.0.1:${await freePort()}`;
  const weightWith = async (options: Partial<Parameters<typeof open>[0]>, wanted: number): Promise<void> => {
    const db = await open({ data, http, partitions: 64, ...options });
    try {
      await until(`the weight is ${wanted}`, async () => {
        const { members } = (await (await fetch(`http://${http}/v1/cluster`)).json()) as ClusterView;
        return members[0]?.weight === wanted;
      });
    } finally {
      await db.close();
    }
  };
  await expect(open({ data, weight: 0.5 })).rejects.toThrow("weight is 0.5: a whole number from 1 to 1000000");
  await expect(open({ data, changeWeight: true })).rejects.toThrow("changeWeight requires weight");
  await weightWith({ weight: 3 }, 3);
  await weightWith({ weight: 5, changeWeight: true }, 5);
  const restored = `${data}-restored`;
  const { code, stderr } = await kvorum(["restore", data, "--data", restored, "--new-cluster", "copy"]);
  expect(code, stderr).toBe(0);
  await weightWith({ data: restored }, 5);
});
