/**
 * What has gone wrong on a node lately: a request that failed because of the node, a full disk, a message that could not
 * be handled. Each fault gets an id, and appears in the log, the metrics and the risk report (I152).
 */
import { faultKinds, type Fault, type FaultKind } from "../base/failure.js";
import { limits } from "../base/limits.js";
import type { Clock } from "./clock.js";
import { ThrottledLog, type Log } from "./log.js";

interface Counted {
  count: number;
  atMs: number;
  id: string;
}

export class Faults {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #log: ThrottledLog;
  readonly #prefix: string;
  readonly #counted = new Map<FaultKind, Counted>();
  readonly #lasting = new Set<FaultKind>();
  #next = 1;

  /**
   * Creates a node's record of its *faults*: internal errors, such as a full disk or a request that failed inside the
   * node. Each fault gets an id, by which an operator finds it in the log. Every id begins with `prefix`, which must
   * differ at each start of the node, so that ids are not repeated.
   */
  constructor(log: Log, clock: Pick<Clock, "monotonicMs">, prefix: string) {
    this.#clock = clock;
    this.#log = new ThrottledLog(log, () => clock.monotonicMs());
    this.#prefix = prefix;
  }

  /** Counts a fault and writes it to the log. Returns the fault's id, by which people find it there. */
  report(kind: FaultKind, event: string, about: Readonly<Record<string, unknown>> = {}): string {
    const id = this.count(kind);
    this.#log.write("error", event, { fault: id, ...about });
    return id;
  }

  /** Counts a fault without logging it, because the log already contains it. Returns the fault's id. */
  count(kind: FaultKind): string {
    const id = `${this.#prefix}-${this.#next++}`;
    const count = (this.#counted.get(kind)?.count ?? 0) + 1;
    this.#counted.set(kind, { count, atMs: this.#clock.monotonicMs(), id });
    return id;
  }

  /** Records whether the cause of this kind of fault persists, as with a disk that is still full. */
  lasts(kind: FaultKind, isThere: boolean): void {
    if (isThere) this.#lasting.add(kind);
    else this.#lasting.delete(kind);
  }

  isLasting(kind: FaultKind): boolean {
    return this.#lasting.has(kind);
  }

  /** The number of faults of each kind since the node was started. */
  get counts(): Readonly<Record<FaultKind, number>> {
    const counts = faultKinds.map((kind) => [kind, this.#counted.get(kind)?.count ?? 0]);
    return Object.fromEntries(counts) as Record<FaultKind, number>;
  }

  /** The faults whose cause persists, and those that occurred within the last hour. */
  recent(): Fault[] {
    const nowMs = this.#clock.monotonicMs();
    const found: Fault[] = [];
    for (const [kind, { count, atMs, id }] of this.#counted) {
      const isLasting = this.#lasting.has(kind);
      const agoMs = Math.round(nowMs - atMs);
      if (isLasting || agoMs < limits.faultShownMs) found.push({ kind, count, agoMs, id, isLasting });
    }
    return found;
  }
}
