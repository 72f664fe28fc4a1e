/**
 * Starts and stops the parts of a node in the right order, and decides whether the node accepts requests and
 * connections. It also decides whether the node must shut down when a peer refuses its connection.
 */
import { fail, type Outcome } from "../base/failure.js";
import { limits } from "../base/limits.js";
import { sleep, wait, type Task } from "../base/task.js";
import type { Address } from "../ports/network.js";
import type { Hello } from "../wire/messages.js";
import type { RefusalKind } from "../wire/refusal.js";
import type { AdminParts } from "./admin/compose.js";
import type { AdvertisedAddresses } from "./api/settings.js";
import type { NodeParts } from "./compose/parts.js";
import type { RangeParts } from "./compose/ranges.js";
import type { WatchParts } from "./compose/watch.js";
import type { FeedParts } from "./feeds/compose.js";
import type { LinkingParts } from "./links/compose.js";
import { Namesake } from "./membership/members/namesake.js";
import { oldPeerRefusal } from "./membership/members/too-old.js";
import { settleOwnPlacing } from "./membership/own-placing.js";
import { encodeBoot } from "./replica/actors.js";
import type { Intake } from "./requests/intake.js";
import { STOPPING } from "./rpc/serve.js";
import type { UserShares } from "./shares/user-shares.js";
import type { Subscriptions } from "./subscriptions/subscriptions.js";
import type { Transactions } from "./transactions/transactions.js";

/** The names in refused greetings are unproven, so a stranger could otherwise fill the log and the memory with them. */
const OLD_PEERS_LOGGED_MAX = 256;

/** How often a stopping node checks whether all running requests have ended. */
const STOP_LOOK_MS = 5;
/**
 * If a seed turns out to belong to another cluster within this time after the node's start, the node shuts down,
 * because it is misconfigured. Later, the same refusal is only logged: it means that an unrelated node has taken over
 * the seed's address.
 */
const SEED_CHECK_MS = 10_000;

/** What node.ts builds on top of the {@link NodeParts}. */
interface Services {
  readonly intake: Intake;
  readonly shares: UserShares;
  readonly transactions: Transactions;
  readonly watch: WatchParts;
  readonly ranges: RangeParts;
  readonly admin: AdminParts;
  readonly feeds: FeedParts;
  readonly linking: LinkingParts;
  readonly subscriptions: Subscriptions;
}

export class Lifecycle {
  readonly #parts: NodeParts;
  readonly #services: Services;
  readonly #namesake: Namesake;
  /**
   * The reasons for which peers of too old a release were refused, and that were logged already. Such a peer reconnects
   * every second, and is logged only once.
   */
  readonly #refusedOld = new Set<string>();
  #startedAtMs = 0;
  #stopping = false;

  constructor(parts: NodeParts, services: Services) {
    this.#parts = parts;
    this.#services = services;
    this.#namesake = new Namesake({
      environment: parts.environment,
      isOnlyMember: () => parts.membership.memberTable.members().length === 1,
      hasKeys: () => parts.stats.hasKeys(parts.environment.identity.partitions),
    });
  }

  start(addresses: AdvertisedAddresses): void {
    const parts = this.#parts;
    const { admin, feeds, linking, ranges, subscriptions } = this.#services;
    const { environment, membership, jobs } = parts;
    const { clock, identity } = environment;
    this.#startedAtMs = clock.monotonicMs();
    parts.original.noteStartAt(addresses.address);
    parts.rebalancing.start();
    parts.ringChanged(membership.memberTable.ring);
    if (parts.ended) return;
    // For each partition, a node stores a consensus promise: a term below which it rejects all proposals. If that
    // record is unreadable, the node could break its promise. So it does not vote in that partition until it has
    // fetched the partition again from the other owners (I360).
    for (const partition of parts.promises.unreadable) parts.rebalancing.transfers.resync(partition);
    parts.catchUp.begin();
    parts.boot.begin();
    membership.start(addresses);
    jobs.add("pause watch", parts.pauses.run(environment.settings.gossipIntervalMs));
    parts.releases.start();
    jobs.add("ticks", parts.ticks.run());
    jobs.add("zone or weight change", settleOwnPlacing(parts));
    parts.order.start();
    jobs.add("key count", parts.keyCount.run(identity.partitions));
    parts.entryCount.start();
    parts.overwritten.start();
    jobs.add("journal", parts.journal.run(environment.log));
    parts.buckets.start();
    parts.tombstones.start();
    admin.start();
    parts.handoff.start();
    parts.repair.start();
    feeds.start();
    linking.start();
    subscriptions.start();
    parts.upkeep.start();
    ranges.start();
  }

  /**
   * Stops the node in four stages. It waits for running requests, tries to deliver the hinted writes that it holds for
   * other members, stops the background jobs, and finally writes a record of the shutdown to disk.
   */
  *stop(): Task {
    const parts = this.#parts;
    const { clock, storage, environment } = parts;
    const { intake, shares, transactions, watch, linking, subscriptions } = this.#services;
    this.#stopping = true;
    linking.disconnect();
    subscriptions.resign();
    shares.stop(STOPPING);
    watch.watches.stop(STOPPING);
    transactions.stop(STOPPING);
    for (let busyAtMs = clock.monotonicMs(); ; yield* sleep(clock, STOP_LOOK_MS, "the running requests")) {
      const isBusy = intake.count > 0;
      if (isBusy) busyAtMs = clock.monotonicMs();
      // A transaction that this node has decided may still be resolving its intents in the background. Wait only
      // briefly for that. If no majority is reachable, the work would run into its timeouts and then fail anyway. Other
      // members finish whatever is left (I374).
      const mayFinish = transactions.isFinishing && clock.monotonicMs() - busyAtMs < limits.transactionPatienceMs;
      if (!(isBusy || mayFinish) || parts.failed) break;
    }
    yield* parts.handoff.finish(limits.handoffStopMs);
    parts.jobs.stop();
    // Before building the shutdown record, wait until all earlier writes are on disk or have failed. If a write fails
    // because the disk is full, this node may create no more dots with its current actors, and the shutdown record must
    // tell the next start so.
    yield* wait((done) => storage.apply({}, done));
    yield* wait((done) =>
      storage.apply({ meta: [encodeBoot(environment.primitives, parts.shutdownRecord())], reserve: "start" }, done),
    );
    // If the store has failed, some requests may still be open. The timers keep running then, so that those requests
    // time out.
    if (intake.count === 0) clock.timers.stop();
  }

  // ── Whether it serves requests ──

  /** The error with which every request fails while this node cannot serve any, or undefined if it can serve them. */
  refusal(): Outcome<never> | undefined {
    if (this.#parts.failed) return fail("storage-failed", "this node's store has failed; ask another node");
    if (this.#stopping || this.#parts.ended) return STOPPING;
    return this.#namesake.refusal;
  }

  isReady(): boolean {
    const isWriting =
      this.#parts.storage.stalledMs < limits.diskStallMs && !this.#services.admin.roomWatch.shouldStepAside;
    const build = this.#parts.order.progress();
    // A node is not ready while it builds its sorted index. The exception is a build that is stuck for lack of disk
    // space: the node may then be ready, if its disk allows that otherwise (`isWriting`), because clients must be able
    // to reach some member to delete keys and free space.
    return isWriting && (build?.isAwaited !== true || build.isOutOfRoom) && this.canCoordinate();
  }

  whyAside(): string | undefined {
    const { refusal } = this.#namesake;
    return refusal?.ok === false ? refusal.failure.detail : undefined;
  }

  canCoordinate(): boolean {
    const { boot, catchUp, clock, environment, membership } = this.#parts;
    const { memberTable } = membership;
    const isKnown =
      memberTable.isMember(environment.self) && !memberTable.isIncomplete && !boot.isInQuestion && clock.isKnown;
    return this.refusal() === undefined && isKnown && catchUp.isDone();
  }

  // ── Accepting other nodes' connections, and reacting when they refuse this node's ──

  oldPeerRefusal(hello: Hello): string | undefined {
    const { environment } = this.#parts;
    const reason = oldPeerRefusal(hello);
    const logged = this.#refusedOld;
    if (reason === undefined || logged.has(reason) || logged.size >= OLD_PEERS_LOGGED_MAX) return reason;
    logged.add(reason);
    environment.log("error", "met a release that cannot work with this one", { reason });
    return reason;
  }

  admit(hello: Hello): string | undefined {
    // A stopping node refuses new connections, but not those of other members while it still runs requests. Those
    // requests may write documents under this node's permits. A member that could not connect to ask for the permits
    // would write the same documents without them, concurrently (I912).
    const isNeeded = hello.role === "member" && this.#services.intake.count > 0;
    if (this.#stopping && !isNeeded) return "this node is stopping";
    return this.#parts.membership.admit(hello);
  }

  sought(hello: Hello): string | undefined {
    return this.#namesake.greeted(hello);
  }

  refused(address: Address, reason: string, kind: RefusalKind): void {
    const { environment, rebalancing, copyGate, facts } = this.#parts;
    const { departure } = rebalancing;
    const { log, clock, settings } = environment;
    if (kind === "own-process") return this.#parts.membership.metItself(address);
    log("warn", "refused by a peer", { address, reason });
    const isFinal = kind === "removed" || kind === "replaced" || kind === "name-taken" || kind === "copied";
    if (departure.isRemoved) return isFinal ? departure.refused() : undefined;
    if (kind === "copied") return facts.options.proof.isAnswer(reason) ? copyGate.metTwin(address, reason) : undefined;
    if (isFinal) return this.#parts.end("identity", reason);
    const isStart = clock.monotonicMs() - this.#startedAtMs < SEED_CHECK_MS;
    if (isStart && kind === "foreign-cluster" && settings.seeds.includes(address)) {
      this.#parts.end(
        "identity",
        `the seed ${address} belongs to a different cluster than this data directory: ${reason}`,
      );
    }
  }
}
