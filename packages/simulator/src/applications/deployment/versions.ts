/** The versions of one application, each with the model that it declares. */
import type { Documents, Kvorum } from "@kvorum/client";
import { START } from "./tally.js";

export interface Item {
  readonly shelf: number;
  readonly notes: readonly string[];
  readonly count?: number;
  readonly qty?: number;
  readonly credits?: number;
  readonly archived?: boolean;
}

export type Counter = "count" | "qty" | "credits";

export interface Version {
  readonly name: string;
  readonly counters: readonly Counter[];
  /** The fields that it searches. Each has an index of that name. */
  readonly indexed: readonly (keyof Item)[];
  /** The fields of its schema, each with its default, or undefined if it is required. */
  readonly fields: Readonly<Partial<Record<keyof Item, unknown>>>;
  readonly migrate?: (old: unknown) => unknown;
}

export const BUCKET = "items";
const REQUIRED = undefined;
const COMMON = { shelf: REQUIRED, notes: REQUIRED };
const ADDED = { credits: START, archived: false };

export const FIRST: Version = {
  name: "v1",
  counters: ["count"],
  indexed: ["shelf"],
  fields: { ...COMMON, count: REQUIRED },
};

export const SECOND: Version = {
  name: "v2",
  counters: ["count", "credits"],
  indexed: ["shelf", "archived", "credits"],
  fields: { ...COMMON, count: REQUIRED, ...ADDED },
};

export const RENAMING: Version = {
  name: "v2-renaming",
  counters: ["qty", "credits"],
  indexed: ["shelf", "archived", "credits", "qty"],
  fields: { ...COMMON, qty: REQUIRED, ...ADDED },
  migrate(old) {
    const { count, ...others } = old as Item;
    return { ...others, qty: count };
  },
};

/** What a program does at its start. `quorum`: undefined for the bucket's default. */
export function open(kv: Kvorum, version: Version, quorum: 1 | undefined): Documents<Item> {
  const { counters, indexed, migrate } = version;
  return kv.documents<Item>(BUCKET, {
    schema: schemaOf(version),
    migrate,
    r: quorum,
    w: quorum,
    merge: Object.fromEntries(counters.map((field) => [`/${field}`, "sum"])),
    indexes: Object.fromEntries(indexed.map((field) => [field, { paths: [`/${field}`] }])),
  });
}

/** As an object of Zod does, it fills in defaults and hides the fields that it does not know. */
function schemaOf({ fields }: Version) {
  const validate = (stored: unknown) => {
    const entries = Object.entries(fields).map(
      ([name, usual]) => [name, (stored as Item)[name as keyof Item] ?? usual] as const,
    );
    const issues = entries.flatMap(([name, value]) =>
      value === REQUIRED ? { message: "required", path: [name] } : [],
    );
    return issues.length > 0 ? { issues } : { value: Object.fromEntries(entries) as unknown as Item };
  };
  return { "~standard": { version: 1, vendor: "simulator", validate } } as const;
}
