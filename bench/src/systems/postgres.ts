/** PostgreSQL with documents in a JSONB column: a primary and two standbys, of which one must have flushed each commit. */
import { execFile, execFileSync } from "node:child_process";
import { appendFile, chown } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { lookUntil } from "../until.js";
import { load, type DocumentClient, type Peer } from "./peer.js";

const PATIENCE = { deadlineMs: 60_000, pauseMs: 100, pauseMsMax: 500 };
const SERVERS = 3;
const ROLE = "bench";
/** Each is a process of the primary. Further requests wait in the client's pool. */
const CONNECTIONS = 16;
/** PostgreSQL refuses to run as root, so root runs it as `nobody`. */
const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
const SETTINGS = `
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
synchronous_standby_names = 'ANY 1 (*)'
# All documents fit into memory, and checkpoints are rare.
shared_buffers = 512MB
max_wal_size = 4GB
# A standby that falls behind under full load still finds its part of the log.
wal_keep_size = 1GB
`;

interface Connection {
  query(query: string | object): Promise<{ readonly rows: Row[] }>;
}
interface Pool extends Connection {
  connect(): Promise<Connection & { release(): void }>;
  on(event: "error", listener: () => void): Pool;
  end(): Promise<void>;
}
interface PgLibrary {
  readonly Pool: new (options: object) => Pool;
}
type Row = Readonly<Record<string, unknown>>;
/** Runs a prepared statement, and gives its rows. */
export type Sql = (text: string, ...values: unknown[]) => Promise<Row[]>;

export interface Database {
  readonly sql: Sql;
  transaction(work: (sql: Sql) => Promise<unknown>): Promise<void>;
  close(): Promise<void>;
}

export const postgres: Peer = {
  name: "postgres",
  program: "postgres",
  library: "pg",
  processes: SERVERS,
  // After SIGKILL, its shared memory would stay allocated.
  runOptions: { user, exitSignal: "SIGQUIT" },
  get about() {
    const version = /\d[\w.]*/.exec(execFileSync("postgres", ["--version"], { encoding: "utf8" }))?.[0];
    return `PostgreSQL ${version}, a primary and 2 standbys; a write is flushed on 2 disks, a read asks only the primary`;
  },
  async args(i, base, folder) {
    const data = join(folder, String(i));
    const run = (program: string, ...args: string[]): Promise<unknown> =>
      promisify(execFile)(program, args, { cwd: folder, ...user });
    if (i === 0) {
      if (user !== undefined) await chown(folder, user.uid, user.gid);
      await run("initdb", "-D", data, "-U", ROLE, "--auth=trust", "--encoding=UTF8", "--locale=C", "--no-sync");
      await appendFile(join(data, "postgresql.conf"), SETTINGS);
    } else {
      const primary = ["-h", "127.0.0.1", "-p", String(base), "-U", ROLE];
      await lookUntil("PostgreSQL's primary is ready", () => run("pg_isready", ...primary, "-d", "postgres"), PATIENCE);
      await run("pg_basebackup", ...primary, "-D", data, "--write-recovery-conf", "--checkpoint=fast", "--no-sync");
    }
    return ["-D", data, "-p", String(base + i)];
  },
  async connect(base): Promise<DocumentClient> {
    const { sql } = await connectToPostgres(base);
    await sql(createTable("orders"));
    const visited = "jsonb_set(doc, '{visits}', to_jsonb((doc->'visits')::int + 1))";
    return {
      insert: (key, order) => sql("INSERT INTO orders VALUES ($1, $2)", key, order),
      get: async (key) => (await sql("SELECT doc FROM orders WHERE id = $1", key))[0],
      setStatus: async (key, status) => (await sql(SET_STATUS, key, status))[0],
      addVisit: async (key) => (await sql(`UPDATE orders SET doc = ${visited} WHERE id = $1 RETURNING doc`, key))[0],
    };
  },
};

export const SET_STATUS =
  "UPDATE orders SET doc = jsonb_set(doc, '{status}', to_jsonb($2::text)) WHERE id = $1 RETURNING doc";

/** With free space in each page, an update need not touch the index. LZ4 compresses large documents faster than the default. */
export function createTable(name: string): string {
  return `CREATE TABLE ${name} (id text PRIMARY KEY, doc jsonb COMPRESSION lz4 NOT NULL) WITH (fillfactor = 70)`;
}

/** Resolves when both standbys follow the primary, whose port is `port`. */
export async function connectToPostgres(port: number): Promise<Database> {
  const { Pool } = (await load("pg")) as PgLibrary;
  const address = { host: "127.0.0.1", port, user: ROLE, database: "postgres" };
  // A new connection would cost a process and its prepared statements, so none is closed. A lost one fails its next query.
  const pool = new Pool({ ...address, max: CONNECTIONS, idleTimeoutMillis: 0 }).on("error", () => {});
  const names = new Map<string, string>();
  const sqlOn =
    (connection: Connection): Sql =>
    async (text, ...values) => {
      if (!names.has(text)) names.set(text, `s${names.size}`);
      return (await connection.query({ name: names.get(text), text, values })).rows;
    };
  const sql = sqlOn(pool);
  const followers = (): Promise<Row[]> => sql("SELECT pid FROM pg_stat_replication WHERE sync_state = 'quorum'");
  await lookUntil("PostgreSQL's standbys follow", async () => (await followers()).length === SERVERS - 1, PATIENCE);
  return {
    sql,
    async transaction(work) {
      const connection = await pool.connect();
      try {
        await connection.query("BEGIN");
        await work(sqlOn(connection));
        await connection.query("COMMIT");
      } catch (error) {
        await connection.query("ROLLBACK");
        throw error;
      } finally {
        connection.release();
      }
    },
    close: () => pool.end(),
  };
}
