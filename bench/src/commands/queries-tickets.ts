/** The help desk of `npm run bench -- queries`: its tickets, and the same requests for Kvorum and for PostgreSQL. */
import type { Kvorum } from "@kvorum/client";
import { Rng } from "@kvorum/core";
import { repeat } from "../measure.js";
import { createTable, type Sql } from "../systems/postgres.js";

export const TENANTS = 20;
const PAGE = 20;
const STATUSES = ["open", "pending", "solved", "closed"];
const WAITING = STATUSES.slice(0, 2);
/** On a busy machine, members that have just started can take longer than the default. */
export const TIMEOUT_MS = 60_000;

export interface Ticket {
  readonly tenant: string;
  readonly status: string;
  readonly urgent: boolean;
  readonly created: number;
  readonly minutes: number;
  readonly body: string;
}

/** Each request resolves with a result that must be equal in both stores. */
export interface Desk {
  /** The keys of a tenant's newest urgent tickets that are open or pending. */
  page(tenant: string): Promise<string[]>;
  /** A tenant's tickets and minutes for each status. */
  count(tenant: string): Promise<unknown[][]>;
  /** Adds a minute to each open ticket of a tenant, and resolves with their number. */
  bill(tenant: string): Promise<number>;
}

export const tenantOf = (at: number): string => `tenant${at % TENANTS}`;
export const keyOf = (at: number): string => `${tenantOf(at)}/${at}`;

function ticketOf(at: number): Ticket {
  const rng = new Rng(at);
  const body = Array.from({ length: 60 }, () => rng.u32().toString(36)).join(" ");
  const status = rng.pick(STATUSES);
  return { tenant: tenantOf(at), status, urgent: rng.chance(0.5), created: at, minutes: rng.below(90), body };
}

export const MODEL = {
  timeout: TIMEOUT_MS,
  merge: { "/minutes": "sum" },
  indexes: { byStatus: { paths: ["/tenant", "/status", "/created"] } },
} as const;

export async function kvorumDesk(kv: Kvorum, count: number): Promise<Desk> {
  const tickets = kv.documents<Ticket>("tickets", MODEL);
  await repeat(count, (at) => tickets.put(keyOf(at), ticketOf(at)));
  return {
    async page(tenant) {
      const where = { tenant, status: { $in: WAITING }, urgent: true };
      return (await tickets.find({ where, orderBy: ["-created"], limit: PAGE }).toArray()).map(({ key }) => key);
    },
    async count(tenant) {
      const groups = await tickets.count({ where: { tenant }, groupBy: ["status"], sum: ["minutes"] });
      return groups.map((row) => [row.group.status, row.count, row.sum.minutes]);
    },
    async bill(tenant) {
      const where = { tenant, status: "open" };
      return (await tickets.patchWhere({ where }, { increment: { "/minutes": 1 } })).changed;
    },
  };
}

export async function postgresDesk(sql: Sql, count: number): Promise<Desk> {
  await sql(createTable("tickets"));
  await repeat(count, (at) => sql("INSERT INTO tickets VALUES ($1, $2)", keyOf(at), ticketOf(at)));
  // PostgreSQL does not merge the ranges of several statuses, so the page gets an index of its own.
  await sql("CREATE INDEX ON tickets ((doc->>'tenant'), ((doc->'created')::int))");
  await sql("CREATE INDEX ON tickets ((doc->>'tenant'), (doc->>'status'))");
  await sql("VACUUM ANALYZE tickets");
  const page = `SELECT id, doc FROM tickets WHERE doc->>'tenant' = $1 AND doc->>'status' = ANY($2) AND (doc->'urgent')::bool
    ORDER BY (doc->'created')::int DESC LIMIT ${PAGE}`;
  const groups = `SELECT doc->>'status' AS status, count(*)::int, sum((doc->'minutes')::int)::int FROM tickets
    WHERE doc->>'tenant' = $1 GROUP BY 1 ORDER BY 1`;
  const bill = `WITH billed AS (UPDATE tickets SET doc = jsonb_set(doc, '{minutes}', to_jsonb((doc->'minutes')::int + 1))
    WHERE doc->>'tenant' = $1 AND doc->>'status' = 'open' RETURNING 1) SELECT count(*)::int FROM billed`;
  return {
    page: async (tenant) => (await sql(page, tenant, WAITING)).map((row) => row["id"] as string),
    count: async (tenant) => (await sql(groups, tenant)).map((row) => Object.values(row)),
    bill: async (tenant) => (await sql(bill, tenant))[0]?.["count"] as number,
  };
}
