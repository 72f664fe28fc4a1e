/**
 * A node's entry points: it takes requests from the APIs and messages from the network, and gives each to the part that handles it. Clock, network and disk
 * are ports, so that the same node runs on Node.js and in the simulator (decision 1). lifecycle.ts starts and stops it.
 */
import type { MayList } from "../access/rights.js";
import { FOUND_NOTHING } from "../versions/context.js";
import type { Sibling } from "../versions/sibling.js";
import { ok } from "../base/failure.js";
import { keyIdOf, type KeyId, type KeyKind } from "../base/key-id.js";
import { limits } from "../base/limits.js";
import type { Requester } from "../base/requester.js";
import { run } from "../base/task.js";
import type { Address, NetworkHandler } from "../ports/network.js";
import type { Placement } from "../ring/placement.js";
import type { Ring } from "../ring/ring.js";
import type { ClientPuts, ClientPutsSaid } from "../wire/client-messages.js";
import type { GetCommand, Got, Hello, OperationTag, PutCommand, PutDone } from "../wire/messages.js";
import type { Transact, Transacted } from "../wire/transaction-messages.js";
import { writeKindOf } from "../wire/put-messages.js";
import { operationTag } from "./api/operation-tag.js";
import type { RefusalKind } from "../wire/refusal.js";
import { WriteNames } from "./access/write-names.js";
import { composeAdmin, type AdminParts } from "./admin/compose.js";
import type { ApiReports } from "./admin/api-reports.js";
import { indexReport } from "./admin/index-report.js";
import { jobsReport } from "./admin/jobs-report.js";
import { nodeStats } from "./admin/node-stats.js";
import type { TableAdmin } from "./admin/table-admin.js";
import type { MembersHistory } from "./admin/value-history.js";
import { clusterView, digestsView, placeView, ringView } from "./admin/views.js";
import type * as api from "./api/api.js";
import type { Attempts } from "./api/attempts.js";
import type { FindQuery, FoundPage, IndexListQuery, IndexView } from "./api/bucket-indexes.js";
import type { StreamAccess } from "./api/streams.js";
import type { Functions } from "./api/functions.js";
import type { JobsView, JobView } from "./api/jobs.js";
import type { IndexDefinition, IndexReads, OrderProgress, RangeReads } from "./api/ranges.js";
import type { Request, RequestObserver, RequestOptions } from "./api/request.js";
import type { NodeSettings, AdvertisedAddresses } from "./api/settings.js";
import { composeDispatcher } from "./compose/dispatcher.js";
import type { NodeOptions } from "./compose/node-options.js";
import type { CopyGate } from "./boot/copy-gate.js";
import { NodeParts } from "./compose/parts.js";
import { composeRanges, type RangeParts } from "./compose/ranges.js";
import { composeRequests } from "./compose/requests.js";
import { composeFunctions, composeTransactions } from "./compose/transactions.js";
import { composeWatch, type WatchParts } from "./compose/watch.js";
import type { Dispatcher } from "./dispatch.js";
import type { CopyNotes } from "../replication/copy-notes.js";
import type { Hints } from "./handoff/hints.js";
import { Lifecycle } from "./lifecycle.js";
import { composeFeeds } from "./feeds/compose.js";
import { composeLinks, type LinkingParts } from "./links/compose.js";
import type { Membership } from "./membership/membership.js";
import type { States } from "./replica/states.js";
import type { Coordinator } from "./requests/coordinator.js";
import { bounded, type Intake } from "./requests/intake.js";
import type { KeyQuery } from "./lists/key-lister.js";
import { UserShares } from "./shares/user-shares.js";
import type { QueryPage, QueryRequest } from "./api/queries.js";
import { composeQueries, composeUniqueValues } from "./compose/queries.js";
import type { Queries } from "./queries/queries.js";
import { composeSubscriptions, type Subscriptions } from "./subscriptions/subscriptions.js";
import type { Transactions } from "./transactions/transactions.js";
import type { DuplicatesParts } from "./unique/duplicates.js";

export class Node implements api.NodeApi, Omit<NetworkHandler, "receive"> {
  readonly self: string;
  readonly attempts: Attempts;
  readonly apiReports: ApiReports;
  readonly valueHistory: MembersHistory;
  readonly names: WriteNames;
  readonly shares: UserShares;
  readonly ranges: RangeReads;
  readonly indexes: IndexReads;
  readonly tableBuckets: TableAdmin;
  readonly functions: Functions;
  readonly links: api.NodeApi["links"];
  readonly linkAdmin: api.NodeApi["linkAdmin"];
  readonly subscriptions: Subscriptions;
  readonly streams: StreamAccess;
  readonly cuts: NodeParts["cuts"];
  afterDeletion = (_bucket: string, done: () => void): void => done();
  afterPurge = (_purged: api.Purged): void => {};
  readonly #parts: NodeParts;
  readonly #intake: Intake;
  readonly #coordinator: Coordinator;
  readonly #transactions: Transactions;
  readonly #watch: WatchParts;
  readonly #rangeParts: RangeParts;
  readonly #queries: Queries;
  readonly #duplicates: DuplicatesParts;
  readonly #linking: LinkingParts;
  readonly #admin: AdminParts;
  readonly #lifecycle: Lifecycle;
  /** Handles the messages that other members and clients send. */
  readonly dispatcher: Dispatcher;

  constructor(options: NodeOptions) {
    const parts = new NodeParts(options);
    const requests = composeRequests(parts, () => this.#lifecycle.refusal());
    this.self = parts.environment.self;
    this.attempts = parts.attempts;
    this.streams = parts.streams;
    this.names = new WriteNames(parts.environment.primitives);
    this.shares = new UserShares(parts.environment);
    this.cuts = parts.cuts;
    this.#parts = parts;
    this.#intake = requests.intake;
    this.#coordinator = requests.coordinator;
    this.#transactions = composeTransactions(parts);
    this.#watch = composeWatch(parts, requests);
    this.#rangeParts = composeRanges(parts, requests);
    this.ranges = this.#rangeParts.ranges;
    this.indexes = this.#rangeParts.indexes;
    const functions = composeFunctions(parts, requests, this.#transactions, options.functions);
    this.functions = functions;
    this.#queries = composeQueries(parts, this.#rangeParts, this);
    this.#duplicates = composeUniqueValues(parts, this.#rangeParts, this.#transactions);
    this.#admin = composeAdmin(parts, requests, {
      afterDeletion: (bucket, done) => this.afterDeletion(bucket, done),
      lister: this.#rangeParts.lister,
    });
    this.tableBuckets = this.#admin.tableBuckets;
    this.apiReports = this.#admin.apiReports;
    this.valueHistory = this.#admin.valueHistory;
    parts.purges.onTombstone = (purged) => this.afterPurge(purged);
    parts.tombstones.bucketSweeper.deleteVersions = (command, done) =>
      this.put(this.request(command.id, { via: "node", timeoutMs: limits.requestTimeoutMs }), command, done);
    const served = { ...requests, ...this.#rangeParts, ...this.#admin, functions };
    const feeds = composeFeeds(parts, { node: this, tags: options.tags });
    this.#linking = composeLinks(parts, {
      node: this,
      feeds,
      mark: options.start,
      onQuorum: (make, reply) => this.#admin.onQuorum(make, reply),
      adopt: (link, greeting, reply) => linkAdmin.adopt(link, greeting, reply),
    });
    const linkAdmin = this.#admin.administerLinks(this.#linking);
    this.links = this.#linking.links;
    this.linkAdmin = linkAdmin;
    this.subscriptions = composeSubscriptions(parts, {
      ownFeed: feeds.ownFeed,
      majorities: feeds.majorities,
      canServe: feeds.canServe,
      progress: parts.tombstones.progress,
      coordinator: requests.coordinator,
      keyReader: this.#watch.keyReader,
      quorum: this.#admin.quorum,
      confirmations: this.#admin.confirmations,
      mark: options.start,
      refusal: () => requests.intake.refusal(),
    });
    this.#lifecycle = new Lifecycle(parts, {
      intake: requests.intake,
      shares: this.shares,
      transactions: this.#transactions,
      watch: this.#watch,
      ranges: this.#rangeParts,
      admin: this.#admin,
      feeds,
      linking: this.#linking,
      subscriptions: this.subscriptions,
    });
    this.dispatcher = composeDispatcher(
      parts,
      {
        ...served,
        ...this.#linking,
        ownCopies: feeds.ownCopies,
        shares: this.shares,
        watches: this.#watch.watches,
        subscriptions: this.subscriptions,
      },
      this,
    );
  }

  /** Starts to take part in the cluster: publishes the node's addresses, gossips, and begins all background work. */
  start(addresses: AdvertisedAddresses): void {
    this.#lifecycle.start(addresses);
  }

  /** Calls `done` when the node has stopped. It then has no timer left, and sends nothing (I930). */
  stop(done: () => void): void {
    run(this.#lifecycle.stop(), done);
  }

  /**
   * Sets an observer that is called at the start of every read and write from now on, and that can ask for the
   * request's trace. Passing undefined removes the observer.
   */
  observeRequests(observer: RequestObserver | undefined): void {
    this.#intake.observer = observer;
  }

  // ── For tools and tests ──

  get ring(): Ring {
    return this.#parts.placements.ring;
  }

  get settings(): NodeSettings {
    return this.#parts.environment.settings;
  }

  /**
   * The number of key states that this node has read or sent, and that some member may still write to its disk. Removal
   * of tombstones waits for these, because such a state could bring a deleted value back.
   */
  get statesInFlight(): number {
    return this.#parts.epochs.open;
  }

  /** The number of this node's requests to other members that are still waiting for a response. */
  get pendingCalls(): number {
    return this.#parts.calls.pending;
  }

  get membership(): Membership {
    return this.#parts.membership;
  }

  get assignments(): Pick<NodeParts["assignments"], "digest" | "all"> {
    return this.#parts.assignments;
  }

  get states(): States {
    return this.#parts.states;
  }

  get order(): Pick<NodeParts["order"], "base" | "unfinished"> {
    return this.#parts.order;
  }

  /**
   * The definitions of the bucket's indexes. They come from the bucket's settings, or from its table if it belongs to
   * the DynamoDB API.
   */
  indexesOf(bucket: string): readonly IndexDefinition[] {
    return this.#parts.configuredIndexes.definitionsOf(bucket);
  }

  get hints(): Hints {
    return this.#parts.hints;
  }

  /**
   * Whether this node still stores keys that belong on other members: hinted writes, or other copies that it has not
   * yet handed over and deleted.
   */
  get owesCopies(): boolean {
    return this.hints.queue.count > 0 || !this.#parts.rebalancing.sweeper.isDone;
  }

  get notes(): Pick<CopyNotes, "of"> {
    return this.#parts.tombstones.notes.copies;
  }

  /** The number of damaged records that are not repaired yet. */
  get healing(): number {
    return this.#parts.repair.recordRepair.pending;
  }

  /**
   * The state of this node's background jobs, and the current time on its clock, to which the times in `jobs` refer.
   */
  ownJobs(): { readonly now: number; readonly jobs: readonly JobView[] } {
    return { now: this.#parts.clock.wallMs(), jobs: this.#parts.jobs.view() };
  }

  keyOf(bucket: string, key: string, kind: KeyKind = this.#parts.buckets.kindOf(bucket), sort?: string): KeyId {
    const { primitives, identity } = this.#parts.environment;
    return keyIdOf(primitives, identity.partitions, bucket, key, kind, sort);
  }

  contextOfNothing(id: Uint8Array): Uint8Array {
    return this.#parts.states.sealContext(this.keyOfId(id), FOUND_NOTHING);
  }

  keyOfId(id: Uint8Array): KeyId {
    return this.#parts.placements.keyOf(id);
  }

  placement(partition: number): Placement {
    return this.#parts.placements.of(partition);
  }

  ownsPartition(partition: number): boolean {
    return this.#parts.placements.isOwner(partition);
  }

  isSyncing(partition: number): boolean {
    return this.#parts.placements.isSyncing(partition);
  }

  // ── Requests from the APIs (NodeApi) ──

  get watches(): api.NodeApi["watches"] {
    return this.#watch.watches;
  }

  operationOf(idempotencyKey: string, write: Omit<PutCommand, "operation" | "kind">, attempt?: number): OperationTag {
    return operationTag(this.#parts.environment.primitives, idempotencyKey, write, attempt);
  }

  request(id: Uint8Array, options: RequestOptions): Request {
    return this.#intake.request(id, options);
  }

  get(request: Request, command: GetCommand, reply: api.Reply<Got>): void {
    this.#intake.take(request, reply, (answer) => this.#coordinator.get(request, command, answer), bytesOfGot);
  }

  getExpired(request: Request, reply: api.Reply<readonly Sibling[]>): void {
    this.#intake.take(request, reply, (answer) => this.#coordinator.getExpired(request, answer));
  }

  put(request: Request, command: PutCommand, reply: api.Reply<PutDone>): void {
    request.operation = writeKindOf(command);
    const bytes = (command.value?.length ?? 0) + (command.changes?.length ?? 0);
    this.#intake.takeWrite(request, bytes, reply, (answer) => this.#coordinator.put(request, command, answer));
  }

  transact(command: Transact, options: RequestOptions, reply: api.Reply<Transacted>): void {
    this.#intake.takeTransaction(command, options, reply, (leftMs, answer) =>
      this.#transactions.run(command, leftMs, options.maybeRetry === true, answer),
    );
  }

  putMany(batch: ClientPuts, timeoutMs: number, reply: api.Reply<ClientPutsSaid>): void {
    this.#intake.takeBatch(batch, timeoutMs, reply, (leftMs, answer) =>
      this.#coordinator.putMany(batch, leftMs, answer),
    );
  }

  listKeys(query: KeyQuery, timeoutMs: number, reply: api.Reply<api.KeyPage>): void {
    this.#intake.takePage(timeoutMs, reply, (leftMs, answer) => this.#rangeParts.lister.list(query, leftMs, answer));
  }

  find(query: FindQuery, options: RequestOptions, reply: api.Reply<FoundPage>): void {
    this.#rangeParts.finds.find(query, options, reply);
  }

  query(request: QueryRequest, options: RequestOptions, reply: api.Reply<QueryPage>): void {
    this.#queries.run(request, options, reply);
  }

  listIndexes(query: IndexListQuery, timeoutMs: number, reply: api.Reply<readonly IndexView[]>): void {
    const { environment, peers, membership, configuredIndexes } = this.#parts;
    const options = {
      environment,
      peers,
      membership,
      configuredIndexes,
      indexes: this.indexes,
      ranges: this.ranges,
      states: this.#parts.states,
      apiReports: this.apiReports,
      duplicates: this.#duplicates,
    };
    this.#intake.takeTimed(timeoutMs, reply, (leftMs, answer) =>
      this.#admin.requests.run(indexReport(options, query, leftMs), answer),
    );
  }

  listConflicts(query: api.ConflictQuery, timeoutMs: number, reply: api.Reply<api.ConflictViews>): void {
    this.#intake.takePage(timeoutMs, reply, (leftMs, answer) =>
      this.#admin.requests.run(this.#admin.overview.listConflicts(query, leftMs), answer),
    );
  }

  listBuckets(timeoutMs: number, reply: api.Reply<readonly api.BucketCount[]>): void {
    this.#intake.takePage(timeoutMs, reply, (leftMs, answer) =>
      this.#admin.requests.run(this.#admin.overview.listBuckets(leftMs), answer),
    );
  }

  bucketConfig(bucket: string): api.BucketConfig {
    return this.#parts.buckets.config(bucket);
  }

  readBucketConfig(bucket: string, timeoutMs: number, reply: api.Reply<api.BucketConfig>): void {
    this.whenCaughtUp(() => reply(ok(this.bucketConfig(bucket))), timeoutMs / 2);
  }

  setBucketConfig(
    bucket: string,
    config: api.BucketEdit,
    reply: api.Reply<api.BucketConfig>,
    requester?: Requester,
  ): void {
    this.#admin.requests.take(this.#admin.bucketAdmin.set(bucket, config, requester), reply, "unknown");
  }

  deleteBucket(bucket: string, reply: api.Reply<api.BucketConfig>, requester?: Requester): void {
    this.#admin.requests.take(this.#admin.bucketAdmin.delete(bucket, requester), reply, "unknown");
  }

  explain(id: Uint8Array, timeoutMs: number, reply: api.Reply<api.Explanation>): void {
    this.#admin.requests.take(this.#admin.explainer.explain(id, bounded(timeoutMs)), reply);
  }

  place(id: Uint8Array): api.PlaceView {
    return placeView(this.#parts.placements, this.keyOfId(id).partition);
  }

  ringView(): api.RingView {
    return ringView(this.#parts.placements);
  }

  repair(reply: api.Reply<api.RepairView>): void {
    this.#admin.requests.take(this.#admin.repairAdmin.ask(true), reply);
  }

  repairStatus(reply: api.Reply<api.RepairView>): void {
    this.#admin.requests.take(this.#admin.repairAdmin.ask(false), reply);
  }

  digests(): api.DigestsView {
    return digestsView(this.#parts.placements, this.#parts.trees.forest);
  }

  planChange(change: api.MemberChange, reply: api.Reply<api.ChangeView>): void {
    this.#admin.requests.run(this.#admin.membershipAdmin.plan(change), reply);
  }

  leave(name: string, reply: api.Reply<api.ChangeView>, requester?: Requester): void {
    this.#admin.requests.change(this.#admin.membershipAdmin.leave(name, requester), reply);
  }

  cancelLeave(name: string, reply: api.Reply<api.StayView>, requester?: Requester): void {
    this.#admin.requests.change(this.#admin.membershipAdmin.cancelLeave(name, requester), reply);
  }

  remove(name: string, flags: api.RemovalFlags, reply: api.Reply<api.RemovalView>, requester?: Requester): void {
    this.#admin.requests.change(this.#admin.membershipAdmin.remove(name, flags, requester), reply);
  }

  cluster(): api.ClusterView {
    const { environment, membership, placements, slowMembers, hints, rebalancing, reaper } = this.#parts;
    const transfers = rebalancing.transfers.views();
    const awaited = rebalancing.waitingFor();
    const tombstones = reaper.view();
    return clusterView({ environment, membership, placements, slowMembers, hints, transfers, awaited, tombstones });
  }

  risk(timeoutMs: number, reply: api.Reply<api.RiskView>, mayList: MayList = () => true): void {
    this.#admin.requests.take(this.#admin.riskReport.ask(bounded(timeoutMs), mayList), reply);
  }

  jobs(timeoutMs: number, reply: api.Reply<JobsView>): void {
    this.#admin.requests.run(jobsReport(this.#parts, bounded(timeoutMs)), reply);
  }

  confirm(timeoutMs: number, reply: api.Reply<true>): void {
    this.#admin.requests.run(this.#admin.confirmations.confirm(bounded(timeoutMs)), reply);
  }

  knowsBucket(bucket: string): boolean {
    const { buckets, stats } = this.#parts;
    return buckets.isConfigured(bucket) || stats.liveByBucket(() => true).has(bucket);
  }

  isCaughtUp(): boolean {
    return this.#parts.catchUp.isDone();
  }

  whenCaughtUp(run: () => void, withinMs: number = limits.clockWaitMs): void {
    this.#parts.catchUp.whenDone(withinMs, run);
  }

  ready(): boolean {
    return this.#lifecycle.isReady();
  }

  /**
   * Whether this node can coordinate requests. That is like {@link ready}, but ignores whether this node's own disk
   * works and its sorted index is built: even if it cannot store a write, the other owners can.
   */
  canCoordinate(): boolean {
    return this.#lifecycle.canCoordinate();
  }

  whyAside(): string | undefined {
    return this.#lifecycle.whyAside();
  }

  orderProgress(): OrderProgress | undefined {
    return this.#parts.order.progress();
  }

  /** The number of client requests that have not received their response yet. */
  get requestsInFlight(): number {
    return this.#intake.count;
  }

  /** How many bytes the core currently uses in each category of the node's memory budget, and for Merkle trees. */
  memoryUse(): Record<"reads" | "writes" | "retries" | "watches" | "hashTrees", number> {
    const { heldPages, repairWaits, storage, hints, streams, replica, trees } = this.#parts;
    const { recent } = replica;
    return {
      reads: heldPages.bytes + repairWaits.bytes,
      writes:
        this.#intake.writeBytes +
        storage.pendingBytes +
        hints.waits.bytes +
        streams.memoryBytes +
        this.#linking.memoryBytes(),
      retries: this.#parts.journal.memoryBytes + recent.memoryBytes + this.#coordinator.retryBytes,
      watches: this.#watch.memoryBytes(),
      hashTrees: trees.forest.memoryBytes,
    };
  }

  stats(): api.NodeStats {
    const { siblingWarnings, retiredActors, mergedUpdates } = this.#coordinator;
    return nodeStats(this.#parts, {
      orderBuilt: this.orderProgress()?.share ?? 1,
      indexListsCut: this.#parts.entries.listsCut,
      requestsInFlight: this.requestsInFlight,
      siblingWarnings,
      mergedUpdates,
      retiredActors,
      transactions: { ...this.#transactions.stats },
      watch: this.#watch.stats(),
      shares: this.shares.stats,
    });
  }

  // ── Connections (NetworkHandler) ──

  oldPeerRefusal(hello: Hello): string | undefined {
    return this.#lifecycle.oldPeerRefusal(hello);
  }

  admit(hello: Hello): string | undefined {
    return this.#lifecycle.admit(hello);
  }

  get copyGate(): CopyGate {
    return this.#parts.copyGate;
  }

  /**
   * The name of the member that this node expects to find at an address. Undefined if the address may belong to the
   * cluster from whose backup this one was restored, because that cluster's members have the same names.
   */
  expectedAt(address: Address): string | undefined {
    return this.#parts.original.mayBeOriginal(address) ? undefined : this.membership.nameAt(address);
  }

  sought(hello: Hello): string | undefined {
    return this.#lifecycle.sought(hello);
  }

  refused(address: Address, reason: string, kind: RefusalKind): void {
    this.#lifecycle.refused(address, reason, kind);
  }

  lost(address: Address, sent: boolean, lastRead?: number): void {
    this.#parts.copyGate.tried(address);
    this.#parts.calls.lost(address, sent, lastRead);
  }
}

function bytesOfGot({ body }: Got): number {
  return body.length;
}
