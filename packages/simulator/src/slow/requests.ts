/** The buckets of the runs about slow members, and one request of each kind. None names a quorum, a timeout or a hedge. */
import { json } from "@kvorum/client";
import type { Kvorum } from "@kvorum/client/internal";
import { keyIdOf, type Node } from "@kvorum/core";
import type { SimulatedWorld } from "../world/simulated-world.js";
import { clientOver, type Caller } from "./callers.js";
import type { Stage } from "./stage.js";

/** In each bucket. Enough that requests seldom meet at a key, and that each member is the first owner of some. */
export const KEYS = 60;
const PAGE = 5;
/** Until the indexes are built, and all members know the buckets. */
const REST_MS = 3_000;
const SORTS = ["a", "b"];

export interface RequestKind {
  readonly name: string;
  readonly bucket: "values" | "notes" | "threads" | "accounts";
  readonly isWrite: boolean;
  /** How many keys it names. A list of a whole bucket names none. */
  readonly keys: number;
  readonly send: (kv: Kvorum, keys: readonly [string, ...string[]]) => Promise<unknown>;
}

/** A request that was sent. */
export interface Timed {
  /** For `--request`. */
  readonly number: number;
  readonly kind: RequestKind;
  readonly caller: Caller;
  readonly keys: readonly string[];
  readonly startMs: number;
  tookMs: number;
  error: string | undefined;
}

interface Note {
  readonly rank: number;
  readonly visits: number;
  readonly isSeen?: boolean;
}

const codec = json<number>();
const values = (kv: Kvorum) => kv.bucket("values", { codec });
const notes = (kv: Kvorum) => kv.documents<Note>("notes");
const threads = (kv: Kvorum) => kv.bucket("threads", { codec });
const accounts = (kv: Kvorum) => kv.consistentBucket("accounts", { codec });

function reading(name: string, bucket: RequestKind["bucket"], keys: number, send: RequestKind["send"]): RequestKind {
  return { name, bucket, keys, send, isWrite: false };
}

function writing(...given: Parameters<typeof reading>): RequestKind {
  return { ...reading(...given), isWrite: true };
}

export const requestKinds: readonly RequestKind[] = [
  reading("get", "values", 1, (kv, [key]) => values(kv).getSiblings(key)),
  writing("put", "values", 1, (kv, [key]) => values(kv).put(key, 1)),
  writing("delete", "values", 1, (kv, [key]) => values(kv).delete(key)),
  reading("get-many", "values", 4, (kv, keys) => whole(values(kv).getMany(keys))),
  writing("put-many", "values", 4, (kv, keys) => whole(values(kv).putMany(keys.map((key) => ({ key, value: 2 }))))),
  reading("document-get", "notes", 1, (kv, [key]) => notes(kv).get(key)),
  writing("patch", "notes", 1, (kv, [key]) => notes(kv).patch(key, { isSeen: true })),
  writing("update", "notes", 1, (kv, [key]) => notes(kv).update(key, visited)),
  reading("range", "threads", 1, (kv, [key]) => firstPage(threads(kv).collection(key).range())),
  reading("scan", "threads", 0, (kv) => firstPage(threads(kv).entries({ pageSize: PAGE }))),
  reading("keys", "values", 0, (kv) => firstPage(values(kv).keys({ pageSize: PAGE }))),
  reading("find", "notes", 0, (kv) => firstPage(notes(kv).find("byRank", { start: KEYS / 2, limit: PAGE }))),
  reading("strong-get", "accounts", 1, (kv, [key]) => accounts(kv).get(key)),
  writing("strong-put", "accounts", 1, (kv, [key]) => accounts(kv).put(key, 100)),
  writing("transaction", "accounts", 2, transfer),
];

export const contendedTransaction: RequestKind = writing("transaction on one key", "accounts", 0, (kv) =>
  transfer(kv, [keyNumbered(0)]),
);

export function keyNumbered(number: number): string {
  return `key-${String(number).padStart(2, "0")}`;
}

export async function fillBuckets(stage: Stage): Promise<void> {
  const { kv } = await clientOver(stage.world, "tcp", "founder");
  await kv.configure("notes", { indexes: { byRank: { paths: ["/rank"] } } });
  await kv.configure("threads", { ordered: true });
  await kv.configure("accounts", { consistency: "consistent" });
  const fill = (key: string, rank: number): Promise<unknown>[] => [
    values(kv).put(key, 0),
    notes(kv).put(key, { rank, visits: 0 }),
    accounts(kv).put(key, 100),
    ...SORTS.map((sort) => threads(kv).collection(key).put(sort, 0)),
  ];
  await Promise.all(Array.from({ length: KEYS }, (_, at) => fill(keyNumbered(at), at)).flat());
  await stage.sleep(REST_MS);
}

export function partitionOf({ primitives, shape }: SimulatedWorld, bucket: string, key: string): number {
  const kind = bucket === "accounts" ? "consistent" : "plain";
  return keyIdOf(primitives, shape.partitions, bucket, key, kind, bucket === "threads" ? "" : undefined).partition;
}

/** In the ring's order. */
export function ownersOf(world: SimulatedWorld, bucket: string, key: string): readonly string[] {
  return (world.node("n1") as Node).placement(partitionOf(world, bucket, key)).all;
}

function visited(note: Note | undefined): Note {
  if (note === undefined) throw new Error("the document is missing");
  return { ...note, visits: note.visits + 1 };
}

function transfer(kv: Kvorum, keys: readonly string[]): Promise<void> {
  const bucket = accounts(kv);
  return kv.transaction(async (tx) => {
    const amounts = await Promise.all(keys.map((key) => tx.get(bucket, key)));
    keys.forEach((key, at) => tx.put(bucket, key, (amounts[at] ?? 0) + (at === 0 ? -1 : 1)));
  });
}

/** A batch reports the failures of its keys instead of throwing them. */
async function whole(batch: Promise<readonly { readonly ok: boolean; readonly error?: unknown }[]>): Promise<void> {
  const failed = (await batch).find(({ ok }) => !ok);
  if (failed !== undefined) throw failed.error;
}

async function firstPage(listing: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of listing) return;
  throw new Error("the list is empty");
}
