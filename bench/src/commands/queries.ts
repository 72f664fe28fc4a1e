/** `npm run bench -- queries`: a help desk's requests beside PostgreSQL, and a backfill beside plain patches. */
import { deepStrictEqual } from "node:assert";
import { z } from "zod";
import { subcommandFlags, whole } from "../arguments.js";
import { Cluster } from "../cluster.js";
import { IN_FLIGHT, repeat, timed } from "../measure.js";
import { median } from "../median.js";
import { machine, markdown } from "../output.js";
import { hasLibrary, isInstalled, startServers } from "../systems/peer.js";
import { connectToPostgres, postgres } from "../systems/postgres.js";
import { keyOf, kvorumDesk, MODEL, postgresDesk, tenantOf, TENANTS, type Desk } from "./queries-tickets.js";

const USAGE = `usage: npm run bench -- queries [--tickets 100000] [--members 3] [--rounds 10]
PostgreSQL runs if it is installed, and only beside three members. A result that differs between the two ends the run.`;
/** Pages are short, so each round has many of them. */
const PAGES_OF_ROUND = 100;

const flags = subcommandFlags(USAGE, { tickets: "100000", members: "3", rounds: "10" }, []);
const count = whole("--tickets", flags.tickets);
const members = whole("--members", flags.members);
const rounds = whole("--rounds", flags.rounds);

const cluster = await Cluster.start(members);
const client = await cluster.connect();
const desks = new Map<string, Desk>([["Kvorum", await kvorumDesk(client, count)]]);
const hasPostgres = members === 3 && isInstalled(postgres) && hasLibrary(postgres);
const database = hasPostgres ? await connectToPostgres((await startServers(postgres)).base) : undefined;
if (database !== undefined) desks.set("PostgreSQL", await postgresDesk(database.sql, count));

/** The stores take turns, one request at a time. A first, equal run warms up. */
async function latencies(request: keyof Desk, requests: number): Promise<Record<string, string>> {
  const times = new Map<string, number[]>();
  for (let at = 0; at < 2 * requests; at++) {
    let first: unknown;
    for (const [name, desk] of desks) {
      const [seconds, result] = await timed<unknown>(() => desk[request](tenantOf(at)));
      deepStrictEqual(result, (first ??= result));
      if (at >= requests) times.getOrInsert(`${name}, ms`, []).push(1_000 * seconds);
    }
  }
  return Object.fromEntries([...times].map(([name, all]) => [name, median(all).toFixed(1)]));
}

/** In each round, one tenant's tickets get a new field by plain patches, and then another by a backfill. */
async function rates(): Promise<{ readonly writes: string; readonly "tickets/s": number }[]> {
  const items = Math.floor(count / TENANTS);
  const plain = client.documents("tickets", MODEL);
  const schema = z.looseObject({ channel: z.string().default("mail") });
  const patched: number[] = [];
  const filled: number[] = [];
  for (let round = 0; round < Math.min(rounds, TENANTS); round++) {
    const [patching] = await timed(() => repeat(items, (at) => plain.patch(keyOf(at * TENANTS + round), { level: 1 })));
    const tickets = client.documents("tickets", { ...MODEL, schema });
    const [filling, { changed }] = await timed(() => tickets.backfill({ prefix: `${tenantOf(round)}/` }));
    patched.push(items / patching);
    filled.push(changed / filling);
  }
  return [
    { writes: `plain patches, ${IN_FLIGHT} in flight`, "tickets/s": median(patched) },
    { writes: "a backfill", "tickets/s": median(filled) },
  ];
}

console.log(`${count.toLocaleString("en")} tickets of ${TENANTS} tenants, --members ${members}.`);
console.log(`${machine.model}, ${machine.cpus} cores, Node ${machine.node}. ${hasPostgres ? postgres.about : ""}\n`);
console.log(
  markdown([
    { request: "a filtered and sorted page of 20", ...(await latencies("page", rounds * PAGES_OF_ROUND)) },
    { request: "a grouped count of one tenant", ...(await latencies("count", rounds)) },
    { request: "an increment of a quarter of one tenant", ...(await latencies("bill", rounds)) },
  ]),
);
console.log(`\n${markdown(await rates())}`);
await database?.close();
await client.close();
await cluster.stop();
