/**
 * Responds to a search for the earlier attempts of a write, with the deduplication records (receipts) that this replica
 * has in the key's state and in its journal.
 */
import { equalBytes, u64At } from "../../base/bytes.js";
import { inSeries } from "../../base/repeat.js";
import { findReceipt, isJournalForm, journalFormOf } from "../../consensus/receipts.js";
import { decodeRegister, isRegisterBody } from "../../consensus/register.js";
import { ID_BYTES } from "../../receipts/entries.js";
import { aged } from "../../receipts/excerpts.js";
import type { Journal } from "../../receipts/journal.js";
import { encodePast, isPast } from "../../versions/past-operation.js";
import { operationsOf } from "../../versions/retries.js";
import type { FindReceipts, ReceiptKind, ReceiptsReply } from "../../wire/receipt-messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import { recordOf } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import { RecentSearches } from "./recent-searches.js";

export interface ReceiptServiceOptions {
  readonly environment: Environment;
  readonly placements: Pick<Placements, "keyOf" | "isOwner">;
  readonly replica: Pick<Replica, "readStored">;
  readonly states: States;
  readonly votingRights: { mayPromise(partition: number): boolean };
  readonly journal: Journal;
}

/** Whether a receipt from another member can be decoded. */
export function isReceipt(kind: ReceiptKind, bytes: Uint8Array): boolean {
  return kind === "dot" ? isPast(bytes) : kind === "answer" || isJournalForm(bytes);
}

export class ReceiptService {
  readonly searches: RecentSearches;
  readonly #options: ReceiptServiceOptions;

  constructor(options: ReceiptServiceOptions) {
    this.#options = options;
    this.searches = new RecentSearches(options.environment.primitives);
  }

  /**
   * Responds to another `member` that asks for the deduplication records of a write, like {@link find}. That member may
   * be about to apply the write, and may fail before it has replicated the result. So this node remembers the request,
   * to know at a later retry of the write that an earlier attempt may have been applied.
   */
  findFor(member: string, question: FindReceipts, answer: (reply: ReceiptsReply) => void): void {
    if (question.of === "dot") this.searches.note(member, this.#options.placements.keyOf(question.id), question.ids);
    this.find(question, answer);
  }

  /**
   * Finds a write's deduplication records on this node, in the key's state and in the journal. Records move from the
   * state to the journal, so the state is read first: a record that moves between the two reads is then not missed. The
   * state is read even if its bucket was deleted, because its deduplication records stay in it until it is removed.
   */
  find(question: FindReceipts, answer: (reply: ReceiptsReply) => void): void {
    const { environment, placements, replica, votingRights, journal } = this.#options;
    const key = placements.keyOf(question.id);
    const volume = journal[question.of];
    replica.readStored(key, (held) => {
      const body = recordOf(held)?.body;
      const receipts = body === undefined ? [] : this.#inState(question, body);
      const isWhole = held.kind !== "unknown" && placements.isOwner(key.partition);
      const abstains = question.of === "ballot" && !(isWhole && votingRights.mayPromise(key.partition));
      const search = (id: Uint8Array, next: () => void): void =>
        volume.find(key, id, (found) => {
          receipts.push(...found);
          next();
        });
      inSeries(question.ids, search, () => {
        const now = { atMs: environment.clock.wallMs(), madeByMs: environment.clock.monotonicMs() };
        const horizon = isWhole ? volume.horizon : now;
        answer({
          kind: "receipts-reply",
          receipts,
          horizon: horizon && aged(journal, horizon),
          ...(abstains && { abstains }),
        });
      });
    });
  }

  #inState({ of, ids }: FindReceipts, body: Uint8Array): Uint8Array[] {
    if (of === "ballot" && isRegisterBody(body)) {
      const { receipts, refusals } = decodeRegister(this.#options.environment.primitives.text, body);
      return ids
        .flatMap((id) => (id.length === ID_BYTES.ballot ? u64At(id, 0) : []))
        .flatMap((id) => findReceipt(receipts, id) ?? findReceipt(refusals, id, true) ?? [])
        .map(journalFormOf);
    }
    if (of !== "dot") return [];
    return operationsOf(this.#options.states.decode(body))
      .filter(({ operation }) => ids.some((id) => equalBytes(id, operation.id)))
      .map((past) => encodePast([past]));
  }
}
