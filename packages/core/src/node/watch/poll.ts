/**
 * One long poll of a watcher for its next page of changes. It lasts until there is a change, or until its waiting time
 * is over.
 */
import { ok, type Outcome } from "../../base/failure.js";
import type { WatchScope } from "../../wire/watch-messages.js";
import type { Reply } from "../api/api.js";
import type { WatchedBucket, Sleeper } from "./watched-bucket.js";
import { NO_CHANGES, Watcher, type Changes, type WatchStep, type WatcherOptions } from "./watcher.js";

export interface Page extends Changes {
  /** The watcher that gets this page of changes. Its cursors have already been advanced past them. */
  readonly watcher: Watcher;
  readonly isReset: boolean;
}

/**
 * A watcher that may have missed changes is *reset*, which makes its client list the keys again. This is the pause
 * before that. The cause, such as a bucket's deletion or a restart, often affects all members at about the same time,
 * and with the pause one reset covers all of them.
 */
const RESET_PAUSE_MS = 100;
const EARLY_PAUSE_MS = 10;

export class Poll implements Sleeper {
  #done: Reply<Page> | undefined;
  #watcher: Watcher | undefined;
  #isDue = false;
  #cancel = (): void => {};

  constructor(
    readonly options: WatcherOptions,
    readonly watched: WatchedBucket,
    readonly scope: WatchScope,
    readonly topic: number,
    done: Reply<Page>,
  ) {
    this.#done = done;
  }

  /**
   * Starts a watch from the present: responds with a page without changes, and with a new watcher that gets all changes
   * from now on. `isReset` says that it replaces a watcher that may have missed changes.
   */
  begin(isReset: boolean): void {
    this.watched.whenFresh(() => {
      const watcher = Watcher.atEnd(this.options, this.watched, this.scope);
      this.end(ok({ ...NO_CHANGES, watcher, isReset }));
    });
  }

  continue(watcher: Watcher, waitMs: number): void {
    this.#watcher = watcher;
    this.#cancel = this.options.environment.clock.after(waitMs, () => {
      this.#isDue = true;
      if (this.watched.release(this)) this.wake();
    });
    this.wake();
  }

  skipAhead(): void {
    this.#watcher?.skipAhead();
  }

  wake(): void {
    const watcher = this.#watcher;
    if (this.#done === undefined || watcher === undefined) return;
    watcher.step((outcome) => (outcome.ok ? this.#stepped(watcher, outcome.value) : this.end(outcome)));
  }

  end(outcome: Outcome<Page>): void {
    const done = this.#done;
    this.#done = undefined;
    this.#cancel();
    this.watched.release(this);
    done?.(outcome);
  }

  #stepped(watcher: Watcher, step: WatchStep): void {
    const { clock } = this.options.environment;
    if (this.#done === undefined) return;
    if (step === "reset") return void clock.after(RESET_PAUSE_MS, () => this.#done && this.begin(true));
    const { changes, cursors } = typeof step === "string" ? NO_CHANGES : step;
    if (changes.length > 0 || this.#isDue) this.end(ok({ watcher, isReset: false, changes, cursors }));
    else if (step === "level") this.watched.sleep(this);
    // Continue from a timer. The step may have been synchronous, and looping through a long log would hold up other
    // requests.
    else clock.after(step === "early" ? EARLY_PAUSE_MS : 0, () => this.wake());
  }
}
