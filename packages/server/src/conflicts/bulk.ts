/**
 * Resolves many conflicts by one rule, such as `newest`, a page of keys at a time, and undoes such a run. Each key's
 * resolution is written by `resolve`, like a person's, and so keeps the replaced versions for an undo.
 */
import { createHash, randomUUID } from "node:crypto";
import { compareAge, formatDot, limits, live, versionsOf, type ConflictViews, type Sibling } from "@kvorum/core";
import type { WriteBack } from "@kvorum/core/checks";
import { z } from "zod";
import { eachOf } from "./at-once.js";
import { afterChanges } from "./decision-writes.js";
import { KEPT_SECONDS, remember, readHistory, storedRule, type Resolution, type Rule } from "./history.js";
import { nameIn, type Name, type NodeKeys } from "./node-keys.js";
import { NodeFailure } from "../base/node-failure.js";
import { readNotes } from "./notes.js";
import { decideByRule, resolve } from "./resolve.js";
import { ITEM_WRITE } from "./computations.js";
import { ChangedSince, undo, UnknownResolution } from "./undo.js";
import { changeDocument, readDocument, type DocumentKind } from "./system-documents.js";
import { postponedKeys } from "./inbox.js";

/**
 * A key from the results of a dry run, which shows what a rule would write for each conflict without writing it. `seen`
 * is a hash of the key's versions and of that result. The real run skips the key if the hash has changed.
 */
export interface Previewed extends Name {
  readonly seen: string;
}

export interface BulkOrder {
  readonly rule: Rule;
  /**
   * The keys that an earlier dry run has shown. If set, the rule is applied only to these, and not to the next page of
   * the cluster's list of conflicts.
   */
  readonly previewed: readonly Previewed[] | undefined;
  readonly bucket: string | undefined;
  readonly ageMs: number;
  readonly merges?: boolean | undefined;
  readonly limit: number;
  readonly cursor: string | undefined;
  readonly dryRun: boolean;
  /**
   * The ID of one run of a rule over many keys, which takes one request for each page of keys. The first request leaves
   * it undefined, and gets a new ID in its result. Later ones pass that ID, so that all pages form one entry in the
   * history of resolutions, and can be undone together.
   */
  readonly batch: string | undefined;
  readonly by: string | undefined;
}

export interface BulkResult extends Name {
  readonly versions: number;
  readonly outcome: "resolved" | "skipped" | "failed";
  /** The reason, if the key was skipped or failed. */
  readonly why?: string;
  readonly decided?: WriteBack;
  /**
   * Set if `decided`, the value that the rule has chosen, is left out to keep the response small: together, the values
   * of this page's results would exceed `limits.batchBytesMax`.
   */
  readonly omitted?: true;
  /**
   * Only in a dry run: a hash of the key's versions and of `decided`, the value that the rule would write. The client
   * can send it back with the real run, which then skips the key if either has changed.
   */
  readonly seen?: string;
}

export interface BulkPage {
  /**
   * The ID of this run of a rule over many conflicts. The client passes it with its request for the next page, or to
   * undo the whole run. Null for a dry run, which writes nothing.
   */
  readonly batch: string | null;
  readonly results: readonly BulkResult[];
  readonly cursor: string | null;
}

/**
 * A key whose conflict a rule (such as `newest`) has resolved, with the ID of that resolution. It is stored so that the
 * rule's run can be undone. A key is also listed if its write has failed with an unknown effect. An item of an ordered
 * bucket also has its sort key.
 */
type Done = readonly [bucket: string, key: string, resolution: string, ...sort: string[]];

const doneKind: DocumentKind<readonly Done[]> = {
  empty: [],
  schema: z.array(z.tuple([z.string(), z.string(), z.string()], z.string())),
  merge: (a, b) => [...new Map([...a, ...b].map((done) => [done[2], done])).values()],
};

export async function applyRule(keys: NodeKeys, order: BulkOrder): Promise<BulkPage> {
  const { bucket, dryRun, rule, by, previewed } = order;
  const page = previewed === undefined ? await pageOf(keys, order) : { conflicts: previewed, cursor: null };
  const batch = { id: order.batch ?? randomUUID(), rule };
  const done: Done[] = [];
  let room = limits.batchBytesMax;
  const results = await eachOf<Wanted, BulkResult>(page.conflicts, async (conflict) => {
    const result = await one(keys.renewed(), conflict, { ...order, batch, done });
    const { decided, ...rest } = result;
    return decided !== undefined && "value" in decided && (room -= decided.value.length) < 0
      ? { ...rest, omitted: true }
      : result;
  });
  if (!dryRun && done.length > 0) {
    const state = `the rule has resolved ${done.length} of these keys, which may have to be undone one by one`;
    await afterChanges(state, recordPage(keys.renewed(), { ...batch, bucket: bucket ?? null, by: by ?? null }, done));
  }
  return { batch: dryRun ? null : batch.id, results, cursor: page.cursor };
}

async function pageOf(keys: NodeKeys, { bucket, ageMs, merges, limit, cursor }: BulkOrder): Promise<ConflictViews> {
  const except = postponedKeys(keys, await readNotes(keys));
  const scope = { ...(bucket !== undefined && { bucket }), ...(cursor !== undefined && { cursor }) };
  return await keys.conflicts({ limit, ageMs, except, ...scope, ...(merges !== undefined && { merges }) });
}

type Wanted = Name & Partial<Previewed>;

async function one(
  keys: NodeKeys,
  wanted: Wanted,
  { rule, dryRun, by, batch, done }: Omit<BulkOrder, "batch"> & { batch: { id: string; rule: Rule }; done: Done[] },
): Promise<BulkResult> {
  const { bucket, key, sort, seen: previewed } = wanted;
  const name = nameIn(wanted);
  try {
    const { state, body, context } = await keys.read(name);
    const versions = live(state, keys.nowMs()).toSorted(compareAge);
    const result = { ...name, versions: versions.length };
    if (versions.length < 2) return { ...result, outcome: "skipped", why: "it has been resolved meanwhile" };
    const decided = await decideByRule(keys, name, rule, state, versions);
    if ("why" in decided) return { ...result, outcome: "skipped", why: decided.why };
    const seen = fingerprint(versionsOf(state), decided);
    if (previewed !== undefined && previewed !== seen) {
      return { ...result, outcome: "skipped", why: "it has changed since the preview" };
    }
    if (dryRun) {
      // The value that the rule has chosen may not be a valid item of its DynamoDB table, for example because it is too
      // large. The dry run checks that too, so that it fails where the real run would.
      const table = keys.tableOf(bucket);
      if (table !== undefined && "value" in decided)
        await keys.compute(ITEM_WRITE, {
          table,
          name,
          write: { value: Buffer.from(decided.value, decided.encoding), context },
          versions,
        });
      return { ...result, outcome: "resolved", decided, seen };
    }
    const id = randomUUID();
    const entry: Done = [bucket, key, id, ...(sort === undefined ? [] : [sort])];
    await resolve(keys.renewed(), name, {
      id,
      context,
      state: body,
      result: decided,
      how: `rule "${rule}"`,
      by,
      batch,
    }).catch((error: unknown) => {
      // The resolution's write has failed, but may have taken effect. So the key is still recorded among those that an
      // undo of the rule's run visits. If the write had no effect, the undo leaves the key alone.
      if (error instanceof NodeFailure && error.problem.effect === "unknown") done.push(entry);
      throw error;
    });
    done.push(entry);
    return { ...result, outcome: "resolved", decided };
  } catch (error) {
    if (!(error instanceof NodeFailure)) throw error;
    return { ...name, versions: 0, outcome: "failed", why: error.message };
  }
}

/**
 * A hash of a key's versions and of `decided`, which a rule would write to resolve their conflict. A dry run returns
 * it, and the real run compares it, so as to write only what was previewed. `decided` is included because the bucket's
 * merge rules may change in between (I296).
 */
function fingerprint(versions: readonly Sibling[], decided: WriteBack): string {
  const dots = versions.map(({ dot }) => formatDot(dot));
  return createHash("sha256")
    .update(JSON.stringify([dots, decided]))
    .digest("base64url")
    .slice(0, 22);
}

/**
 * The keys whose conflicts a rule has resolved are listed in stored JSON documents, for undo. This is the most entries
 * in one such document: `items` applies if any has a sort key, and otherwise `keys`. That many fit into the size limit
 * of a value, even if each byte of their names takes six in JSON, as `\u0001` does.
 */
const DONE_PER_DOCUMENT = { keys: 128, items: 24 };

/**
 * Records the keys that a rule has resolved in one page of its run, so that the run can be undone, and updates the
 * run's entry in the cluster's history of resolutions. The keys go into numbered documents of their own, so that no
 * document becomes large.
 */
async function recordPage(
  keys: NodeKeys,
  { id, rule, bucket, by }: { id: string; rule: Rule; bucket: string | null; by: string | null },
  done: readonly Done[],
): Promise<void> {
  const known = (await readHistory(keys)).find((each) => each.id === id);
  let pages = known?.pages ?? 0;
  // `pages` is the number of the next document to write. The history keeps only its latest entries, so it may have lost
  // this run's count. The loop skips the documents that exist, so as not to overwrite them.
  while ((await readPage(keys, id, pages)).length > 0) pages++;
  const size = DONE_PER_DOCUMENT[done.some((each) => each.length > 3) ? "items" : "keys"];
  for (let from = 0; from < done.length; from += size) {
    const to = (): readonly Done[] => done.slice(from, from + size);
    await changeDocument(keys, pageName(id, pages++), doneKind, { ttlSeconds: KEPT_SECONDS, to });
  }
  const entry: Resolution = {
    ...storedRule(rule),
    id,
    bucket,
    by,
    key: null,
    how: `rule "${rule}"`,
    batch: id,
    undone: null,
    at: known?.at ?? keys.nowMs(),
    versions: 0,
    count: (known?.count ?? 0) + done.length,
    pages,
  };
  await remember(keys, entry);
}

export interface UndonePage {
  readonly undone: number;
  /**
   * The number of keys whose undo was refused, for example because they have changed since the rule resolved them, or
   * because the versions to restore have expired or are no longer stored.
   */
  readonly changed: number;
  readonly cursor: string | null;
}

export async function undoRule(
  keys: NodeKeys,
  id: string,
  { page, by }: { readonly page: number; readonly by: string | undefined },
): Promise<UndonePage> {
  const [done, next] = await Promise.all([readPage(keys, id, page), readPage(keys, id, page + 1)]);
  if (done.length === 0) throw new UnknownResolution();
  const state = "the undo is not finished; send it again to continue";
  return await afterChanges(state, undoPage(keys, id, done, next.length === 0 ? null : String(page + 1), by));
}

/**
 * Undoes the resolutions in `done`, which is one page of the keys that the run `id` of a rule has resolved. A key that
 * has changed since is left as it is. `cursor` names the next page. If it is null, this page is the last, and the run
 * is marked as undone in the history of resolutions.
 */
async function undoPage(
  keys: NodeKeys,
  id: string,
  done: readonly Done[],
  cursor: string | null,
  by: string | undefined,
): Promise<UndonePage> {
  const results = await eachOf(done, async ([bucket, key, resolution, sort]) => {
    try {
      await undo(keys.renewed(), nameIn({ bucket, key, sort }), resolution, by);
      return true;
    } catch (error) {
      if (error instanceof ChangedSince || error instanceof UnknownResolution) return false;
      throw error;
    }
  });
  const entry = cursor === null ? (await readHistory(keys.renewed())).find((each) => each.id === id) : undefined;
  if (entry !== undefined) await remember(keys.renewed(), { ...entry, undone: { at: keys.nowMs(), by: by ?? null } });
  const undone = results.filter(Boolean).length;
  return { undone, changed: results.length - undone, cursor };
}

async function readPage(keys: NodeKeys, id: string, page: number): Promise<readonly Done[]> {
  return (await readDocument(keys, pageName(id, page), doneKind)).value;
}

function pageName(id: string, page: number): string {
  return `batch/${id}/${page}`;
}
