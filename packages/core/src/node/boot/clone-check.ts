/**
 * Finds out whether this node's data folder is an old copy that was put back (I55, decision 25). The other members
 * remember how often this instance was started, so the node asks each of them.
 *
 * Until half of them have confirmed that they know of no later start, the node creates no dots that it may have created
 * before, and proves no key absent. After three seconds it continues anyway, because a cluster must be able to start
 * when its other members are gone. Members that return later are still asked, and registers wait for their word.
 *
 * A member that knows of a later start sends the marks of this instance's starts before its answer. Only a process with
 * this folder's key can have made them (start-proof.ts), and a mark of another start ends this node. An answer without
 * such a mark only leaves the start unconfirmed: that member may err, or may have believed one that errs (I165).
 */
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { first, Signal, sleep, type Task } from "../../base/task.js";
import type { Clock } from "../../ports/clock.js";
import type { StartAnswer } from "../../wire/start-messages.js";

export interface CloneCheckOptions {
  readonly clock: Clock;
  readonly scope: Scope;
  /** All other members' names. */
  readonly others: () => readonly string[];
  /** Asks a member about this start. The answer is `unknown` if none arrives. */
  readonly ask: (name: string) => Task<StartAnswer>;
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
  readonly #confirmation = new Signal();
  readonly #isNeeded: boolean;
  #open: boolean;
  #isConfirmed: boolean;

  /** `isNeeded` is false for the first start of a folder, which cannot be a copy. */
  constructor(options: CloneCheckOptions, isNeeded: boolean) {
    this.#options = options;
    this.#isNeeded = this.#open = isNeeded;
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
    for (const name of others())
      if (!this.#confirmed.has(name) && !this.#asked.has(name)) scope.start(this.#askMember(name));
  }

  *#awaitConfirmation(): Task {
    const { clock, others, onOver } = this.#options;
    const timeout = sleep(clock, limits.cloneCheckMs, "half of the other members to confirm this start");
    yield* first(timeout, this.#confirmation.wait(undefined));
    this.#open = false;
    // If there is no other member, no answer can come, and the next start asks about this one too.
    onOver(this.#isConfirmed && others().length > 0);
  }

  *#askMember(name: string): Task {
    this.#asked.add(name);
    const answer = yield* this.#options.ask(name);
    this.#asked.delete(name);
    if (answer === "later") {
      this.#claiming.add(name);
      return this.#options.onClaim();
    }
    if (answer === "fine") this.#confirmed.add(name);
    this.#countConfirmations();
  }

  /**
   * Half of the others are enough. Gossip tells all members of a start within moments, so every member that was up
   * would know of a later one.
   */
  #countConfirmations(): void {
    const others = this.#options.others();
    if (others.some((name) => this.#claiming.has(name))) return;
    const confirmed = others.filter((name) => this.#confirmed.has(name)).length;
    if (confirmed < Math.ceil(others.length / 2)) return;
    this.#isConfirmed = true;
    this.#confirmation.wake();
  }
}
