/**
 * Carries out the steps that remove tombstones from this node's store, at the request of the owner that runs the
 * reaper:
 *
 * - `ask` reports whether this node has the same state of the key.
 * - `mark` flags the record as about to be removed. A different state that arrives later clears the flag.
 * - `remove` deletes the record if it still has that flag.
 */
import { isRegister } from "../../base/key-id.js";
import type { ReapStep, ReapAnswer } from "../../base/reap-answers.js";
import type { Storage } from "../../ports/storage.js";
import type { LocalRecord } from "../../replication/record.js";
import { STABLE } from "../../ring/assignment.js";
import type { Message } from "../../wire/messages.js";
import type { Reap, ReapRequest } from "../../wire/reap-messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Decided, Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import { emptiableUntilMs, emptied, type EmptyingParts } from "./emptying.js";
import type { Holds } from "./holds.js";
import type { QuiescenceService } from "./quiescence-service.js";

type Answer = (message: Message) => void;

/** Identifies a record to reap: its key's id, and the digest of the state that it is expected to have. */
export interface NamedRecord {
  readonly id: Uint8Array;
  readonly digest: bigint;
  /** Set if the record itself stays, and only the values that had expired by this time are dropped from it. */
  readonly expiredByMs?: number | undefined;
}

export interface ReapServiceOptions extends EmptyingParts {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly placements: Placements;
  readonly replica: Replica;
  readonly quiescenceService: QuiescenceService;
  readonly holds: Holds;
}

export class ReapService {
  /** The number of records that were removed on this node. */
  removed = 0;
  readonly #options: ReapServiceOptions;

  constructor(options: ReapServiceOptions) {
    this.#options = options;
  }

  handle(request: ReapRequest, answer: Answer): void {
    if (request.kind === "quiescence") return this.#options.quiescenceService.handle(request, answer);
    if (!this.#isAtRest(request)) return answer({ kind: "reaped", answers: [] });
    const records = request.records.map(({ id, digest }, at) => ({
      id,
      digest,
      expiredByMs: request.expiredByMs?.[at],
    }));
    this.take(request.step, records, (answers) => answer({ kind: "reaped", answers }));
  }

  /**
   * Carries out one step of reaping for these records. `done` receives one response for each, in their order, when
   * everything that the responses depend on is on disk.
   */
  take(step: ReapStep, records: readonly NamedRecord[], done: (answers: readonly ReapAnswer[]) => void): void {
    const answers: ReapAnswer[] = records.map(() => "unsure");
    let waiting = records.length;
    // The responses describe records that may not be on disk yet. Batches become durable in order, so waiting for an
    // empty batch waits for the fsync of those records.
    const finish = (): void =>
      this.#options.storage.apply({}, (error) => done(error === undefined ? answers : answers.map(() => "unsure")));
    if (waiting === 0) return finish();
    for (const [at, record] of records.entries()) {
      this.#takeOne(step, record, (answer) => {
        answers[at] = answer;
        if (--waiting === 0) finish();
      });
    }
  }

  #takeOne(step: ReapStep, named: NamedRecord, done: (answer: ReapAnswer) => void): void {
    const { placements, replica } = this.#options;
    const { id, expiredByMs } = named;
    const key = placements.keyOf(id);
    if (step === "ask") return replica.readRaw(key, (held) => done(this.#judge(named, held).answer));
    const decide = (held: Held): Decided => {
      const { answer, record } = this.#judge(named, held);
      if (step === "mark" && answer === "same" && record !== undefined) return { ...record, reaped: true };
      if (step === "remove" && answer === "marked") return { remove: true };
      if (step === "remove" && answer === "expired" && record !== undefined)
        return {
          ...emptied(this.#options, key, record.body, expiredByMs ?? 0),
          incomplete: false,
          lifetime: record.lifetime,
        };
      done(step === "remove" && answer === "same" ? "differs" : answer);
      return undefined;
    };
    replica.modify(key, decide, (status) => {
      if (status !== "durable") return done("unsure");
      if (step === "remove" && expiredByMs === undefined) this.removed++;
      done(step === "remove" ? "gone" : "marked");
    });
  }

  #judge(
    { id, digest, expiredByMs }: NamedRecord,
    held: Held,
  ): { readonly answer: ReapAnswer; readonly record?: LocalRecord } {
    if (held.kind === "absent") return { answer: "gone" };
    if (held.kind === "unknown") return { answer: "unsure" };
    const { record } = held;
    if (record.digest !== digest) return { answer: "differs" };
    if (expiredByMs !== undefined) {
      const isDue =
        !isRegister(id) && record.reaped !== true && expiredByMs <= emptiableUntilMs(this.#options, id, record.body);
      return isDue && expiredByMs > 0 ? { answer: "expired", record } : { answer: "unsure" };
    }
    if (record.reaped === true) return { answer: "marked", record };
    const { states, time, holds } = this.#options;
    const dueMs = states.reapableFromMs(record.body);
    const holder = holds.holderOf(id, record.number, dueMs);
    const isDue = dueMs <= time.nowMs && holder === undefined;
    return isDue ? { answer: "same", record } : { answer: "unsure" };
  }

  /** Whether this node and the asking one know the same owners of the partition, and these are not changing. */
  #isAtRest({ partition, epoch }: Reap): boolean {
    const { environment, placements } = this.#options;
    if (partition >= environment.identity.partitions) return false;
    const placement = placements.of(partition);
    return placement.phase === STABLE && placement.epoch === epoch && placement.all.includes(environment.self);
  }
}
