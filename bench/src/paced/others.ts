/** The stores that Kvorum is compared with under a paced load: PostgreSQL and the baseline. */
import { repeat } from "../measure.js";
import { NullClient } from "../null/client.js";
import { startNullNodes } from "../systems/null.js";
import { startServers } from "../systems/peer.js";
import { connectToPostgres, createTable, postgres, SET_STATUS, type Database } from "../systems/postgres.js";
import { Conflict, found, retried } from "../tail/requests.js";
import { sendLoad } from "./load.js";
import {
  BATCH,
  checkCount,
  ORDERS_OF_OWNER,
  PAGE,
  visited,
  type Data,
  type OwnedOrder,
  type Requests,
} from "./requests.js";
import type { Caller, Store } from "./store.js";

export async function startPostgres(data: Data): Promise<Store> {
  const { base, children } = await startServers(postgres);
  const database = await connectToPostgres(base);
  const { sql } = database;
  for (const table of ["orders", "indexed"]) {
    await sql(createTable(table));
    await repeat(data.records, (at) => sql(`INSERT INTO ${table} VALUES ($1, $2)`, data.keyAt(at), data.orderAt(at)));
  }
  await sql("CREATE INDEX ON indexed ((doc->>'owner'), id)");
  await sql("VACUUM ANALYZE orders, indexed");
  return {
    title: "PostgreSQL",
    about: postgres.about,
    isCompiled: true,
    pids: children.map(({ pid }) => pid),
    callers: [callerOf("PostgreSQL", postgresRequests(database, data))],
    prepare: () => Promise.resolve(undefined),
    async close() {
      await database.close();
      await Promise.all(children.map((child) => child.stop("SIGQUIT")));
    },
  };
}

/** Every request to the primary is strongly consistent. Saves, schemas and subscriptions have no counterpart. */
function postgresRequests(database: Database, data: Data): Partial<Requests> {
  const { sql } = database;
  const REPLACE = "UPDATE orders SET doc = $2 WHERE id = $1";
  const OF_OWNER = "FROM indexed WHERE doc->>'owner' = $1";
  const get = async (): Promise<unknown> => found((await sql("SELECT doc FROM orders WHERE id = $1", data.key()))[0]);
  const put = (): Promise<unknown> => sql(REPLACE, data.key(), data.changed());
  return {
    get,
    put,
    "minimal-patch": () => sql(SET_STATUS.replace(" RETURNING doc", ""), data.key(), data.status()),
    patch: async () => found((await sql(SET_STATUS, data.key(), data.status()))[0]),
    update() {
      const key = data.key();
      return retried(async () => {
        const { doc, xmin } = found((await sql("SELECT doc, xmin FROM orders WHERE id = $1", key))[0]);
        const written = await sql(`${REPLACE} AND xmin = $3 RETURNING id`, key, visited(doc as OwnedOrder), xmin);
        if (written.length === 0) throw new Conflict();
      });
    },
    find: async () =>
      checkCount((await sql(`SELECT doc ${OF_OWNER} ORDER BY id LIMIT ${PAGE}`, data.owner())).length, PAGE),
    async query() {
      const text = `SELECT doc ${OF_OWNER} AND (doc->'visits')::int >= 0 ORDER BY id LIMIT ${PAGE}`;
      checkCount((await sql(text, data.owner())).length, PAGE);
    },
    count: async () =>
      checkCount(Number((await sql(`SELECT count(*) ${OF_OWNER}`, data.owner()))[0]?.["count"]), ORDERS_OF_OWNER),
    "get-many": async () =>
      checkCount((await sql("SELECT doc FROM orders WHERE id = ANY($1)", data.keys(BATCH))).length, BATCH),
    "put-many"() {
      const keys = data.keys(BATCH);
      const given = "jsonb_each($1) AS given WHERE id = given.key";
      const documents = Object.fromEntries(keys.map((key) => [key, data.changed()]));
      return sql(`UPDATE orders SET doc = given.value FROM ${given} AND id = ANY($2)`, documents, keys);
    },
    "consistent-get": get,
    "consistent-put": put,
    transaction() {
      const keys = data.keys(2);
      return database.transaction(async (inside) => {
        for (const { id, doc } of await inside("SELECT * FROM orders WHERE id = ANY($1) ORDER BY id FOR UPDATE", keys))
          await inside(REPLACE, id, visited(doc as OwnedOrder));
      });
    },
  };
}

/** The baseline has only reads and plain writes. It does such a write beside a patch. */
export async function startBaseline(members: number, data: Data): Promise<Store> {
  const value = Buffer.from(JSON.stringify(data.order));
  const { children, ports } = await startNullNodes(true, members, value.length);
  const client = await NullClient.connect(ports);
  await repeat(data.records, (number) => client.put(data.keyAt(number), value));
  const put = (): Promise<void> => client.put(data.key(), value);
  return {
    title: "baseline",
    about: "baseline: the same messages for a get and a put, and a bare log; it does a put in place of a patch",
    pids: children.map(({ pid }) => pid),
    callers: [callerOf("baseline", { get: async () => found(await client.get(data.key())), put, patch: put })],
    prepare: () => Promise.resolve(undefined),
    async close() {
      client.close();
      await Promise.all(children.map((child) => child.stop("SIGKILL")));
    },
  };
}

function callerOf(title: string, requests: Partial<Requests>): Caller {
  return {
    title,
    senderOf(kind) {
      const request = requests[kind];
      return request && ((load) => sendLoad(request, load));
    },
  };
}
