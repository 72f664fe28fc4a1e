// tier: more
/** `kvorum start --processes`: two machines, each with two members that one command runs. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ClusterView } from "./support/cluster.js";
import { Http, kv } from "./support/http.js";
import { freePortBase, KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

const KEYS = 40;

let folder: string;
let machines: readonly KvorumNode[];
/** The HTTP ports of a-1, a-2, b-1 and b-2. */
let apis: readonly Http[];

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-processes-"));
  const base = await freePortBase(42);
  const flags = ["--processes", "2", "--replicas", "2", "--partitions", "64", "--gossip-interval", "200ms"];
  const machine = (name: string, port: number, seeds: readonly string[]): KvorumNode =>
    new KvorumNode({ name, data: join(folder, name), httpPort: port, peerPort: port + 1, seeds, flags });
  machines = [machine("a", base, []), machine("b", base + 20, [`127.0.0.1:${base + 1}`])];
  apis = [0, 10, 20, 30].map((offset) => new Http("127.0.0.1", base + offset));
  for (const each of machines) await each.start();
});

afterAll(async () => {
  for (const api of apis) api.close();
  // The members end with the process that started them.
  await Promise.all(machines.map((machine) => machine.kill()));
  await until("all members have ended", async () => (await Promise.all(apis.map(isServing))).every((is) => !is));
  await rm(folder, { recursive: true, force: true });
});

async function isServing(api: Http): Promise<boolean> {
  return await api.get("/health/live").then(
    () => true,
    () => false,
  );
}

async function settled(): Promise<ClusterView> {
  return await until("four members are up and settled", async () => {
    const view = await (apis[2] as Http).json<ClusterView>("/v1/cluster");
    const isUp = view.members.length === 4 && view.members.every(({ status }) => status === "up");
    return isUp && view.settled ? view : undefined;
  });
}

it("prints one `ready` line for all members of a machine", () => {
  const lines = (machines[0] as KvorumNode).log.filter((line) => line.startsWith("ready"));
  expect(lines).toEqual([
    expect.stringMatching(/^ready a-1 http:\S+ peer \S+ pid \d+, a-2 http:\S+ peer \S+ pid \d+$/),
  ]);
});

it("never puts both replicas of a key on one machine", async () => {
  const { members } = await settled();
  expect(members.map(({ name, zone }) => `${name} in ${zone}`).toSorted()).toEqual([
    "a-1 in a",
    "a-2 in a",
    "b-1 in b",
    "b-2 in b",
  ]);
  const owners = new Set<string>();
  for (let key = 0; key < KEYS; key++) {
    const { preferenceList } = await (apis[0] as Http).json<{ preferenceList: string[] }>(
      `/v1/ring?bucket=k&key=${key}`,
    );
    expect(preferenceList.map((name) => name[0]).toSorted()).toEqual(["a", "b"]);
    for (const name of preferenceList) owners.add(name);
  }
  expect(owners.size).toBe(4);
});

it("starts a member again that was killed, on its folder", async () => {
  const [a] = machines as [KvorumNode];
  expect((await (apis[0] as Http).put(kv("kept", "k"), "v")).status).toBe(204);
  const pid = Number(/a-2 .* pid (\d+)/.exec(a.log.find((line) => line.startsWith("ready")) ?? "")?.[1]);
  process.kill(pid, "SIGKILL");
  await until("a-2 is ready again", () => a.log.some((line) => line.includes('member is ready again {"member":"a-2"')));
  await settled();
  expect((await (apis[1] as Http).get(kv("kept", "k"))).body.toString()).toBe("v");
});

it("refuses to run fewer members than have data here", async () => {
  const [a] = machines as [KvorumNode];
  const { code, stderr } = await kvorum([...a.args, "--processes", "1"]);
  expect(code).toBe(2);
  expect(stderr).toContain("has the data of a-2");
});

it("stops all members cleanly on SIGTERM", async () => {
  expect(await Promise.all(machines.map((machine) => machine.stop()))).toEqual([0, 0]);
  expect(await Promise.all(apis.map(isServing))).toEqual([false, false, false, false]);
});
