/**
 * For commands and members of 0.2.0, which know no cuts (cuts.ts).
 * Members take their snapshots at slightly different moments. Meanwhile each holds back the steps that tie several registers
 * together, so that the snapshots fit: commits, the finishing of records, new pages of streams, and changes of tables (I487, decision 14).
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
  /** Cancels each pause's own end, by its name. Backups may overlap. */
  readonly #pauses = new Map<string, () => void>();
  /** What lets each held step go on, and how long its request may wait. */
  readonly #held = new Map<() => void, Patience | undefined>();
  #running = 0;
  /** Those who wait for the running steps to end. */
  #beginning: (() => void)[] = [];

  constructor(
    readonly clock: Clock,
    private readonly scope: Scope,
  ) {
    scope.onStop(() => this.#giveUp());
  }

  /** A stopped node begins no held step. Their requests are refused, and the backup learns from {@link end} that its pause is over. */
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
