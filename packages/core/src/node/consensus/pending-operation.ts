/**
 * Drives one operation on a register, on the node that received it. The operation is sent to the presumed proposer, and
 * after a failure to the next most likely one, until it has a result or its deadline passes. Once an attempt may have
 * been proposed, all later attempts are flagged as retries, so that the operation is not applied twice.
 */
import { ok, type Failure } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import { READ } from "../../consensus/functions.js";
import { isMajority, majorityOf } from "../../consensus/majorities.js";
import type { Answer, Operation } from "../../consensus/operation.js";
import type { Reply } from "../api/api.js";
import type { CallRecord } from "../api/request.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Placements } from "../membership/placement/placements.js";
import { HAS_LEFT } from "../membership/members/refusals.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { Deadline, Deadlines } from "../rpc/deadlines.js";
import type { Forwarded, Forwarding } from "./forwarding.js";
import type { Job } from "./job.js";
import type { KnownProposers } from "./known-proposers.js";
import type { Owners } from "./owners.js";
import type { Pace } from "./pace.js";
import type { Proposer } from "./proposer.js";
import { BUCKET_DELETED, TOO_LATE, type RetryReason } from "./retry-reason.js";

export interface PendingOperationParts {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly placements: Pick<Placements, "of">;
  readonly buckets: Pick<Buckets, "deletionsHeard" | "isDeletedSince">;
  readonly slowMembers: Pick<SlowMembers, "defers">;
  readonly proposers: KnownProposers;
  readonly proposer: Proposer;
  readonly forwarding: Forwarding;
  readonly owners: Owners;
  readonly pace: Pace;
  /** Whether this member has recorded its own removal. */
  readonly hasLeft: () => boolean;
}

/**
 * The longest random pause after an operation's first failed attempt. It doubles with each further failure, so that
 * competing proposers stop displacing each other.
 */
const PAUSE_MS = 10;
const PAUSE_MS_MAX = 200;
/**
 * After an attempt at one proposer has failed, the operation is sent to another owner only if enough time remains: at
 * least this fraction of the time that remained when that attempt began. A proposer is given nine tenths of that time
 * (forwarding.ts). So if it uses them up and reports a timeout, too little remains, and no other owner is tried.
 */
const TAKEOVER_SHARE = 1 / 5;
const NOBODY: readonly string[] = [];

export class PendingOperation implements Job {
  isGivenUp = false;
  isProposed = false;
  calls: CallRecord[] | undefined;
  #done: Reply<Answer> | undefined;
  #deadline: Deadline | undefined;
  /** The members that have failed to run this operation. The list is cleared when all owners have been tried. */
  #passed = NOBODY;
  #pauses = 0;
  /**
   * How many attempts were abandoned while their proposer may still have been working on them. Each one doubles the
   * time for which the next proposer is waited for.
   */
  #losses = 0;
  #failure = TOO_LATE.failure;
  #givenAtMs = 0;
  readonly #deletionsHeard: number;

  constructor(
    readonly parts: PendingOperationParts,
    readonly key: KeyId,
    public operation: Operation,
    public isRetry: boolean,
    readonly beganAtMs: number,
    readonly deadlineAtMs: number,
  ) {
    this.#deletionsHeard = parts.buckets.deletionsHeard;
  }

  /**
   * Runs the operation until it has a result or its deadline passes. If the result is `blocked` by a transaction's
   * intent, or needs a permit, the caller may call this again.
   */
  run(done: Reply<Answer>): void {
    this.#done = done;
    this.isGivenUp = false;
    this.#deadline = this.parts.deadlines.at(this.deadlineAtMs, () => this.#giveUp());
    this.#route();
  }

  /**
   * Corrects the `effect` of a failure that did not come from the operation's own function. If any attempt of this
   * write may have been proposed, it can still take effect, so the effect is `unknown`.
   */
  failed(failure: Failure): Failure {
    const mayHaveRun = (this.isRetry || this.isProposed) && this.operation.function !== READ;
    return { ...failure, effect: mayHaveRun ? "unknown" : failure.effect };
  }

  /** Receives the outcome of an attempt for which this node itself was the proposer. */
  end(result: Answer | RetryReason): void {
    if (this.isGivenUp) return;
    if (!("kind" in result)) this.isRetry ||= this.isProposed;
    this.isProposed = false;
    this.#take(this.parts.environment.self, result);
  }

  #route(): void {
    if (this.isGivenUp) return;
    if (this.parts.hasLeft()) {
      this.#failure = HAS_LEFT.failure;
      return void this.parts.environment.clock.after(0, () => this.#giveUp());
    }
    if (this.#hasLostBucket()) this.#failure = BUCKET_DELETED.failure;
    if (this.#failure.code === "kind-fixed") return this.#giveUp();
    const member = this.parts.proposers.choose(this.key.partition, this.#passed);
    const isOther = member !== undefined && member !== this.parts.environment.self;
    if (isOther && this.parts.slowMembers.defers(member, true, () => this.#route())) return;
    if (member !== undefined) return this.#give(member, 0);
    // Every owner has been tried as the proposer. Fail now, rather than at the client's deadline, if too few owners
    // seem alive for a majority, or if their disks are full. Otherwise pause, and then try all owners again.
    if (!this.#seemsPossible() || this.#failure.code === "storage-full") return this.#giveUp();
    this.#passed = NOBODY;
    this.#pause();
  }

  /**
   * Sends the operation to `member`, which this node believes to be the proposer. A member may respond with a
   * *redirect*, which names another member as the proposer. `redirects` counts those since the last failed attempt.
   * Only the first redirect is followed. After that, the member is told to run the operation itself.
   */
  #give(member: string, redirects: number): void {
    const { environment, proposers, proposer, forwarding } = this.parts;
    const { self, clock } = environment;
    const { key, deadlineAtMs } = this;
    this.#givenAtMs = clock.monotonicMs();
    if (member === self) return proposer.submit(key, this);
    const call: CallRecord = {
      member,
      asked: "coordinate",
      askedAtMs: this.#givenAtMs,
      endedAtMs: 0,
      answer: "none",
    };
    this.calls?.push(call);
    this.isProposed = true;
    forwarding.send(
      member,
      key,
      this,
      { insists: redirects > 1, patience: 2 ** this.#losses, deadlineAtMs },
      (result: Forwarded) => {
        if (this.isGivenUp) return;
        this.isProposed = false;
        call.endedAtMs = clock.monotonicMs();
        call.answer = "kind" in result ? "done" : "refused";
        if ("elsewhere" in result) {
          if (this.#hasLostBucket()) return this.#route();
          const isFit = redirects === 0 && proposers.isFit(key.partition, result.elsewhere, this.#passed);
          return isFit ? this.#give(result.elsewhere, 1) : this.#give(member, 2);
        }
        if ("kind" in result) proposers.served(key.partition, member);
        else if (result.failure.effect === "unknown") {
          this.isRetry = true;
          this.#losses++;
        }
        this.#take(member, result);
      },
    );
  }

  #take(member: string, result: Answer | RetryReason): void {
    if ("kind" in result || result.isOutranked) this.parts.pace.worked(this.#givenAtMs);
    if ("kind" in result) return this.#finish(ok(result));
    if (isTelling(result.failure) || !isTelling(this.#failure)) this.#failure = result.failure;
    if (!result.isOutranked && this.#hasUsedUpItsTime()) return this.#giveUp();
    if (!result.isOutranked) this.#passed = [...this.#passed, member];
    this.#pause();
  }

  /**
   * Whether the operation's last attempt, which has failed, took so long that too little time remains for another owner
   * to become the proposer and get a majority of votes. Trying would only displace a proposer that is still at work
   * (I1403).
   */
  #hasUsedUpItsTime(): boolean {
    const leftMs = this.deadlineAtMs - this.parts.environment.clock.monotonicMs();
    return leftMs < (this.deadlineAtMs - this.#givenAtMs) * TAKEOVER_SHARE;
  }

  #pause(): void {
    const { clock, rng } = this.parts.environment;
    clock.after(rng.float() * Math.min(PAUSE_MS_MAX, PAUSE_MS * 2 ** this.#pauses++), () => this.#route());
  }

  /**
   * Whether this is a client's write whose bucket was deleted after the write began. Only clients' writes have an
   * idempotency key (`operation.name`). Other operations continue after a deletion, so that transactions can be
   * finished.
   */
  #hasLostBucket(): boolean {
    return this.parts.buckets.isDeletedSince(this.key.id, this.#deletionsHeard) && this.operation.name !== undefined;
  }

  #seemsPossible(): boolean {
    const { placements, owners } = this.parts;
    const placement = placements.of(this.key.partition);
    return isMajority(
      owners.electorateOf(placement).writers,
      placement.all.filter((name) => owners.seemsAlive(name)),
    );
  }

  #giveUp(): void {
    const needed = majorityOf(this.parts.placements.of(this.key.partition).named.reads);
    const count = isTelling(this.#failure) ? {} : { needed, received: 0 };
    this.#finish({ ok: false, failure: this.failed({ ...count, ...this.#failure, effect: "none" }) });
  }

  #finish(outcome: Parameters<Reply<Answer>>[0]): void {
    const done = this.#done;
    this.#done = undefined;
    this.isGivenUp = true;
    this.#deadline?.cancel();
    done?.(outcome);
  }
}

/**
 * Whether a failure tells the client something useful, such as a specific error or how many owners responded. A
 * `quorum-not-met` without counts only says that one member did not help.
 */
function isTelling({ code, needed }: Failure): boolean {
  return code !== "quorum-not-met" || needed !== undefined;
}
