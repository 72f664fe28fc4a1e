/**
 * A node: takes requests from the doors and messages from the network, and gives each to the part that handles it. Clock, network and disk
 * are ports, so that the same node runs on Node.js and in the simulator (decision 2).
 */
import type { MayList } from "../access/rights.js";
import { FOUND_NOTHING } from "../versions/context.js";
import type { Sibling } from "../versions/sibling.js";
import { fail, ok, type Outcome } from "../base/failure.js";
import { keyIdOf, type KeyId, type KeyKind } from "../base/key-id.js";
import { limits } from "../base/limits.js";
import type { Requester } from "../base/requester.js";
import { run, sleep, wait, type Task } from "../base/task.js";
import type { Address, NetworkHandler } from "../ports/network.js";
import type { Placement } from "../ring/placement.js";
import type { Ring } from "../ring/ring.js";
import type { ClientPuts, ClientPutsSaid } from "../wire/client-messages.js";
import type { GetCommand, Got, Hello, OperationTag, PutCommand, PutDone } from "../wire/messages.js";
import type { Transact, Transacted } from "../wire/transaction-messages.js";
import { writeKindOf } from "../wire/put-messages.js";
import { operationTag } from "../wire/operation-tag.js";
import type { RefusalKind } from "../wire/refusal.js";
import { WriteNames } from "./access/write-names.js";
import { composeAdmin, type AdminParts } from "./admin/compose.js";
import type { DoorReports } from "./admin/api-reports.js";
import { indexReport } from "./admin/index-report.js";
import { jobsReport } from "./admin/jobs-report.js";
import { nodeStats } from "./admin/node-stats.js";
import type { TableAdmin } from "./admin/table-admin.js";
import type { MembersHistory } from "./admin/value-history.js";
import { clusterView, digestsView, placeView, ringView } from "./admin/views.js";
import type * as api from "./api/api.js";
import type { Attempts } from "./api/attempts.js";
import type { FindQuery, FoundPage, IndexView } from "./api/bucket-indexes.js";
import type { StreamAccess } from "./api/streams.js";
import type { Functions } from "./api/functions.js";
import type { JobsView, JobView } from "./api/jobs.js";
import type { IndexDefinition, IndexReads, OrderProgress, RangeReads } from "./api/ranges.js";
import type { Request, RequestObserver, RequestOptions } from "./api/request.js";
import type { NodeSettings, AdvertisedAddresses } from "./api/settings.js";
import { composeDispatcher } from "./compose/dispatcher.js";
import type { NodeOptions } from "./compose/node-options.js";
import { NodeParts } from "./compose/parts.js";
import { composeRanges, type RangeParts } from "./compose/ranges.js";
import { composeRequests } from "./compose/requests.js";
import { composeFunctions, composeTransactions } from "./compose/transactions.js";
import { composeWatch, type WatchParts } from "./compose/watch.js";
import type { Dispatcher } from "./dispatch.js";
import type { CopyNotes } from "../replication/copy-notes.js";
import type { Hints } from "./handoff/hints.js";
import { composeLinks, type LinkingParts } from "./links/compose.js";
import type { Membership } from "./membership/membership.js";
import { Namesake } from "./membership/namesake.js";
import { oldMemberRefusal } from "./membership/old-members.js";
import { settleOwnZone } from "./membership/own-zone.js";
import { refusals } from "./membership/refusals.js";
import { encodeBoot } from "./replica/actors.js";
import type { States } from "./replica/states.js";
import type { Coordinator } from "./requests/coordinator.js";
import { bounded, type Intake } from "./requests/intake.js";
import { STOPPING } from "./rpc/serve.js";
import type { KeyQuery } from "./lists/key-lister.js";
import type { Transactions } from "./transactions/transactions.js";

/** How often a stop checks whether all requests have ended. */
const STOP_LOOK_MS = 5;
/** A seed of another cluster ends the node only within this time after its start. Later, another node has the seed's former address. */
const SEED_CHECK_MS = 10_000;

export class Node implements api.NodeApi, Omit<NetworkHandler, "receive"> {
  readonly self: string;
  readonly attempts: Attempts;
  readonly doorReports: DoorReports;
  readonly valueHistory: MembersHistory;
  readonly names: WriteNames;
  readonly ranges: RangeReads;
  readonly indexes: IndexReads;
  readonly tableBuckets: TableAdmin;
  readonly functions: Functions;
  readonly links: api.NodeApi["links"];
  readonly linkAdmin: api.NodeApi["linkAdmin"];
  readonly streams: StreamAccess;
  readonly cuts: NodeParts["backups"]["cuts"];
  readonly backupPauses: api.NodeApi["backupPauses"];
  afterDeletion = (_bucket: string, done: () => void): void => done();
  readonly #parts: NodeParts;
  readonly #intake: Intake;
  readonly #coordinator: Coordinator;
  readonly #transactions: Transactions;
  readonly #watch: WatchParts;
  readonly #rangeParts: RangeParts;
  readonly #linking: LinkingParts;
  readonly #admin: AdminParts;
  readonly #namesake: Namesake;
  /** Handles the messages that other members and clients send. */
  readonly dispatcher: Dispatcher;
  /** The old members that the log has named. They greet every second. */
  readonly #refusedOld = new Set<number>();
  #startedAtMs = 0;
  #stopping = false;

  constructor(options: NodeOptions) {
    const parts = new NodeParts(options);
    this.#namesake = new Namesake({
      environment: parts.environment,
      isOnlyMember: () => parts.membership.memberTable.members().length === 1,
      hasKeys: () => parts.stats.hasKeys(parts.environment.identity.partitions),
    });
    const requests = composeRequests(parts, () => this.#refusal());
    this.self = parts.environment.self;
    this.attempts = parts.attempts;
    this.streams = parts.streams;
    this.names = new WriteNames(parts.environment.primitives, parts.releases);
    this.cuts = parts.backups.cuts;
    this.backupPauses = parts.backups.pauses;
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
    this.#admin = composeAdmin(parts, requests, {
      afterDeletion: (bucket, done) => this.afterDeletion(bucket, done),
      lister: this.#rangeParts.lister,
    });
    this.tableBuckets = this.#admin.tableBuckets;
    this.doorReports = this.#admin.doorReports;
    this.valueHistory = this.#admin.valueHistory;
    parts.tombstones.bucketSweeper.deleteVersions = (command, done) =>
      this.put(this.request(command.id, { door: "node", timeoutMs: limits.requestTimeoutMs }), command, done);
    const served = { ...requests, ...this.#rangeParts, ...this.#admin, functions };
    this.#linking = composeLinks(parts, {
      node: this,
      tags: options.tags,
      mark: options.start,
      onQuorum: (make, reply) => this.#admin.onQuorum(make, reply),
      adopt: (link, greeting, reply) => linkAdmin.adopt(link, greeting, reply),
    });
    const linkAdmin = this.#admin.administerLinks(this.#linking);
    [this.links, this.linkAdmin] = [this.#linking.links, linkAdmin];
    this.dispatcher = composeDispatcher(parts, { ...served, ...this.#linking }, this);
  }

  /** Starts to take part in the cluster: publishes the node's addresses, gossips, and begins all background work. */
  start(addresses: AdvertisedAddresses): void {
    const { environment, membership, keyCount, overwritten } = this.#parts;
    const { clock, identity } = environment;
    this.#startedAtMs = clock.monotonicMs();
    this.#parts.rebalancing.start();
    this.#parts.ringChanged(membership.memberTable.ring);
    if (this.#parts.ended) return;
    // Without its promise, this node might vote against it (I360).
    for (const partition of this.#parts.promises.unreadable) this.#parts.rebalancing.transfers.resync(partition);
    this.#parts.catchUp.begin();
    this.#parts.boot.begin();
    membership.start(addresses);
    this.#parts.jobs.add("pause watch", this.#parts.pauses.run(environment.settings.gossipIntervalMs));
    this.#parts.releases.start();
    this.#parts.jobs.add("ticks", this.#parts.ticks.run());
    this.#parts.jobs.add("zone change", settleOwnZone(this.#parts));
    this.#parts.order.start();
    this.#parts.jobs.add("key count", keyCount.run(identity.partitions));
    this.#parts.entryCount.start();
    overwritten.start();
    this.#parts.jobs.add("journal", this.#parts.journal.run(this.#parts.environment.log));
    this.#parts.buckets.start();
    this.#parts.tombstones.start();
    this.#admin.start();
    this.#parts.handoff.start();
    this.#parts.repair.start();
    this.#linking.start();
    this.#parts.upkeep.start();
    this.#rangeParts.start();
  }

  /** Calls `done` when the node has stopped. It then has no timer left, and sends nothing (I930). */
  stop(done: () => void): void {
    run(this.#stop(), done);
  }

  /** The stages of a stop: requests, hints, jobs, and the last flush. */
  *#stop(): Task {
    const parts = this.#parts;
    const { clock, storage, environment } = parts;
    this.#stopping = true;
    this.#linking.disconnect();
    this.#watch.watches.stop(STOPPING);
    this.#transactions.stop(STOPPING);
    for (let busyAtMs = clock.monotonicMs(); ; yield* sleep(clock, STOP_LOOK_MS, "the running requests")) {
      const isBusy = this.#intake.count > 0;
      if (isBusy) busyAtMs = clock.monotonicMs();
      // Without a majority, finishing takes whole timeouts and fails. Other members finish what is left (I374).
      const mayFinish = this.#transactions.isFinishing && clock.monotonicMs() - busyAtMs < limits.transactionPatienceMs;
      if (!(isBusy || mayFinish) || parts.failed) break;
    }
    yield* parts.handoff.finish(limits.handoffStopMs);
    parts.jobs.stop();
    // If the disk had no space for a write, actors are retired, and the record of the stop must say so. So all flushes come first.
    yield* wait((done) => storage.apply({}, done));
    yield* wait((done) =>
      storage.apply({ meta: [encodeBoot(environment.primitives, parts.shutdownRecord())], reserve: "start" }, done),
    );
    // Requests that a failed store has left behind still need their deadlines.
    if (this.#intake.count === 0) clock.timers.stop();
  }

  /** Tells `observer` of all reads and writes from now on. */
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

  /** The number of states that this node has read or sent and that a member may still write. Until there are none, no tombstone is removed. */
  get statesInFlight(): number {
    return this.#parts.epochs.open;
  }

  /** The number of requests to other members that are not answered. */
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

  /** Those of its settings, or of its table. */
  indexesOf(bucket: string): readonly IndexDefinition[] {
    return this.#parts.configuredIndexes.definitionsOf(bucket);
  }

  get hints(): Hints {
    return this.#parts.hints;
  }

  /** Whether this node still keeps states for other members, with hints or without. */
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

  /** With the time on this node's clock. */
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

  // ── Requests from the doors (NodeApi) ──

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
    this.#intake.take(request, reply, (answer) => this.#coordinator.get(request, command, answer));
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

  listIndexes(bucket: string, timeoutMs: number, reply: api.Reply<readonly IndexView[]>): void {
    const { environment, peers, membership, configuredIndexes } = this.#parts;
    const options = {
      environment,
      peers,
      membership,
      configuredIndexes,
      indexes: this.indexes,
      doorReports: this.doorReports,
    };
    this.#intake.takeTimed(timeoutMs, reply, (leftMs, answer) =>
      this.#admin.requests.run(indexReport(options, bucket, leftMs), answer),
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
    config: api.BucketChange,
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
    const { environment, membership, hints, rebalancing, reaper } = this.#parts;
    const transfers = rebalancing.transfers.views();
    const awaited = rebalancing.waitingFor();
    return clusterView({ environment, membership, hints, transfers, awaited, tombstones: reaper.view() });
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
    const isWriting = this.#parts.storage.stalledMs < limits.diskStallMs && !this.#admin.roomWatch.shouldStepAside;
    const build = this.orderProgress();
    // With a full disk the rule for full disks decides, because clients must reach some member to delete keys.
    return isWriting && (build?.isAwaited !== true || build.isOutOfRoom) && this.canCoordinate();
  }

  whyAside(): string | undefined {
    const { refusal } = this.#namesake;
    return refusal?.ok === false ? refusal.failure.detail : undefined;
  }

  orderProgress(): OrderProgress | undefined {
    return this.#parts.order.progress();
  }

  /** Like {@link ready}, but ignores this member's own disk: the other owners can store what it coordinates. */
  canCoordinate(): boolean {
    const { boot, clock, membership } = this.#parts;
    const { memberTable } = membership;
    const isKnown = memberTable.isMember(this.self) && !memberTable.isIncomplete && !boot.isInQuestion && clock.isKnown;
    return this.#refusal() === undefined && isKnown && this.isCaughtUp();
  }

  /** Requests of clients that have not been answered yet. */
  get requestsInFlight(): number {
    return this.#intake.count;
  }

  /** The bytes that the core holds of each share of memory, and in hash trees. */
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
    });
  }

  // ── Connections (NetworkHandler) ──

  oldMemberRefusal(hello: Hello): string | undefined {
    const { facts, environment } = this.#parts;
    const reason = oldMemberRefusal(facts.gossip, hello);
    if (reason === undefined || this.#refusedOld.has(hello.instance)) return reason;
    this.#refusedOld.add(hello.instance);
    environment.log("error", "met a release that cannot work with this one", { reason });
    return reason;
  }

  admit(hello: Hello): string | undefined {
    // A member that could not ask for its permits would write beside the requests that still run here (I912).
    const isNeeded = hello.role === "member" && this.#intake.count > 0;
    if (this.#stopping && !isNeeded) return "this node is stopping";
    if (this.#parts.environment.injectedBugs.has("stale-ring-accepted")) return undefined;
    return this.membership.admit(hello);
  }

  sought(hello: Hello): string | undefined {
    return this.#namesake.greeted(hello);
  }

  refused(address: Address, reason: string, kind: RefusalKind): void {
    const { environment, rebalancing, boot, facts } = this.#parts;
    const { departure } = rebalancing;
    const { log, clock, settings, injectedBugs } = environment;
    if (kind === "own-process") {
      if (injectedBugs.has("own-echo-believed")) boot.disown(refusals.copied(this.self));
      return this.membership.metItself(address);
    }
    log("warn", "refused by a peer", { address, reason });
    const isFinal = kind === "removed" || kind === "replaced" || kind === "name-taken" || kind === "copied";
    if (departure.isRemoved) return isFinal ? departure.refused() : undefined;
    if (kind === "copied") return facts.options.proof.isAnswer(reason) ? boot.disown(reason) : undefined;
    if (isFinal) return this.#parts.end("identity", reason);
    const isStart = clock.monotonicMs() - this.#startedAtMs < SEED_CHECK_MS;
    if (isStart && kind === "foreign-cluster" && settings.seeds.includes(address)) {
      this.#parts.end(
        "identity",
        `the seed ${address} belongs to a different cluster than this data directory: ${reason}`,
      );
    }
  }

  lost(address: Address, sent: boolean, lastRead?: number): void {
    const isIgnored = this.#parts.environment.injectedBugs.has("unread-request-doubted");
    this.#parts.calls.lost(address, sent, isIgnored ? undefined : lastRead);
  }

  #refusal(): Outcome<never> | undefined {
    if (this.#parts.failed) return fail("storage-failed", "this node's store has failed; ask another node");
    if (this.#stopping || this.#parts.ended) return STOPPING;
    return this.#namesake.refusal;
  }
}
