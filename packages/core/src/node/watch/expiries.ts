/**
 * Reports when values in a watched bucket expire on this member, because no write announces an expiry. It follows the
 * bucket's expiry times in the sorted index (the space `due`).
 */
import { idOf, isRegister } from "../../base/key-id.js";
import type { Scope } from "../../base/scope.js";
import { dueIn, idInDue, isEmptyingLane } from "../../ordering/due-entries.js";
import { spaces } from "../../ordering/spaces.js";
import { concat, spanUnder } from "../../ordering/span.js";
import { ExpiryCursor, type CursorParts } from "../expiry/expiry-cursor.js";
import type { Environment } from "../environment.js";

export interface ExpiriesOptions extends CursorParts {
  readonly environment: Environment;
  readonly scope: Scope;
  /**
   * Makes a consensus round delete a register's expired value. Watchers are notified of that delete like any other
   * change.
   */
  readonly deleteExpired: (id: Uint8Array) => void;
}

export class Expiries {
  #cursor: ExpiryCursor | undefined;
  #scope: Scope | undefined;

  constructor(
    readonly options: ExpiriesOptions,
    readonly bucket: string,
    readonly onExpired: (id: Uint8Array, atMs: number) => void,
  ) {}

  /** Starts, or restarts, reporting the values that expire from now on. */
  restart(): void {
    const { clock, primitives } = this.options.environment;
    this.stop();
    this.#cursor = new ExpiryCursor(this.options, {
      span: spanUnder(concat(Uint8Array.of(spaces.due), idOf(primitives, this.bucket, "", "plain"))),
      afterMs: Math.floor(clock.wallMs()),
      onPassed: (entry) => {
        const { lane, atMs } = dueIn(entry);
        if (!isEmptyingLane(lane)) this.#report(idInDue(entry), atMs);
      },
    });
    this.#scope = this.options.scope.child();
    this.#scope.start(this.#cursor.run());
  }

  stop(): void {
    this.#scope?.stop();
  }

  /**
   * Called when a key's new state is on disk, with the `times` at which its values expire. Watchers normally learn of
   * an expiry from `#cursor`, which moves through the bucket's expiry times in the sorted index as they pass. It does
   * not go back. So if it has already passed one of these times, this method reports that expiry to the watchers
   * instead.
   */
  stored(id: Uint8Array, times: readonly number[]): void {
    const atMs = times.findLast((each) => this.#cursor?.hasReached(each));
    if (atMs !== undefined) this.#report(id, atMs);
  }

  #report(id: Uint8Array, atMs: number): void {
    if (isRegister(id)) this.options.deleteExpired(id);
    else this.onExpired(id, atMs);
  }
}
