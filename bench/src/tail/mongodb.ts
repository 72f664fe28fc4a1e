/** A replica set of MongoDB, through its driver. Writes wait for the journals of a majority, and reads are majority reads at the primary. */
import { setTimeout as sleep } from "node:timers/promises";
import { issueKey, issueOf, PAGE, type Issue } from "../commands/indexes-issues.js";
import { until } from "../cluster.js";
import { repeat } from "../measure.js";
import { mongoMember, startReplicaSet, type MongoClient } from "../systems/mongodb-client.js";
import { mongodb } from "../systems/peers.js";
import { PATIENCE_MS } from "./load.js";
import { Replicas } from "./replicas.js";
import { checkPage, Conflict, found, Keys, retried, viewed, type Requests } from "./requests.js";
import { POLL_MS, type Store, type StoreOptions } from "./store.js";

/** How long a primary that has stepped down does not stand for election. */
const STEP_DOWN_SECONDS = 60;
const RETRY_PAUSE_MAX_MS = 500;

interface Status {
  readonly members: readonly { readonly _id: number; readonly stateStr: string }[];
}
interface Config {
  readonly version: number;
  readonly members: readonly { readonly _id: number }[];
}

export async function startMongodb(title: string, { members, records }: StoreOptions): Promise<Store> {
  const replicas = await Replicas.start(
    mongodb.program,
    (i, { base, folder }) => mongodb.args(i, base, folder),
    members,
  );
  const client = await startReplicaSet(replicas.base, replicas.members);
  const administer = async <T>(command: object): Promise<T> => (await client.db("admin").command(command)) as T;
  const states = async (): Promise<Status["members"]> => (await administer<Status>({ replSetGetStatus: 1 })).members;
  const primary = (): Promise<number> =>
    until("MongoDB has a primary", async () => (await states()).find(({ stateStr }) => stateStr === "PRIMARY")?._id);
  const recovered = async (): Promise<void> => {
    const isHealthy = async (): Promise<boolean> =>
      (await states()).every(({ stateStr }) => stateStr === "PRIMARY" || stateStr === "SECONDARY");
    await until("all members of MongoDB are healthy", isHealthy, POLL_MS);
  };
  /** MongoDB refuses a change while the last one has not reached a majority, so this repeats it. */
  const configure = async (nodes: readonly number[]): Promise<void> => {
    const send = async (): Promise<unknown> => {
      const { config } = await administer<{ config: Config }>({ replSetGetConfig: 1 });
      const listed = nodes.map((i) => config.members.find(({ _id }) => _id === i) ?? mongoMember(replicas.base, i));
      return administer({ replSetReconfig: { ...config, version: config.version + 1, members: listed } });
    };
    await until("MongoDB accepts its new members", send, POLL_MS);
    replicas.members = nodes;
  };

  await recovered();
  const keys = new Keys(records);
  const { issues, strong } = collectionsOf(client);
  await issues.createIndex({ owner: 1, updated: 1 });
  await repeat(records, (number) => issues.insertOne({ _id: issueKey(number), ...issueOf(number) }));
  await repeat(keys.registers, async (number) => {
    for (const _id of [keys.register(number), keys.account(number)])
      await strong.insertOne({ _id, ...issueOf(number) });
  });

  return {
    callers: new Map([[title, mongodbRequests(client, keys)]]),
    nextVictim: async (earlier) => replicas.nextVictim(earlier, await primary()),
    processOf: (node) => replicas.processOf(node),
    start: (node) => replicas.startNode(Number(node)),
    async join() {
      await replicas.startNode(members);
      await configure([...replicas.members, members]);
      await recovered();
    },
    async leave(node) {
      if (Number(node) === (await primary())) await administer({ replSetStepDown: STEP_DOWN_SECONDS });
      await configure(replicas.members.filter((i) => i !== Number(node)));
      // The server has no clients any more, but would still wait 15 s for them after a SIGTERM.
      await replicas.processOf(node).stop("SIGKILL");
    },
    recovered,
    async close() {
      await client.close();
      await replicas.kill();
    },
  };
}

function collectionsOf(client: MongoClient) {
  return { issues: client.db("bench").collection("issues"), strong: client.db("bench").collection("strong") };
}

function mongodbRequests(client: MongoClient, keys: Keys): Requests {
  const { issues, strong } = collectionsOf(client);
  return {
    get: async () => found(await issues.findOne({ _id: keys.issue() })),
    put() {
      const number = keys.issueNumber();
      return issues.replaceOne({ _id: issueKey(number) }, issueOf(number));
    },
    async patch() {
      const change = { $set: { state: `seen at ${Date.now()}` } };
      found(await issues.findOneAndUpdate({ _id: keys.issue() }, change, { returnDocument: "after" }));
    },
    update() {
      const _id = keys.issue();
      return retried(async () => {
        const old = found(await issues.findOne({ _id })) as Issue;
        const { matchedCount } = await issues.replaceOne({ _id, views: old.views }, viewed(old, 1));
        if (matchedCount === 0) throw new Conflict();
      });
    },
    async find() {
      const page = await issues.find({ owner: keys.owner() }, { sort: { updated: 1 }, limit: PAGE }).toArray();
      checkPage(page.length);
    },
    "strong read": async () =>
      found(await strong.findOne({ _id: keys.register() }, { readConcern: { level: "linearizable" } })),
    "strong write": () => strong.replaceOne({ _id: keys.register() }, issueOf(keys.issueNumber())),
    transaction() {
      const accounts = keys.twoAccounts();
      const endMs = performance.now() + PATIENCE_MS;
      let attempts = 0;
      return client.withSession((session) =>
        session.withTransaction(async () => {
          // The driver would retry without a pause for two minutes, and so overload the primary during later events.
          if (performance.now() > endMs) throw new Conflict();
          if (attempts++ > 0) await sleep(Math.random() * Math.min(2 ** attempts, RETRY_PAUSE_MAX_MS));
          for (const [at, _id] of accounts.entries()) {
            const old = found(await strong.findOne({ _id }, { session })) as Issue;
            await strong.replaceOne({ _id }, viewed(old, at === 0 ? -1 : 1), { session });
          }
        }),
      );
    },
  };
}
