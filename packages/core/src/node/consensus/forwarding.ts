/** Forwards an operation on a register to the proposer on another node, and brings its response back. */
import { CopyPool, MalformedError, Reader, Writer } from "../../base/bytes.js";
import { fail } from "../../base/failure.js";
import { isRegister, type KeyId } from "../../base/key-id.js";
import type { Answer, RegisterFunction, Seen } from "../../consensus/operation.js";
import { decodeRegister, encodeRegister, NO_REGISTER } from "../../consensus/register.js";
import type { Attempt } from "../../consensus/retries.js";
import type { Message } from "../../wire/messages.js";
import type { Ending, Propose } from "../../wire/register-messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { NoReply } from "../rpc/calls.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { Peers } from "../rpc/peers.js";
import type { Outboxes } from "./api.js";
import type { Job } from "./job.js";
import type { KnownProposers } from "./known-proposers.js";
import type { Pace } from "./pace.js";
import type { Proposer } from "./proposer.js";
import { ownRetryReason, TOO_LATE, type RetryReason } from "./retry-reason.js";
import type { Stalls } from "./stalls.js";

export interface ForwardingOptions {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly peers: Peers;
  readonly placements: Pick<Placements, "keyOf" | "of">;
  readonly fence: Pick<Fence, "refusal" | "reconcile">;
  readonly membership: Pick<Membership, "spread">;
  readonly buckets: Pick<Buckets, "definitions" | "nameOf" | "isDropped">;
  readonly outboxes: () => Outboxes;
  readonly proposers: KnownProposers;
  readonly proposer: Proposer;
  readonly pace: Pace;
  readonly stalls: Stalls;
}

/**
 * The outcome of forwarding an operation: its result, the reason to try again, or a redirect. `elsewhere` means that
 * the member has done nothing, because it believes that the member named there is the proposer.
 */
export type Forwarded = Answer | RetryReason | { readonly elsewhere: string };

/**
 * The fraction of a request's remaining time that the proposer gets. It is below 1, so that if the proposer times out,
 * its reason still reaches the sender before the sender's own deadline.
 */
const PROPOSER_SHARE = 0.9;
const NOT_SEEN = new Uint8Array();
/**
 * The response to a forwarded operation on a table of the DynamoDB API, if the sender has a newer definition of that
 * table than this proposer. The sender should pause until the definition has arrived here, and then try this same owner
 * again.
 *
 * The kind `outranked` normally means that another owner has begun a higher term. It is used here only because senders
 * react to it in that way, whereas other failures make them try another owner.
 */
const BEHIND: Ending = {
  kind: "outranked",
  failure: fail("overloaded", "the item's replica has not received the table's last change yet").failure,
};

export class Forwarding {
  readonly #options: ForwardingOptions;
  readonly #functions = new Map<string, RegisterFunction<unknown>>();
  readonly #heardAtMs = new Map<string, number>();
  readonly #writer: Writer;
  readonly #copies = new CopyPool();

  constructor(options: ForwardingOptions) {
    this.#options = options;
    this.#writer = new Writer(options.environment.primitives.text);
  }

  define(registerFunction: RegisterFunction<unknown>): void {
    this.#functions.set(registerFunction.name, registerFunction);
  }

  /**
   * Sends the operation to `member`, and calls `done` once. If the attempt fails, the failure's `effect` says whether
   * the member may have proposed the operation.
   *
   * This node stops waiting when the member has responded to none of its operations for too long. So a member that is
   * slow only for some keys is not abandoned. `how.patience` multiplies that timeout, and `how.insists` forbids the
   * member to redirect the operation.
   */
  send(
    member: string,
    { id, partition }: KeyId,
    attempt: Attempt,
    how: { readonly insists: boolean; readonly patience: number; readonly deadlineAtMs: number },
    done: (result: Forwarded) => void,
  ): void {
    const { environment, deadlines, peers, fence, pace } = this.#options;
    const { clock } = environment;
    const { operation, isRetry } = attempt;
    const { insists, deadlineAtMs } = how;
    const sentAtMs = clock.monotonicMs();
    const ageMs = Math.ceil(sentAtMs - attempt.beganAtMs);
    const message: Propose = {
      kind: "propose",
      id,
      function: operation.function.name,
      argument: this.#encoded((writer) => operation.function.write(writer, operation.argument)),
      name: operation.name,
      isRetry,
      ageMs,
      insists,
      revision: this.#streamedRevisionOf(id),
      permit: operation.permit,
    };
    const dueAtMs = (): number =>
      Math.min(deadlineAtMs, Math.max(sentAtMs, this.#heardAtMs.get(member) ?? 0) + pace.patienceMs * how.patience);
    const take = (reply: Message | NoReply): void => {
      timer.cancel();
      if (reply.kind === "fenced") {
        return fence.reconcile(member, partition, reply, () => done(ownRetryReason(member, reply)));
      }
      if (reply.kind === "proposed") this.#heardAtMs.set(member, clock.monotonicMs());
      done(this.#resultOf(member, reply));
    };
    const look = (): void => {
      if (clock.monotonicMs() < dueAtMs()) return void (timer = deadlines.at(dueAtMs(), look));
      peers.abandon(requestId);
      take({ kind: "lost" });
    };
    let timer = deadlines.at(dueAtMs(), look);
    const requestId = peers.ask(member, message, (deadlineAtMs - sentAtMs) * PROPOSER_SHARE, take);
  }

  /**
   * Runs an operation that another member has forwarded, with this node as the proposer, or redirects it.
   *
   * @throws MalformedError if the message is invalid
   */
  serve(message: Propose, from: string, leftMs: number, reply: (message: Message) => void): void {
    const answer = (ending: Ending): void => reply({ kind: "proposed", ending });
    const { environment, deadlines, placements, fence, proposers, proposer, stalls } = this.#options;
    const { self, clock, primitives } = environment;
    if (!isRegister(message.id)) throw new MalformedError("invalid propose: not the id of a register");
    const known = this.#functions.get(message.function);
    if (known === undefined) {
      return answer({
        kind: "refused",
        failure: fail("bad-parameter", `${self} runs a release that does not know this operation`).failure,
      });
    }
    const reader = new Reader(primitives.text, message.argument);
    const operation = { function: known, argument: known.read(reader), name: message.name, permit: message.permit };
    reader.finish();
    const key = placements.keyOf(message.id);
    // If this node does not own the partition, it cannot propose. Either the sender or this node has an outdated
    // assignment, perhaps by many changes. Respond with this node's assignment, so that whichever is behind can catch
    // up.
    if (!placements.of(key.partition).reads.includes(self)) return reply(fence.refusal(key.partition));
    const other = message.insists ? undefined : proposers.nameOf(key.partition);
    if (other !== undefined && other !== self && proposers.isFit(key.partition, other, [from]))
      return answer({ kind: "elsewhere", proposer: other });
    if (message.revision !== undefined && this.#isBehind(message.id, message.revision)) {
      this.#options.membership.spread();
      return answer(BEHIND);
    }
    const nowMs = clock.monotonicMs();
    const job: Job & { isGivenUp: boolean } = {
      operation,
      isRetry: message.isRetry,
      beganAtMs: nowMs - message.ageMs - stalls.stalledMs(nowMs),
      isGivenUp: false,
      isProposed: false,
      calls: undefined,
      end: (result) => {
        if (job.isGivenUp) return;
        job.isGivenUp = true;
        deadline.cancel();
        answer(this.#endingOf(result, job.isProposed));
      },
    };
    const deadline = deadlines.at(nowMs + leftMs, () => job.end(TOO_LATE));
    proposer.submit(key, job);
  }

  #streamedRevisionOf(id: Uint8Array): number | undefined {
    const { buckets, outboxes } = this.#options;
    if (buckets.definitions.isEmpty || outboxes().recorderOf(id) === undefined) return undefined;
    return buckets.definitions.revisionOf(buckets.nameOf(id));
  }

  /**
   * Whether this node's definition of the key's table is older than the sender's `revision`. It must not propose then:
   * it may not know that the table has a stream, and would make a change without its stream record (I477).
   */
  #isBehind(id: Uint8Array, revision: number): boolean {
    const { buckets } = this.#options;
    return buckets.definitions.revisionOf(buckets.nameOf(id)) < revision && !buckets.isDropped(id);
  }

  #endingOf(result: Answer | RetryReason, isProposed: boolean): Ending {
    if (!("kind" in result))
      return {
        kind: result.isOutranked ? "outranked" : "failed",
        failure: { ...result.failure, effect: isProposed ? "unknown" : "none" },
      };
    if (result.kind === "refused" || result.kind === "needs-permit") return result;
    const seen = result.seen && this.#encoded((writer) => encodeRegister(writer, { ...NO_REGISTER, ...result.seen }));
    return { ...result, seen: seen ?? NOT_SEEN };
  }

  /**
   * Encodes a value with a shared writer, and returns a copy of the bytes. That is cheaper than allocating a new buffer
   * for each message.
   */
  #encoded(write: (writer: Writer) => void): Uint8Array {
    this.#writer.reset();
    write(this.#writer);
    return this.#copies.copy(this.#writer.view());
  }

  #resultOf(member: string, reply: Message | NoReply): Forwarded {
    if (reply.kind !== "proposed") {
      const effect = reply.kind === "unsent" || reply.kind === "busy" || reply.kind === "failed" ? "none" : "unknown";
      return { failure: { ...ownRetryReason(member, { kind: "silent" }).failure, effect }, isOutranked: false };
    }
    const { ending } = reply;
    if (ending.kind === "elsewhere") return { elsewhere: ending.proposer };
    if (ending.kind === "needs-permit") return ending;
    if ("failure" in ending)
      return ending.kind === "refused"
        ? { kind: "refused", failure: ending.failure }
        : { failure: ending.failure, isOutranked: ending.kind === "outranked" };
    try {
      const seenOf = (): Seen => decodeRegister(this.#options.environment.primitives.text, ending.seen);
      if (ending.kind !== "done") return { kind: ending.kind, seen: seenOf() };
      return { ...ending, seen: ending.seen.length === 0 ? undefined : seenOf() };
    } catch (error) {
      if (error instanceof MalformedError) return this.#resultOf(member, { kind: "lost" });
      throw error;
    }
  }
}
