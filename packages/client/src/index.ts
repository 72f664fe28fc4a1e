/**
 * The Kvorum client: typed buckets, direct connections to a key's replicas, and resolvers for conflicts.
 * @packageDocumentation
 */
export { Bucket } from "./handles/bucket.js";
export type { BucketChange } from "./options/bucket-change.js";
export type { Collection, ItemCalls } from "./handles/bucket-collection.js";
export type { WithCursor } from "./calls/cursors.js";
export type { Duration } from "./base/durations.js";
export type { Resolved, Siblings, Written } from "./calls/found.js";
export type { ItemChanges, OfItem } from "./calls/items.js";
export type { Conflict } from "./calls/lists.js";
export type { Live, LiveOptions, LiveSource } from "./calls/live.js";
export type { BatchOperation, BatchOutcomes, Entry, GetOutcome, PutOutcome } from "./calls/many.js";
export type {
  BatchOptions,
  BucketDefaults,
  BucketModel,
  BucketOptions,
  CallOptions,
  ClientDefaults,
  CursorOptions,
  EntriesOptions,
  KeysOptions,
  ListOptions,
  PatchOptions,
  PutOptions,
  RangeOptions,
  ReadOptions,
  ResolveOptions,
  SchemaBucketOptions,
  UnreadableOptions,
  UpdateOptions,
  WriteOptions,
  DeleteOptions,
  Outcome,
  FindOptions,
} from "./options/buckets.js";
export type { MergePatch, Operations } from "./kinds/plain/patch.js";
export type { Listed, Listing, Sorted } from "./calls/value-lists.js";
export type { CountOptions } from "./calls/count.js";
export type * from "./queries/options.js";
export type { Queried, Queries, QueryCalls } from "./queries/queries.js";
export type { Chosen, Operators, Path, ValueAt, Where } from "./queries/where.js";
export type { ChangeHandler, SubscribeOptions } from "./calls/subscribe.js";
export type { Change, WatchEvent, WatchOptions } from "./calls/watch.js";
export type { Codec, InputOf, StoredForm } from "./values/codecs/codec.js";
export { bytes, json, msgpack, text } from "./values/codecs/codecs.js";
export type * from "./values/codecs/options.js";
export { SchemaIssues } from "./values/codecs/schema-issues.js";
export type { ConsistentCollection, ConsistentItems, ConsistentItemCalls } from "./handles/consistent-collection.js";
export { ConsistentBucket } from "./handles/consistent-bucket.js";
export type * from "./options/consistent.js";
export type { DocumentCalls, DocumentCollection } from "./handles/document-collection.js";
export { Documents } from "./handles/documents.js";
export type { Editor, EditorOptions } from "./editing/editor.js";
export type { ListEditor, ListItem } from "./editing/list-editor.js";
export type * from "./options/documents.js";
export { Lock } from "./handles/locks/lock.js";
export type { LockOptions, LockWaitOptions } from "./handles/locks/take-lock.js";
export { fileStore } from "./editing/offline/files.js";
export type { Offline } from "./editing/offline/local-data.js";
export type { PendingChange } from "./editing/offline/pending.js";
export type { OfflineStore } from "./base/offline-store.js";
export type * from "./handles/transactions/transaction.js";
export {
  ClosedError,
  ConditionFailedError,
  ConflictError,
  KvorumError,
  OverloadedError,
  QuorumNotMetError,
  ResolverError,
  TimeoutError,
  UnreachableError,
  ValidationError,
  type ItemFailure,
  type KeyTrouble,
  type KvorumErrorCode,
  type KvorumErrorDetails,
  type Unmerged,
  type UnmergedPath,
  type Unreadable,
} from "./base/errors.js";
export type { ItemKey, Key } from "./base/key.js";
export { connect, Kvorum, type ConnectOptions } from "./handles/kvorum.js";
export type { Answers, PartlyMerged, Question } from "./base/results/question.js";
export type { QuorumReport, Sibling } from "./base/results/read-result.js";
export { counter, type Counter } from "./values/resolvers/counter.js";
export type { FieldRules, FieldsOptions } from "./values/resolvers/fields.js";
export { Undecided, type AnyResolver, type History, type Resolver } from "./values/resolvers/resolver.js";
export { resolvers, type Ordered } from "./values/resolvers/resolvers.js";
export type { ThreeWayOptions } from "./values/resolvers/three-way.js";
export { union } from "./values/resolvers/union.js";
export { signGrant, type GrantListOptions, type GrantOptions } from "./sign-grant.js";
export { REQUEST_CHANNEL, type RequestTrace } from "./port/trace.js";
export type { Token } from "./connection/tokens.js";
export type { TlsOptions } from "./base/tls/tls-options.js";
export type {
  BucketConfig,
  GrantEntry,
  GrantLimits,
  GrantListEntry,
  GrantRight,
  IndexFilter,
  IndexSetting,
  IndexSettings,
  IndexValue,
  MergeRule,
  MergeRules,
  QuorumArg,
  Trace,
  TracedCall,
  TracedHint,
} from "@kvorum/core/client";
