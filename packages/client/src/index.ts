/**
 * The Kvorum client: typed buckets, direct connections to a key's replicas, and resolvers for conflicts.
 * @packageDocumentation
 */
export { Bucket } from "./buckets/bucket.js";
export type { BucketChange } from "./buckets/bucket-change.js";
export type { Collection, ItemCalls } from "./buckets/collection.js";
export type { WithCursor } from "./buckets/cursors.js";
export type { Duration } from "./buckets/durations.js";
export type { FindOptions } from "./buckets/find.js";
export type { Resolved, Siblings, Written } from "./buckets/found.js";
export type { ItemChanges, OfItem } from "./buckets/items.js";
export type { Conflict } from "./buckets/lists.js";
export type { Live, LiveOptions, LiveSource } from "./buckets/live.js";
export type { BatchOperation, BatchOutcomes, Entry, GetOutcome, Outcome, PutOutcome } from "./buckets/many.js";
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
} from "./buckets/options.js";
export type { MergePatch, Operations } from "./buckets/patch.js";
export type { Listed, Listing, Sorted } from "./buckets/value-lists.js";
export type { WatchEvent, WatchOptions } from "./buckets/watch.js";
export type { Codec, InputOf, StoredForm } from "./codecs/codec.js";
export { bytes, json, msgpack, text } from "./codecs/codecs.js";
export type * from "./codecs/options.js";
export { SchemaIssues } from "./codecs/schema-issues.js";
export type { ConsistentCollection, ConsistentItems, ConsistentItemCalls } from "./consistent/collection.js";
export { ConsistentBucket } from "./consistent/consistent-bucket.js";
export type * from "./consistent/options.js";
export type { DocumentCalls, DocumentCollection } from "./documents/collection.js";
export { Documents } from "./documents/documents.js";
export type { Editor, EditorOptions } from "./documents/editor.js";
export type { ListEditor, ListItem } from "./documents/list-editor.js";
export type * from "./documents/options.js";
export { Lock } from "./locks/lock.js";
export type { LockOptions, LockWaitOptions } from "./locks/take-lock.js";
export { fileStore } from "./offline/files.js";
export type { Offline } from "./offline/local-data.js";
export type { OfflineStore } from "./offline/store.js";
export type * from "./transactions/transaction.js";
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
  type KeyTrouble,
  type KvorumErrorCode,
  type KvorumErrorDetails,
  type Unmerged,
  type UnmergedPath,
  type Unreadable,
} from "./errors.js";
export type { ItemKey, Key } from "./base/key.js";
export { connect, Kvorum, type ConnectOptions } from "./kvorum.js";
export type { Answers, PartlyMerged, Question } from "./results/question.js";
export type { QuorumReport, Sibling } from "./results/read-result.js";
export { counter, type Counter } from "./resolvers/counter.js";
export type { FieldRules, FieldsOptions } from "./resolvers/fields.js";
export { Undecided, type AnyResolver, type History, type Resolver } from "./resolvers/resolver.js";
export { resolvers, type Ordered } from "./resolvers/resolvers.js";
export type { ThreeWayOptions } from "./resolvers/three-way.js";
export { union } from "./resolvers/union.js";
export { signGrant, type GrantListOptions, type GrantOptions } from "./sign-grant.js";
export { REQUEST_CHANNEL, type RequestTrace } from "./transports/trace.js";
export type { Token } from "./connection/tokens.js";
export type { TlsOptions } from "./tls/tls-options.js";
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
