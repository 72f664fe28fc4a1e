// tier: more
/** Backups of real members, while transactions move money between accounts, restore the same sum or are not whole (I500, I501). */
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { connect as connectTo, createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { connect, json } from "kvorum";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { useCluster } from "./support/cluster.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

const cluster = useCluster({ count: 4, flags: ["--partitions", "64"] });
const ACCOUNTS = Array.from({ length: 40 }, (_, at) => `account-${at}`);

async function openBank() {
  const kv = await connect(
    cluster().running.map(({ peer }) => peer),
    { timeout: 50_000 },
  );
  return { kv, accounts: kv.consistentBucket("accounts", { codec: json<number>() }) };
}

/** `transfer` lets each teller move money so many more times, and resolves when the first is done. */
async function withTellers<T>(work: (transfer: (times: number) => Promise<unknown>) => Promise<T>): Promise<T> {
  const { kv, accounts } = await openBank();
  // Each teller has accounts of its own, so that the test does not wait for conflicts.
  const tell = async (teller: number, times: number): Promise<void> => {
    const own = ACCOUNTS.slice(10 * teller, 10 * teller + 10);
    for (let left = times; left > 0; left--) {
      const amount = randomInt(1, 1e9);
      await kv.transaction((tx) => own.forEach((key, at) => tx.put(accounts, key, at === 0 ? -9 * amount : amount)));
    }
  };
  const tellers = [0, 1, 2, 3].map((teller) => tell(teller, 1));
  try {
    return await work((times) =>
      Promise.any(tellers.map((last, at) => (tellers[at] = last.then(() => tell(at, times))))),
    );
  } finally {
    await Promise.all(tellers);
    await kv.close();
  }
}

/** Takes a whole backup through n1. Transfers run at its moment, and n1 is asked for its snapshot only after further ones. */
function backUpAmongTransfers(beforeCut = (): unknown => undefined): Promise<string> {
  return withTellers(async (transfer) => {
    const url = await lineWith(async (request) => {
      if (request.startsWith("POST /v1/backup/cuts")) {
        await beforeCut();
        await transfer(1);
        void transfer(count(3, 30));
      } else if (request.startsWith("POST /v1/backup ")) await transfer(1);
      return request;
    });
    // On a busy machine, a member may seem to be down.
    return await until("a backup is whole", async () => {
      const { name, code, state, stderr } = await backUp(url);
      expect([code, state], stderr).toEqual([0, "whole"]);
      return name;
    });
  });
}

/** A way to n1 on which `change` sees each request first. */
async function lineWith(change: (request: string) => Promise<string> | string): Promise<string> {
  const server = createServer((client) => {
    pipeline(client, changed, connectTo(cluster().node(0).options.httpPort, "127.0.0.1"), client, () => {});
  });
  async function* changed(chunks: AsyncIterable<Buffer>): AsyncGenerator<string> {
    for await (const chunk of chunks) yield change(chunk.toString());
  }
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const place = (): string => join(cluster().folder, "place");

async function run(...args: readonly string[]) {
  const { code, stdout, stderr } = await kvorum([...args, "--json"]);
  return { ...(JSON.parse(stdout.toString()) as { name: string; state: string }), code, stderr };
}

const backUp = (url: string) => run("backup", "--url", url, "--to", place(), "--keep", "1");

/** Replaces the cluster with the backup that a restore chooses, and adds the accounts up before `last` is started. */
async function expectRestored(backup: string, last?: string): Promise<void> {
  const { folder, nodes } = cluster();
  await Promise.all(nodes.map((node) => node.discard()));
  const made = await run("restore", "--from", place(), "--data", join(folder, backup));
  expect(made).toMatchObject({ code: 0, backup, paused: true });
  expect(made).toHaveProperty("members.length", nodes.length);
  const start = (some: typeof nodes) =>
    Promise.all(some.map((node) => node.start({ data: join(folder, backup, node.name) })));
  await start(nodes.filter(({ name }) => name !== last));
  const { kv, accounts } = await openBank();
  const balances = await until("the accounts answer", () =>
    Promise.all(ACCOUNTS.map(async (key) => (await accounts.get(key)).value ?? NaN)),
  );
  await kv.close();
  expect(balances.some((balance) => balance > 0)).toBe(true);
  expect(balances.reduce((sum, balance) => sum + balance)).toBe(0);
  for (const key of ACCOUNTS)
    await until(
      `the note of ${key} is read`,
      async () => (await cluster().node(0).http.get(`/v1/kv/notes/${key}`)).status === 200,
    );
  await start(nodes.filter(({ name }) => name === last));
  await cluster().settled();
}

beforeAll(async () => {
  const { http } = cluster().node(0);
  expect((await http.put("/v1/buckets/accounts", '{"consistency":"consistent"}')).status).toBe(200);
  const { kv, accounts } = await openBank();
  await Promise.all(ACCOUNTS.flatMap((key) => [accounts.put(key, 0), http.put(`/v1/kv/notes/${key}`, "note")]));
  await kv.close();
});

let good: string;

it("a backup is whole although one member is asked only after further commits", async () => {
  good = await backUpAmongTransfers();
});

it("a failed cut is tried again, and then gives a torn backup that is taken for no good one", async () => {
  const url = await lineWith((request) => request.replace("/v1/backup/cuts", "/v1/backup/none"));
  const torn = await backUp(url);
  expect(torn).toMatchObject({ code: 6, state: "torn", paused: false, removed: 0 });
  expect(torn.stderr.match(/trying again/g)).toHaveLength(2);
  const named = await run("restore", "--from", place(), "--at", torn.name, "--data", join(cluster().folder, "torn"));
  expect(named).toMatchObject({ code: 6, state: "torn" });
});

it("the good backup has the right sum, and answers before its last member is started (I503)", async () => {
  await expectRestored(good, "n4");
});

it.each(["n5", "n6", "n7"].slice(0, count(1, 3)))(
  "a backup during which %s joins has it, and the right sum",
  async (name) => {
    const joiner = await cluster().plan(name);
    let started: Promise<unknown> | undefined;
    await expectRestored(await backUpAmongTransfers(() => (started ??= joiner.start())));
  },
);
