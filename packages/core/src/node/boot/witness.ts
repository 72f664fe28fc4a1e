/** Keeps the marks of other members' ticks, and shows each member its own (I1150). Only that member can verify them. */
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
   * By instance, the highest mark of each of its latest starts. One would not do: a snapshot that runs while this node
   * is down counts ticks of a later start, and these must not replace the mark that proves it old.
   */
  readonly marks: Map<number, readonly TickMark[]>;
}

export class Witness {
  readonly #options: WitnessOptions;
  /** With a slow disk, the sender has given up before the response. It asks again, and that must need no further flush. */
  readonly #stored = new WeakSet<TickMark>();

  constructor(options: WitnessOptions) {
    this.#options = options;
  }

  /** Members of 0.4 send no marks, so they get none. */
  said(instance: number, answer: StartAnswer): StartSaid {
    const ticks = this.#options.marks.get(instance);
    return { kind: "start-said", answer, ...(ticks && { ticks }) };
  }

  /** Responds when the mark, or a later one of the same start, is on disk. */
  take(instance: number, mark: TickMark, answer: (said: StartSaid) => void): void {
    const { scope, memberTable, marks } = this.#options;
    if (memberTable.nameOf(instance) === undefined) return answer(this.said(instance, "unknown"));
    const all = [mark, ...(marks.get(instance) ?? [])].sort((a, b) => a.boot - b.boot || a.tick - b.tick);
    marks.set(instance, all.filter(({ boot }, at) => all[at + 1]?.boot !== boot).slice(-TICK_MARKS_MAX));
    scope.start(this.#store(instance), () => answer(this.said(instance, "fine")));
  }

  /** With a full disk the mark stays in memory only: it must neither use up the reserve, nor hold up the removals that make room. */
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
