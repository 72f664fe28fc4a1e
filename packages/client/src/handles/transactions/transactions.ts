/**
 * Runs a transaction's function and commits its writes, with optimistic concurrency control. If a further read or the
 * commit finds that another write has changed a key that the function has read, the function runs again (decision 70).
 */
import { isWrite, sharedLimits, shownNames, type Operation, type Transacted } from "@kvorum/core/client";
import { msOf } from "../../base/durations.js";
import { isTemporary } from "../../base/retryable.js";
import { now } from "../../base/waits/time.js";
import { contentionPauseMs } from "./contention.js";
import type { Declaration } from "../../transports/declaration.js";
import type { ConsistentKinds } from "../../kinds/registers/kinds.js";
import { KvorumError, TimeoutError, ValidationError } from "../../base/errors.js";
import type { Transport } from "../../port/transport.js";
import { pause } from "../../base/waits/aborts.js";
import { Deadline } from "../../base/waits/deadline.js";
import { DrawnKey } from "../../port/drawn-key.js";
import { KeyTurns, type KeyTurn } from "./key-turns.js";
import { sendReads } from "./reading.js";
import { Reservation, type Naming } from "../../calls/reservation.js";
import { Run, type Send } from "./run.js";
import { settled } from "./settled.js";
import type { Transaction, TransactionOptions } from "./transaction.js";

type Work<R> = (tx: Transaction) => R | Promise<R>;

/** Runs the transactions of one client, and queues those that use the same keys. */
export class Transactions {
  readonly #turns = new KeyTurns();

  constructor(
    readonly transport: Transport,
    readonly kinds: ConsistentKinds,
    readonly clientTimeoutMs?: number,
  ) {}

  get requestTimeoutMs(): number {
    return this.clientTimeoutMs ?? this.transport.defaultTimeoutMs;
  }

  async run<R>(work: Work<R>, { timeout, signal }: TransactionOptions): Promise<R> {
    if (typeof work !== "function")
      throw new ValidationError("bad-parameter", "it takes a function, such as async (tx) => { … }");
    const { closed } = this.transport;
    const timeoutMs = msOf(timeout) ?? Math.max(sharedLimits.clientTransactionTimeoutMs, this.requestTimeoutMs);
    const deadline = new Deadline(timeoutMs, { signal, closed });
    const begunMs = now();
    let earlier: Run | undefined;
    let turn: KeyTurn | undefined;
    let reservation: Reservation | undefined;
    let isWriter = false;
    let losses = 0;
    const ordered = new Set<string>();
    const declarations = new Set<Declaration>();
    // A random number that selects one coordinator for all requests of this transaction. Each member has to detect for
    // itself that a proposer has died, so with one coordinator the transaction waits for that only once. The exception
    // is a run that reserves its keys against other writers: its `Reservation` selects the coordinator for its first
    // read and its commit.
    const affinity = Math.random();
    let requests = 0;
    const sender =
      (naming: Naming, reserved?: Reservation): Send =>
      (operations) =>
        this.#send(
          operations,
          deadline,
          reserved?.naming(operations) ?? { ...naming, affinity, isNextStep: requests++ > 0 },
          ordered,
          declarations,
        );
    const waitFor = async ({ begun, throwIfShed }: KeyTurn): Promise<void> => {
      await deadline.within("turn", begun);
      throwIfShed(msOf(timeout) ?? this.requestTimeoutMs);
    };
    // Queues the commit behind this client's other transactions on the same keys, because overlapping commits would
    // keep the members busy with waits and aborts. Returns false if one of those may write a key that this run of the
    // transaction's function has read, so that the function should run again instead. A transaction is queued only
    // once, so after that this always returns true.
    const mayCommit = async (run: Run): Promise<boolean> => {
      if (turn !== undefined) return true;
      const names = [...run.named.keys()];
      const isTaken = this.#turns.isTaken(names);
      const wouldLose = this.#turns.mayChange(run.namesRead);
      // Join the queues of all keys that the function has used, and say which of them this transaction may write. With
      // `wouldLose` (a queued transaction may change a key that this one has read), the function runs again, and may
      // then write other keys than this time, so all of them are named.
      turn = this.#turns.take(names, wouldLose ? names : run.namesWritten);
      if (wouldLose) return false;
      if (isTaken) await waitFor(turn);
      return true;
    };
    let isServed = true;
    this.#turns.arrived();
    try {
      for (; ; losses++) {
        const runBegunMs = now();
        const run = new Run({ deadline, closed, ordered, declarations, send: sender({}) });
        try {
          if (earlier !== undefined) await run.preload(earlier, sender({}, reservation));
          const commit = sender({ drawnKey: new DrawnKey() }, reservation);
          const ended = await this.#attempt(run, work, deadline, mayCommit, commit);
          if (ended !== undefined) return ended.result;
        } finally {
          reservation?.release();
        }
        earlier = run;
        isWriter ||= run.namesWritten.length > 0;
        turn ??= this.#turns.take([...run.named.keys()]);
        // Faster writers could keep changing a key between this transaction's reads and its commit, so that it never
        // commits. So the next run reserves its keys, which makes other writers wait from its reads until its commit,
        // for up to a second. That is done only if the transaction writes, and its keys can be read in one request.
        const contested = isWriter && run.canBePreloaded ? run.contested : undefined;
        reservation = contested === undefined ? undefined : new Reservation(this.transport, contested, reservation);
        // Wait before the next run. The first run may have failed because of another transaction of this client, so
        // after it, wait for those that are queued ahead on the same keys. A later failure is probably due to other
        // clients, so back off. No backoff is needed with a `reservation`, because the member that grants it queues the
        // competing clients.
        const nowMs = now();
        if (losses === 0) await waitFor(turn);
        else if (reservation === undefined)
          await pause(contentionPauseMs(losses, nowMs - runBegunMs, nowMs - begunMs, timeoutMs), deadline.ends);
      }
    } catch (error) {
      isServed = !isTemporary(error);
      if (!(error instanceof TimeoutError) || now() < deadline.endMs - 1) throw error;
      if (losses === 0 && error.waitedFor !== "turn") throw error;
      const message =
        `it timed out after ${timeoutMs} ms, in run ${losses + 1} of its function, because of contention with ` +
        "other transactions or writes on its keys";
      throw new TimeoutError(message, timeoutMs, { effect: error.effect });
    } finally {
      if (isServed) this.#turns.served();
      turn?.end();
    }
  }

  /** Runs the function once, and commits its writes. Returns undefined if the function must run again. */
  async #attempt<R>(
    run: Run,
    work: Work<R>,
    deadline: Deadline,
    mayCommit: (run: Run) => Promise<boolean>,
    commit: Send,
  ): Promise<{ result: R } | undefined> {
    let result: R;
    try {
      result = await deadline.within(() => run.waitsFor, (async () => work(run))());
      await run.finish();
    } catch (error) {
      if (run.isOutdated) return undefined;
      throw error;
    } finally {
      run.end();
    }
    if (run.isOutdated) return undefined;
    const operations = await run.operations();
    if (operations.length === 0) return { result };
    if (!(await mayCommit(run))) return undefined;
    await run.sendChecked(operations, commit);
    return run.isOutdated ? undefined : { result };
  }

  #send(
    operations: readonly Operation[],
    deadline: Deadline,
    options: Naming,
    ordered: ReadonlySet<string>,
    declarations: ReadonlySet<Declaration>,
  ): Promise<Transacted> {
    const wait = operations.some(isWrite) ? "write" : "read";
    const transact: Send = (some) => {
      const queueMs = deadline.left(wait);
      const timeoutMs = Math.min(queueMs, this.requestTimeoutMs);
      const each = { timeoutMs, queueMs, signal: deadline.ends.signal, ...options };
      options = { ...options, isNextStep: true };
      return this.transport.transact(some, each);
    };
    const { kinds } = this;
    const onlyReads = wait === "read" && options.reservation === undefined;
    let send = (): Promise<Transacted> =>
      onlyReads ? sendReads(operations, transact, kinds, deadline) : transact(operations);
    for (const declaration of declarations) {
      const inner = send;
      send = () =>
        (declaration.isReady(wait) ? inner() : declaration.prepare(wait, deadline).then(inner)).catch(
          (error: unknown) => {
            declaration.noteFailure(error);
            throw error;
          },
        );
    }
    for (const name of new Set(operations.map(({ bucket }) => bucket))) {
      const inner = send;
      send = onlyReads
        ? () => kinds.ensureOnce(name, ordered.has(name), deadline).then(inner)
        : () => kinds.using(name, ordered.has(name), deadline, inner);
    }
    return settled(send, deadline, wait).catch((error: unknown) => {
      throw withKeyNamed(error, operations);
    });
  }
}

/**
 * Rewrites a node's error that begins with the index of an operation in the request, such as "operation 3", so that it
 * names that operation's bucket and key instead. The program has never seen these indexes.
 */
function withKeyNamed(error: unknown, operations: readonly Operation[]): unknown {
  if (!(error instanceof KvorumError)) return error;
  const [start, index] = /^operation (\d+)/.exec(error.message) ?? [];
  const operation = operations[Number(index)];
  if (operation !== undefined) error.message = shownNames(operation) + error.message.slice(start?.length);
  return error;
}
