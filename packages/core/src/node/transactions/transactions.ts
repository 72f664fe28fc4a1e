/**
 * Runs a client's transaction (decision 70): validates it, executes it as a snapshot read or by two-phase commit, and
 * builds its response.
 */
import { Reader, Writer } from "../../base/bytes.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { stampMs } from "../../base/hlc.js";
import { idOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { consistentCommand, isTableBucket, notOrderedText, SYSTEM_BUCKET, writerProblem } from "../../base/names.js";
import { isWrite, operationFailure, transactionRefusal, valueBytesOf } from "../../base/transaction.js";
import type { Operation, OperationResult } from "../../base/transaction.js";
import { NO_BALLOT, type VersionTexts } from "../../consensus/ballot.js";
import { onlyVersion, type Condition } from "../../consensus/conditions.js";
import { droppingAll } from "../../consensus/transactions/key-functions.js";
import { CLAIM_OPERATION, decodeFound } from "../../consensus/transactions/operation-function.js";
import type { Found, KeyOperation } from "../../consensus/transactions/operation-function.js";
import { recordIdOf } from "../../consensus/transactions/record-id.js";
import { majority } from "../../quorum/needed.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import { allMessages } from "../../wire/all-messages.js";
import type { Transact, Transacted } from "../../wire/transaction-messages.js";
import type { Reply } from "../api/api.js";
import type { TransactionStats } from "../api/transaction-stats.js";
import type { RegisterAccess, UniqueValues } from "../consensus/api.js";
import { BUCKET_DELETED } from "../consensus/retry-reason.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import { agreedExpiry } from "../plans/clock-check.js";
import { unconfirmed } from "../plans/unconfirmed-refusals.js";
import { tableText } from "../plans/kind-check.js";
import { MetIntents } from "./met-intents.js";
import { recordNameBeside, recordNameOf } from "./record-name.js";
import { Records } from "./records.js";
import { readSnapshot, SNAPSHOTS_MAX, type Findings } from "./snapshot.js";
import type { RecentPurges } from "../consensus/recent-purges.js";
import { eachOf } from "./each-of.js";
import { TwoPhaseCommit, type KeyStep, type Plan } from "./two-phase-commit.js";
import { checkEdit, checkPut } from "../plans/demands.js";
import type { Written } from "../../merging/write/value-check.js";

export interface TransactionsOptions {
  readonly environment: Environment;
  readonly registers: RegisterAccess & {
    readonly versions: VersionTexts;
    readonly purges: RecentPurges;
    readonly uniqueValues: UniqueValues;
  };
  readonly membership: Pick<Membership, "clockDoubt" | "memberTable" | "seemsAlive">;
  readonly buckets: Pick<
    Buckets,
    "config" | "configOf" | "kindOf" | "deletionsHeard" | "isDeletedSince" | "recentDeletionOf"
  >;
  readonly placements: Placements;
  readonly epochs: InFlightEpochs;
}

const NO_BYTES = new Uint8Array();
/**
 * The room allowed for the metadata in one operation's result, in addition to its value: the version, the expiry, the
 * content type and the writer.
 */
const RESULT_BYTES_BESIDE_VALUE = 1024;
/**
 * How long a transaction tries to create its record, the hidden register that stores its outcome, when most of that
 * register's owners seem down. It then fails early, so that the client can try another idempotency key, whose record
 * has other owners.
 */
const AWAY_RECORD_MS = 250;
const TOO_MUCH_READ = fail(
  "too-large",
  `the values that the transaction reads are more than ${limits.transactionBytesMax} bytes; nothing was written`,
);
const PURGED_SINCE = fail(
  "outcome-unknown",
  "the transaction has committed, but a value that it read may have been purged since, so its response is not repeated",
  "unknown",
);

export class Transactions {
  readonly stats: TransactionStats = { committed: 0, refused: 0, waits: 0, conflicts: 0, wounds: 0, takeovers: 0 };
  readonly intents: MetIntents;
  readonly #options: TransactionsOptions;

  constructor(options: TransactionsOptions) {
    const { environment, registers } = options;
    this.#options = options;
    registers.define(CLAIM_OPERATION);
    const records = new Records(registers, environment.primitives, environment.clock);
    this.intents = new MetIntents(environment, records, this.stats);
  }

  get isFinishing(): boolean {
    return this.intents.records.finishing > 0;
  }

  stop(why: Outcome<never>): void {
    this.intents.lines.stop(why);
  }

  run(command: Transact, timeoutMs: number, maybeRetry: boolean, reply: Reply<Transacted>): void {
    const { environment } = this.#options;
    const { operations, idempotencyKey } = command;
    const planned = this.#refusalOf(command) ?? this.#stepsOf(command);
    if (!planned.ok) return reply(planned);
    const deadlineAtMs = environment.clock.monotonicMs() + timeoutMs;
    // A read-only transaction is run as a snapshot read, without two-phase commit or a transaction record. The
    // exception is one with an idempotency key, because only a stored record can give a retry the same response.
    if (idempotencyKey === undefined && !operations.some(isWrite))
      this.#read(command, planned.value, SNAPSHOTS_MAX, deadlineAtMs, reply);
    else
      this.#check(command, planned.value, 0, deadlineAtMs, (checked) =>
        checked.ok ? this.#commit(command, planned.value, maybeRetry, deadlineAtMs, reply) : reply(checked),
      );
  }

  /** Checks the values of the operations from the index `from` on against their buckets' schemas. */
  #check(
    command: Transact,
    steps: readonly KeyStep<KeyOperation>[],
    from: number,
    deadlineAtMs: number,
    done: Reply<undefined>,
  ): void {
    const { environment, buckets, epochs } = this.#options;
    for (const [index, { id, argument }] of steps.entries()) {
      if (index < from || argument.value === undefined) continue;
      const bucket = buckets.configOf(id);
      const written = { value: argument.value.bytes, contentType: argument.value.contentType };
      if (checkPut(environment.primitives, bucket, written).ok) continue;
      const get = {
        id,
        argument: { ...argument, op: "get", condition: { match: undefined, noneMatch: undefined }, value: undefined },
      } as const;
      const read = (reply: Reply<Written[]>): void =>
        readSnapshot({ intents: this.intents, epochs }, [get], limits.transactionBytesMax, deadlineAtMs, (found) => {
          if (!found.ok) return reply(found);
          const [finding] = found.value ?? [];
          const value = finding === "failed" ? undefined : finding?.value;
          reply(ok(value === undefined ? [] : [{ value: value.bytes, contentType: value.contentType }]));
        });
      return checkEdit(environment.primitives, bucket, written, read, (checked) => {
        if (checked.ok) return this.#check(command, steps, index + 1, deadlineAtMs, done);
        done({ ok: false, failure: { ...checked.failure, detail: `operation ${index}: ${checked.failure.detail}` } });
      });
    }
    done(ok(undefined));
  }

  /**
   * Runs a read-only transaction. It tries up to `snapshots` lock-free reads, each of which fails if a key changes
   * meanwhile. Writers could make them fail indefinitely, so after that it locks the keys with intents, in a two-phase
   * commit.
   */
  #read(
    command: Transact,
    steps: readonly KeyStep<KeyOperation>[],
    snapshots: number,
    deadlineAtMs: number,
    reply: Reply<Transacted>,
  ): void {
    if (snapshots === 0) return this.#commit(command, steps, false, deadlineAtMs, reply);
    readSnapshot(
      { intents: this.intents, epochs: this.#options.epochs },
      steps,
      limits.transactionBytesMax,
      deadlineAtMs,
      (read) => {
        if (!read.ok) return reply({ ok: false, failure: { ...read.failure, effect: "none" } });
        if (read.value === undefined) return this.#read(command, steps, snapshots - 1, deadlineAtMs, reply);
        const answer = this.#answerOf(read.value);
        this.stats[isCommitted(answer) ? "committed" : "refused"]++;
        reply(answer);
      },
    );
  }

  #refusalOf({ operations, writer, reservation, idempotencyKey }: Transact): Outcome<never> | undefined {
    if (
      reservation !== undefined &&
      (idempotencyKey === undefined || (reservation !== "use" && operations.some(isWrite)))
    )
      return fail("bad-parameter", "a reservation has an idempotency key, and only reads");
    const { environment, buckets } = this.#options;
    const problem = writer === undefined ? undefined : writerProblem(writer);
    if (problem !== undefined) return fail("bad-parameter", problem);
    const isOrdered = (bucket: string): boolean => buckets.config(bucket).ordered === true;
    const refusal = transactionRefusal(operations, environment.settings.valueBytesMax, isOrdered);
    if (refusal !== undefined) return refusal;
    const ofTable = operations.find((each) => isWrite(each) && isTableBucket(each.bucket));
    if (ofTable !== undefined)
      return operationFailure(operations.indexOf(ofTable), tableText(ofTable.bucket), "forbidden");
    const index = operations.findIndex(({ bucket }) => buckets.config(bucket).consistency !== "consistent");
    const bucket = operations[index]?.bucket;
    if (bucket === undefined) return this.#sortRefusal(operations);
    if (bucket === SYSTEM_BUCKET)
      return operationFailure(index, `${bucket} belongs to the cluster itself`, "forbidden");
    const hasSort = operations.some((each) => each.bucket === bucket && each.sort !== undefined);
    const advice = `${consistentCommand(bucket, hasSort)} converts an empty bucket`;
    return unconfirmed(operationFailure(index, `the bucket ${bucket} is not consistent; ${advice}`, "kind-fixed"));
  }

  #sortRefusal(operations: Transact["operations"]): Outcome<never> | undefined {
    const { buckets } = this.#options;
    const index = operations.findIndex(({ bucket, sort }) => sort !== undefined && !buckets.config(bucket).ordered);
    const bucket = operations[index]?.bucket;
    return bucket === undefined
      ? undefined
      : unconfirmed(operationFailure(index, notOrderedText(bucket), "kind-fixed"));
  }

  #stepsOf({ operations, writer }: Transact): Outcome<KeyStep<KeyOperation>[]> {
    const { environment, membership, buckets, registers } = this.#options;
    const copies = Math.min(environment.identity.replicas, membership.memberTable.members().length);
    const steps: KeyStep<KeyOperation>[] = [];
    for (const operation of operations) {
      const { op, bucket, key, sort, ifVersion, value: bytes, contentType = "application/octet-stream" } = operation;
      const ttlSeconds = bytes && (operation.ttlSeconds ?? buckets.config(bucket).ttl);
      const expiry =
        operation.expiresAtMs === undefined
          ? agreedExpiry(environment.clock.wallMs(), membership.clockDoubt, ttlSeconds, majority(copies))
          : ok(operation.expiresAtMs);
      if (!expiry.ok) return expiry;
      const value = bytes && { bytes, contentType, expiresAtMs: expiry.value, writer };
      // An `ifVersion` that is not a valid version of this cluster becomes an empty list, which matches nothing.
      const versions = ifVersion === undefined ? undefined : [registers.versions.parse(ifVersion) ?? []].flat();
      const condition: Condition = {
        match: ifVersion === "*" ? "any" : versions,
        noneMatch: operation.ifAbsent === true ? "any" : undefined,
      };
      const id = idOf(environment.primitives, bucket, key, buckets.kindOf(bucket), sort);
      steps.push({ id, function: CLAIM_OPERATION, argument: { op, condition, value } });
    }
    return ok(steps);
  }

  #commit(
    command: Transact,
    steps: readonly KeyStep<KeyOperation>[],
    maybeRetry: boolean,
    deadlineAtMs: number,
    reply: Reply<Transacted>,
  ): void {
    const { environment, buckets, placements } = this.#options;
    const { primitives } = environment;
    const heard = buckets.deletionsHeard;
    const { idempotencyKey, operations, reservation } = command;
    const reserved = reservation === "use" ? recordNameOf(environment, idempotencyKey, "reservation") : undefined;
    const isReservation = reservation === "make" || reservation === "remake";
    const isNamed = idempotencyKey !== undefined;
    /**
     * The response to the client's transaction, as this node has computed it. With an idempotency key, the response is
     * also stored in the transaction's record, for retries, and the stored one is returned. Without a key, no retry can
     * ask for it, so this variable is its only copy.
     */
    let own: Outcome<Transacted> = TOO_MUCH_READ;
    let isRepeat = true;
    const name = isNamed
      ? recordNameOf(environment, idempotencyKey, isReservation ? "reservation" : "transaction")
      : recordNameBeside(environment, placements, (steps[0] as KeyStep<KeyOperation>).id);
    const plan: Plan<KeyOperation> = {
      name,
      // Fail quickly if the owners of the transaction's record seem down, while those of the keys that it reads and
      // writes do not. The record's owners follow from the idempotency key. So on a first attempt, the client can
      // generate another idempotency key, whose record has other owners.
      beginMs: isNamed && !maybeRetry && this.#isOnlyRecordAway(name, steps) ? AWAY_RECORD_MS : undefined,
      isNamed,
      isReservation,
      isUrgent: reservation === "remake",
      queued: reserved === undefined ? steps.filter(({ argument }) => !isCompareAndSet(argument)) : [],
      mayHaveCommitted: maybeRetry && isNamed && operations.some(isWrite),
      verdict: reserved && droppingAll(reserved),
      request: isNamed ? primitives.hash64(this.#encode({ kind: "transact", operations })) : 0n,
      steps,
      unique: {
        values: this.#options.registers.uniqueValues,
        writes: () =>
          steps
            .filter((_, at) => isWrite(operations[at] as Operation))
            .map(({ id, argument }) => ({ id, value: argument.value })),
      },
      deletedAtMs: steps.flatMap(({ id }, at) =>
        isWrite(operations[at] as Operation) ? stampMs(buckets.recentDeletionOf(id)) : [],
      ),
      resultBytesMax: limits.transactionBytesMax + steps.length * RESULT_BYTES_BESIDE_VALUE,
      // Do not commit if the bucket of one of the keys was deleted while the transaction ran. If the transaction had to
      // wait for that key, its intent may have been stored after the deletion, and its value would appear in a new
      // bucket of the same name (I233).
      obstacle: () => (steps.some(({ id }) => buckets.isDeletedSince(id, heard)) ? BUCKET_DELETED.failure : undefined),
      isRefusal: ({ code }) => code === "condition-failed" || code === "exists",
      answerOf: (outcomes) => {
        isRepeat = false;
        own = this.#answerOf(
          outcomes.map((each) => each && (each.ok ? decodeFound(primitives.text, each.value) : "failed")),
        );
        return { answer: isNamed && own.ok ? this.#encode(own.value) : NO_BYTES, commits: isCommitted(own) };
      },
    };
    // `reserved` names a *reservation*: an earlier request by which the client has locked these keys until it sends its
    // writes. A request that names one but writes nothing only gives it up. The reservation may still be waiting in
    // this node's queues for its keys, so remove it from them now, or it could start while this request runs.
    if (reserved !== undefined && !operations.some(isWrite)) this.intents.lines.release(reserved);
    new TwoPhaseCommit(this.intents, plan, deadlineAtMs, (outcome) => {
      const answer = outcome.ok ? (isNamed ? this.#decode(outcome.value) : own) : outcome;
      if (reserved !== undefined) {
        this.intents.records.release(reserved, isCommitted(answer) ? steps.map(({ id }) => id) : []);
        this.intents.lines.release(reserved);
      }
      if (isRepeat && answer.ok) this.#unlessPurged(steps, answer.value, deadlineAtMs, reply);
      else reply(answer);
    }).begin();
  }

  /** Gives a retry the stored response of its first attempt, unless that has a value which was purged since. */
  #unlessPurged(
    steps: readonly KeyStep<KeyOperation>[],
    stored: Transacted,
    deadlineAtMs: number,
    reply: Reply<Transacted>,
  ): void {
    const { purges, versions } = this.#options.registers;
    let outcome: Outcome<Transacted> = ok(stored);
    eachOf(
      stored.results,
      ({ value, version = "" }, at, ended) => {
        if (value === undefined) return ended(true);
        const { id } = steps[at] as KeyStep<KeyOperation>;
        purges.mayHaveErased(id, versions.parse(version) ?? NO_BALLOT, deadlineAtMs, (erased) => {
          if (!erased.ok) outcome = { ok: false, failure: { ...erased.failure, effect: "unknown" } };
          else if (erased.value) outcome = PURGED_SINCE;
          ended(outcome.ok);
        });
      },
      () => reply(outcome),
    );
  }

  #isOnlyRecordAway(name: Uint8Array, steps: readonly KeyStep<KeyOperation>[]): boolean {
    const { environment, membership, placements } = this.#options;
    const isAway = (id: Uint8Array): boolean => {
      const { reads } = placements.of(placements.keyOf(id).partition);
      return (
        reads.filter((owner) => owner === environment.self || membership.seemsAlive(owner)).length <
        majority(reads.length)
      );
    };
    return isAway(recordIdOf(environment.primitives, name)) && !steps.some(({ id }) => isAway(id));
  }

  #answerOf(findings: Findings): Outcome<Transacted> {
    const failed = findings.flatMap((finding, index) => (finding === "failed" ? [index] : []));
    if (failed.length > 0) return ok({ kind: "transacted", failed, results: [] });
    const results = (findings as readonly Found[]).map((found) => this.#resultOf(found));
    return valueBytesOf(results) > limits.transactionBytesMax
      ? TOO_MUCH_READ
      : ok({ kind: "transacted", failed, results });
  }

  #resultOf(found: Found): OperationResult {
    if (found === undefined) return {};
    const { expiresAtMs, value } = found;
    return {
      version: this.#options.registers.versions.format(found.version),
      ...(expiresAtMs !== undefined && { expiresAtMs }),
      ...(value !== undefined && { value: value.bytes, contentType: value.contentType }),
    };
  }

  #encode(message: Transact | Transacted): Uint8Array {
    const writer = new Writer(this.#options.environment.primitives.text);
    allMessages.encode(writer, message);
    return writer.view();
  }

  /**
   * Decodes the response that is stored in a transaction's record. An empty one stands for `TOO_MUCH_READ`, the only
   * failure that is stored there.
   */
  #decode(answer: Uint8Array): Outcome<Transacted> {
    if (answer.length === 0) return TOO_MUCH_READ;
    const reader = new Reader(this.#options.environment.primitives.text, answer);
    return ok(allMessages.decode(allMessages.numberOf("transacted"), reader) as Transacted);
  }
}

/**
 * Whether the operation writes only if the key is absent, or has one specific version. Such operations skip the key's
 * queue. Their condition would be outdated by the time they reached its front, and they cause no lasting contention,
 * because the first one to commit makes all the others fail.
 */
function isCompareAndSet({ op, condition }: KeyOperation): boolean {
  if (op === "put" && condition.noneMatch === "any") return true;
  return (op === "put" || op === "delete") && onlyVersion(condition) !== undefined;
}

function isCommitted(answer: Outcome<Transacted>): boolean {
  return answer.ok && answer.value.failed.length === 0;
}
