/**
 * Locks on the values of unique indexes (decision 128). A lock is a register of the system bucket, which exists only
 * while a write adds or drops its value. The index alone says who has a value, so nothing stays claimed when an item
 * expires, or a bucket is deleted or restored.
 *
 * A lock is removed only after its write has been *settled*: it has taken effect, or never can (I2911).
 */
import { equalBytes, Reader, Writer } from "../../base/bytes.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { idOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { all, run, sleep, waitFor, type Task } from "../../base/task.js";
import { readBallot, writeBallot, type Ballot } from "../../consensus/ballot.js";
import { READ } from "../../consensus/functions.js";
import { MARK } from "../../consensus/marks.js";
import type { Answer, RegisterFunction, Seen } from "../../consensus/operation.js";
import { blob, fields, uvarint } from "../../wire/fields.js";
import type { RegisterAccess, UniqueWrite } from "../consensus/api.js";
import type { Environment } from "../environment.js";
import type { MetIntents } from "../transactions/met-intents.js";

/** The write that has a lock. */
interface Holder {
  readonly id: Uint8Array;
  readonly ticket: Ballot;
  /** When it has asked for the lock, on the wall clock. */
  readonly atMs: number;
}

/** Encoded holders. An empty one stands for none. */
interface Handover {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

type Waiter = Pick<UniqueWrite, "sinceMs" | "deadlineAtMs">;

const PREFIX = "unique/";
const NOBODY = new Uint8Array();
/** A lock of this age counts as abandoned. Taking it from a write that is only slow makes that write lock again. */
const ABANDONED_MS = 1_000;
const PAUSE_MAX_MS = 40;
const LOCKS_AT_ONCE = 16;
const BUSY = fail("overloaded", "other writes keep changing the same unique value; try again", "none", {
  retryAfterMs: limits.writeRetryMs,
});

const holderCodec = fields({ id: blob, ticket: { write: writeBallot, read: readBallot }, atMs: uvarint });
const handoverCodec = fields({ from: blob, to: blob });

/** Shows the lock instead if a third write has it. The mark lets background work find an abandoned lock. */
const HAND_OVER: RegisterFunction<Handover> = {
  name: "unique-lock",
  apply({ value }, { from, to }, { ballot }) {
    const present = value?.bytes ?? NOBODY;
    if (equalBytes(present, to)) return { kind: "done" };
    if (value !== undefined && !equalBytes(present, from)) return { kind: "shown" };
    const held = { bytes: to, contentType: "", expiresAtMs: undefined, writer: undefined };
    return {
      kind: "done",
      next: {
        version: ballot,
        ...(to.length > 0 ? { value: held, intent: MARK } : { value: undefined, intent: undefined }),
      },
    };
  },
  write: (writer, handover) => handoverCodec.write(writer, handover),
  read: (reader) => handoverCodec.read(reader),
};

export class ValueLocks {
  constructor(
    private readonly environment: Environment,
    private readonly registers: RegisterAccess,
    private readonly intents: MetIntents,
  ) {
    registers.define(HAND_OVER);
    intents.markWatchers.set(PREFIX, (name) => void run(this.#removeAbandoned(name)));
  }

  /** Takes the locks in the order of their names, so that two writes never wait for each other. Returns their release. */
  *take(write: UniqueWrite): Task<Outcome<(isSettled: boolean) => void>> {
    const { clock, primitives } = this.environment;
    const holder = { id: write.id, ticket: write.ticket, atMs: Math.max(0, Math.floor(clock.wallMs())) };
    const writer = new Writer(primitives.text);
    holderCodec.write(writer, holder);
    const own = writer.view();
    const names: string[] = [];
    const release = (isSettled: boolean): void => void run(this.#release(names, own, isSettled));
    for (const { name } of write.values) {
      names.push(name);
      const taken = yield* this.#takeOne(name, own, write);
      if (taken.ok) continue;
      release(false);
      return taken;
    }
    return ok(release);
  }

  *#takeOne(name: string, own: Uint8Array, waiter: UniqueWrite): Task<Outcome<undefined>> {
    const { clock, rng } = this.environment;
    let from: Uint8Array = NOBODY;
    let met: { readonly other: Uint8Array; readonly atMs: number } | undefined;
    for (let looks = 0; ; looks++) {
      const answer: Outcome<Answer> = yield* this.#handOver(name, { from, to: own }, waiter.deadlineAtMs);
      if (!answer.ok) return answer;
      if (answer.value.kind === "done") return ok(undefined);
      if (!this.intents.hasTimeUntil(waiter.deadlineAtMs)) return BUSY;
      const other: Uint8Array = (answer.value.kind === "shown" && answer.value.seen.content.value?.bytes) || NOBODY;
      if (met === undefined || !equalBytes(met.other, other)) met = { other, atMs: clock.monotonicMs() };
      const holder = other.length > 0 ? this.#holderIn(other) : undefined;
      const ageMs = Math.max(clock.monotonicMs() - met.atMs, clock.wallMs() - (holder?.atMs ?? Infinity));
      if (holder !== undefined && ageMs >= ABANDONED_MS) {
        const settled = yield* this.#settle(holder, waiter);
        if (!settled.ok) return settled;
        from = other;
      } else yield* sleep(clock, Math.min(PAUSE_MAX_MS, 2 * 2 ** looks) * (0.5 + rng.float() / 2), "a lock");
    }
  }

  /**
   * Uses the holder's ticket up. That read also replaces any proposal of an earlier term that was not chosen. If the
   * write has become an intent, this waits for its transaction's outcome.
   */
  *#settle({ id, ticket }: Holder, { sinceMs, deadlineAtMs }: Waiter): Task<Outcome<unknown>> {
    const read = { function: READ, argument: undefined, permit: { ticket } };
    const answer = yield* waitFor<Outcome<Answer>>("the holder of a lock", (done) =>
      this.registers.run(id, read, deadlineAtMs, done),
    );
    if (!answer.ok) return answer;
    if (answer.value.kind === "refused") return { ok: false, failure: answer.value.failure };
    const { seen } = answer.value;
    if (seen?.content.intent === undefined) return ok(undefined);
    return yield* waitFor<Outcome<void>>("a transaction", (done) =>
      this.intents.clear(id, seen, sinceMs, deadlineAtMs, done),
    );
  }

  /** A lock that this fails to remove stays marked, and is found again. */
  *#release(names: readonly string[], holder: Uint8Array, isSettled: boolean): Task {
    const { clock } = this.environment;
    const waiter = { sinceMs: clock.wallMs(), deadlineAtMs: clock.monotonicMs() + limits.requestTimeoutMs };
    if (!isSettled && !(yield* this.#settle(this.#holderIn(holder), waiter)).ok) return;
    yield* all(
      names.map((name) => this.#handOver(name, { from: holder, to: NOBODY }, waiter.deadlineAtMs)),
      LOCKS_AT_ONCE,
    );
  }

  *#removeAbandoned(name: string): Task {
    const { clock } = this.environment;
    const deadlineAtMs = clock.monotonicMs() + limits.requestTimeoutMs;
    const seen = yield* waitFor<Outcome<Seen>>("a lock", (done) =>
      this.registers.read(this.#idOf(name), deadlineAtMs, done),
    );
    const holder = seen.ok ? seen.value.content.value?.bytes : undefined;
    if (holder !== undefined && Math.abs(clock.wallMs() - this.#holderIn(holder).atMs) >= limits.requestTimeoutMs)
      yield* this.#release([name], holder, false);
  }

  #handOver(name: string, argument: Handover, deadlineAtMs: number): Task<Outcome<Answer>> {
    return waitFor("a lock", (done) =>
      this.registers.run(this.#idOf(name), { function: HAND_OVER, argument }, deadlineAtMs, done),
    );
  }

  #holderIn(bytes: Uint8Array): Holder {
    return holderCodec.read(new Reader(this.environment.primitives.text, bytes));
  }

  #idOf(name: string): Uint8Array {
    return idOf(this.environment.primitives, SYSTEM_BUCKET, PREFIX + name, "consistent");
  }
}
