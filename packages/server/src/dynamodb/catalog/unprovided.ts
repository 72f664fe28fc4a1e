/** Tells the operator of tables that ask for encryption or recovery which a member does not provide (I541). */
import type { Log } from "@kvorum/core";
import { z } from "zod";
import { asksFor, provisions, type Provision } from "../model/tables/provisions.js";
import type { Catalog } from "./catalog.js";

/** The topic under which a member reports its {@link Stated}. */
export const STATED_TOPIC = "dynamodb";

const stated = z.object({ provided: z.array(z.string()).readonly(), account: z.string().optional() });
/**
 * What the operator has declared to one member with `--dynamodb-provided`, and the AWS account ID that it uses.
 * `account` is absent if the member does not serve DynamoDB's API.
 */
export type Stated = z.infer<typeof stated>;

const NAMES_SHOWN = 20;
const WORDS = {
  encryption: { lack: "not encrypted", advice: "encrypt the disks, then state it with --dynamodb-provided encryption" },
  recovery: { lack: "not backed up", advice: "schedule backups, then state it with --dynamodb-provided recovery" },
};

/**
 * Logs a warning for each table that asks for something which is not provided. Call this before `catalog.follow`, so
 * that existing tables are reported again at each start.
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
 * The risk report's warnings about what tables ask for and members do not provide, and about differing account IDs.
 * `reports` has each member's {@link Stated} as JSON.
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
