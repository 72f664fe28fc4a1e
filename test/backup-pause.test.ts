// tier: more
/** A backup of four real members, while transactions move money between accounts, restores the same sum (I487). */
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { connect as connectTo, createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, json } from "kvorum";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

const cluster = useCluster({ count: 4, flags: ["--partitions", "64"] });
const ACCOUNTS = Array.from({ length: 100 }, (_, at) => `account-${at}`);

async function openBank() {
  const kv = await connect(
    cluster().nodes.map(({ peer }) => peer),
    { timeout: 50_000 },
  );
  return { kv, accounts: kv.consistentBucket("accounts", { codec: json<number>() }) };
}

/** A way to a member on which the request for its snapshot is late, as over a long line. */
async function slowLineTo(port: number): Promise<string> {
  const server = createServer((client) => {
    const member = connectTo(port, "127.0.0.1");
    pipeline(client, delayed, member, client, () => {});
  });
  async function* delayed(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) yield chunk.includes("POST /v1/backup ") ? sleep(300, chunk) : chunk;
  }
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it("restores every transfer whole", async () => {
  const { folder, nodes } = cluster();
  const { http } = cluster().node(0);
  expect((await http.put("/v1/buckets/accounts", '{"consistency":"consistent"}')).status).toBe(200);
  const { kv, accounts } = await openBank();
  await Promise.all(ACCOUNTS.map((key) => accounts.put(key, 0)));
  let transfers = 0;
  let isStopped = false;
  // Each teller has accounts of its own, so that the test does not wait for conflicts.
  const tellers = Array.from({ length: 10 }, async (_, teller) => {
    const own = ACCOUNTS.slice(10 * teller, 10 * teller + 10);
    for (; !isStopped; transfers++) {
      const amount = randomInt(1, 1e9);
      await kv.transaction((tx) => own.forEach((key, at) => tx.put(accounts, key, at === 0 ? -9 * amount : amount)));
    }
  });
  await until("transfers are made", () => transfers > 30);
  const place = join(folder, "place");
  const url = await slowLineTo(cluster().node(0).options.httpPort);
  // A busy machine may need longer for its snapshots than a pause lasts.
  await until("a backup has paused all members", async () => {
    const { stdout } = await kvorum(["backup", "--url", url, "--to", place, "--json"]);
    return (JSON.parse(stdout.toString()) as { paused: boolean }).paused;
  });
  isStopped = true;
  await Promise.all(tellers);
  await kv.close();

  await Promise.all(nodes.map((node) => node.kill()));
  const made = await kvorum(["restore", "--from", place, "--data", join(folder, "new"), "--json"]);
  expect(made).toMatchObject({ code: 0 });
  expect(JSON.parse(made.stdout.toString())).toHaveProperty("paused", true);
  await Promise.all(nodes.map((node) => node.start({ data: join(folder, "new", node.name), seeds: [] })));
  await cluster().settled();
  const restored = await openBank();
  const balances = await until("the accounts answer", () =>
    Promise.all(ACCOUNTS.map(async (key) => (await restored.accounts.get(key)).value ?? NaN)),
  );
  await restored.kv.close();
  expect(balances.some((balance) => balance > 0)).toBe(true);
  expect(balances.reduce((sum, balance) => sum + balance)).toBe(0);
});

it("a pause has a random name, and tells whether it has lasted", async () => {
  const { http } = cluster().node(0);
  expect((await http.put("/v1/backup/pauses/short", "")).status).toBe(400);
  expect((await http.delete("/v1/backup/pauses/never-begun-0123456789")).status).toBe(404);
});
