/** The steps of the stories, once with the TypeScript client and once with the Python client, in a process of its own. */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { connect, type Document, type Transaction } from "../../packages/client/src/index.js";
import type { KvorumNode } from "../support/node.js";
import { startSteps } from "./tools.js";

export type Counts = Record<string, number>;
export type Value = Record<string, unknown>;

export interface Model {
  readonly initial?: Counts;
  readonly merge?: Record<string, "sum">;
  readonly indexes?: Record<string, { paths: string[] }>;
}

/** clients/python/tests/writer.py has the same steps. */
export interface Writer {
  /** The further steps use this bucket. */
  open(bucket: string, model: Model): Promise<void>;
  /** Reads a document, and keeps it as the base of `save`. Each conflict is its path, and its writers with their values. */
  read(key: string): Promise<{ value: Value; conflicts: unknown[] } | null>;
  save(key: string, value: Value): Promise<void>;
  update(key: string, field: string, by: number): Promise<void>;
  increment(key: string, field: string, by: number): Promise<void>;
  decide(key: string, path: string, value: unknown): Promise<void>;
  delete(key: string): Promise<void>;
  /** Returns when the watch is ready. */
  watch(): Promise<void>;
  /** Follows the watch until the key has this value, and returns the last value of each key so far, or null for a deleted one. */
  follow(key: string, value: Value | null): Promise<Record<string, Value | null>>;
  /** Moves an amount from the key `a` to `b` of a consistent bucket, and returns both. */
  transfer(bucket: string, amount: number): Promise<number[]>;
  /** Stores `{ n }` under the key `kN` for each number. */
  load(numbers: number[]): Promise<void>;
  /** The keys and the last cursor of a page of the index `byN`. */
  page(limit: number, cursor: string | null): Promise<[keys: string[], cursor: string]>;
  /** From now on, `count` is called `stock`, and `credits` has the default 100. */
  migrate(): Promise<void>;
  close(): Promise<void>;
}

export type Language = keyof typeof writers;
const TIMEOUT_SECONDS = 60;

async function inTypeScript(nodes: readonly KvorumNode[], name: string): Promise<Writer> {
  const seeds = nodes.map(({ peer }) => peer);
  const kv = await connect(seeds, { name, timeout: TIMEOUT_SECONDS * 1000 });
  let documents = kv.documents<Value>("none");
  let events: ReturnType<typeof documents.watch>;
  let base: Document<Value> | undefined;
  const seen: Record<string, Value | null> = {};
  return {
    open: async (bucket, model) => {
      documents = kv.documents<Value>(bucket, model);
      await documents.get("none");
    },
    read: async (key) => {
      base = await documents.get(key);
      if (base === undefined) return null;
      const conflicts = base.questions.map(({ path, candidates }) => [
        path,
        Object.fromEntries(candidates.map(({ writer, value }) => [writer, value])),
      ]);
      return { value: base.value, conflicts };
    },
    save: async (key, value) => void (await documents.put(key, value, { base })),
    update: async (key, field, by) =>
      void (await documents.update(key, (old) => ({ ...old, [field]: Number(old?.[field] ?? 0) + by }))),
    increment: async (key, field, by) => void (await documents.patch(key, { increment: { [`/${field}`]: by } })),
    decide: async (key, path, value) => void (await documents.decide(key, { [path]: value })),
    delete: async (key) => void (await documents.delete(key)),
    watch: async () => void (await (events = documents.watch()).next()),
    follow: async (key, value) => {
      while (!isDeepStrictEqual(seen[key], value)) {
        const { value: event } = await events.next();
        if (event?.type === "reset") {
          // On a slow machine, a fault can leave a key without a majority for a moment.
          for (const known of Object.keys(seen)) seen[known] = null;
          for await (const entry of documents.entries()) seen[entry.key] = entry.value;
          continue;
        }
        if (event?.type !== "change") throw new Error(`the watch has reported ${event?.type}`);
        seen[event.key] = event.deleted ? null : event.value;
      }
      return seen;
    },
    transfer: (bucket, amount) => {
      const accounts = kv.consistentBucket(bucket, { schema: z.number() });
      const move = async (tx: Transaction) => {
        const both = [((await tx.get(accounts, "a")) ?? 0) - amount, ((await tx.get(accounts, "b")) ?? 0) + amount];
        tx.put(accounts, "a", both[0]!);
        tx.put(accounts, "b", both[1]!);
        return both;
      };
      return kv.transaction(move, { timeout: TIMEOUT_SECONDS * 1000 });
    },
    load: async (numbers) => void (await documents.putMany(numbers.map((n) => ({ key: `k${n}`, value: { n } })))),
    page: async (limit, cursor) => {
      const found = await documents.find("byN", { limit, cursor: cursor ?? undefined }).toArray();
      return [found.map(({ key }) => key), found.at(-1)!.cursor];
    },
    migrate: async () => {
      const schema = z.object({ stock: z.number(), credits: z.number().default(100) });
      const migrate = (old: unknown) => {
        const { count, ...others } = old as Value;
        return { ...others, stock: count };
      };
      documents = kv.documents(documents.name, { schema, migrate }) as never;
    },
    close: () => kv.close(),
  };
}

/** It gets only the first node's URL, so it must learn the others to fail over. */
async function inPython(nodes: readonly KvorumNode[], name: string): Promise<Writer> {
  const python = await startSteps("writer.py", [String(nodes[0]?.http.url), name, String(TIMEOUT_SECONDS)]);
  const step =
    (method: keyof Writer) =>
    (...parameters: unknown[]) =>
      python.step(method, ...parameters);
  const steps = [
    "open",
    "read",
    "save",
    "update",
    "increment",
    "decide",
    "delete",
    "watch",
    "follow",
    "transfer",
    "load",
    "page",
    "migrate",
  ] as const;
  const close = (): Promise<void> => python.close();
  return { ...(Object.fromEntries(steps.map((each) => [each, step(each)])) as Omit<Writer, "close">), close };
}

export const writers = { typescript: inTypeScript, python: inPython };
