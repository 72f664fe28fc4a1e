/** etcd with its defaults, through the library `etcd3`, which spreads requests over all members and retries them at another. */
import { issueKey, issueOf, PAGE, type Issue } from "../commands/indexes-issues.js";
import { until } from "../cluster.js";
import { repeat } from "../measure.js";
import { load } from "../systems/peer.js";
import { etcd, etcdArgs, etcdLeader, etcdUrls } from "../systems/peers.js";
import { Replicas } from "./replicas.js";
import { checkPage, Conflict, found, Keys, retried, viewed, type Requests } from "./requests.js";
import { POLL_MS, type Store, type StoreOptions } from "./store.js";

interface KeyValues {
  range(request: object): Promise<{ readonly kvs: readonly { value: Buffer; mod_revision: string }[] }>;
  put(request: object): Promise<unknown>;
  txn(request: object): Promise<{ readonly succeeded: boolean }>;
}
interface EtcdLibrary {
  readonly Etcd3: new (options: { hosts: string[] }) => { readonly kv: KeyValues; close(): void };
}

export async function startEtcd(title: string, { members, records }: StoreOptions): Promise<Store> {
  const { Etcd3 } = (await load("etcd3")) as EtcdLibrary;
  const args = (i: number, { base, folder, members: all }: Replicas): string[] => [
    ...etcdArgs(i, base, folder, all),
    "--initial-cluster-state",
    i < members ? "new" : "existing",
  ];
  const replicas = await Replicas.start(etcd.program, args, members);
  const urlsOf = (i: number): ReturnType<typeof etcdUrls> => etcdUrls(replicas.base, i);
  const leader = (): Promise<number> =>
    until("etcd has a leader", () => etcdLeader(replicas.base, replicas.members), POLL_MS);
  /** Repeats the request while etcd refuses it, as it does with changes of the members for 5 s after one has returned. */
  const administer = <T>(i: number, path: string, request: object): Promise<T> => {
    const send = async (): Promise<T | false> => {
      const response = await fetch(`${urlsOf(i).client}/v3/${path}`, { method: "POST", body: JSON.stringify(request) });
      const body = (await response.json()) as T;
      return response.ok && body;
    };
    return until(`etcd accepts ${path}`, send, POLL_MS);
  };
  const idOf = async (i: number): Promise<string> =>
    (await administer<{ header: { member_id: string } }>(i, "maintenance/status", {})).header.member_id;
  /** A member answers a linearizable read only when it has caught up. */
  const serves = (i: number): Promise<void> => administer(i, "kv/range", { key: btoa("any") });
  const recovered = async (): Promise<void> => void (await Promise.all(replicas.members.map(serves)));
  const start = (i: number): Promise<void> => replicas.startNode(i).then(() => serves(i));

  await recovered();
  const client = new Etcd3({ hosts: replicas.members.map((i) => urlsOf(i).client) });
  const keys = new Keys(records);
  await repeat(records, (number) => client.kv.put(entry(pathOf(number), issueOf(number))));
  await repeat(keys.registers, async (number) => {
    for (const key of [keys.register(number), keys.account(number)]) await client.kv.put(entry(key, issueOf(number)));
  });

  return {
    callers: new Map([[title, etcdRequests(client.kv, keys)]]),
    nextVictim: async (earlier) => replicas.nextVictim(earlier, await leader()),
    processOf: (node) => replicas.processOf(node),
    start: (node) => start(Number(node)),
    async join() {
      await administer(await leader(), "cluster/member/add", { peerURLs: [urlsOf(members).peer] });
      replicas.members = [...replicas.members, members];
      await start(members);
    },
    async leave(node) {
      const leaving = Number(node);
      const others = replicas.members.filter((i) => i !== leaving);
      const other = found(others[0]);
      if (leaving === (await leader()))
        await administer(leaving, "maintenance/transfer-leadership", { targetID: await idOf(other) });
      await administer(other, "cluster/member/remove", { ID: await idOf(leaving) });
      replicas.members = others;
      await replicas.processOf(node).stop();
    },
    recovered,
    async close() {
      client.close();
      await replicas.kill();
    },
  };
}

/** etcd has no patches and no indexes. So a patch is an update, and a find reads the range of keys that begin with the owner. */
function etcdRequests(kv: KeyValues, keys: Keys): Requests {
  const read = async (key: string) => found((await kv.range({ key: Buffer.from(key) })).kvs[0]);
  const change = (names: readonly string[], changed: (issue: Issue, at: number) => Issue): Promise<void> =>
    retried(async () => {
      const olds = await Promise.all(names.map(async (key) => ({ key, ...(await read(key)) })));
      const { succeeded } = await kv.txn({
        compare: olds.map(({ key, mod_revision }) => ({
          key: Buffer.from(key),
          target: "Mod",
          result: "Equal",
          mod_revision,
        })),
        success: olds.map(({ key, value }, at) => ({
          request_put: entry(key, changed(JSON.parse(value.toString()) as Issue, at)),
        })),
      });
      if (!succeeded) throw new Conflict();
    });
  return {
    get: () => read(pathOf(keys.issueNumber())),
    put() {
      const number = keys.issueNumber();
      return kv.put(entry(pathOf(number), issueOf(number)));
    },
    patch: () => change([pathOf(keys.issueNumber())], (issue) => ({ ...issue, state: `seen at ${Date.now()}` })),
    update: () => change([pathOf(keys.issueNumber())], (issue) => viewed(issue, 1)),
    async find() {
      const owner = keys.owner();
      // "0" is the character after "/".
      const range = { key: Buffer.from(`${owner}/`), range_end: Buffer.from(`${owner}0`), limit: PAGE };
      checkPage((await kv.range(range)).kvs.length);
    },
    "strong read": () => read(keys.register()),
    "strong write": () => kv.put(entry(keys.register(), issueOf(keys.issueNumber()))),
    transaction: () => change(keys.twoAccounts(), (issue, at) => viewed(issue, at === 0 ? -1 : 1)),
  };
}

function pathOf(number: number): string {
  return `${issueOf(number).owner}/${issueKey(number)}`;
}

function entry(key: string, issue: Issue): Readonly<Record<"key" | "value", Buffer>> {
  return { key: Buffer.from(key), value: Buffer.from(JSON.stringify(issue)) };
}
