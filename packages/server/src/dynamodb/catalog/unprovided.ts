/**
 * Warns the operator about DynamoDB tables that ask for encryption at rest or point-in-time recovery. Kvorum does
 * neither itself, so the warning stays until the operator declares, with `--dynamodb-provided`, that disks are
 * encrypted or backups are scheduled (I541).
 */
import type { Log } from "@kvorum/core";
import { z } from "zod";
import { asksFor, provisions, type Provision } from "../model/tables/provisions.js";
import type { Catalog } from "./catalog.js";

/**
 * The name under which one member asks the others for their DynamoDB settings ({@link Stated}), so that it can warn the
 * operator about those that are missing or differ.
 */
export const STATED_TOPIC = "dynamodb";

const stated = z.object({ provided: z.array(z.string()).readonly(), account: z.string().optional() });
/**
 * One member's DynamoDB settings. `provided` lists what the operator has declared with `--dynamodb-provided`:
 * `encryption` if the disks are encrypted, and `recovery` if backups are scheduled. `account` is the AWS account ID in
 * its ARNs. It is absent if the member does not serve DynamoDB's API.
 */
export type Stated = z.infer<typeof stated>;

const NAMES_SHOWN = 20;
const WORDS = {
  encryption: { lack: "not encrypted", advice: "encrypt the disks, then state it with --dynamodb-provided encryption" },
  recovery: { lack: "not backed up", advice: "schedule backups, then state it with --dynamodb-provided recovery" },
};

/**
 * Logs a warning whenever a table begins to ask for encryption at rest or point-in-time recovery, unless that feature
 * is in `provided`. Kvorum does neither itself: `provided` lists those that the operator has declared, with
 * `--dynamodb-provided`, to be covered by encrypted disks or scheduled backups. Call this before `catalog.follow` loads
 * the existing tables, so that these are reported again at each start.
 */
export function logUnprovided(catalog: Catalog, provided: readonly Provision[], log: Log): void {
  catalog.watch((now, before) => {
    for (const provision of provisions) {
      if (provided.includes(provision) || !asksFor(now, provision) || asksFor(before, provision)) continue;
      const { lack, advice } = WORDS[provision];
      log("warn", `a table asks for ${provision}, and is ${lack}`, { table: now?.name, advice });
    }
  });
}

/**
 * The warnings about DynamoDB for the cluster's report of risks to the operator. One kind names the tables that ask for
 * encryption or point-in-time recovery, and the members on which the operator has not declared (with
 * `--dynamodb-provided`) that disks are encrypted or backups are scheduled. The other says that members use different
 * AWS account IDs. `reports` has each member's settings ({@link Stated}) as JSON.
 */
export function statedLines(
  catalog: Pick<Catalog, "all">,
  members: readonly string[],
  reports: ReadonlyMap<string, string>,
): string[] {
  const all = members.map((name) => ({ name, ...statedIn(reports.get(name)) }));
  const lines = provisions.flatMap((provision) => {
    const tables = catalog.all().filter((table) => asksFor(table, provision));
    const lacking = all.filter(({ provided }) => !provided.includes(provision));
    if (tables.length === 0 || lacking.length === 0) return [];
    const { lack, advice } = WORDS[provision];
    const [noun, ask, are] = tables.length === 1 ? ["table", "asks", "is"] : ["tables", "ask", "are"];
    return `the ${noun} ${namesOf(tables)} ${ask} for ${provision}, and ${are} ${lack} on ${namesOf(lacking)}: ${advice}`;
  });
  const accounts = [...new Set(all.flatMap(({ account }) => account ?? []))];
  if (accounts.length < 2) return lines;
  const each = accounts.map((one) => `${one} on ${namesOf(all.filter(({ account }) => account === one))}`);
  return [...lines, `ARNs have the account ${each.join(" and ")}: give all members the same --dynamodb-account`];
}

function statedIn(json = ""): Stated {
  try {
    return stated.parse(JSON.parse(json));
  } catch {
    return { provided: [] };
  }
}

function namesOf(all: readonly { readonly name: string }[]): string {
  const shown = all.slice(0, NAMES_SHOWN).map(({ name }) => name);
  return shown.join(", ") + (all.length > shown.length ? ` and ${all.length - shown.length} more` : "");
}
