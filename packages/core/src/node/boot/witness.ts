/**
 * Stores the signed ticks (*marks*) by which other members report how far their data has advanced (ticks.ts), and sends
 * each member its own back. From them, a member can tell that its disk was replaced by an earlier snapshot (I1150).
 * Only that member can verify the signatures.
 */
import type { Scope } from "../../base/scope.js";
import type { Task } from "../../base/task.js";
import { TICK_MARKS_MAX, type StartAnswer, type StartSaid, type TickMark } from "../../wire/start-messages.js";
import type { Environment } from "../environment.js";
import type { MemberTable } from "../membership/members/member-table.js";
import type { WatchedStorage } from "../replica/watched-storage.js";
import type { SharedFlush } from "./shared-flush.js";
import { encodeWitnessed } from "./tick-records.js";

export interface WitnessOptions {
  readonly environment: Environment;
  readonly scope: Scope;
  readonly storage: WatchedStorage;
  readonly flush: SharedFlush;
  readonly memberTable: MemberTable;
  /**
   * For each member's instance id, the highest signed tick of each of its latest starts. Keeping only the newest would
   * not be enough. An old snapshot of that member may be started while this node is down, and its ticks then belong to
   * a later start. They must not replace the tick that proves the snapshot old.
   */
  readonly marks: Map<number, readonly TickMark[]>;
}

export class Witness {
  readonly #options: WitnessOptions;
  /**
   * The signed ticks that are known to be on disk. If this disk is slow, their sender times out and sends the same tick
   * again, which must not need another fsync.
   */
  readonly #stored = new WeakSet<TickMark>();

  constructor(options: WitnessOptions) {
    this.#options = options;
  }

  /**
   * Returns the response to a member that has asked whether its data directory is an old copy, or has sent a new tick
   * (the signed counter of its data changes). The response includes the ticks that this node keeps for that member,
   * which compares them with those on its disk.
   */
  said(instance: number, answer: StartAnswer): StartSaid {
    const ticks = this.#options.marks.get(instance);
    return { kind: "start-said", answer, ...(ticks && { ticks }) };
  }

  /**
   * Stores a signed tick from another member. Responds when that tick, or a later one of the same start, is on disk.
   */
  take(instance: number, mark: TickMark, answer: (said: StartSaid) => void): void {
    const { scope, memberTable, marks } = this.#options;
    if (memberTable.nameOf(instance) === undefined) return answer(this.said(instance, "unknown"));
    const all = [mark, ...(marks.get(instance) ?? [])].sort((a, b) => a.boot - b.boot || a.tick - b.tick);
    marks.set(instance, all.filter(({ boot }, at) => all[at + 1]?.boot !== boot).slice(-TICK_MARKS_MAX));
    scope.start(this.#store(instance), () => answer(this.said(instance, "fine")));
  }

  /**
   * Writes to disk the ticks that this node keeps for a member: signed counters of that member's data changes. On a
   * full disk they stay only in memory. They must neither use up the space that is reserved for deletes, nor delay the
   * removals that free space.
   */
  *#store(instance: number): Task {
    const { environment, storage, flush, marks } = this.#options;
    if (marks.get(instance)?.every((mark) => this.#stored.has(mark)) === true) return;
    if (storage.isFull || storage.hasRoom(0) === false) return;
    yield* flush.next();
    const newest = marks.get(instance) ?? [];
    const error = yield* flush.write(encodeWitnessed(environment.primitives, instance, newest));
    if (error === undefined) for (const mark of newest) this.#stored.add(mark);
  }
}
