/**
 * The record of a key's decisions, for its history and for undo. It contains the decisions and the state that the last
 * one replaced. It is stored in the system's bucket as a line of JSON, followed by the state in the encoding of
 * replicas. A state may be many times as large as a value may be; then it is stored in parts, under keys of their own.
 */
import { createHash } from "node:crypto";
import { MalformedError, SYSTEM_BUCKET, limits, live, peekContext, type KeyPage, type KeyState } from "@kvorum/core";
import { z } from "zod";
import { KEPT_SECONDS, newest, storedResolution, type Resolution } from "./history.js";
import { nameOf, type Name, type NodeKeys } from "./node-keys.js";
import { parsed } from "./system-documents.js";

const STORED = { contentType: "application/octet-stream", ttlSeconds: KEPT_SECONDS };
const RECORD_PREFIX = "key/";
const RESOLUTIONS_MAX = 20;
const LINE_BREAK = 0x0a;
/** Leaves room in one value for the line of JSON, whose decisions each contain the key. */
const PART_BYTES = 768 * 1024;
/**
 * Follows the line in version 2 of the record, whose state is in parts. It is no valid state, so a release that knows
 * only version 1 ignores the record instead of restoring nothing.
 */
const IN_PARTS = Uint8Array.of(0xff, 2);

interface Header extends Name {
  /** The newest first. */
  readonly resolutions: readonly Resolution[];
  /** The context of the write that made the last decision, in base64url. Empty for a new key. */
  readonly shown: string;
  /** The context of the write that undid the last decision, in base64url; null if it was not undone. */
  readonly undoneWith: string | null;
  /** If the last decision was an edit of a document: the context that its write has returned, in base64url. */
  readonly leftWith?: string | undefined;
  /** What the last decision wrote. Records of release 0.1 don't say. */
  readonly wrote?: "value" | "delete" | undefined;
  /** The last decision replaced the whole state, as every write does in a last-write-wins bucket. */
  readonly replacedAll?: boolean | undefined;
  /** The id of the decision after which the parts are named, and their number. */
  readonly parts?: { readonly id: string; readonly count: number } | undefined;
}

const headerSchema: z.ZodType<Header> = z.looseObject({
  bucket: z.string(),
  key: z.string(),
  sort: z.string().optional(),
  resolutions: z.array(storedResolution),
  shown: z.string(),
  undoneWith: z.string().nullable(),
  leftWith: z.string().optional(),
  wrote: z.enum(["value", "delete"]).optional(),
  replacedAll: z.boolean().optional(),
  parts: z.object({ id: z.string(), count: z.int().min(1).max(1_000) }).optional(),
});

export interface KeyRecord extends Header {
  /** What follows the line. {@link stateBefore} reads it. */
  readonly before: Uint8Array;
}

type StoredState = Pick<KeyRecord, "before" | "parts">;

/** Stores the parts of a large state, and returns the fields that its record needs. `id`: of the decision. */
export async function storeState(keys: NodeKeys, { bucket }: Name, id: string, body: Uint8Array): Promise<StoredState> {
  if (body.length <= PART_BYTES) return { before: body };
  const parts = { id, count: Math.ceil(body.length / PART_BYTES) };
  // Each part names its bucket in a first line, as the record does, so that it is deleted with the bucket.
  const line = Buffer.from(`${JSON.stringify({ bucket })}\n`);
  for (const [at, place] of placesOf(parts).entries()) {
    const value = Buffer.concat([line, body.subarray(at * PART_BYTES, (at + 1) * PART_BYTES)]);
    await keys.renewed().write(place, { value, context: new Uint8Array(), ...STORED });
  }
  return { before: IN_PARTS, parts };
}

/** The state before the last decision; undefined if a part of it is gone. */
export async function stateBefore(keys: NodeKeys, { before, parts }: StoredState): Promise<KeyState | undefined> {
  if (parts === undefined) return keys.stateOf(before);
  const values: Uint8Array[] = [];
  for (const place of placesOf(parts)) {
    const [part] = live((await keys.renewed().read(place)).state, keys.nowMs());
    if (part === undefined) return undefined;
    values.push(part.value.subarray(part.value.indexOf(LINE_BREAK) + 1));
  }
  const body = Buffer.concat(values);
  return isState(keys, body) ? keys.stateOf(body) : undefined;
}

/** Deletes parts that no record needs any more. Those that cannot be deleted now expire later. */
export async function dropState(keys: NodeKeys, stored: StoredState | undefined): Promise<void> {
  const places = stored?.parts === undefined ? [] : placesOf(stored.parts);
  const deleting = { value: undefined, context: new Uint8Array() };
  await Promise.allSettled(places.map((place) => keys.renewed().write(place, deleting)));
}

function placesOf({ id, count }: NonNullable<Header["parts"]>): readonly Name[] {
  return Array.from({ length: count }, (_, at) => ({ bucket: SYSTEM_BUCKET, key: `replaced/${id}/${at}` }));
}

export async function readRecord(keys: NodeKeys, name: Name): Promise<KeyRecord | undefined> {
  return (await find(keys, name)).record;
}

/** Replaces the key's record by the result of `change`. */
export async function changeRecord(
  keys: NodeKeys,
  name: Name,
  change: (record: KeyRecord | undefined) => KeyRecord,
): Promise<void> {
  const { record, context } = await find(keys, name);
  const { before, ...header } = change(record);
  const resolutions = newest(header.resolutions, RESOLUTIONS_MAX);
  const line = Buffer.from(`${JSON.stringify({ ...header, resolutions })}\n`);
  const value = Buffer.concat([line, before]);
  await keys.write(placeOf(name), { value, context, ...STORED });
}

/** Deletes the key's record and the state in it, if `isErased` holds for the time of its last decision. */
export async function dropRecord(
  keys: NodeKeys,
  name: Name,
  isErased: (name: Name, atMs: number) => boolean,
): Promise<void> {
  const { record, context } = await find(keys, name);
  if (record === undefined || !isErased(name, record.resolutions[0]?.at ?? 0)) return;
  await dropState(keys, record);
  await keys.write(placeOf(name), { value: undefined, context });
}

/** All keys that have a record. This reads every record. */
export async function* namesWithRecords(keys: NodeKeys): AsyncGenerator<Name> {
  let cursor: string | undefined;
  do {
    const query = {
      bucket: SYSTEM_BUCKET,
      prefix: RECORD_PREFIX,
      limit: limits.listLimitDefault,
      ...(cursor && { cursor }),
    };
    const paging = keys.renewed();
    const page = await paging.ask<KeyPage>((reply) => keys.node.listKeys(query, paging.leftMs(), reply));
    for (const key of page.keys) {
      const { state } = await keys.renewed().read({ bucket: SYSTEM_BUCKET, key });
      const [record] = live(state, keys.nowMs()).flatMap(({ value }) => decode(keys, value) ?? []);
      if (record !== undefined) yield record;
    }
    cursor = page.cursor ?? undefined;
  } while (cursor !== undefined);
}

async function find(
  keys: NodeKeys,
  name: Name,
): Promise<{ readonly record: KeyRecord | undefined; readonly context: Uint8Array }> {
  const { state, context } = await keys.read(placeOf(name));
  return { record: recordIn(keys, state, name), context };
}

/** If two people resolved the key at the same time, its record has siblings. The later decision counts. */
function recordIn(keys: NodeKeys, state: KeyState, name: Name): KeyRecord | undefined {
  const records = live(state, keys.nowMs()).flatMap(({ value }) => decode(keys, value) ?? []);
  const ours = records.filter((record) => nameOf(record) === nameOf(name));
  const [last] = ours.toSorted((a, b) => (b.resolutions[0]?.at ?? 0) - (a.resolutions[0]?.at ?? 0));
  if (last === undefined || ours.length === 1) return last;
  const resolutions = ours.flatMap((each) => each.resolutions);
  return { ...last, resolutions: newest(resolutions, RESOLUTIONS_MAX) };
}

/** Undefined for a record that is invalid, as system-documents.ts explains. */
function decode(keys: NodeKeys, value: Uint8Array): KeyRecord | undefined {
  const end = value.indexOf(LINE_BREAK);
  const [header] = parsed(headerSchema, value.subarray(0, Math.max(0, end))) ?? [];
  const before = value.subarray(end + 1);
  if (header === undefined || (header.parts === undefined && !isState(keys, before))) return undefined;
  const isContext = header.shown === "" || peekContext(keys.primitives.text, Buffer.from(header.shown, "base64url"));
  return isContext === undefined ? undefined : { ...header, before };
}

function isState(keys: NodeKeys, body: Uint8Array): boolean {
  try {
    keys.stateOf(body);
    return true;
  } catch (error) {
    if (error instanceof MalformedError) return false;
    throw error;
  }
}

/** The record is named by a hash, because the key's own name may already have the greatest length. */
function placeOf(name: Name): Name {
  const hash = createHash("sha256").update(nameOf(name)).digest("hex");
  return { bucket: SYSTEM_BUCKET, key: RECORD_PREFIX + hash.slice(0, 32) };
}
