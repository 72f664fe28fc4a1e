/**
 * The entry point to strongly consistent keys for the rest of the node. It offers linearizable reads and operations,
 * from any node (decision 68).
 */
import { unreachable } from "../../base/assert.js";
import { ok } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { VersionTexts } from "../../consensus/ballot.js";
import { clientFunctions, READ } from "../../consensus/functions.js";
import type { Answer, Operation, RegisterFunction, Seen } from "../../consensus/operation.js";
import { hasExpired, NO_REGISTER, type Register } from "../../consensus/register.js";
import type { Message } from "../../wire/messages.js";
import type { Accepts, Prepare, Propose, AskResult, Surveys } from "../../wire/register-messages.js";
import type { Reply } from "../api/api.js";
import type { ConsensusStats } from "../api/consensus-stats.js";
import type { CallRecord } from "../api/request.js";
import type { Placements } from "../membership/placement/placements.js";
import { Acceptor, type AcceptorOptions } from "./acceptor.js";
import { Answers } from "./answers.js";
import type { Intents, Outboxes, RegisterAccess, UniqueValues } from "./api.js";
import { BallotSearch, type BallotSearchOptions } from "./ballot-search.js";
import { PendingOperation, type PendingOperationParts } from "./pending-operation.js";
import { Forwarding, type ForwardingOptions } from "./forwarding.js";
import { KnownProposers } from "./known-proposers.js";
import { Owners, type OwnersOptions } from "./owners.js";
import { Pace } from "./pace.js";
import { Phases, type PhasesOptions } from "./phases.js";
import { Proposer, type ProposerOptions } from "./proposer.js";
import { Reader } from "./reader.js";
import { RecentPurges } from "./recent-purges.js";
import { Stalls } from "./stalls.js";
import { SystemRegisters } from "./system-registers.js";
import { Terms, type TermsOptions } from "./terms.js";

type Own =
  | "acceptor"
  | "answers"
  | "outboxes"
  | "owners"
  | "pace"
  | "phases"
  | "proposers"
  | "search"
  | "stats"
  | "terms";
export type RegistersOptions = Omit<
  AcceptorOptions & OwnersOptions & TermsOptions & PhasesOptions & ProposerOptions & BallotSearchOptions,
  Own
> & {
  readonly storage: { readonly isFull: boolean };
  readonly placements: Placements;
  readonly buckets: PendingOperationParts["buckets"] & ForwardingOptions["buckets"];
  readonly membership: ForwardingOptions["membership"];
  readonly hasLeft: PendingOperationParts["hasLeft"];
};

export class Registers implements RegisterAccess {
  readonly versions: VersionTexts;
  readonly stats: ConsensusStats = {
    terms: 0,
    takeovers: 0,
    outranked: 0,
    rounds: 0,
    readRounds: 0,
    contended: 0,
    conditionsFailed: 0,
    writeBacks: 0,
    repeats: 0,
    unsettled: 0,
  };
  /**
   * Handles the reads and writes that find a transaction's intent on their key. Like `outboxes`, which publishes
   * changes to streams, and `uniqueValues`, it is set after construction, because all three are themselves built on
   * registers.
   */
  intents!: Intents;
  outboxes!: Outboxes;
  uniqueValues!: UniqueValues;
  readonly answers: Answers;
  readonly purges: RecentPurges;
  readonly system: SystemRegisters;
  readonly #options: RegistersOptions;
  readonly #acceptor: Acceptor;
  readonly #parts: PendingOperationParts;
  readonly #stalls: Stalls;

  constructor(options: RegistersOptions) {
    const { stats } = this;
    const { identity, clock, settings } = options.environment;
    const proposers = new KnownProposers(options);
    const stalls = new Stalls(clock, settings.gossipIntervalMs);
    const pace = new Pace(clock, stalls);
    this.answers = new Answers(options);
    this.purges = new RecentPurges(this, options.environment);
    this.system = new SystemRegisters(this, options.environment.primitives);
    const acceptor = new Acceptor({ ...options, proposers, answers: this.answers });
    const owners = new Owners({ ...options, acceptor, proposers, pace });
    const terms = new Terms({ ...options, proposers, owners, pace, stats });
    const outboxes = (): Outboxes => this.outboxes;
    const proposer = new Proposer({
      ...options,
      terms,
      outboxes,
      phases: new Phases({ ...options, terms, owners }),
      search: new BallotSearch({ ...options, owners }),
      stats,
    });
    const forwarding = new Forwarding({ ...options, outboxes, proposers, proposer, pace, stalls });
    const { environment, deadlines, placements, buckets, slowMembers, hasLeft } = options;
    this.#options = options;
    this.#acceptor = acceptor;
    this.#parts = {
      environment,
      deadlines,
      placements,
      buckets,
      slowMembers,
      proposers,
      proposer,
      forwarding,
      owners,
      pace,
      hasLeft,
    };
    this.#stalls = stalls;
    this.versions = new VersionTexts(identity.clusterId);
    for (const each of clientFunctions) this.define(each);
  }

  define<Argument>(registerFunction: RegisterFunction<Argument>): void {
    this.#parts.forwarding.define(registerFunction);
  }

  run<Argument>(id: Uint8Array, operation: Operation<Argument>, deadlineAtMs: number, done: Reply<Answer>): void {
    this.pending(this.#options.placements.keyOf(id), operation, undefined, deadlineAtMs).run(done);
  }

  read(id: Uint8Array, deadlineAtMs: number, done: Reply<Seen>): void {
    this.readKey(this.#options.placements.keyOf(id), deadlineAtMs, undefined, done);
  }

  /**
   * The member that this node believes to be the partition's proposer, leaving out the members in `passed`, which the
   * caller has already tried.
   */
  proposerOf(partition: number, passed: readonly string[]): string | undefined {
    return this.#parts.proposers.choose(partition, passed);
  }

  /**
   * Creates the object that drives one operation, without starting it. `ageMs` is undefined for a first attempt. For a
   * retry, it says how long ago the first attempt began.
   */
  pending(key: KeyId, operation: Operation, ageMs: number | undefined, deadlineAtMs: number): PendingOperation {
    const nowMs = this.#options.environment.clock.monotonicMs();
    return new PendingOperation(
      this.#parts,
      key,
      operation,
      ageMs !== undefined,
      nowMs - (ageMs ?? 0) - this.#stalls.stalledMs(nowMs),
      deadlineAtMs,
    );
  }

  /**
   * Reads a register linearizably: directly from the owners if their votes show the chosen state, and otherwise through
   * the proposer. If `calls` is given, the calls to other members are recorded in it, for a trace.
   */
  readKey(key: KeyId, deadlineAtMs: number, calls: CallRecord[] | undefined, done: Reply<Seen>): void {
    const reader = new Reader(this.#parts, key, (register) => {
      deadline.cancel();
      const seen = register && this.#shown(key, register);
      if (seen !== undefined) return done(ok(seen));
      this.stats.writeBacks++;
      const pending = this.pending(key, { function: READ, argument: undefined }, undefined, deadlineAtMs);
      pending.calls = calls;
      pending.run((outcome) => {
        if (!outcome.ok) return done(outcome);
        const answer = outcome.value;
        done(answer.kind === "refused" ? { ok: false, failure: answer.failure } : ok(answer.seen ?? NO_REGISTER));
      });
    });
    // `reader` reads the key directly from its owners. Its calls to other members time out by themselves, but it also
    // waits for this node's own disk, which may hang. So set a timer for the whole read.
    const { deadlines, environment } = this.#options;
    const deadline = deadlines.at(
      Math.min(deadlineAtMs, environment.clock.monotonicMs() + limits.fallbackAfterMs),
      () => reader.late(),
    );
    reader.start(calls);
  }

  /**
   * Handles a consensus message from another member.
   *
   * @throws MalformedError if the message is invalid
   */
  handle(
    message: Prepare | Surveys | Accepts | Propose | AskResult,
    from: string,
    leftMs: number,
    answer: (reply: Message) => void,
  ): void {
    switch (message.kind) {
      case "prepare":
      case "surveys":
      case "accepts": {
        // Measure how long this node takes to respond to another member's proposer. A proposer depends on such
        // responses from the owners. So if they are slow, for example because of the disks, proposers are slow too, and
        // replacing one would not help. This node then waits longer for proposers, without first having one of its own
        // operations time out.
        const askedAtMs = this.#options.environment.clock.monotonicMs();
        return this.#acceptor.handle(message, from, (answers) => {
          this.#parts.pace.worked(askedAtMs);
          answer({ kind: "owner-said", answers });
        });
      }
      case "propose":
        return this.#parts.forwarding.serve(message, from, Math.min(leftMs, limits.requestTimeoutMaxMs), answer);
      case "result":
        return this.answers.find(this.#options.placements.keyOf(message.id), message.ballot, (result) =>
          answer({ kind: "result-said", result }),
        );
      default:
        return unreachable(message);
    }
  }

  earliestMs(): number {
    const { time, environment } = this.#options;
    return time(environment.clock.wallMs()).earliestMs;
  }

  /** Whether all of this node's votes for the key are on its disk. */
  isFlushed(key: KeyId): boolean {
    return this.#acceptor.isFlushed(key);
  }

  /**
   * Fails the writes that are queued at this proposer for a deleted bucket. It must be called when this node learns of
   * the deletion.
   */
  dismissWrites(bucket: string): void {
    this.#parts.proposer.dismissWrites(bucket);
  }

  /**
   * Must be called at each round of gossip, so that a long gap between two calls reveals that the process was stalled.
   */
  tick(): void {
    this.#stalls.tick();
  }

  /**
   * Returns what a reader may be shown of a chosen state, or undefined if its value may have expired. The read must
   * then go to the proposer, which deletes the value in a round. Clocks differ, so if an expired value were only
   * hidden, a node with a slower clock could show it again.
   */
  #shown(key: KeyId, register: Register): Seen | undefined {
    const { environment, deleted, time } = this.#options;
    if (deleted.covers(key.id, register.stamp)) return NO_REGISTER;
    if (register.content.value?.expiresAtMs === undefined) return register;
    return hasExpired(register.content, time(environment.clock.wallMs()).latestMs) ? undefined : register;
  }
}
