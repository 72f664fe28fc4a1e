/** Runs a transaction's function and commits its writes, again and again until no other client has come between (decision 70). */
import { isWrite, sharedLimits, shownNames, type Operation, type Transacted } from "@kvorum/core/client";
import { msOf } from "../buckets/durations.js";
import { now } from "../waits/time.js";
import { contentionPauseMs } from "./contention.js";
import type { Declaration } from "../buckets/declaration.js";
import type { ConsistentKinds } from "../consistent/kinds.js";
import { KvorumError, TimeoutError, ValidationError } from "../errors.js";
import type { Transport } from "../transports/transport.js";
import { pause } from "../waits/aborts.js";
import { Deadline } from "../waits/deadline.js";
import { DrawnKey } from "./drawn-key.js";
import { KeyTurns, type KeyTurn } from "./key-turns.js";
import { sendReads } from "./reading.js";
import { Reservation, type Naming } from "./reservation.js";
import { Run, type Send } from "./run.js";
import { settled } from "./settled.js";
import type { Transaction, TransactionOptions } from "./transaction.js";

type Work<R> = (tx: Transaction) => R | Promise<R>;

/** The transactions of one client. */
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
    // Each member has to find out for itself that a proposer has died. With one coordinator, a transaction waits for that only once.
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
    // Commits that meet at a key keep the members busy with waits and aborts. So those of one client go one after the other.
    const mayCommit = async (run: Run): Promise<boolean> => {
      if (turn !== undefined) return true;
      const names = [...run.named.keys()];
      const isTaken = this.#turns.isTaken(names);
      const wouldLose = this.#turns.mayChange(run.namesRead);
      // A run that is repeated may write other keys.
      turn = this.#turns.take(names, wouldLose ? names : run.namesWritten);
      if (wouldLose) return false;
      if (isTaken) await deadline.within("turn", turn.begun);
      return true;
    };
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
        // Quicker writers could come between its reads and its commit for ever. A reservation makes them wait.
        const contested = isWriter && run.canBePreloaded ? run.contested : undefined;
        reservation = contested === undefined ? undefined : new Reservation(this.transport, contested, reservation);
        // The first loss may be to a transaction of this client, later ones are to other clients. A reservation waits at its member.
        const nowMs = now();
        if (losses === 0) await deadline.within("turn", turn.begun);
        else if (reservation === undefined)
          await pause(contentionPauseMs(losses, nowMs - runBegunMs, nowMs - begunMs, timeoutMs), deadline.ends);
      }
    } catch (error) {
      if (!(error instanceof TimeoutError) || now() < deadline.endMs - 1) throw error;
      if (losses === 0 && error.waitedFor !== "turn") throw error;
      const message =
        `it timed out after ${timeoutMs} ms, in run ${losses + 1} of its function, because of contention with ` +
        "other transactions or writes on its keys";
      throw new TimeoutError(message, timeoutMs, { effect: error.effect });
    } finally {
      turn?.end();
    }
  }

  /** Undefined if the function must run again. */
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
      send = () => (declaration.isReady(wait) ? inner() : declaration.prepare(wait, deadline).then(inner));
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

/** A node names the operation that it refuses by its index, which the program has never seen. */
function withKeyNamed(error: unknown, operations: readonly Operation[]): unknown {
  if (!(error instanceof KvorumError)) return error;
  const [start, index] = /^operation (\d+)/.exec(error.message) ?? [];
  const operation = operations[Number(index)];
  if (operation !== undefined) error.message = shownNames(operation) + error.message.slice(start?.length);
  return error;
}
