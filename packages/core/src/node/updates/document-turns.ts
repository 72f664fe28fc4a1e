/**
 * Lets the updates of a contended document read and write one at a time, in the same queues that strongly consistent
 * updates use (key-lines.ts). An update has *lost* if another write came between its read and its write, so that its
 * client must run it again. Its next attempt gets a *turn*: for a while, no other write of the document runs. Without
 * that, a slow update would lose for ever (I623).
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

/**
 * An update reads a document, runs the client's function, and writes the result. If another write comes in between, the
 * update must run again, and then gets the document to itself for at most this time. It is half the default timeout, so
 * that even an update whose function takes this long has time for both attempts.
 */
const TURN_MS_MAX = limits.requestTimeoutMs / 2;
/**
 * The fraction of its remaining time for which a request waits for other writes of the document. It needs the rest to
 * run.
 */
const WAITING_SHARE = 3 / 4;
/**
 * A patch that was not sent through the API for documents waits for other writes of its key for at most this fraction
 * of its request's remaining time. A member that forwards such a patch asks the next owner if it has no response after
 * a third of the time, so the fraction is less than that. Writes through the API for documents wait for `WAITING_SHARE`
 * instead.
 */
const PLAIN_WAITING_SHARE = 1 / 4;

interface Busy {
  /**
   * An update that has lost a race against another write gets the document to itself for its next attempt. This is how
   * many such attempts are running now. Other writes wait in `parked` until there are none.
   */
  turns: number;
  readonly parked: Set<() => void>;
  /**
   * One entry for each write of the document that is running now. Each entry has the callbacks of the reads that wait
   * until that write has ended.
   */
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
    // An update that has lost a race may have the document to itself for a while (`busy.turns`). What happens to
    // another write meanwhile depends on its kind. The first attempt of an update is refused, so that its client runs
    // it again. A retry of an update runs at once: it cannot simply be refused, because its first attempt may still
    // take effect. A put or a patch waits, and so does an update over HTTP that may or may not be a retry.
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

  /**
   * Runs `work` once: when the returned function is called, or at the latest after the fraction `share` of the
   * request's remaining time.
   */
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
