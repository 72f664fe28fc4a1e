/** Creates all parts of a node and connects them. */
import { ArrivalRules } from "../../links/arrival.js";
import type { Network } from "../../ports/network.js";
import { heldBack } from "../../ports/no-network.js";
import type { Journal } from "../../receipts/journal.js";
import { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Ring } from "../../ring/ring.js";
import { composeRepair, composeTrees, type Repair } from "../anti-entropy/compose.js";
import type { TreeKeeper } from "../anti-entropy/tree-keeper.js";
import { Cuts } from "../backups/cuts.js";
import { Boot, startsToReport } from "../boot/boot.js";
import { SharedFlush } from "../boot/shared-flush.js";
import { CopyGate } from "../boot/copy-gate.js";
import { Ticks } from "../boot/ticks.js";
import { Witness } from "../boot/witness.js";
import { Outbidding } from "../consensus/outbidding.js";
import type { Promises } from "../consensus/promises.js";
import type { Registers } from "../consensus/registers.js";
import { OwnVotingRights } from "../consensus/voting-rights.js";
import { EntryCheck } from "../expiry/entry-check.js";
import { EntryCount } from "../expiry/entry-count.js";
import { FeedLosses } from "../feeds/feed-losses.js";
import { LinkFacts } from "../membership/link-facts.js";
import { Releases } from "../membership/members/releases.js";
import { Followers } from "../membership/followers.js";
import { SubscriptionFacts } from "../membership/subscription-facts.js";
import { FeedNumbers } from "../replica/feed-numbers.js";
import { Streams } from "../streams/streams.js";
import { Upkeep } from "../consensus/upkeep.js";
import type { Environment } from "../environment.js";
import { composeHandoff, type HandoffParts } from "../handoff/compose.js";
import type { Hints } from "../handoff/hints.js";
import { Jobs } from "../jobs.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";
import { Buckets } from "../membership/buckets/buckets.js";
import { CatchUp } from "../membership/catch-up.js";
import { OriginalAddresses } from "../membership/members/original-addresses.js";
import { Pauses } from "../membership/clock/pauses.js";
import { ClusterClock } from "../membership/clock/cluster-clock.js";
import type { FactStore } from "../membership/facts/fact-store.js";
import { Fence } from "../membership/placement/fence.js";
import { Membership } from "../membership/membership.js";
import { Placements } from "../membership/placement/placements.js";
import { SiteNames } from "../membership/site-names.js";
import { SlowLog } from "../membership/slow-log.js";
import { SlowMembers } from "../membership/slow-members.js";
import { refusals } from "../membership/members/refusals.js";
import { composeOrder, type OrderParts } from "../order/compose.js";
import { ConfiguredIndexes } from "../order/configured-indexes.js";
import type { EntryWriter } from "../order/entry-writer.js";
import { Rebalancing } from "../rebalancing/compose.js";
import { Actors, type BootRecord } from "../replica/actors.js";
import { DeletedBuckets } from "../replica/deleted-buckets.js";
import { KeyCount } from "../replica/key-count.js";
import { OverwrittenValues } from "../replica/overwritten-values.js";
import { Purges } from "../replica/purges.js";
import { PartitionStats } from "../replica/partition-stats.js";
import { KnownBuckets } from "../plans/known-buckets.js";
import { LateAttempts } from "../writes/late-attempts.js";
import { Replica } from "../replica/replica.js";
import { States } from "../replica/states.js";
import type { WatchedStorage } from "../replica/watched-storage.js";
import { ReadRepair } from "../quorums/read-repair.js";
import { RepairWaits } from "../rpc/repair-waits.js";
import { Budget } from "../rpc/budget.js";
import { Calls } from "../rpc/calls.js";
import { Deadlines } from "../rpc/deadlines.js";
import { Peers } from "../rpc/peers.js";
import { composeTombstones, type Tombstones } from "../tombstones/compose.js";
import type { OwnChanges } from "../watch/own-changes.js";
import type { NodeOptions } from "./node-options.js";
import { composeOwnChanges } from "./own-changes.js";
import * as reactions from "./reactions.js";
import { composeReceipts, type ReceiptParts } from "./receipts.js";
import { composeRegisters } from "./registers.js";

export class NodeParts {
  readonly environment: Environment;
  /** The cluster's clock, which is the same object as `environment.clock`. */
  readonly clock: ClusterClock;
  readonly jobs: Jobs;
  readonly storage: WatchedStorage;
  readonly facts: FactStore;
  readonly assignments: AssignmentTable;
  readonly deadlines: Deadlines;
  readonly budget: Budget;
  readonly epochs: InFlightEpochs;
  readonly network: Network;
  readonly calls: Calls;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly slowMembers: SlowMembers;
  readonly slowLog: SlowLog;
  readonly placements: Placements;
  readonly fence: Fence;
  readonly promises: Promises;
  readonly votingRights: OwnVotingRights;
  readonly outbidding: Outbidding;
  readonly registers: Registers;
  readonly upkeep: Upkeep;
  readonly streams: Streams;
  readonly cuts: Cuts;
  readonly buckets: Buckets;
  readonly linkFacts: LinkFacts;
  readonly subscriptionFacts: SubscriptionFacts;
  readonly followers: Followers;
  readonly siteNames: SiteNames;
  readonly feedNumbers: FeedNumbers;
  readonly feedLosses: FeedLosses;
  readonly arrivalRules: ArrivalRules;
  readonly pauses: Pauses;
  readonly catchUp: CatchUp;
  readonly attempts: LateAttempts;
  readonly deleted: DeletedBuckets;
  readonly actors: Actors;
  readonly states: States;
  readonly stats: PartitionStats;
  readonly knownBuckets: KnownBuckets;
  readonly trees: TreeKeeper;
  readonly overwritten: OverwrittenValues;
  readonly purges: Purges;
  readonly replica: Replica;
  readonly journal: Journal;
  readonly receipts: ReceiptParts;
  readonly releases: Releases;
  readonly configuredIndexes: ConfiguredIndexes;
  readonly order: OrderParts;
  readonly changes: OwnChanges;
  readonly keyCount: KeyCount;
  readonly entries: EntryWriter;
  readonly entryCount: EntryCount;
  readonly entryCheck: EntryCheck;
  readonly boot: Boot;
  readonly copyGate: CopyGate;
  readonly original: OriginalAddresses;
  readonly ticks: Ticks;
  readonly witness: Witness;
  readonly hints: Hints;
  readonly handoff: HandoffParts;
  readonly tombstones: Tombstones;
  readonly linkHolds: Tombstones["linkHolds"];
  readonly bucketSweeper: Tombstones["bucketSweeper"];
  readonly reaper: Tombstones["reaper"];
  readonly repair: Repair;
  readonly rebalancing: Rebalancing;
  readonly readRepair: ReadRepair;
  readonly repairWaits: RepairWaits;
  /** The memory used by all pages of range queries, scans and lists that this node is filling at the moment. */
  readonly heldPages = { bytes: 0 };
  readonly #onFatal: NodeOptions["onFatal"];
  /** Whether an fsync has failed. The store then accepts no more writes. */
  failed = false;
  /** Whether the node has stopped because of a fatal error, which was reported to the operator. */
  ended = false;

  constructor(options: NodeOptions) {
    const { storage, facts, assignments, tags, promises, journal } = options;
    const { self, identity, settings, primitives } = options.environment;
    // All parts get this clock, which is checked against those of the other members. None uses the machine's clock
    // directly.
    const believesMachine = options.environment.clock.isStopped === true;
    const clock = new ClusterClock(options.environment.clock, () => reactions.timeWentBack(this), believesMachine);
    const environment = { ...options.environment, clock };
    this.environment = environment;
    environment.access.nowMs = () => clock.wallMs();
    environment.access.members = () => membership.memberTable.places();
    this.clock = journal.clock = clock;
    this.jobs = new Jobs(clock);
    this.journal = journal;
    this.storage = storage;
    this.facts = facts;
    this.assignments = assignments;
    this.#onFatal = options.onFatal;
    storage.onFailed = () => this.#storageFailed();

    // Create the parts that all calls to other members need: deadlines, the byte budget for background work, and the
    // tracking of calls in flight.
    this.deadlines = new Deadlines(clock);
    this.budget = new Budget(clock, this.jobs.scope("budget of background work"), environment.settings.memoryGauge);
    this.epochs = new InFlightEpochs(settings.messageLifeMs, clock.monotonicMs());
    const original = (this.original = new OriginalAddresses({
      primitives,
      storage,
      record: options.addresses,
      instance: identity.instance,
      seeds: settings.seeds,
      memberTable: () => membership.memberTable,
    }));
    const isAvoided = (address: string): boolean => original.isAvoided(address);
    this.network =
      options.addresses.original.length === 0 ? options.network : heldBack(options.network, () => false, isAvoided);
    this.calls = new Calls(this.network, clock, this.epochs);
    const { deadlines, budget, epochs, calls } = this;

    // Create the parts that know the cluster: its members, the buckets' settings, and each partition's owners.
    const starts = startsToReport(options.boot, options.start);
    this.buckets = new Buckets({
      environment,
      facts,
      stamp: (floor) => membership.stamp(floor),
      onDeleted: (bucket, isOwn) => {
        if (!isOwn) this.attempts.noteDeletion();
        this.tombstones.bucketSweeper.add(bucket);
        this.changes.invalidate(bucket);
        this.registers.dismissWrites(bucket);
      },
    });
    this.membership = new Membership({
      environment,
      clock,
      scope: this.jobs.scope("gossip"),
      facts,
      calls,
      starts,
      backlog: () => reactions.backlog(this),
      diskStalledMs: () => storage.stalledMs,
      onRing: (ring) => this.ringChanged(ring),
      onAssignments: (name, digest) => this.rebalancing.assignmentSync.gossiped(name, digest),
      onRival: () => this.boot.disown(refusals.copied(self)),
      onFalseClaim: (boot) => this.boot.contradict(boot),
      onRound: (lateMs) => reactions.gossipRound(this, lateMs),
      onGossip: (name, step) => this.slowMembers.gossiped(name, step),
    });
    const { buckets, membership } = this;
    const { memberTable } = membership;
    this.linkFacts = new LinkFacts(primitives, facts, (floor) => membership.stamp(floor));
    this.subscriptionFacts = new SubscriptionFacts(facts, (floor) => membership.stamp(floor));
    this.followers = new Followers(this.linkFacts, this.subscriptionFacts);
    this.siteNames = new SiteNames(facts, this.linkFacts, membership);
    this.pauses = new Pauses(clock, options.network, () => this.catchUp.beginAfterPause());
    this.catchUp = new CatchUp(clock, facts, membership, this.pauses);
    this.attempts = new LateAttempts({ clock, pauses: this.pauses, catchUp: this.catchUp, membership });
    this.releases = new Releases(facts, memberTable, environment.clock, options.isFromRelease02 === true);
    if (facts.damaged > 0 || facts.skipped.length > 0)
      memberTable.suspectLoss(assignments.all().flatMap(({ assignment }) => [...assignment.from, ...assignment.to]));
    this.peers = new Peers({ self, clock, calls, deadlines, calleeOf: (name) => memberTable.callee(name) });
    this.placements = new Placements({ environment, table: assignments, memberTable, synced: options.synced });
    const { peers, placements } = this;
    const slowMembers = (this.slowMembers = new SlowMembers({
      self,
      clock,
      peers,
      membership,
      diskMs: () => storage.delayMs,
    }));
    this.jobs.scope("pings").onStop(() => slowMembers.judge.stop());
    calls.promptnessOf = (instance) => slowMembers.ofInstance(instance);
    this.pauses.onStall = () => slowMembers.suspectSelf();
    this.slowLog = new SlowLog({ environment, membership, slowMembers });
    this.fence = new Fence({ environment, peers, table: assignments, placements, synced: options.synced });
    const { boot } = options.boot;

    // Create the parts that store this node's own copies of keys, with their indexes and deduplication records.
    this.actors = new Actors(identity.instance, options.boot.boot, options.boot.floor);
    this.states = new States(
      primitives,
      identity.secret,
      (key, id) => this.receipts.secondDots.receiptsAtHand(key, id),
      () => this.releases.sharedExpiryFromMs,
    );
    this.deleted = new DeletedBuckets(this.states, buckets);
    this.stats = new PartitionStats(primitives, this.deleted.unswept, (bucket) => buckets.keepsLastWrite(bucket));
    this.knownBuckets = new KnownBuckets({ buckets, membership, placements, stats: this.stats });
    this.trees = composeTrees(this.jobs, this);
    const { actors, states, stats, trees, deleted } = this;
    const modeOf = buckets.modeOf.bind(buckets);
    const purges = new Purges({ environment, storage, states, boot, erase: (each) => this.overwritten.erase(each) });
    this.purges = purges;
    this.overwritten = new OverwrittenValues(
      { environment, storage, states, modeOf, placements, deleted, purges },
      this.jobs.scope("overwritten values"),
    );
    this.configuredIndexes = new ConfiguredIndexes(primitives, buckets, this.releases, options.indexesOf);
    const order = (this.order = composeOrder({
      environment,
      deadlines,
      storage,
      buckets,
      states,
      stats,
      tags,
      jobs: this.jobs,
      indexesOf: this.configuredIndexes.definitionsOf,
      found: options.marks,
      replica: () => this.replica,
    }));
    const entries = (this.entries = order.entries);
    this.feedNumbers = new FeedNumbers(environment, this.followers, states, boot);
    this.replica = new Replica({
      feedNumbers: this.feedNumbers,
      journal,
      keyRoom: settings.keyRoom,
      hasFastPath: settings.fastPath,
      recentStatesBytesMax: settings.recentStatesBytesMax,
      primitives,
      storage,
      states,
      actors,
      stats,
      tags,
      entries,
      trees,
      overwritten: this.overwritten,
      purges,
      deleted,
      epochs,
      placements,
      modeOf,
      raiseWith: (partition, term) => promises.raiseWith(partition, term),
      onWrite: (partition) => notes.copies.use(partition),
      onChange: (key, before, body, digest, done) => this.changes.noting(key, before, body, digest, done),
      onDamage: (key) => reactions.foundDamage(this, key),
      onDoubtful: (key) => this.repair.recordRepair.found(key),
      onDamageReplaced: (key) => {
        this.keyCount.recount(key.partition);
        this.entryCheck.search(key);
      },
      onFull: (partition) => {
        journal.giveWay();
        this.keyCount.recount(partition);
        reactions.entriesChanged(this);
      },
    });
    const { replica } = this;
    this.votingRights = new OwnVotingRights({
      environment,
      placements,
      isFolderConfirmed: () => this.boot.isConfirmed,
    });
    this.receipts = composeReceipts({
      environment,
      deadlines,
      budget,
      peers,
      membership,
      memberTable,
      placements,
      buckets,
      replica,
      states,
      journal,
      votingRights: this.votingRights,
      slowMembers,
      scope: this.jobs.scope("journal"),
    });
    const { journalCopies } = this.receipts;
    const onExpired = (id: Uint8Array): void => this.upkeep.expired(id);
    this.entryCount = new EntryCount(
      { environment, order, entries, stats, onExpired },
      this.jobs.scope("expiry count"),
    );
    const onMended = (): void => reactions.entriesChanged(this);
    this.entryCheck = new EntryCheck(
      { environment, storage, replica, deleted, order, entries, onMended },
      this.jobs.scope("sorted index check"),
    );
    const { entryCheck } = this;
    this.changes = composeOwnChanges(this, boot);
    const onUnreadable = (partition: number): void => reactions.foundUnreadable(this, partition);
    this.keyCount = new KeyCount({ clock, storage, replica, states, stats, tags, onUnreadable });

    // Create the parts of consensus that anti-entropy and rebalancing need too. The registers themselves are created
    // further below.
    this.promises = promises;
    this.outbidding = new Outbidding({
      environment,
      peers,
      memberTable,
      placements,
      buckets: this.buckets,
      subscriptionFacts: this.subscriptionFacts,
      fence: this.fence,
      promises,
    });

    // Create the checks that the data directory is not an old copy. After them come hinted handoff, the garbage
    // collection of tombstones, registers, backups and change streams.
    const scope = this.jobs.scope("ticks");
    const flush = new SharedFlush(clock, storage);
    this.witness = new Witness({ environment, scope, storage, flush, memberTable, marks: options.witnessed });
    this.ticks = new Ticks({
      environment,
      scope,
      storage,
      flush,
      peers,
      membership,
      boot,
      proof: facts.options.proof,
      earlier: options.ticks,
      isInQuestion: () => this.boot.isInQuestion,
      isAccepted: (start) => this.boot.isAccepted(start),
      onLackingWrites: (witness) => reactions.foundMissingWrites(this, witness),
      onWentBack: (witness) => this.boot.disown(refusals.wentBack(self, witness)),
    });
    calls.mayGetStates = (instance) => this.boot.mayShareWith(memberTable.nameOf(instance) ?? "");
    this.boot = new Boot({
      environment,
      scope: this.jobs.scope("clone check"),
      storage,
      peers,
      memberTable,
      placements,
      actors,
      catchUp: this.catchUp,
      ticks: this.ticks,
      record: options.boot,
      links: this.linkFacts,
      starts,
      facts,
      hasEnded: () => this.ended,
      onDisowned: (reason) => this.end("copy", reason),
    });
    this.copyGate = new CopyGate({
      environment,
      membership,
      boot: this.boot,
      ticks: this.ticks,
      witness: this.witness,
      proof: facts.options.proof,
      onRefused: (reason) => void (this.ended || this.end("copy", reason)),
    });
    this.handoff = composeHandoff({
      environment,
      peers,
      membership,
      memberTable,
      placements,
      replica,
      budget,
      epochs,
      journalCopies,
      jobs: this.jobs,
      purges,
      found: options.hints,
      onEnded: (key, { digest, body }) => this.rebalancing.sweeper.add({ key, digest, bytes: body.length }),
    });
    const hints = (this.hints = this.handoff.hints);
    this.arrivalRules = new ArrivalRules(environment.primitives.text, environment.settings.siblingsMax);
    this.feedLosses = new FeedLosses(environment, storage, this.followers, memberTable);
    this.tombstones = composeTombstones({
      onExpired: (id) => this.upkeep.visit(id),
      environment,
      storage,
      peers,
      membership,
      placements,
      replica,
      states,
      stats,
      budget,
      epochs,
      boot,
      modeOf,
      entryCheck,
      order,
      tags,
      deleted,
      hints: hints.queue,
      found: options.notes,
      jobs: this.jobs,
      followers: this.followers,
      subscriptionFacts: this.subscriptionFacts,
      feedNumbers: this.feedNumbers,
      overwritten: this.overwritten,
      ticks: this.ticks,
      sweep: (partition) => this.rebalancing.sweeper.sweep(partition),
    });
    const { notes } = this.tombstones;
    ({ reaper: this.reaper, bucketSweeper: this.bucketSweeper, linkHolds: this.linkHolds } = this.tombstones);
    this.registers = composeRegisters(this, this.tombstones.time);
    this.cuts = new Cuts(this, this.jobs.scope("backup snapshots"));
    this.streams = this.registers.outboxes = new Streams({
      environment,
      scope: this.jobs.scope("streams"),
      deadlines: this.deadlines,
      peers: this.peers,
      placements,
      registers: this.registers,
      recorderOf: options.recorderOf,
    });
    this.upkeep = new Upkeep(this, this.jobs.scope("register upkeep"));

    buckets.load();

    // Create anti-entropy, which compares this node's Merkle trees with those of other owners, and repairs the keys
    // that differ.
    this.repair = composeRepair(this.jobs, {
      environment,
      storage,
      peers,
      membership,
      placements,
      replica,
      states,
      trees,
      budget,
      epochs,
      outbidding: this.outbidding,
      modeOf,
      entryCheck,
      onUnreadable,
      onLost: (key) => reactions.lostRecord(this, key),
      onTooMany: (partition) => this.rebalancing.transfers.resync(partition),
    });

    // Create the parts that move partitions between members when the ring changes.
    this.rebalancing = new Rebalancing({
      jobs: this.jobs,
      environment,
      memberTable,
      stats,
      storage,
      peers,
      membership,
      placements,
      replica,
      states,
      budget,
      journalCopies,
      table: assignments,
      fence: this.fence,
      synced: options.synced,
      checkpoints: options.checkpoints,
      outbidding: this.outbidding,
      hints,
      onPlacements: (partitions) => {
        trees.placementsChanged(identity.partitions);
        notes.placementsChanged(partitions);
      },
      onProgress: () => reactions.reportProgress(this),
      handoff: this.handoff,
      dismissClients: options.dismissClients,
      onDeparted: options.onDeparted,
      onLeftBefore: () => this.end("identity", memberTable.refusalOf(self, identity.instance) ?? ""),
    });

    // Create the two parts for the work that follows a request's response. `RepairWaits` limits the memory of requests
    // that still wait for their remaining owners, and `ReadRepair` sends the merged state to owners that were behind.
    // The other parts that serve clients' requests are created in compose/requests.ts.
    this.repairWaits = new RepairWaits(settings.readRepairBytesMax);
    this.readRepair = new ReadRepair({ self, peers, placements, replica, states, notes: notes.copies });
  }

  ringChanged(ring: Ring): void {
    const { self, identity, log } = this.environment;
    const { memberTable } = this.membership;
    const refusal = memberTable.refusalOf(self, identity.instance);
    if (refusal !== undefined && !this.rebalancing.departure.isRemoved) {
      if (!memberTable.hasLeftByItself(identity.instance)) return this.end("identity", refusal);
      log("info", "this member had left; the others are told, if they have not heard");
      this.rebalancing.departure.resume();
    }
    log("info", "ring", { version: ring.version, members: ring.members.length });
    this.rebalancing.ringChanged();
  }

  /** Ends all background work, and tells the operator why the node cannot continue. */
  end(kind: "storage" | "identity" | "copy", reason: string): void {
    this.ended = true;
    this.jobs.stop();
    this.#onFatal(kind, reason);
  }

  /**
   * Builds the record of this shutdown, which the next start reads. Call this only when every write is on disk, or is
   * known to have failed.
   */
  shutdownRecord(): BootRecord {
    return this.boot.shutdownRecord(!this.failed);
  }

  #storageFailed(): void {
    if (this.failed) return;
    this.failed = true;
    this.end(
      "storage",
      "an fsync failed; the store accepts no more writes until a restart has recovered what is safely on disk",
    );
  }
}
