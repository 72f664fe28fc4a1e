/**
 * The results that are too long for a receipt. They travel with the proposal, and each owner writes them to its journal
 * ahead of its vote. So a retry gets its first attempt's result, also after restarts (I598).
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

  /** The proposal need not be chosen: a ballot names one operation, and only a chosen receipt leads to it. */
  keep({ partition, hash }: KeyId, results: readonly LongResult[]): void {
    // A full disk would refuse the vote together with them, even if that is for a delete (I488).
    if (results.length === 0 || this.#options.storage.isFull) return;
    const { journal } = this.#options;
    const entries = results.map((each) => ({ keyHash: hash, receipt: written(this.#writer, each) }));
    const added = journal.answer.add(partition, entries);
    // They can be large, and must leave the reserve to deletes.
    journal.records.storage.apply({ records: [{ ...added.write, reserve: undefined }] }, (error) =>
      added.settle(error),
    );
  }

  /** Searches this node's journal. The result is empty if that lacks it. */
  find(key: KeyId, ballot: Ballot, done: (result: Uint8Array) => void): void {
    const head = written(this.#writer, { ballot, result: NONE });
    this.#options.journal.answer.find(key, head, (found) =>
      done(found.find((each) => startsWith(each, head))?.subarray(head.length) ?? NONE),
    );
  }

  /** Asks all owners. The result is empty if none has it. */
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

/** The journal finds an entry by its first eight bytes, so these have the parts of the ballot that differ most. */
function written(writer: Writer, { ballot, result }: LongResult): Uint8Array {
  writer.reset();
  writer.u16(ballot.round & 0xffff);
  writer.u48(ballot.n);
  writeTerm(writer, ballot);
  writer.raw(result);
  return copies.copy(writer.view());
}
