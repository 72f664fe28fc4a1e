/**
 * The record of a key's resolutions, for its history and for undo. It contains the resolutions, and the state that the
 * last one replaced. It is stored in the system bucket as a line of JSON, followed by that state in the replicas'
 * encoding. A state can be many times larger than the limit for a value. It is then stored in parts, under keys of
 * their own.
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
/**
 * The most bytes of state in one record or part. This leaves room in the value for the line of JSON, in which each
 * resolution repeats the key's name.
 */
const PART_BYTES = 768 * 1024;
/**
 * The marker that takes the place of the state in a record whose state is stored in parts (version 2 of the record). It
 * is not a valid state, so a release that knows only version 1 ignores the record, instead of undoing to an empty
 * state.
 */
const IN_PARTS = Uint8Array.of(0xff, 2);

interface Header extends Name {
  /** The key's resolutions, newest first. */
  readonly resolutions: readonly Resolution[];
  /**
   * The context with which the last resolution was written, in base64url. It covers the versions that were shown. Empty
   * for a new key.
   */
  readonly shown: string;
  /**
   * The context with which the last resolution is undone, in base64url. It is stored when the undo begins, and is null
   * before that.
   */
  readonly undoneWith: string | null;
  /**
   * If the last resolution was an edit of a document: the context that its write returned, in base64url. An undo
   * recognizes the resolution's own versions by it.
   */
  readonly leftWith?: string | undefined;
  /** Whether the last resolution wrote a value or a delete. Missing in the records of release 0.1. */
  readonly wrote?: "value" | "delete" | undefined;
  /**
   * Whether the last resolution replaced all versions, and not only those that were shown, as every write does in a
   * last-write-wins bucket.
   */
  readonly replacedAll?: boolean | undefined;
  /**
   * Set if the state is stored in parts: the ID of the resolution, which is in the parts' keys, and how many there are.
   */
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
  /**
   * The bytes after the line of JSON: the encoded state before the last resolution, or `IN_PARTS`. {@link stateBefore}
   * reads it.
   */
  readonly before: Uint8Array;
}

type StoredState = Pick<KeyRecord, "before" | "parts">;

/**
 * Returns the fields with which a record holds the encoded state `body`. A large state is first stored in parts, under
 * the resolution's `id`.
 */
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

/** The key's state before its last resolution; undefined if one of the stored parts is gone. */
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

/**
 * Deletes the key's record and the state that it keeps for undo, if `isErased` holds for the time of its last
 * resolution.
 */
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

/**
 * The names of all keys that have a record of resolutions. This reads every record, because records are stored under
 * hashes of the names.
 */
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

/**
 * Decodes a key's record from its stored state. If two people resolved the key at the same time, the record has
 * siblings. The one with the later resolution is used, with the resolutions of both.
 */
function recordIn(keys: NodeKeys, state: KeyState, name: Name): KeyRecord | undefined {
  const records = live(state, keys.nowMs()).flatMap(({ value }) => decode(keys, value) ?? []);
  const ours = records.filter((record) => nameOf(record) === nameOf(name));
  const [last] = ours.toSorted((a, b) => (b.resolutions[0]?.at ?? 0) - (a.resolutions[0]?.at ?? 0));
  if (last === undefined || ours.length === 1) return last;
  const resolutions = ours.flatMap((each) => each.resolutions);
  return { ...last, resolutions: newest(resolutions, RESOLUTIONS_MAX) };
}

/**
 * Decodes a stored record. An invalid one gives undefined and counts as missing, for the reason given at `parsed` in
 * system-documents.ts.
 */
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

/**
 * The key in the system bucket that stores a key's record. It uses a hash of the name, because the name itself may
 * already have the maximum length.
 */
function placeOf(name: Name): Name {
  const hash = createHash("sha256").update(nameOf(name)).digest("hex");
  return { bucket: SYSTEM_BUCKET, key: RECORD_PREFIX + hash.slice(0, 32) };
}
