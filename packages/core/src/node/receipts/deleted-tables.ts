/**
 * Recognizes the retry of a DynamoDB write whose table was deleted, and created again, after the first attempt (I955).
 * The usual search would miss that attempt: the new table has a new bucket, so the item has a different id, and the old
 * item's state is gone. So this class searches the journals under the item's ids in earlier tables of the same name.
 */
import { fail, ok } from "../../base/failure.js";
import { idOf, isOrderedKind, isRegister, keyKinds, namesOf } from "../../base/key-id.js";
import { together } from "../../base/repeat.js";
import { idBytes, type OperationName } from "../../consensus/receipts.js";
import { operationIdOf } from "../api/operation-tag.js";
import type { FindReceipts } from "../../wire/receipt-messages.js";
import type { Reply } from "../api/api.js";
import type { Request } from "../api/request.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Peers } from "../rpc/peers.js";
import type { ReceiptService } from "./receipt-service.js";

export interface DeletedTablesOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly placements: Pick<Placements, "of" | "keyOf">;
  readonly buckets: Pick<Buckets, "predecessorsOf">;
  readonly receiptService: ReceiptService;
}

/**
 * A DynamoDB table may be deleted and created again between a write and its retry. So the retry looks for its first
 * attempt in recently deleted tables of the same name, but in at most this many. Tables count as recent for as long as
 * a write can be retried, about ten minutes, and a test suite may recreate one table hundreds of times in that period.
 */
const PREDECESSORS_MAX = 16;
/**
 * A retried DynamoDB write first looks for its earlier attempt in deleted tables that had the same name as its table.
 * That search may take this fraction of the request's remaining time. The write itself needs the rest.
 */
const SHARE_OF_TIME = 1 / 4;

const TABLE_DELETED = fail("kind-fixed", "an earlier attempt of this write has run in a table that was deleted since");

export class DeletedTables {
  constructor(private readonly options: DeletedTablesOptions) {}

  /**
   * Checks a retried DynamoDB write before it runs. Its table may have been deleted and created again since an earlier
   * attempt ran. `reply` gets a failure in that case, because the write was meant for the old table, and must not be
   * applied a second time, in the new one.
   */
  search(request: Request, name: OperationName, reply: Reply<unknown>): void {
    const { environment, buckets } = this.options;
    const { primitives, clock } = environment;
    const predecessors = buckets.predecessorsOf(request.key.id).slice(0, PREDECESSORS_MAX);
    if (predecessors.length === 0) return reply(ok(undefined));
    const { key, sort } = namesOf(primitives, request.key.id);
    const questionOf = (id: Uint8Array): FindReceipts =>
      isRegister(id)
        ? { kind: "find-receipts", id, of: "ballot", ids: [idBytes(name.id)] }
        : { kind: "find-receipts", id, of: "dot", ids: [operationIdOf(primitives, name.id.toString(16))] };
    const questions = predecessors.flatMap((bucket) =>
      keyKinds.filter(isOrderedKind).map((kind) => questionOf(idOf(primitives, bucket, key, kind, sort))),
    );
    const untilMs = clock.monotonicMs() + (request.deadlineAtMs - clock.monotonicMs()) * SHARE_OF_TIME;
    together(
      questions,
      (question, end: (isFound: boolean) => void) => this.#ask(question, untilMs, end),
      (found) => reply(found.includes(true) ? TABLE_DELETED : ok(undefined)),
    );
  }

  /**
   * Sends the request `question`, which names a key and a write's idempotency key, to those of the key's owners that
   * seem alive. Tells `done` whether any of them has a deduplication record of that write.
   */
  #ask(question: FindReceipts, untilMs: number, done: (isFound: boolean) => void): void {
    const { environment, peers, membership, placements, receiptService } = this.options;
    const { all } = placements.of(placements.keyOf(question.id).partition);
    const alive = all.filter((name) => name === environment.self || membership.seemsAlive(name));
    peers.gather(alive, question, untilMs, receiptService.find.bind(receiptService, question), (replies) =>
      done(replies.values().some((said) => said.kind === "receipts-reply" && said.receipts.length > 0)),
    );
  }
}
