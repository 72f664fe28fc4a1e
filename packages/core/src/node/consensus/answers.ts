/**
 * Stores the results of register operations that are too long to fit into a receipt. Such a result travels with the
 * proposal, and each owner writes it to its journal before its vote. So a retry gets the result of its first attempt,
 * even after restarts (I598).
 */
import { CopyPool, startsWith, Writer } from "../../base/bytes.js";
import type { KeyId } from "../../base/key-id.js";
import { noText } from "../../base/no-text.js";
import { writeTerm, type Ballot } from "../../consensus/ballot.js";
import type { Journal } from "../../receipts/journal.js";
import type { LongResult } from "../../wire/register-messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Peers } from "../rpc/peers.js";

export interface AnswersOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly placements: Pick<Placements, "of">;
  readonly journal: Journal;
  readonly storage: { readonly isFull: boolean };
}

const RECALL_TIMEOUT_MS = 1_000;
const NONE = new Uint8Array();
const copies = /* @__PURE__ */ new CopyPool();

export class Answers {
  readonly #options: AnswersOptions;
  readonly #writer = new Writer(noText);

  constructor(options: AnswersOptions) {
    this.#options = options;
  }

  /**
   * Writes to this node's journal those results of a proposal's operations that are too long to fit into a receipt,
   * each under its operation's ballot. It does no harm if the proposal is never chosen: a ballot identifies exactly one
   * operation, and a retry looks a result up only after finding the receipt of an operation that took effect.
   */
  keep({ partition, hash }: KeyId, results: readonly LongResult[]): void {
    // Do not store the operations' results if the disk is full. They would be written in one batch with this node's
    // vote for the proposal, and the store would refuse both, even if the vote is for a delete that frees space (I488).
    if (results.length === 0 || this.#options.storage.isFull) return;
    const { journal } = this.#options;
    const entries = results.map((each) => ({ keyHash: hash, receipt: written(this.#writer, each) }));
    const added = journal.answer.add(partition, entries);
    // A journal write may normally use the disk space that is reserved so that a full disk can still take deletes.
    // Operations' results can be large, so they must not (`reserve: undefined`).
    journal.records.storage.apply({ records: [{ ...added.write, reserve: undefined }] }, (error) =>
      added.settle(error),
    );
  }

  /**
   * Looks in this node's journal for the result of the operation with this ballot. `done` gets an empty array if it is
   * not there.
   */
  find(key: KeyId, ballot: Ballot, done: (result: Uint8Array) => void): void {
    const head = written(this.#writer, { ballot, result: NONE });
    this.#options.journal.answer.find(key, head, (found) =>
      done(found.find((each) => startsWith(each, head))?.subarray(head.length) ?? NONE),
    );
  }

  /**
   * Asks all owners of the key for the result of the operation with this ballot. `done` gets an empty array if none has
   * it.
   */
  recall(key: KeyId, ballot: Ballot, done: (result: Uint8Array) => void): void {
    const { environment, peers, placements } = this.#options;
    const others = placements.of(key.partition).all.filter((name) => name !== environment.self);
    let open = others.length + 1;
    const take = (result: Uint8Array): void => {
      if (open === 0) return;
      open = result.length > 0 ? 0 : open - 1;
      if (open === 0) done(result);
    };
    this.find(key, ballot, take);
    for (const member of open === 0 ? [] : others) {
      peers.askWithin(member, { kind: "result", id: key.id, ballot }, RECALL_TIMEOUT_MS, (reply) =>
        take(reply.kind === "result-said" ? reply.result : NONE),
      );
    }
  }
}

/**
 * Encodes an operation's result as a journal entry, with the operation's ballot in front. The journal looks entries up
 * by their first eight bytes, so those bytes hold the parts of the ballot that differ most between operations.
 */
function written(writer: Writer, { ballot, result }: LongResult): Uint8Array {
  writer.reset();
  writer.u16(ballot.round & 0xffff);
  writer.u48(ballot.n);
  writeTerm(writer, ballot);
  writer.raw(result);
  return copies.copy(writer.view());
}
