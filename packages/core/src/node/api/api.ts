/**
 * What the APIs (HTTP, the peer protocol, embedding) can ask of a node. Results are passed to callbacks, each of which
 * is called at most once.
 */
import type { MayList } from "../../access/rights.js";
import type { Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import type { KeyId, KeyKind, KeyNames } from "../../base/key-id.js";
import type { Discard } from "../../merging/write/discard-codec.js";
import type { ChangesSetting, MergeRules } from "../../merging/values/rules.js";
import type { MergeSettings } from "../../merging/read/settings.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { Requester } from "../../base/requester.js";
import type { RiskView } from "../../replication/risk.js";
import type { ConflictMode } from "../../versions/key-state.js";
import type { Sibling } from "../../versions/sibling.js";
import type { ClientPuts, ClientPutsSaid } from "../../wire/client-messages.js";
import type { GetCommand, Got, OperationTag, PutCommand, PutDone } from "../../wire/messages.js";
import type { Transact, Transacted } from "../../wire/transaction-messages.js";
import type { Attempts } from "./attempts.js";
import type { FindQuery, FoundPage, IndexListQuery, IndexView } from "./bucket-indexes.js";
import type { CutApi } from "./cuts.js";
import type { Functions } from "./functions.js";
import type { IndexSettings } from "./index-settings.js";
import type { JsonSchema } from "./schema-setting.js";
import type { JobsView } from "./jobs.js";
import type { LinkAdminApi, LinkApi } from "./links.js";
import type { IndexReads, OrderProgress, RangeReads } from "./ranges.js";
import type { QueryPage, QueryRequest } from "./queries.js";
import type { Names } from "./names.js";
import type { Request, RequestOptions } from "./request.js";
import type { Shares } from "./shares.js";
import type { SubscriptionApi } from "./subscriptions.js";
import type { WatchApi } from "./watch.js";
import type {
  ClusterView,
  RingView,
  PlaceView,
  DigestsView,
  RepairView,
  MemberChange,
  ChangeView,
  RemovalFlags,
  StayView,
  RemovalView,
} from "./cluster-views.js";
import type { Explanation, BucketCount, KeyPage, ConflictViews, ConflictQuery } from "./key-views.js";
import type { NodeStats } from "./node-stats.js";

export * from "./cluster-views.js";
export type * from "./key-views.js";
export type * from "./node-stats.js";

export type Reply<T> = (outcome: Outcome<T>) => void;

/**
 * The consistency levels of a bucket. `available` is eventually consistent: every write is accepted, and concurrent
 * writes are all kept. `consistent` is strongly consistent: reads and writes are linearizable.
 */
export const consistencies = ["available", "consistent"] as const;
export type Consistency = (typeof consistencies)[number];

export interface BucketConfig extends MergeSettings {
  /** Absent means `available`. Only an empty bucket becomes `consistent`, and it stays so until it is deleted. */
  readonly consistency?: Consistency | undefined;
  /**
   * Whether each key holds several items, sorted by their sort keys. Absent means false. Only an empty bucket can
   * become ordered, and it stays so until it is deleted.
   */
  readonly ordered?: boolean | undefined;
  /** The number of replicas of each key (N). It is fixed when the cluster is bootstrapped. */
  readonly n: number;
  /** How many replicas must respond to a read by default (R): a number, `one`, `quorum` or `all`. */
  readonly r: QuorumArg;
  /** How many replicas must have a write on disk by default before it is acknowledged (W). */
  readonly w: QuorumArg;
  /**
   * `siblings`: concurrent writes are all kept, until a program or a person resolves them. `lww`: only the newest is
   * kept.
   */
  readonly conflicts: ConflictMode;
  /** After how many seconds values expire by default; absent if they do not. */
  readonly ttl?: number | undefined;
  /** The secondary indexes that `find` searches, keyed by name. Absent if the bucket has none. */
  readonly indexes?: IndexSettings | undefined;
  /** The JSON Schema that the nodes enforce on every write of a client. */
  readonly schema?: JsonSchema | undefined;
}

/**
 * A change to a bucket's settings. Fields that are left out remain unchanged. With a `ttl` of 0 or null, values do not
 * expire by default.
 */
export type BucketChange = Partial<Omit<BucketConfig, "n" | "ttl" | "merge" | "changes" | "indexes" | "schema">> & {
  /** After how many seconds values expire by default; 0 or null: never. */
  readonly ttl?: number | null;
  /** Replaces all of the bucket's merge rules; null or `{}` removes them. */
  readonly merge?: MergeRules | null;
  readonly changes?: ChangesSetting;
  /**
   * Replaces all of the bucket's indexes; null or `{}` removes them. An index whose definition stays the same is not
   * rebuilt.
   */
  readonly indexes?: IndexSettings | null | undefined;
  /** Null removes the schema. */
  readonly schema?: JsonSchema | null | undefined;
};

/**
 * A change to a bucket's settings that may also add or change individual merge rules and indexes, in `parts`. If
 * `parts` has `merge` or `indexes`, the change must not also replace that whole setting.
 */
export type BucketEdit = BucketChange & {
  readonly parts?: SettingParts | undefined;
  /** Fails with `exists` if the bucket has settings or keys. The HTTP API offers it, and the adapters use it. */
  readonly ifAbsent?: boolean;
  /** The settings come from a backup or a linked site, so a schema passes if any release has accepted it. */
  readonly isRestore?: boolean;
};

/**
 * Changes to individual merge rules (keyed by path) and indexes (keyed by name). Rules and indexes that are not listed
 * remain unchanged.
 */
export interface SettingParts {
  /**
   * How the merge rules in `merge` and the indexes in `indexes` are applied to the bucket's settings:
   *
   * - `add`: a rule or an index is set only if the bucket has none yet for that path or name.
   * - `restore`: like `add`, but only for a rule or an index that was lost because the whole bucket was deleted. One
   *   that an operator has removed stays removed.
   * - `set`: each replaces the rule or the index of its path or name, and `null` removes that.
   * - `patch`: like `set`, but as a JSON Merge Patch, so an index keeps the fields that are left out.
   */
  readonly mode: "add" | "restore" | "set" | "patch";
  readonly merge?: Readonly<Record<string, unknown>> | undefined;
  readonly indexes?: Readonly<Record<string, unknown>> | undefined;
}

/**
 * Returns a status report that this node's HTTP server produces, such as statistics about its clients' requests, as
 * JSON. `topic` is the name of the wanted report. The result is undefined for an unknown name.
 */
export type ReportSource = (topic: string) => string | undefined;

/** Collects reports that the APIs of each member produce, for example statistics about their clients' requests. */
export interface Reports {
  /**
   * The function that this node calls when a member asks for a status report that only the node's HTTP server can
   * produce, such as statistics about its clients' requests. The server sets it.
   */
  source: ReportSource;
  /**
   * Asks all members for a JSON status report, such as statistics about their clients' requests. `topic` is the name of
   * the wanted report. The result is keyed by member name, and lacks the members that did not respond.
   */
  ask(topic: string, timeoutMs: number, reply: Reply<ReadonlyMap<string, string>>): void;
}

/**
 * An entry in a key's history: either a version that was overwritten, or a conflicting value that a write discarded.
 *
 * For a discarded value, `discard` is set. Its `value`, `stamp` and writer are then those of the discarded value, and
 * the other fields, such as the dot, are those of the write that discarded it.
 */
export interface PastVersion extends Sibling {
  /** A name that distinguishes this overwritten or discarded value from the others in the key's history. */
  readonly name: string;
  readonly discard?: Discard & { readonly byStamp: Stamp; readonly by: string | undefined };
}

/**
 * The history of keys: the values that were overwritten in last-write-wins buckets, and the conflicting values that
 * writes discarded in other eventually consistent buckets.
 */
export interface ValueHistory {
  /**
   * Collects the history of a key from all reachable members, newest first. The result may include versions that are
   * still current.
   */
  read(id: Uint8Array, timeoutMs: number, reply: Reply<readonly PastVersion[]>): void;
}

/** What a purge has erased. With `isPrefix`, that is the history of all keys which begin with `key`. */
export interface Purged extends KeyNames {
  readonly isPrefix: boolean;
  /** The time of the purge, in milliseconds since the epoch. */
  readonly atMs: number;
}

export interface NodeApi {
  readonly apiReports: Reports;
  /**
   * A hook that is called when a bucket has been deleted, so that an API can remove its own data about the bucket. The
   * deletion is acknowledged only after the hook has called `done`.
   */
  afterDeletion?: (bucket: string, done: () => void) => void;
  /** A hook that is called on each owner of a key that was purged, so that an API can erase its own copies. */
  afterPurge?: (purged: Purged) => void;
  readonly valueHistory: ValueHistory;
  readonly watches: WatchApi;
  readonly subscriptions: SubscriptionApi;
  readonly shares: Shares;
  readonly links: LinkApi;
  readonly linkAdmin: LinkAdminApi;
  readonly cuts: CutApi;
  readonly ranges: RangeReads;
  readonly indexes: IndexReads;
  /**
   * Computes a key's internal ID, hash and partition. The caller must have validated the names (base/names.ts). `kind`
   * says whether the key is strongly consistent and ordered, and by default follows from the bucket's settings.
   */
  keyOf(bucket: string, key: string, kind?: KeyKind, sort?: string): KeyId;
  /**
   * The causal context for a read that found neither a value nor a tombstone for this key. A write with this context
   * replaces no value (I1130).
   */
  contextOfNothing(id: Uint8Array): Uint8Array;
  /**
   * Derives the tag by which a write and its retries are recognized, from the idempotency key and the write's content.
   * `attempt` is 1 for the first attempt; undefined means that there may have been earlier attempts.
   */
  operationOf(idempotencyKey: string, write: Omit<PutCommand, "operation" | "kind">, attempt?: number): OperationTag;
  readonly names: Names;
  readonly functions: Functions;

  /**
   * Creates the context object for one read or write of the key with this `id`. It holds the request's deadline, and
   * collects what happens to the request for its trace, such as the calls to other members. Each caller makes one and
   * passes it to {@link get} or {@link put}.
   */
  request(id: Uint8Array, options: RequestOptions): Request;
  /**
   * Reads a key: as its coordinator, or by forwarding the request to another node (Dynamo §4.5). Failures are returned,
   * never thrown.
   */
  get(request: Request, command: GetCommand, reply: Reply<Got>): void;
  /**
   * Reads the expired versions that the owners of an eventually consistent key still store. They must never be shown to
   * a client. They are needed when a person resolves a conflict, and one of the versions that the person saw has
   * expired since.
   */
  getExpired(request: Request, reply: Reply<readonly Sibling[]>): void;
  /** Writes or deletes a key. */
  put(request: Request, command: PutCommand, reply: Reply<PutDone>): void;

  /**
   * Runs a transaction on keys of strongly consistent buckets: all its operations take effect atomically, or none does.
   * The method validates the command itself.
   */
  transact(command: Transact, options: RequestOptions, reply: Reply<Transacted>): void;

  /**
   * Writes many small values in one request. The result marks the keys that could not be written in the batch, which
   * the client must then write with individual puts.
   */
  putMany(batch: ClientPuts, timeoutMs: number, reply: Reply<ClientPutsSaid>): void;

  /**
   * Lists a page of a bucket's keys, from the whole cluster. To get the next page, pass the `cursor` of the previous
   * one.
   */
  listKeys(
    query: {
      readonly bucket: string;
      readonly prefix: string;
      readonly limit: number;
      readonly cursor?: string;
      /** Returns false once the client has disconnected, which cancels the listing. */
      readonly isWanted?: () => boolean;
      /**
       * After this many milliseconds the page is returned with the keys found so far, even if they are fewer than
       * `limit`.
       */
      readonly withinMs?: number;
    },
    timeoutMs: number,
    reply: Reply<KeyPage>,
  ): void;
  /**
   * Returns a page of the documents that match a query of one of the bucket's indexes. The method validates the query,
   * but does not check the caller's permissions (see `rightsToFind`). It fails with `not-found` for an unknown index,
   * with `overloaded` while the index is being built, and with `bad-parameter` for a query that does not suit the
   * index, or a cursor of another query.
   */
  find(query: FindQuery, options: RequestOptions, reply: Reply<FoundPage>): void;
  /**
   * Runs one request of a query with a filter: a page of a find or a count, its plan, or a step of a bulk change. The
   * method validates the request, but does not check the caller's permissions (see `rightsToQuery`).
   */
  query(request: QueryRequest, options: RequestOptions, reply: Reply<QueryPage>): void;
  /**
   * Lists the indexes in the bucket's settings, with each member's progress in building them. It waits at most a second
   * for the other members, and succeeds even if they do not respond.
   */
  listIndexes(query: IndexListQuery, timeoutMs: number, reply: Reply<readonly IndexView[]>): void;
  listConflicts(query: ConflictQuery, timeoutMs: number, reply: Reply<ConflictViews>): void;
  /** Names of all buckets that are configured or hold a key. */
  listBuckets(timeoutMs: number, reply: Reply<readonly BucketCount[]>): void;
  bucketConfig(bucket: string): BucketConfig;
  /**
   * Returns a bucket's settings for a client. Unlike `bucketConfig`, it first lets a node that has just started or was
   * paused catch up on changes (see {@link NodeApi.whenCaughtUp}), for at most half of `timeoutMs`.
   */
  readBucketConfig(bucket: string, timeoutMs: number, reply: Reply<BucketConfig>): void;
  /**
   * Changes a bucket's settings, and responds when a majority of the members has the change. Like every administrative
   * change, it is not made if `requester` has already disconnected or timed out.
   */
  setBucketConfig(bucket: string, config: BucketEdit, reply: Reply<BucketConfig>, requester?: Requester): void;
  /**
   * Deletes the bucket's keys and settings. Responds with the default settings, once a majority of the members knows of
   * the deletion.
   */
  deleteBucket(bucket: string, reply: Reply<BucketConfig>, requester?: Requester): void;

  /** Returns the state of the key on every replica. Changes nothing. */
  explain(id: Uint8Array, timeoutMs: number, reply: Reply<Explanation>): void;
  place(id: Uint8Array): PlaceView;
  ringView(): RingView;
  /** The root of each hash tree on this node, as 16 hex digits by partition. */
  digests(): DigestsView;
  /** Tells all members to compare their hash trees now, and returns their progress. */
  repair(reply: Reply<RepairView>): void;
  repairStatus(reply: Reply<RepairView>): void;
  cluster(): ClusterView;
  /** What each member's background jobs wait for, and why they last failed. */
  jobs(timeoutMs: number, reply: Reply<JobsView>): void;
  /**
   * Reports which data in the whole cluster is at risk of being lost right now. The report names keys only from the
   * buckets that `mayList` allows.
   */
  risk(timeoutMs: number, reply: Reply<RiskView>, mayList?: MayList): void;
  /** Previews a change of the membership: reports how much data it would move, without making the change. */
  planChange(change: MemberChange, reply: Reply<ChangeView>): void;
  /** Asks a member to leave the cluster. The member first transfers its data to the others. */
  leave(name: string, reply: Reply<ChangeView>, requester?: Requester): void;
  cancelLeave(name: string, reply: Reply<StayView>, requester?: Requester): void;
  /** Removes a member that is down. */
  remove(name: string, flags: RemovalFlags, reply: Reply<RemovalView>, requester?: Requester): void;
  /**
   * Whether this node can serve requests: it is a member, its data directory is not an old copy, its disk works, and
   * its sorted index is built.
   */
  ready(): boolean;
  /**
   * Explains, with advice for the operator, why this node refuses all requests in one special case: it has bootstrapped
   * a new, empty cluster, but another cluster expects its own member of the same name at this address. The node has
   * then probably lost its disk (I1160). Undefined in all other cases.
   */
  whyAside?(): string | undefined;
  /**
   * The progress of building the sorted index or a secondary index on this node. Undefined if nothing is being built.
   */
  orderProgress(): OrderProgress | undefined;
  /**
   * Calls `run` at once, unless this node has just started or was paused. In that case the node first asks the other
   * members for the changes to buckets and tables that it has missed, and waits for them for at most `withinMs` (by
   * default a second).
   */
  whenCaughtUp(run: () => void, withinMs?: number): void;
  /**
   * False while this node, after a start or a pause, is still fetching the changes to buckets and tables that it has
   * missed. If true, {@link NodeApi.whenCaughtUp} calls its callback at once.
   */
  isCaughtUp(): boolean;
  /**
   * Detects requests that were delayed for so long that their sender may have given up, and that must not take effect
   * any more.
   */
  readonly attempts: Attempts;
  /** Whether this node has settings or keys of the bucket. */
  knowsBucket(bucket: string): boolean;
  /**
   * Synchronizes cluster metadata with a majority of the members. Afterwards this node knows every table, setting and
   * token whose creation was acknowledged before the call.
   */
  confirm(timeoutMs: number, reply: Reply<true>): void;
  stats(): NodeStats;
}
