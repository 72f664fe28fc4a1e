/**
 * Checks that the table of the options which each call accepts (options/calls.ts) agrees with the calls' TypeScript
 * types. This file has no runtime code, and fails to compile if a type has an option that the table would refuse.
 */
import type { CountOptions } from "../calls/count.js";
import type { LiveOptions } from "../calls/live.js";
import type { SubscribeOptions } from "../calls/subscribe.js";
import type { WatchOptions } from "../calls/watch.js";
import type { EditorOptions } from "../editing/editor.js";
import type * as plain from "../options/buckets.js";
import type { CallName, CALLS } from "../options/calls.js";
import type * as consistent from "../options/consistent.js";
import type * as documents from "../options/documents.js";
import type * as queries from "../queries/options.js";
import type { ConnectOptions } from "./kvorum.js";
import type { LockOptions, LockWaitOptions } from "./locks/take-lock.js";
import type { TransactionOptions, TransactionPutOptions } from "./transactions/transaction.js";

type ValuesOptions = plain.KeysOptions & plain.CursorOptions & plain.UnreadableOptions;

interface OptionsOfCalls {
  get: plain.ResolveOptions<never>;
  getSiblings: plain.ReadOptions;
  put: plain.PutOptions;
  delete: plain.DeleteOptions & plain.PutOptions;
  update: plain.UpdateOptions<never>;
  touch: Omit<plain.UpdateOptions<never>, "ttl" | "ifExists">;
  patch: plain.PatchOptions;
  keys: plain.KeysOptions;
  entries: plain.EntriesOptions<never>;
  range: plain.RangeOptions<never>;
  batch: plain.BatchOptions;
  watch: WatchOptions;
  "consistent watch": WatchOptions;
  subscribe: SubscribeOptions;
  "documents.subscribe": SubscribeOptions;
  "consistent subscribe": SubscribeOptions;
  unsubscribe: plain.CallOptions;
  count: CountOptions<plain.RangeOptions<never>>;
  "documents.count": CountOptions<plain.FindOptions & queries.Query> & queries.Grouping;
  "consistent count": CountOptions<consistent.ConsistentFindOptions & queries.Query> & queries.Grouping;
  "documents.explain": plain.FindOptions & queries.Query & queries.Grouping & queries.Choosing;
  "consistent explain": consistent.ConsistentFindOptions & queries.Query & queries.Grouping & queries.Choosing;
  "documents.patchWhere": queries.BulkQuery & queries.PatchWhereOptions;
  "consistent patchWhere": queries.BulkQuery & queries.PatchWhereOptions;
  "documents.deleteWhere": queries.BulkQuery & queries.DeleteWhereOptions;
  "consistent deleteWhere": queries.BulkQuery & queries.DeleteWhereOptions;
  "documents.backfill": queries.BackfillOptions;
  "consistent backfill": queries.BackfillOptions;
  "documents.indexes": queries.IndexesOptions;
  "consistent indexes": queries.IndexesOptions;
  live: LiveOptions;
  conflicts: plain.ListOptions & plain.UnreadableOptions;
  bucket: plain.BucketOptions<never> | plain.SchemaBucketOptions<never>;
  documents: documents.DocumentsOptions<never>;
  "documents.get": plain.ReadOptions;
  "documents.update": documents.InitialOptions<never>;
  "documents.put": documents.SaveOptions;
  "documents.patch": plain.PatchOptions;
  "documents.decide": documents.DecideOptions;
  "documents.delete": plain.DeleteOptions & documents.SaveOptions;
  "documents.touch": Omit<documents.DocumentUpdateOptions, "ttl" | "ifExists">;
  "documents.entries": ValuesOptions;
  "documents.range": Omit<plain.RangeOptions<never>, "resolve">;
  "documents.find": plain.FindOptions & queries.Query & queries.Choosing;
  "documents.watch": WatchOptions;
  "documents.edit": EditorOptions;
  "documents.editAll": EditorOptions;
  consistentBucket: consistent.ConsistentBucketOptions<never> | consistent.ConsistentSchemaOptions<never>;
  "consistent get": consistent.ConsistentReadOptions;
  "consistent put": consistent.ConsistentPutOptions;
  "consistent delete": consistent.ConsistentDeleteOptions;
  "consistent update": consistent.ConsistentUpdateOptions;
  "consistent touch": Omit<consistent.ConsistentUpdateOptions, "ttl" | "ifExists">;
  "consistent patch": consistent.ConsistentPatchOptions;
  "consistent entries": ValuesOptions;
  "consistent range": consistent.ConsistentRangeOptions;
  "consistent find": consistent.ConsistentFindOptions & queries.Query & queries.Choosing;
  "consistent batch": plain.CallOptions;
  transaction: TransactionOptions;
  "tx.get": object;
  "tx.put": TransactionPutOptions;
  "tx.delete": object;
  lock: LockWaitOptions;
  tryLock: LockOptions;
  configuration: plain.CallOptions;
  configure: plain.CallOptions;
  deleteBucket: plain.CallOptions;
  connect: ConnectOptions;
  openFake: plain.ClientDefaults;
}

type NamesIn<Options> = Options extends unknown ? keyof Options & string : never;

/**
 * Each option that a call's TypeScript type has, but that the table `CALLS` does not list for the call, as in `put:
 * purge`. It must be `never`, or the call would reject that option at runtime.
 */
type Unlisted = {
  [Call in CallName]: `${Call}: ${Exclude<NamesIn<OptionsOfCalls[Call]>, (typeof CALLS)[Call][number]>}`;
}[CallName];

type None<Names extends never> = Names;
export type AllAreListed = None<Unlisted>;
