/**
 * Lets the updates of a busy document read and write one by one, in the lines that consistent updates use. An update that
 * has lost gets the document to itself for a while, since a slow one would otherwise lose for ever (I623).
 */
import { BusyKeys } from "../../base/busy-keys.js";
import { equalBytes } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import { UPDATE_LOST } from "../../merging/write/document-edits.js";
import type { Clock } from "../../ports/clock.js";
import type { Got, PutDone } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import type { Request } from "../api/request.js";
import { KeyLines } from "./key-lines.js";
import type { DocumentPlan, PatchPlan } from "../plans/plans.js";

/** A call that takes the default time can lose once with a change of this length, and then win. */
const TURN_MS_MAX = limits.requestTimeoutMs / 2;
/** The part of its time for which a request waits. It needs the rest to run. */
const WAITING_SHARE = 3 / 4;
/** A member that has forwarded a plain patch asks the next owner after a third. */
const PLAIN_WAITING_SHARE = 1 / 4;

interface Busy {
  /** How many updates that have lost are in their turn, and the writes that wait for them. */
  turns: number;
  readonly parked: Set<() => void>;
  /** For each write that runs, what waits for its end. */
  readonly writes: Set<(() => void)[]>;
}

export class DocumentTurns {
  readonly #lines: KeyLines;
  readonly #busy = new BusyKeys<Busy>();

  constructor(
    readonly clock: Clock,
    primitives: Pick<Primitives, "hash64">,
  ) {
    this.#lines = new KeyLines(clock, primitives);
  }

  read(request: Request, lostForMs: number, read: (reply: Reply<Got>) => void, reply: Reply<Got>): void {
    if (lostForMs === 0) return this.#lines.update(request, 0, read, reply);
    const { hash } = request.key;
    let busy: Busy | undefined;
    const readAfterWrites = (answer: Reply<Got>): void => {
      busy = this.#busyAt(hash);
      busy.turns++;
      let left = busy.writes.size;
      if (left === 0) return read(answer);
      const start = this.#atLatest(request, WAITING_SHARE, () => read(answer));
      for (const waiting of busy.writes) waiting.push(() => (--left === 0 ? start() : undefined));
    };
    const onEnd = (): void => {
      if (busy === undefined) return;
      busy.turns--;
      for (const start of busy.parked) start();
      this.#forget(hash, busy);
    };
    this.#lines.update(request, lostForMs, readAfterWrites, reply, { ms: Math.min(2 * lostForMs, TURN_MS_MAX), onEnd });
  }

  write(
    request: Request,
    plan: DocumentPlan | PatchPlan,
    write: (reply: Reply<PutDone>) => void,
    reply: Reply<PutDone>,
  ): void {
    const { hash } = request.key;
    const update = plan.kind === "document" && plan.edit.action === "update" ? plan : undefined;
    const endTurn = (): void => update && this.#lines.written(hash, (got) => equalBytes(got.context, update.context));
    if (update?.edit.value.length === 0) {
      endTurn();
      return reply(UPDATE_LOST);
    }
    const busy = this.#busyAt(hash);
    const run = (): void => {
      const waiting: (() => void)[] = [];
      busy.writes.add(waiting);
      write((outcome) => {
        busy.writes.delete(waiting);
        reply(outcome);
        for (const goOn of waiting) goOn();
        endTurn();
        this.#forget(hash, busy);
      });
    };
    // A retry is not refused here, because its first attempt may take effect. An update that only may be one waits like a put.
    const maybeRetry = update?.operation?.maybeRetry === true;
    if (busy.turns === 0 || update?.hasLost === true || (maybeRetry && !update.judgesAttempt)) return run();
    if (update !== undefined && !maybeRetry) return reply(UPDATE_LOST);
    const start = this.#atLatest(
      request,
      plan.kind === "patch" ? PLAIN_WAITING_SHARE : WAITING_SHARE,
      () => (busy.parked.delete(start), run()),
    );
    busy.parked.add(start);
  }

  /** Runs `work` once: when the returned function is called, or when the request has waited long enough. */
  #atLatest({ deadlineAtMs }: Request, share: number, work: () => void): () => void {
    let isDone = false;
    const start = (): void => {
      if (isDone) return;
      isDone = true;
      cancel();
      work();
    };
    const cancel = this.clock.after(Math.max(0, (deadlineAtMs - this.clock.monotonicMs()) * share), start);
    return start;
  }

  #busyAt(hash: bigint): Busy {
    const busy = this.#busy.get(hash) ?? { turns: 0, parked: new Set(), writes: new Set() };
    this.#busy.set(hash, busy);
    return busy;
  }

  #forget(hash: bigint, busy: Busy): void {
    if (busy.turns + busy.parked.size + busy.writes.size === 0 && this.#busy.get(hash) === busy)
      this.#busy.delete(hash);
  }
}
