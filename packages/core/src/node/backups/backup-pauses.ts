/**
 * Keeps a cluster backup consistent by briefly pausing some writes. This is the fallback for when the backup command or
 * a member runs release 0.2.0, which does not support the usual method, a Chandy-Lamport snapshot (cuts.ts).
 *
 * Members take their snapshots at slightly different moments. Meanwhile, each member pauses the writes that tie several
 * registers together, so that the snapshots are consistent with each other. These writes are the commits of
 * transactions, the updates that mark a transaction as finished, new pages of change streams, and changes to tables
 * (I487, decision 14).
 */
import { fail } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import type { Clock } from "../../ports/clock.js";
import type { BackupPauseApi, Patience, PausableStep } from "../api/backup-pause.js";
import { STOPPING } from "../rpc/serve.js";

const PAUSED = fail("overloaded", "a backup held the request back until its time was over; try again", "none", {
  retryAfterMs: limits.writeRetryMs,
}).failure;

export class BackupPauses implements BackupPauseApi {
  /**
   * The active pauses by name, each with the function that cancels its timeout. There can be several, because backups
   * may overlap.
   */
  readonly #pauses = new Map<string, () => void>();
  /**
   * While the members take their snapshots for a backup, writes that tie several registers together, such as commits of
   * transactions, are paused. These are the writes that are waiting: for each, the function that resumes it, and how
   * long its request can wait.
   */
  readonly #held = new Map<() => void, Patience | undefined>();
  #running = 0;
  /**
   * For a backup, {@link begin} pauses the writes that tie several registers together, such as commits of transactions.
   * It reports success only when the writes of that kind which were already running have ended. These are the callbacks
   * of the `begin` calls that are still waiting for that.
   */
  #beginning: (() => void)[] = [];

  constructor(
    readonly clock: Clock,
    private readonly scope: Scope,
  ) {
    scope.onStop(() => this.#giveUp());
  }

  /**
   * Called when the node stops. Ends all pauses by which backups are holding back writes, such as commits of
   * transactions. The writes that were held back never run, and their requests are refused. A backup learns from
   * {@link end} that its pause had already ended.
   */
  #giveUp(): void {
    const held = [...this.#held.values()];
    this.#held.clear();
    this.#pauses.clear();
    for (const patience of held) patience?.giveUp(STOPPING.failure);
    for (const done of this.#beginning.splice(0)) done();
  }

  begin(name: string, done: () => void): void {
    if (this.scope.isStopped) return done();
    if (!this.#pauses.has(name))
      this.#pauses.set(
        name,
        this.scope.after(limits.backupPauseMs, () => this.end(name)),
      );
    if (this.#running === 0) done();
    else this.#beginning.push(done);
  }

  end(name: string): boolean {
    this.#pauses.get(name)?.();
    if (!this.#pauses.delete(name)) return false;
    if (this.#pauses.size > 0) return true;
    for (const done of this.#beginning.splice(0)) done();
    for (const goOn of this.#held.keys()) goOn();
    return true;
  }

  run(step: PausableStep, patience?: Patience): void {
    if (this.#pauses.size === 0) return this.#start(step);
    const cancel =
      patience &&
      this.scope.after(Math.max(0, patience.untilMs - this.clock.monotonicMs()), () => {
        this.#held.delete(goOn);
        patience.giveUp(PAUSED);
      });
    const goOn = (): void => {
      this.#held.delete(goOn);
      cancel?.();
      this.#start(step);
    };
    this.#held.set(goOn, patience);
  }

  #start(step: PausableStep): void {
    this.#running++;
    step(() => {
      if (--this.#running === 0) for (const done of this.#beginning.splice(0)) done();
    });
  }
}
