/**
 * Writes the resolution of a key's conflict (a *decision*), which a rule or a person has made. The key's state is
 * stored first, so that the resolution can be undone (undo.ts). A write that the person or rule has not seen is not
 * overwritten (Dynamo §4.4), unless the bucket is last-write-wins.
 */
import { randomUUID } from "node:crypto";
import {
  EMPTY_STATE,
  conflictStory,
  isEmptied,
  isHiddenByDelete,
  live,
  isTokenOfNothing,
  peekContext,
  versionsOf,
  type KeyState,
  type Sibling,
} from "@kvorum/core";
import { expiresProblem, writeBack, type EncodedValue, type WriteBack } from "@kvorum/core/checks";
import {
  afterChanges,
  decisionWrite,
  expiring,
  isWrittenBy,
  shownIn,
  shownVersion,
  unharmed,
} from "./decision-writes.js";
import { remember, storedRule, type Resolution, type Rule } from "./history.js";
import { changeRecord, dropState, readRecord, storeState, type KeyRecord } from "./key-record.js";
import { DECIDE, ITEM_WRITE, RECORD } from "./computations.js";
import { type KeyWrite, type Name, type NodeKeys, type ReadKey, type Saver } from "./node-keys.js";
import { NodeFailure } from "../base/node-failure.js";
import { readAsPrograms } from "./inbox.js";
import { returnable, returnedState } from "./shown-state.js";
import { setNote } from "./notes.js";
import type { Undecided, Way } from "./rules.js";

export interface Decision {
  /**
   * The resolution's ID; by default a random one. An undo needs it, so a caller that chooses it can undo a resolution
   * that has taken effect although the call has failed.
   */
  readonly id?: string;
  /**
   * The causal context of the read on which the resolution is based. The versions that it covers are the ones being
   * resolved. It may be empty if that read found no key.
   */
  readonly context: Uint8Array;
  /**
   * The key's encoded state, as the client got it together with `context` (shown-state.ts). It supplies the versions
   * that the person has seen, even if other writes have replaced them since. Without it, the versions being resolved
   * are those of the key's current state that `context` covers.
   */
  readonly state?: Uint8Array | undefined;
  /**
   * Whether the value is written as an edit of a document, so that conflicts at the paths that it does not change stay
   * unresolved. Otherwise it resolves all conflicts among the versions that `context` covers.
   */
  readonly isDocument?: boolean | undefined;
  /**
   * Set if this is the save of an edited document, which a client may send more than once. It names the caller and the
   * read that was edited, and the write's idempotency key is derived from these. A resend must have the same `id` too,
   * and then has no further effect.
   */
  readonly saver?: Saver | undefined;
  /**
   * What to write: a delete, the merge of the shown versions, or a value. If a value's content type or expiry is left
   * out, it comes from the shown version that has the same bytes. If none has, the value gets the content type that all
   * shown values share, or else a generic one, and the latest of their expiry times.
   */
  readonly result:
    | { readonly delete: true }
    | { readonly merge: Way }
    | (EncodedValue & { readonly contentType?: string | undefined; readonly expires?: number | null | undefined });
  readonly how: string;
  readonly by: string | undefined;
  /**
   * Set if a rule (such as `newest`) made this resolution while it was run over many keys. `id` identifies that run.
   */
  readonly batch?: { readonly id: string; readonly rule: Rule };
}

export interface Resolved {
  readonly resolution: Resolution;
  readonly context: Uint8Array;
  /**
   * The number of values that the key has after the resolution. It is normally 1, or 0 after a delete. It can be higher
   * if there was a concurrent write, or if the edit of a document has left conflicts.
   */
  readonly siblings: number;
  /**
   * The number of values that the key has besides the resolution's own. They come from writes that the resolution's
   * context did not cover.
   */
  readonly newer: number;
  /**
   * The number of values that the resolution's context did not cover, but that it has replaced anyway, because the
   * bucket is last-write-wins. 0 in other buckets.
   */
  readonly overwritten: number;
  /**
   * The number of conflicts that the key still has after the resolution: one for each conflicting path. A conflict
   * about the whole value, as between binary values or with a delete, counts as one path. Undefined if the number could
   * not be computed.
   */
  readonly questions: number | undefined;
}

/**
 * Thrown if a request asks to resolve a conflict by merging its versions automatically, but that gives no result, for
 * example because some paths still conflict. `undecided` says why.
 */
export class Unmerged extends Error {
  override readonly name = "Unmerged";

  constructor(readonly undecided: Undecided) {
    super(undecided.why);
  }
}

export async function resolve(keys: NodeKeys, name: Name, decision: Decision): Promise<Resolved> {
  const { how, by, batch, saver } = decision;
  const table = keys.tableOf(name.bucket);
  // An empty context means that the client's read found no key. But a document's write without a context overwrites
  // any value that another client has put since. So, except in a DynamoDB table, the write gets a special context that
  // covers no version, and thus replaces none (I1130).
  const isNew = decision.context.length === 0 && table === undefined;
  const seen = isNew ? keys.node.contextOfNothing(keys.keyOf(name).id) : decision.context;
  if (keys.node.bucketConfig(name.bucket).consistency === "consistent")
    throw refusal(
      `the bucket ${name.bucket} is consistent, so its keys have no conflicts to resolve: write the value instead`,
    );
  const found = await keys.read(name);
  const shown = shownIn(keys, name.bucket, found.state, seen);
  const { result, state, isDocument = false } = decision;
  const read = state === undefined ? found.state : returnedState(keys, state, seen);
  const basis = state === undefined ? shown : shownIn(keys, name.bucket, read, seen);
  const chosen = "merge" in result ? await merged(keys, name, result.merge, { ...read, siblings: basis }) : result;
  const needsExpiry = "value" in chosen && chosen.expires === undefined;
  const sources = needsExpiry && state === undefined ? await withExpired(keys, name, found, seen, shown) : basis;
  const asked = { ...writeOf(keys, chosen, seen, sources), context: seen };
  if (isDocument && (table !== undefined || !("value" in result)))
    throw refusal('"document" needs a "value", and is not for the items of tables');
  const write =
    table === undefined ? asked : await keys.compute(ITEM_WRITE, { table, name, write: asked, versions: basis });
  const changes = isDocument ? undefined : await changesOf(keys, name.bucket, read, write);
  const document = isDocument ? ({ action: "put", read: returnable(state ?? found.body) } as const) : undefined;
  const first = saver && (await unharmed(readRecord(keys, name)))?.resolutions.find(({ id }) => id === decision.id);
  // The key's recorded resolutions already have this ID, so the client has sent this save of a document before. The
  // write is repeated, and its idempotency key keeps it from applying twice. The data for undo is left as the first
  // attempt stored it, because only that has the state from before the save.
  if (first !== undefined)
    return repeated(keys, name, first, await keys.write(name, { ...write, document, writer: by, saver }));
  const replacedAll = keys.keepsLastWrite(name.bucket);
  const unseen = live(found.state, keys.nowMs()).filter((version) => !shown.includes(version)).length;
  const overwritten = replacedAll ? unseen : 0;
  const isConcurrent = !replacedAll && isWrittenSince(keys, found.state, seen);
  const entry: Resolution = {
    id: decision.id ?? randomUUID(),
    at: keys.nowMs(),
    by: by ?? null,
    ...name,
    how,
    ...storedRule(batch?.rule),
    batch: batch?.id ?? null,
    versions: basis.length + overwritten,
    count: 1,
    pages: 0,
    undone: null,
    wasConcurrent: isConcurrent || undefined,
  };
  const decided: KeyRecord = {
    ...name,
    resolutions: [],
    shown: Buffer.from(seen).toString("base64url"),
    undoneWith: null,
    wrote: write.value === undefined ? "delete" : "value",
    replacedAll,
    ...(await unharmed(storeState(keys, name, entry.id, found.body))),
  };
  const { resolution, earlier } = await unharmed(record(keys.renewed(), name, decided, entry));
  const operation = decisionWrite(resolution.id);
  const context = await keys
    .renewed()
    .write(name, { ...write, changes, document, writer: by, operation, saver, isFirst: true })
    .catch(async (error: unknown) => {
      if (error instanceof NodeFailure && error.problem.effect === "none") {
        await keys.afterwards("a refused decision is in its key's history", async (later) => {
          await changeRecord(later, name, () => earlier ?? decided);
          await dropState(later, decided);
        });
      }
      throw error;
    });

  await dropState(keys, earlier);
  const now = await keys.afterwards("a key was not read after a decision", (later) => later.read(name));
  const leftWith = isDocument ? Buffer.from(context).toString("base64url") : undefined;
  if (isDocument) {
    await keys.afterwards("an edit of a document cannot be undone", (later) =>
      changeRecord(later, name, (known = decided) =>
        known.resolutions[0]?.id === entry.id ? { ...known, leftWith } : known,
      ),
    );
  }
  const isOwn = isWrittenBy(keys, name, [operation], leftWith);
  const questions =
    now &&
    (await keys.afterwards("a key was not merged after a decision", (later) => questionsIn(later, name, now.state)));
  const standing = now && live(now.state, keys.nowMs());
  const newer = standing?.filter((version) => !isOwn(version)).length ?? unseen - overwritten;
  if (batch === undefined) {
    await keys.afterwards("a decision is not in the history", async (later) => {
      await remember(later, resolution);
      if (questions === 0 || (newer === 0 && !isDocument))
        await setNote(later, name, { postponed: null, assigned: null, by: entry.by, at: entry.at });
    });
  }
  const siblings = standing?.length ?? newer + (write.value === undefined ? 0 : 1);
  return { resolution, context, siblings, newer, overwritten, questions };
}

/**
 * Whether the key has a version, a value or a delete, that the read which gave `context` had not seen. If so, a
 * resolution that is based on that read is concurrent with another write, and cannot be undone. If the read found no
 * key, only values count.
 */
function isWrittenSince(keys: NodeKeys, { siblings }: KeyState, context: Uint8Array): boolean {
  if (context.length === 0 || isTokenOfNothing(context)) return siblings.some(({ deleted }) => !deleted);
  const seen = peekContext(keys.primitives.text, context)?.vector;
  return siblings.some(({ dot }) => !seen?.covers(dot));
}

async function repeated(keys: NodeKeys, name: Name, resolution: Resolution, context: Uint8Array): Promise<Resolved> {
  const { state } = await afterChanges("the save is stored", keys.renewed().read(name));
  const standing = live(state, keys.nowMs());
  const isOwn = isWrittenBy(keys, name, [], Buffer.from(context).toString("base64url"));
  const newer = standing.filter((version) => !isOwn(version)).length;
  const questions = await keys.afterwards("a key was not merged after a decision", (later) =>
    questionsIn(later, name, state),
  );
  return { resolution, context, siblings: standing.length, newer, overwritten: 0, questions };
}

async function questionsIn(keys: NodeKeys, { bucket }: Name, state: KeyState): Promise<number | undefined> {
  const { versions } = conflictStory(bucket, state, keys.nowMs());
  return versions.length < 2 ? 0 : (await readAsPrograms(keys, bucket, versions))?.questions;
}

type Chosen = Exclude<Decision["result"], { merge: Way }>;

/**
 * Computes what the rule `way` (such as `newest`) would write to resolve a conflict among `values`, the key's versions
 * that are not deletes, oldest first. An item of a DynamoDB table whose newest version in `state` is a delete counts as
 * deleted, and is left unresolved: a rule chooses only among values, and so would bring the item back.
 */
export async function decideByRule(
  keys: NodeKeys,
  name: Name,
  way: Way,
  state: KeyState,
  values: readonly Sibling[],
): Promise<WriteBack | Undecided> {
  if (isHiddenByDelete(name.bucket, state)) return { why: "its newest version is a delete", open: [] };
  return keys.compute(DECIDE, {
    versions: values,
    rules: keys.rulesOf(name.bucket),
    way,
  });
}

async function merged(keys: NodeKeys, name: Name, way: Way, shown: KeyState): Promise<Chosen> {
  const values = shown.siblings.filter(({ deleted }) => !deleted);
  if (values.length === 0) throw refusal("the context covers no value that could be merged; read the key again");
  const decided = await decideByRule(keys, name, way, shown, values);
  if ("why" in decided) throw new Unmerged(decided);
  return decided;
}

/**
 * Adds to `shown`, the key's unexpired versions that `context` covers, those that it covers and that have expired since
 * the person read them. The value that the person chose may be one of these, and must then not be written as if it had
 * no expiry (I551).
 * @throws NodeFailure if versions that the person read are no longer stored, so that their expiry is not known
 */
async function withExpired(
  keys: NodeKeys,
  name: Name,
  { state, hasExpired }: ReadKey,
  context: Uint8Array,
  shown: readonly Sibling[],
): Promise<readonly Sibling[]> {
  const seen = context.length === 0 ? undefined : peekContext(keys.primitives.text, context)?.vector;
  if (seen === undefined) return shown;
  const expired = hasExpired ? await keys.readExpired(name) : [];
  const wasEmptied = expired.some(
    (each) => isEmptied(each) && !seen.covers(each.dot) && seen.dominates(each.clock.before(each.dot)),
  );
  if (wasEmptied || (shown.length === 0 && !state.vector.dominates(seen)))
    throw refusal(
      "the versions that were shown have expired or were deleted; nothing was changed, so read the key again",
    );
  return [...expired.filter((each) => seen.covers(each.dot) && !isEmptied(each)), ...shown];
}

function refusal(detail: string): NodeFailure {
  return new NodeFailure({ code: "bad-parameter", detail, effect: "none" });
}

/**
 * Turns the result that was chosen for a conflict into a write. A content type or expiry that it lacks is derived from
 * `shown`, the versions being resolved, as {@link Decision.result} describes.
 * @throws NodeFailure if the expiry is invalid, or if the write would remove more than was chosen: a delete without a
 * context, or a value that has already expired
 */
function writeOf(
  keys: NodeKeys,
  result: Chosen,
  context: Uint8Array,
  shown: readonly Sibling[],
): Omit<KeyWrite, "context"> {
  if ("delete" in result) {
    if (context.length === 0 || isTokenOfNothing(context))
      throw refusal("a delete needs the context of the versions that were shown");
    return { value: undefined };
  }
  const { value, encoding } = result;
  const kept = writeBack(shown.map(shownVersion), { kind: "value", value, encoding });
  const { contentType = kept.contentType, expires = kept.expires } = result;
  const problem = typeof expires === "number" ? expiresProblem(expires) : undefined;
  if (problem !== undefined) throw refusal(problem);
  if (typeof expires === "number" && expires <= keys.nowMs()) {
    const when = new Date(expires).toISOString();
    throw refusal(`this value expired at ${when}, so writing it would delete the key; nothing was changed`);
  }
  return { value: Buffer.from(value, encoding), contentType, ...expiring(expires) };
}

/**
 * Stores `decided`, the data for undoing a new resolution, as the record of the key's resolutions. `entry` becomes its
 * newest resolution, followed by the latest ones of the previous record. Returns the stored entry and the previous
 * record.
 */
async function record(
  keys: NodeKeys,
  name: Name,
  decided: KeyRecord,
  entry: Resolution,
): Promise<{ readonly resolution: Resolution; readonly earlier: KeyRecord | undefined }> {
  let resolution = entry;
  let earlier: KeyRecord | undefined;
  await changeRecord(keys, name, (known) => {
    earlier = known;
    const before = known?.resolutions ?? [];
    // The new resolution must sort as the newest, even if the previous one was made on a member whose clock is ahead.
    resolution = { ...entry, at: Math.max(entry.at, (before[0]?.at ?? 0) + 1) };
    return { ...decided, resolutions: [resolution, ...before] };
  });
  return { resolution, earlier };
}

/**
 * Computes the change record for the value that resolves a conflict. It records the value that was chosen at each
 * conflicting path as set by this write (I297). Undefined where no record is needed, as for a delete or under
 * last-write-wins, and if the values are too large. It is also undefined if `state` lacks a version that the context
 * covers, because a record without that version's changes would be wrong.
 */
async function changesOf(
  keys: NodeKeys,
  bucket: string,
  state: KeyState,
  { value, contentType = "", context }: KeyWrite,
): Promise<Uint8Array | undefined> {
  const { text } = keys.primitives;
  // A write that creates the key has no earlier versions to be compared with, so no change record is computed here.
  const seen = context.length === 0 || isTokenOfNothing(context) ? undefined : peekContext(text, context)?.vector;
  if (value === undefined || seen === undefined || keys.keepsLastWrite(bucket)) return undefined;
  const read = versionsOf(state).filter(({ dot }) => seen.covers(dot));
  if (!read.reduce((all, { clock }) => all.union(clock), EMPTY_STATE.vector).dominates(seen)) return undefined;
  const { merge: rules = {}, changes } = keys.node.bucketConfig(bucket);
  return keys.computeIfPossible(RECORD, {
    versions: read,
    written: { value, contentType },
    rules,
    changes,
    purpose: "assign",
  });
}
