/**
 * Finds out whether this node's data folder is an old copy that was put back (I55, decision 25). The other members
 * remember how often this instance was started, and some how far it had counted its ticks, so the node asks each of them.
 *
 * It hears every member that it can reach, because a single one may know better, and meanwhile gives out none of its
 * records (I1152). Until half of them have also confirmed that they know of nothing later, it creates no dots that it may
 * have created before, and proves no key absent. After three seconds it continues anyway, because a cluster must be able
 * to start when its other members are gone. Members that return later are still asked, and registers wait for their word.
 *
 * A member that knows of a later start sends the marks of this instance's starts before its answer. Only a process with
 * this folder's key can have made them (start-proof.ts), and a mark of another start ends this node. An answer without
 * such a mark only leaves the start unconfirmed: that member may err, or may have believed one that errs (I165).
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
  /** Whether gossip has had its chance to bring the members and addresses that an old copy does not know. */
  readonly isCaughtUp: () => boolean;
  /** Asks a member about this start. Gives undefined if no answer arrives. */
  readonly ask: (name: string) => Task<StartAnswer | undefined>;
  /** Called when a member claims to know of a later start, or of another one with the same number. */
  readonly onClaim: () => void;
  /** Called once at the end. `confirmed` is false if the time was up, or if there is no other member. */
  readonly onOver: (confirmed: boolean) => void;
}

export class CloneCheck {
  readonly #options: CloneCheckOptions;
  /** Members that have confirmed this start. */
  readonly #confirmed = new Set<string>();
  /** Members that claim to know of a later start. */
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

  /** `isNeeded` is false for the first start of a folder, which cannot be a copy. */
  constructor(options: CloneCheckOptions, isNeeded: boolean) {
    this.#options = options;
    this.#isNeeded = this.#open = this.#isHearing = isNeeded;
    this.#isConfirmed = !isNeeded;
  }

  /** Whether half of the other members have confirmed this start, however late. True for a cluster's only member. */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** Whether it is still possible that the folder is an old copy. */
  get isOpen(): boolean {
    return this.#open;
  }

  /** Whether a member that may be up has not answered yet. */
  get isHearing(): boolean {
    return this.#isHearing;
  }

  /** Whether the member may get this node's records. While few have confirmed the start, one that returns is heard first. */
  mayShareWith(name: string): boolean {
    return this.#isConfirmed || (!this.#isHearing && this.#answered.has(name));
  }

  /** Calls `run` when the members are heard, or after `withinMs`. */
  whenHeard(withinMs: number, run: () => void): void {
    if (!this.#isHearing) return run();
    const what = "the other members to respond to this start";
    const heard = this.#progress.until(what, () => !this.#isHearing);
    // Not in the scope: the caller's request must be answered also if the node stops meanwhile.
    runTask(first(heard, sleep(this.#options.clock, withinMs, what)), run);
  }

  /** Starts to ask, as soon as the members are known. */
  begin(): void {
    if (this.#isNeeded) this.#options.scope.start(this.#awaitConfirmation());
    this.ask();
  }

  /** Asks all members that have not confirmed this start. Each gets one request at a time. */
  ask(): void {
    const { scope, others } = this.#options;
    if (!this.#isNeeded || scope.isStopped) return;
    // Members that did not answer may have been removed.
    if (!this.#isConfirmed) this.#countConfirmations();
    for (const name of others()) this.#askOnce(name);
  }

  /** The member has sent a message. So it is up, even if it could not be reached before. */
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
    // If there is no other member, no answer can come, and the next start asks about this one too.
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

  /** Half of the others are enough, if the rest cannot be reached. */
  #countConfirmations(): void {
    const { scope, addressOf, isCaughtUp } = this.#options;
    // The node has ended because of an answer.
    if (scope.isStopped) return;
    const others = this.#options.others();
    const isHeard = (name: string): boolean =>
      this.#answered.has(name) || (this.#unreached.has(name) && this.#unreached.get(name) === addressOf(name));
    // A member that could not be reached may have come up since, and is then waited for again.
    const areAllHeard = !this.#open || (others.every(isHeard) && isCaughtUp());
    if (areAllHeard) this.#isHearing = false;
    const confirmed = others.filter((name) => this.#confirmed.has(name)).length;
    const isClaimed = others.some((name) => this.#claiming.has(name));
    if (areAllHeard && !isClaimed && confirmed >= Math.ceil(others.length / 2)) this.#isConfirmed = true;
    this.#progress.wake();
  }
}
