/**
 * The record of a key's conflict resolutions, for its history and for undo. It is stored in the system bucket as a line
 * of JSON that lists the resolutions, followed by the key's encoded state from before the last one. That state can be
 * many times larger than the limit for a value, so above `PART_BYTES` it is stored in parts, under keys of their own.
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
 * The versions that a resolution has replaced are stored for undo, in a record that begins with a line of JSON. This is
 * the most bytes of their encoded state that go into one stored value; a larger state is split into parts of this size.
 * The rest of a value's size limit is left for that line, which lists resolutions, each with the key's name.
 */
const PART_BYTES = 768 * 1024;
/**
 * A record for undo normally ends with the encoded state that a resolution has replaced. If that state is too large and
 * is stored in parts under other keys, these bytes take its place (version 2 of the record's format). They are not a
 * valid state, so a release that knows only version 1 ignores the record, instead of undoing to an empty state.
 */
const IN_PARTS = Uint8Array.of(0xff, 2);

interface Header extends Name {
  /** The latest resolutions of this key's conflicts, newest first. */
  readonly resolutions: readonly Resolution[];
  /**
   * The context with which the last resolution was written, in base64url. It covers the versions that were shown to the
   * person or rule that resolved them, and so tells an undo which ones to restore, unless `replacedAll` is set. It
   * covers none if the key was new.
   */
  readonly shown: string;
  /**
   * The key's context at the time when the undo of its last resolution began, in base64url; null if no undo has begun.
   * It is stored before any version is restored. A retry of the undo thereby learns that it is a retry, and uses this
   * same context, so that its versions count as the same writes.
   */
  readonly undoneWith: string | null;
  /**
   * If the last resolution was an edit of a document: the context that its write returned, in base64url. An undo
   * recognizes the resolution's own versions by it.
   */
  readonly leftWith?: string | undefined;
  /**
   * Whether the last resolution wrote a value or a delete. Missing in the records of release 0.1. An undo needs this to
   * tell whether a key without any version is what the resolution has left.
   */
  readonly wrote?: "value" | "delete" | undefined;
  /**
   * Whether the last resolution replaced all of the key's versions, even those that its context did not cover, as every
   * write does in a last-write-wins bucket. An undo must then restore them all.
   */
  readonly replacedAll?: boolean | undefined;
  /**
   * Set if the state that the last resolution replaced is too large for this record, and is stored in parts under keys
   * of their own. `id` is the resolution's ID, which is in those keys' names, and `count` is the number of parts.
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
   * What the stored record has after its first line, the JSON header: the key's encoded state from before its last
   * resolution, which an undo restores. If that state is stored in parts under other keys, this is the marker
   * `IN_PARTS`. {@link stateBefore} reads both forms.
   */
  readonly before: Uint8Array;
}

type StoredState = Pick<KeyRecord, "before" | "parts">;

/**
 * Prepares `body`, the encoded state that a resolution is about to replace, for the key's record for undo, and returns
 * that record's fields for it. A small state goes into the record itself. A large one is written here, in parts whose
 * keys contain the resolution's `id`, and the fields only refer to them.
 */
export async function storeState(keys: NodeKeys, { bucket }: Name, id: string, body: Uint8Array): Promise<StoredState> {
  if (body.length <= PART_BYTES) return { before: body };
  const parts = { id, count: Math.ceil(body.length / PART_BYTES) };
  // Each part begins with a line of JSON that names the resolved key's bucket, as the record for undo does. The
  // replicas use it to remove the part when that bucket is deleted.
  const line = Buffer.from(`${JSON.stringify({ bucket })}\n`);
  for (const [at, place] of placesOf(parts).entries()) {
    const value = Buffer.concat([line, body.subarray(at * PART_BYTES, (at + 1) * PART_BYTES)]);
    await keys.renewed().write(place, { value, context: new Uint8Array(), ...STORED });
  }
  return { before: IN_PARTS, parts };
}

/**
 * Reads the state that a key had before its last resolution, for an undo. A large state is stored in parts under
 * several keys, and the result is undefined if one of them is gone, or if they do not form a valid state.
 */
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

/**
 * Deletes the parts in which a large state was stored for the undo of a resolution, once that is no longer needed. A
 * state without parts needs nothing. Failures are ignored, because the parts also expire by their TTL.
 */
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

/**
 * Replaces the stored record of a key's conflict resolutions by the result of `change`, and keeps only the newest
 * resolutions in it.
 */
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
 * Deletes the stored record of a key's conflict resolutions, with the replaced versions that it keeps for undo, but
 * only if `isErased` holds for the time of the last resolution. So a key that was resolved again after its erasure
 * keeps its record.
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
 * The names of all keys for which a record of their conflict resolutions is stored. A purge of all keys with a prefix
 * needs this to find their records. It reads every record, because records are stored under hashes of the names.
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
 * Decodes the record of a key's conflict resolutions from `state`, the versions under which that record is stored. If
 * two people resolved the key at the same time, the record has siblings. The one with the later resolution is used,
 * with the resolutions of both.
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
 * Decodes the stored record of a key's conflict resolutions. An invalid one gives undefined and counts as missing, so
 * that it cannot block work on the key's conflicts. Clients of a cluster without tokens can overwrite such a record,
 * and so can a faulty member.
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
 * The key, in the cluster's internal bucket, under which the record of the conflict resolutions of `name` is stored. It
 * uses a hash of the name, because the name itself may already have the maximum length.
 */
function placeOf(name: Name): Name {
  const hash = createHash("sha256").update(nameOf(name)).digest("hex");
  return { bucket: SYSTEM_BUCKET, key: RECORD_PREFIX + hash.slice(0, 32) };
}
