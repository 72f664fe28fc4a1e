/**
 * Finds out whether this node's data directory is an old copy, such as a restored snapshot (I55, decision 25). The
 * other members remember how often this node was started, and some also how far its data had advanced (ticks.ts), so
 * the node asks each of them whether it knows of anything later.
 *
 * The start is confirmed when two conditions hold:
 *
 * - Every member that this node can reach has responded, because a single one may know more than the rest. Until then,
 *   the node sends none of its records to others (I1152).
 * - At least half of all other members, reachable or not, have said that they know of nothing later.
 *
 * Until the start is confirmed, the node creates no dots that it may have created before, and its "not found" does not
 * count in a quorum. After three seconds it continues anyway, because a cluster must be able to start when its other
 * members are gone. Members that come back later are still asked, and registers wait for their confirmation.
 *
 * A member that knows of a later start sends the signed records of this node's starts before its response. Only a
 * process with this directory's secret key can have signed them (start-proof.ts), so a valid record of a later start
 * makes this node exit. A claim without such a proof only leaves the start unconfirmed: that member may be faulty, or
 * may have believed a faulty one (I165).
 */
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { first, run as runTask, Signal, sleep, type Task } from "../../base/task.js";
import type { Clock } from "../../ports/clock.js";
import type { StartAnswer } from "../../wire/start-messages.js";

export interface CloneCheckOptions {
  readonly clock: Clock;
  readonly scope: Scope;
  /** All other members' names. */
  readonly others: () => readonly string[];
  readonly addressOf: (name: string) => string | undefined;
  /**
   * Whether gossip has had time since this node's start to bring it the current members and their addresses. If its
   * data directory is an old copy, the stored ones may be outdated, and it would not know whom to ask about that.
   */
  readonly isCaughtUp: () => boolean;
  /**
   * Asks a member whether it knows of a later start of this node, which would mean that this node's data directory is
   * an old copy. Returns undefined if no response arrives.
   */
  readonly ask: (name: string) => Task<StartAnswer | undefined>;
  /**
   * Called when a member claims to know of a later start of this node, or of a different start with the same number.
   */
  readonly onClaim: () => void;
  /**
   * Called once, when the check has ended. `confirmed` says whether the members have confirmed that the data directory
   * is not an old copy. It is false after a timeout, and if there is no other member.
   */
  readonly onOver: (confirmed: boolean) => void;
}

export class CloneCheck {
  readonly #options: CloneCheckOptions;
  /** The members that have responded that they know of no later start of this node. */
  readonly #confirmed = new Set<string>();
  /**
   * The members that claim to know of a later start of this node, which would mean that its data directory is an old
   * copy.
   */
  readonly #claiming = new Set<string>();
  readonly #asked = new Set<string>();
  readonly #answered = new Set<string>();
  /** The members that could not be reached, with the address that was tried. */
  readonly #unreached = new Map<string, string | undefined>();
  readonly #progress = new Signal();
  readonly #isNeeded: boolean;
  #open: boolean;
  #isHearing: boolean;
  #isConfirmed: boolean;

  /** `isNeeded` is false at the first start of a data directory, which cannot be an old copy. */
  constructor(options: CloneCheckOptions, isNeeded: boolean) {
    this.#options = options;
    this.#isNeeded = this.#open = this.#isHearing = isNeeded;
    this.#isConfirmed = !isNeeded;
  }

  /**
   * Whether at least half of the other members have confirmed that they know of no later start of this node. A starting
   * node waits only `limits.cloneCheckMs` for that, but confirmations that arrive afterwards count too. True for a
   * cluster's only member.
   */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** Whether it is still possible that the data directory is an old copy. */
  get isOpen(): boolean {
    return this.#open;
  }

  /**
   * Whether this node is still waiting for a reachable member to say if it knows of a later start of this node. A later
   * start would mean that this node's data directory is an old copy.
   */
  get isHearing(): boolean {
    return this.#isHearing;
  }

  /**
   * Whether this node may send its records to the member. A starting node first asks all members whether they know of a
   * later start of it, which would mean that its data directory is an old copy, and sends nothing while it waits for
   * their responses. Once they have confirmed the start, it may send to anyone. If it has stopped waiting without that
   * confirmation, it sends only to members that have responded to that question.
   */
  mayShareWith(name: string): boolean {
    return this.#isConfirmed || (!this.#isHearing && this.#answered.has(name));
  }

  /**
   * Calls `run` when every reachable member has said whether it knows of a later start of this node, or after
   * `withinMs`.
   */
  whenHeard(withinMs: number, run: () => void): void {
    if (!this.#isHearing) return run();
    const what = "the other members to respond to this start";
    const heard = this.#progress.until(what, () => !this.#isHearing);
    // Wait for the members' responses or the timeout, but not as a task of `options.scope`, because those tasks are
    // cancelled when the node stops. `run` must be called in that case too, since a client's request is waiting for it
    // and needs a response.
    runTask(first(heard, sleep(this.#options.clock, withinMs, what)), run);
  }

  /** Starts the check and its timeout, and asks all known members whether they know of a later start. */
  begin(): void {
    if (this.#isNeeded) this.#options.scope.start(this.#awaitConfirmation());
    this.ask();
  }

  /** Asks all members that have not confirmed this start. Each gets one request at a time. */
  ask(): void {
    const { scope, others } = this.#options;
    if (!this.#isNeeded || scope.isStopped) return;
    // Count the confirmations of this start again. Members that never responded may have been removed from the cluster
    // since, so the confirmations so far may now be enough.
    if (!this.#isConfirmed) this.#countConfirmations();
    for (const name of others()) this.#askOnce(name);
  }

  /**
   * Called when a member has sent a message. If it could not be reached before, it is evidently up now, and is asked
   * again about this node's start.
   */
  heardFrom(name: string): void {
    if (!this.#answered.has(name) && this.#unreached.delete(name)) this.#askOnce(name);
  }

  #askOnce(name: string): void {
    if (!this.#confirmed.has(name) && !this.#asked.has(name)) this.#options.scope.start(this.#askMember(name));
  }

  *#awaitConfirmation(): Task {
    const { clock, others, onOver } = this.#options;
    const what = "the other members to confirm this start";
    const timeout = sleep(clock, limits.cloneCheckMs, what);
    yield* first(
      timeout,
      this.#progress.until(what, () => this.#isConfirmed),
    );
    this.#open = this.#isHearing = false;
    this.#countConfirmations();
    // A node without other members reports its start as unconfirmed, since nobody could tell whether its data directory
    // is an old copy. Its next start then asks the members about this start too.
    onOver(this.#isConfirmed && others().length > 0);
  }

  *#askMember(name: string): Task {
    this.#asked.add(name);
    const address = this.#options.addressOf(name);
    const answer = yield* this.#options.ask(name);
    this.#asked.delete(name);
    if (answer === undefined) this.#unreached.set(name, address);
    else this.#answered.add(name);
    if (answer === "later") {
      this.#claiming.add(name);
      this.#options.onClaim();
    }
    if (answer === "fine") this.#confirmed.add(name);
    this.#countConfirmations();
  }

  /**
   * Updates whether this start of the node is confirmed, that is, whether its data directory counts as current and not
   * as an old copy. At least half of the other members must have said that they know of no later start, and none may
   * claim one. Until the check's timeout, all remaining members must also have responded or proved unreachable.
   */
  #countConfirmations(): void {
    const { scope, addressOf, isCaughtUp } = this.#options;
    // The node may be exiting, because a member has just proved that its data directory is an old copy.
    if (scope.isStopped) return;
    const others = this.#options.others();
    const isHeard = (name: string): boolean =>
      this.#answered.has(name) || (this.#unreached.has(name) && this.#unreached.get(name) === addressOf(name));
    // Check whether every other member has either said if it knows of a later start of this node, or proved
    // unreachable. An earlier result of this check is not reused: a member that was unreachable may have come up since,
    // and its response must then be waited for after all.
    const areAllHeard = !this.#open || (others.every(isHeard) && isCaughtUp());
    if (areAllHeard) this.#isHearing = false;
    const confirmed = others.filter((name) => this.#confirmed.has(name)).length;
    const isClaimed = others.some((name) => this.#claiming.has(name));
    if (areAllHeard && !isClaimed && confirmed >= Math.ceil(others.length / 2)) this.#isConfirmed = true;
    this.#progress.wake();
  }
}
