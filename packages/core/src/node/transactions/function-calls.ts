/**
 * Runs the functions that an API has defined: on a single key, eventually or strongly consistent, or on several
 * registers as a transaction. Like any request, each call goes through `Intake`, which refuses it while the node is
 * stopping or overloaded.
 */
import { ANY_ATTEMPT } from "../../base/call-check.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { NO_BALLOT } from "../../consensus/ballot.js";
import { UNMARK, WRITE_MARKED } from "../../consensus/marks.js";
import type { Operation, Seen } from "../../consensus/operation.js";
import type { OperationName } from "../../consensus/receipts.js";
import { claiming } from "../../consensus/transactions/key-functions.js";
import { CLAIM_OPERATION, decodeFound } from "../../consensus/transactions/operation-function.js";
import type { Found, KeyOperation } from "../../consensus/transactions/operation-function.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { FunctionReply, RunFunction } from "../../wire/function-messages.js";
import type { Reply } from "../api/api.js";
import type {
  Functions,
  FunctionTransaction,
  KeyFunction,
  Ran,
  VersionsOperation,
  VersionsRead,
} from "../api/functions.js";
import type { Request, RequestOptions } from "../api/request.js";
import { callsOf, readCommitted, runPastIntents } from "../consensus/past-intents.js";
import type { Registers } from "../consensus/registers.js";
import { WRITE_SIBLINGS } from "../updates/functions/write-siblings.js";
import type { Placements } from "../membership/placement/placements.js";
import type { DeletedTables } from "../receipts/deleted-tables.js";
import type { Coordinator } from "../requests/coordinator.js";
import type { Intake } from "../requests/intake.js";
import { firstAttemptName, runAsOwnCall } from "./first-attempts.js";
import type { MetIntents } from "./met-intents.js";
import { recordNameBeside, recordNameOf } from "./record-name.js";
import { readSnapshot, SNAPSHOTS_MAX, type Findings, type KeyRead } from "./snapshot.js";
import { TwoPhaseCommit, type Plan } from "./two-phase-commit.js";

export interface FunctionCallsOptions {
  readonly intake: Intake;
  readonly coordinator: Coordinator;
  readonly registers: Registers;
  readonly intents: MetIntents;
  readonly placements: Placements;
  readonly epochs: InFlightEpochs;
  readonly deletedTables: DeletedTables;
  readonly functions: readonly KeyFunction[];
}

type Values = readonly (Uint8Array | undefined)[];

const GET: KeyOperation = { op: "get", condition: { match: undefined, noneMatch: undefined }, value: undefined };
const NO_BYTES = new Uint8Array();
/**
 * When several registers are read in one transaction, the total size of the results is limited. This many bytes are
 * allowed for each result in addition to its value, for the version, the content type and the writer's name.
 */
const FOUND_BYTES = 1024;
/**
 * The most bytes that the results of a transaction's steps may have together. They can be large, because a refusal may
 * include its key's value, and all are kept in memory until the last step has ended.
 */
const REFUSALS_BYTES_MAX = 40 * 1024 * 1024;

export class FunctionCalls implements Functions {
  readonly #options: FunctionCallsOptions;
  /**
   * The names of the transaction records that were generated for transactions without an idempotency key, keyed by the
   * `FunctionTransaction` object. A retry that passes the same object thereby finds the same record, and is not applied
   * twice.
   */
  readonly #names = new WeakMap<object, Uint8Array>();

  constructor(options: FunctionCallsOptions) {
    this.#options = options;
    options.registers.define(WRITE_MARKED);
    options.registers.define(UNMARK);
    options.coordinator.functions.define(WRITE_SIBLINGS);
    for (const each of options.functions) {
      if ("run" in each) options.coordinator.functions.define(each);
      else for (const form of [each, claiming(each)]) options.registers.define<unknown>(form);
    }
  }

  earliestMs(): number {
    return this.#options.registers.earliestMs();
  }

  watchMarks(prefix: string, watcher: (name: string) => void): void {
    this.#options.intents.markWatchers.set(prefix, watcher);
  }

  read(request: Request, reply: Reply<Seen>): void {
    const { intake, registers } = this.#options;
    intake.take(request, reply, (answer) => readCommitted(registers, request, answer), bytesOfSeen);
  }

  readVersions(request: Request, reply: Reply<VersionsRead>): void {
    const { intake, coordinator } = this.#options;
    intake.take(request, reply, (answer) => coordinator.readVersions(request, answer), bytesOfVersions);
  }

  /**
   * Runs a function call that another member has forwarded to this node.
   *
   * @throws MalformedError if the message is invalid
   */
  serve(request: Request, message: RunFunction, reply: Reply<FunctionReply>): void {
    const { intake, coordinator } = this.#options;
    const operation = coordinator.functions.parse(message);
    if (operation === undefined) return reply(fail("bad-parameter", "the key's owner does not know this function"));
    request.operation = "put";
    intake.takeWrite(request, message.argument.length, reply, (answer) =>
      coordinator.functions.serve(request, operation, message.operation, answer),
    );
  }

  nameOfCall(id: bigint, isNewCall: boolean): OperationName {
    const { intents } = this.#options;
    return isNewCall ? firstAttemptName(intents.environment.rng, id) : { id, check: ANY_ATTEMPT };
  }

  run<Argument>(
    request: Request,
    operation: Operation<Argument> | VersionsOperation<Argument>,
    ageMs: number | undefined,
    reply: Reply<Ran>,
  ): void {
    request.operation = "put";
    const { intake, deletedTables } = this.#options;
    intake.takeWrite(request, 0, reply, (answer) => {
      const run = (): void => runAsOwnCall(operation, (named, done) => this.#run(request, named, ageMs, done), answer);
      if (ageMs === undefined || operation.name === undefined) run();
      else deletedTables.search(request, operation.name, (found) => (found.ok ? run() : answer(found)));
    });
  }

  #run<Argument>(
    request: Request,
    operation: Operation<Argument> | VersionsOperation<Argument>,
    ageMs: number | undefined,
    answer: Reply<Ran>,
  ): void {
    const { registers } = this.#options;
    const { key, deadlineAtMs } = request;
    if (isOnVersions(operation)) {
      return this.#options.coordinator.functions.run(request, operation, ageMs !== undefined, (outcome) =>
        answer(outcome.ok ? ok({ ...outcome.value, ballot: NO_BALLOT }) : outcome),
      );
    }
    const pending = registers.pending(key, operation, ageMs, deadlineAtMs);
    pending.calls = callsOf(request);
    runPastIntents(registers, pending, (outcome) => {
      if (!outcome.ok || outcome.value.result.length > 0) return answer(outcome);
      registers.answers.recall(key, outcome.value.ballot, (result) => answer(ok({ ...outcome.value, result })));
    });
  }

  readTogether(ids: readonly Uint8Array[], bytesMax: number, options: RequestOptions, reply: Reply<Values>): void {
    const reads = ids.map((id) => ({ id, argument: GET }));
    const begin = (leftMs: number, answer: Reply<Values>): void => {
      const deadlineAtMs = this.#deadlineAfter(leftMs);
      const end: Reply<Findings> = (read) =>
        answer(read.ok ? valuesIn(read.value, bytesMax) : { ok: false, failure: { ...read.failure, effect: "none" } });
      const snapshot = (triesLeft: number): void => {
        if (triesLeft === 0) return this.#readClaimed(reads, bytesMax, deadlineAtMs, end);
        readSnapshot(this.#options, reads, bytesMax, deadlineAtMs, (read) => {
          if (!read.ok) end(read);
          else if (read.value === undefined) snapshot(triesLeft - 1);
          else end(ok(read.value));
        });
      };
      snapshot(SNAPSHOTS_MAX);
    };
    this.#options.intake.takeValues(options, reply, begin, bytesOfValues);
  }

  /**
   * Reads several registers atomically by locking them with intents, in a two-phase commit that writes nothing. It is
   * used after several lock-free snapshot reads have failed. Such a read fails whenever one of its keys is written
   * meanwhile, so on busy keys it might never succeed.
   */
  #readClaimed(reads: readonly KeyRead[], bytesMax: number, deadlineAtMs: number, reply: Reply<Findings>): void {
    const { intents } = this.#options;
    const { environment } = intents;
    let found: Findings = [];
    const plan: Plan<KeyOperation> = {
      name: recordNameBeside(environment, this.#options.placements, (reads[0] as KeyRead).id),
      request: 0n,
      steps: reads.map(({ id, argument }) => ({ id, function: CLAIM_OPERATION, argument })),
      isReservation: false,
      verdict: undefined,
      resultBytesMax: bytesMax + reads.length * FOUND_BYTES,
      isRefusal: () => false,
      answerOf(outcomes) {
        found = outcomes.map((each) => (each?.ok ? decodeFound(environment.primitives.text, each.value) : undefined));
        return { answer: NO_BYTES, commits: true };
      },
    };
    new TwoPhaseCommit(intents, plan, deadlineAtMs, (outcome) => reply(outcome.ok ? ok(found) : outcome)).begin();
  }

  transact<Argument>(
    transaction: FunctionTransaction<Argument>,
    { timeoutMs }: RequestOptions,
    reply: Reply<Uint8Array>,
  ): void {
    const { intake, intents, registers } = this.#options;
    const claim = claiming(transaction.function);
    const plan: Plan<Argument> = {
      name: this.#nameOf(transaction),
      isNamed: transaction.token !== undefined,
      request: transaction.request,
      steps: transaction.steps.map(({ id, argument }) => ({ id, function: claim, argument })),
      isReservation: false,
      verdict: undefined,
      resultBytesMax: REFUSALS_BYTES_MAX,
      isStreamed: transaction.steps.some(({ id }) => registers.outboxes.recorderOf(id) !== undefined),
      isRefusal: ({ code }) => code === "condition-failed" || code === "unpatchable",
      answerOf: (outcomes) => ({ answer: transaction.answerOf(outcomes), commits: true }),
    };
    intake.takeWrites(0, timeoutMs, reply, (leftMs, answer) => {
      const deadlineAtMs = this.#deadlineAfter(leftMs);
      const commit = (): void =>
        new TwoPhaseCommit(intents, plan, deadlineAtMs, (outcome) => {
          if (!outcome.ok || !transaction.isOutdated(outcome.value)) return answer(outcome);
          intents.records.reopen(plan.name, outcome.value, deadlineAtMs, (done) => (done.ok ? commit() : answer(done)));
        }).begin();
      commit();
    });
  }

  #nameOf<Argument>(transaction: FunctionTransaction<Argument>): Uint8Array {
    const { intents, placements } = this.#options;
    const {
      token,
      steps: [first],
    } = transaction;
    if (token !== undefined || first === undefined) return recordNameOf(intents.environment, token, "functions");
    return this.#names.getOrInsertComputed(transaction, () =>
      recordNameBeside(intents.environment, placements, first.id),
    );
  }

  #deadlineAfter(leftMs: number): number {
    return this.#options.intents.environment.clock.monotonicMs() + leftMs;
  }
}

function isOnVersions<A>(operation: Operation<A> | VersionsOperation<A>): operation is VersionsOperation<A> {
  return "run" in operation.function;
}

/**
 * Extracts the values from the `findings` of an atomic read of several registers, or fails if together they exceed
 * `bytesMax`.
 *
 * The cast is safe: a finding is "failed" only if its read had a condition, and these reads have none. The read stops
 * early, and leaves findings out, only if the values so far were already too large, in which case this function fails.
 */
function valuesIn(findings: Findings, bytesMax: number): Outcome<Values> {
  const values = (findings as readonly Found[]).map((found) => found?.value?.bytes);
  const bytes = values.reduce((sum, value) => sum + (value?.length ?? 0), 0);
  return bytes > bytesMax ? fail("too-large", `the values are more than ${bytesMax} bytes`) : ok(values);
}

function bytesOfValues(values: Values): number {
  return values.reduce((bytes, value) => bytes + (value?.length ?? 0), 0);
}

function bytesOfSeen({ content }: Seen): number {
  return content.value?.bytes.length ?? 0;
}

function bytesOfVersions({ state }: VersionsRead): number {
  return state.siblings.reduce((bytes, { value }) => bytes + (value?.length ?? 0), 0);
}
