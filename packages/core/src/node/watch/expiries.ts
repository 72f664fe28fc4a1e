/** Tells when this member's values in a watched bucket expire, which no write marks. It follows the bucket's entries in `due`. */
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
  /** Has a register's expired value deleted by a round, which is a change like any other. */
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

  /** Reports what expires from now on. */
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

  /** The key has a new state on disk, whose values expire at these times. The cursor may have passed some of them. */
  stored(id: Uint8Array, times: readonly number[]): void {
    const atMs = times.findLast((each) => this.#cursor?.hasReached(each));
    if (atMs !== undefined) this.#report(id, atMs);
  }

  #report(id: Uint8Array, atMs: number): void {
    if (isRegister(id)) this.options.deleteExpired(id);
    else this.onExpired(id, atMs);
  }
}
