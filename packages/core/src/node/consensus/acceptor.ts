/**
 * The acceptor's role in consensus, which every owner of a partition has. It makes promises to owners that want to
 * become the proposer, reports the state that it stores for a key, and votes for proposed states, by the rules in
 * consensus/voting.ts.
 */
import { BusyKeys } from "../../base/busy-keys.js";
import { MalformedError } from "../../base/bytes.js";
import { isRegister, type KeyId } from "../../base/key-id.js";
import { compareBallots, NO_BALLOT, type Term } from "../../consensus/ballot.js";
import { ballotIn, receiveRegister, type Register } from "../../consensus/register.js";
import { judgeAccept, judgePrepare, judgeReadRound, type Standing, type Verdict } from "../../consensus/voting.js";
import type { StorageError } from "../../ports/storage.js";
import { isAbsent } from "../../ports/storage.js";
import { bodyIn, votedIn } from "../../replication/record.js";
import type { Accept, Accepts, OwnerSaid, Prepare, Survey, Surveys } from "../../wire/register-messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Placements } from "../membership/placement/placements.js";
import type { ConfiguredIndexes } from "../order/configured-indexes.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Answers } from "./answers.js";
import type { VotingRights } from "./api.js";
import type { KnownProposers } from "./known-proposers.js";
import type { Promises } from "./promises.js";

export interface AcceptorOptions {
  readonly environment: Environment;
  readonly placements: Pick<Placements, "of" | "keyOf" | "isOwner">;
  readonly fence: Pick<Fence, "refusal">;
  readonly replica: Pick<Replica, "glance" | "readRaw" | "modify" | "writer">;
  readonly buckets: Pick<Buckets, "isDropped">;
  readonly configuredIndexes: Pick<ConfiguredIndexes, "uniqueOf">;
  readonly deleted: Pick<DeletedBuckets, "covers">;
  readonly promises: Promises;
  readonly votingRights: VotingRights;
  readonly proposers: KnownProposers;
  readonly answers: Answers;
}

export type Say = (said: OwnerSaid) => void;

const AGREED: OwnerSaid = { kind: "agreed" };
const NOTHING: OwnerSaid = { kind: "nothing" };
export const ABSTAINS: OwnerSaid = { kind: "abstains" };
const NO_BODY = new Uint8Array();
/**
 * With a `surveys` message, another member asks this owner for its states of several registers. Once the states in the
 * response have reached this size, no further state is added. That member is told to ask for the remaining keys again.
 */
const REPLY_BYTES_MAX = 4 * 1024 * 1024;

export class Acceptor {
  readonly #options: AcceptorOptions;
  /**
   * For each key hash, how many of this node's votes are written to the store, but not yet fsynced. The store already
   * returns such a state to readers, but it must not be reported as a vote until it is durable, only as a `copy`, which
   * does not count toward a majority.
   *
   * If two keys share a hash, a durable vote may be reported as a `copy` too. That is safe: at worst, the read has to
   * go through the proposer.
   */
  readonly #unflushed = new BusyKeys<number>();

  constructor(options: AcceptorOptions) {
    this.#options = options;
  }

  /**
   * Handles another member's request for a promise (`prepare`), for the states of keys (`surveys`), or for votes
   * (`accepts`).
   *
   * @throws MalformedError if the message is invalid
   */
  handle(message: Prepare | Surveys | Accepts, from: string, answer: (answers: readonly OwnerSaid[]) => void): void {
    const { environment, placements } = this.#options;
    const keyOf = (id: Uint8Array): KeyId => {
      if (!isRegister(id)) throw new MalformedError(`invalid ${message.kind}: not the id of a register`);
      return placements.keyOf(id);
    };
    if (message.kind === "prepare")
      return this.prepare(message.partition, message.term, from, (said) => answer([said]));
    if (message.kind === "surveys") {
      return gather(
        message.keys,
        (each, say) => this.survey(keyOf(each.id), each, from, say),
        (all) => answer(fitted(all)),
      );
    }
    const { text } = environment.primitives;
    gather(
      message.states,
      (each, say) => this.accept(keyOf(each.id), receiveRegister(text, each.body), each, from, say),
      answer,
    );
  }

  prepare(partition: number, term: Term, candidate: string, say: Say): void {
    const { promises, proposers } = this.#options;
    const refusal = this.#refusal(partition, judgePrepare(this.#standing(partition), term), "mayPromise");
    if (refusal !== undefined) return say(refusal);
    proposers.saw(partition, candidate, term);
    promises.raise(partition, term, (error) => say(saidOf(error)));
  }

  survey(key: KeyId, survey: Survey, from: string, say: Say): void {
    const { buckets, promises, proposers } = this.#options;
    const { partition } = key;
    const { term } = survey;
    if (buckets.isDropped(key.id)) return say(ABSTAINS);
    if (term.round === 0) return this.#report(key, survey, say);
    const refusal = this.#refusal(partition, judgeReadRound(this.#standing(partition), term), "mayPromise");
    if (refusal !== undefined) return say(refusal);
    proposers.saw(partition, from, term);
    promises.raise(partition, term, (error) =>
      error === undefined ? this.#report(key, survey, say) : say(saidOf(error)),
    );
  }

  /**
   * Votes for a proposed state by storing it, unless the rules of consensus forbid that. `say` gets `agreed` once the
   * vote is on disk, or the reason for a refusal. `body` is the encoded form of `register`.
   */
  accept(key: KeyId, register: Register, { body, longResults, guard }: Accept, proposer: string, say: Say): void {
    const { replica, buckets, deleted, promises, configuredIndexes } = this.#options;
    // A proposer that has not heard of a unique index would write without its locks (I2916).
    const unique = configuredIndexes.uniqueOf(key.id);
    if (unique !== undefined && unique.guard !== guard) return say(ABSTAINS);
    this.#options.answers.keep(key, longResults);
    const { partition } = key;
    const stored = (status: StoredStatus): void => {
      const { hash } = key;
      const left = (this.#unflushed.get(hash) as number) - 1;
      if (left === 0) this.#unflushed.delete(hash);
      else this.#unflushed.set(hash, left);
      say(status === "durable" ? AGREED : status === "full" ? saidOf(status) : ABSTAINS);
    };
    // The common case is decided synchronously. It requires that this node already has a promise for the proposal's
    // term on disk, and that the key's current record can be read from memory.
    const isPlain = promises.isOnDisk(partition, register.ballot) && !deleted.covers(key.id, register.stamp);
    const record = isPlain ? replica.glance(key) : undefined;
    if (record !== undefined) {
      const refusal = this.#vote(key, isAbsent(record) ? undefined : bodyIn(record), register, proposer);
      return refusal === undefined ? replica.writer.replaceByVote(key, record, body, stored) : say(refusal);
    }
    // Abstain if the key belongs to a table of the DynamoDB API that was deleted. The proposer does not know of the
    // deletion yet, and its proposal must not get a majority (I484).
    if (buckets.isDropped(key.id)) return say(ABSTAINS);
    const decide = (held: Held): Decided => {
      const refusal = isDamaged(held) ? ABSTAINS : this.#vote(key, recordOf(held)?.body, register, proposer);
      if (refusal !== undefined) {
        say(refusal);
        return undefined;
      }
      return {
        body,
        incomplete: false,
        lifetime: undefined,
        voted: true,
        meta: promises.raiseWith(partition, register.ballot),
      };
    };
    replica.modify(key, decide, stored);
  }

  /**
   * Decides whether this node votes for the proposed state `register`, given `before`, the state that it has stored for
   * the key. Returns the refusal to send if it does not vote. Otherwise it returns undefined, and counts the vote as
   * not yet fsynced. The caller must then store the proposed state.
   */
  #vote(key: KeyId, before: Uint8Array | undefined, register: Register, proposer: string): OwnerSaid | undefined {
    const { proposers } = this.#options;
    const { partition, hash } = key;
    const held = before === undefined ? NO_BALLOT : ballotIn(before);
    const refusal = this.#refusal(partition, judgeAccept(this.#standing(partition), held, register.ballot), "mayVote");
    if (refusal !== undefined) return refusal;
    proposers.saw(partition, proposer, register.ballot);
    this.#unflushed.set(hash, (this.#unflushed.get(hash) ?? 0) + 1);
    return undefined;
  }

  #report(key: KeyId, survey: Survey, say: Say): void {
    const { replica } = this.#options;
    const record = replica.glance(key);
    if (isAbsent(record)) return say(this.#said(key, survey, undefined, false));
    if (record !== undefined)
      return say(this.#said(key, survey, bodyIn(record), votedIn(record) && this.isFlushed(key), true));
    // The record is not in memory. A read from disk returns the record as it was when the read began, and by the time
    // the read completes, a vote that was then awaiting its fsync may have become durable or been rolled back. So
    // report the record as a durable vote only if no vote for the key awaits its fsync, either before or after the
    // read.
    const wasFlushed = this.isFlushed(key);
    replica.readRaw(key, (held) => {
      const stored = recordOf(held);
      const isVote = stored?.voted === true && wasFlushed && this.isFlushed(key);
      say(isDamaged(held) ? ABSTAINS : this.#said(key, survey, stored?.body, isVote));
    });
  }

  /** Whether all of this node's votes for the key are fsynced. */
  isFlushed(key: KeyId): boolean {
    return this.#unflushed.get(key.hash) === undefined;
  }

  /**
   * Builds the response to a *survey*, a request for this node's stored state of a key (`body`). The state is reported
   * as a `vote` if this node has durably voted for it, and otherwise as a `copy`, as when it came from repair. Its
   * bytes are left out if the requester already has a state with that ballot.
   *
   * `isBorrowed` says that `body` points into the store's memory, and must be copied before the store is used again.
   */
  #said(
    { partition }: KeyId,
    { term, known }: Survey,
    body: Uint8Array | undefined,
    isVote: boolean,
    isBorrowed = false,
  ): OwnerSaid {
    const verdict = term.epoch === this.#options.placements.of(partition).epoch ? "agreed" : "fenced";
    const refusal = this.#refusal(partition, verdict, body === undefined || term.round > 0 ? "mayPromise" : "mayVote");
    if (refusal !== undefined || body === undefined) return refusal ?? NOTHING;
    const ballot = ballotIn(body);
    const kind = isVote ? "vote" : "copy";
    if (compareBallots(ballot, known) === 0) return { kind, ballot, body: NO_BODY };
    return { kind, ballot, body: isBorrowed ? new Uint8Array(body) : body };
  }

  #standing(partition: number): Standing {
    const { placements, promises } = this.#options;
    return { epoch: placements.of(partition).epoch, promise: promises.of(partition) };
  }

  /**
   * Returns the refusal with which this node responds to a consensus request, or undefined if it agrees. It agrees only
   * if all of these hold:
   *
   * - `verdict`, the result of checking the request's epoch and term against this node's own, is `agreed`.
   * - This node owns the partition.
   * - It may make promises, or vote, in the partition, whichever `right` names. A node that may have lost data may not.
   */
  #refusal(partition: number, verdict: Verdict, right: keyof VotingRights): OwnerSaid | undefined {
    const { placements, fence, promises, votingRights, proposers } = this.#options;
    if (verdict === "fenced") return fence.refusal(partition);
    if (!placements.isOwner(partition) || !votingRights[right](partition)) return ABSTAINS;
    if (verdict === "agreed") return undefined;
    return { kind: "outranked", promise: promises.of(partition), proposer: proposers.nameOf(partition) ?? "" };
  }
}

function isDamaged(held: Held): boolean {
  return held.kind === "unknown" && held.damaged;
}

function saidOf(error: StorageError | undefined): OwnerSaid {
  return error === undefined ? AGREED : error === "full" ? { kind: "full" } : ABSTAINS;
}

function gather<T>(items: readonly T[], ask: (item: T, say: Say) => void, done: (answers: OwnerSaid[]) => void): void {
  const answers = new Array<OwnerSaid>(items.length);
  let open = items.length;
  if (open === 0) done(answers);
  items.forEach((item, at) =>
    ask(item, (said) => {
      answers[at] = said;
      if (--open === 0) done(answers);
    }),
  );
}

function fitted(answers: readonly OwnerSaid[]): OwnerSaid[] {
  let bytes = 0;
  return answers.map((said) => {
    if (!("body" in said) || said.body.length === 0) return said;
    const hasRoom = bytes < REPLY_BYTES_MAX;
    bytes += said.body.length;
    return hasRoom ? said : { kind: "again" };
  });
}
