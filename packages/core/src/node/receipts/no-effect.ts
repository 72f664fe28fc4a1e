/**
 * Deduplication records (receipts) for writes to eventually consistent keys that created no version: a delete that
 * found nothing, or a write that was refused because of the key's contents. A retry of such a write must have no effect
 * either (I954). There is no new state that could carry the receipt, so it is written directly to the owners' journals.
 */
import { Writer } from "../../base/bytes.js";
import { failureCodes, type FailureCode } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import { noText } from "../../base/no-text.js";
import { writeEntry } from "../../receipts/entries.js";
import { ChainActor } from "../../versions/actor.js";
import { forwarderOf, type Operation } from "../../versions/operation.js";
import { encodePast, type PastOperation } from "../../versions/past-operation.js";
import type { Request } from "../api/request.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { Peers } from "../rpc/peers.js";
import type { JournalCopies } from "./journal-copies.js";

export interface NoEffectOptions {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly peers: Peers;
  readonly membership: Pick<Membership, "seemsAlive" | "stamp">;
  readonly buckets: Pick<Buckets, "floorOf">;
  readonly journalCopies: JournalCopies;
}

/**
 * The actor in the placeholder dot of a receipt for a write that created no version. No member has the instance id 0,
 * so no state covers such a dot.
 */
const NO_ACTOR = new ChainActor(0, 0, 0, 0);
/**
 * The deduplication record of a write that created no version has no real dot, so the counter of its placeholder dot
 * encodes the write's result. This value means success, and each higher one stands for the error code of a refusal.
 */
const DONE = 1;

export function hadNoEffect({ dot }: PastOperation): boolean {
  return dot.actor.instance === NO_ACTOR.instance;
}

export function refusalIn(receipt: PastOperation): FailureCode | undefined {
  return hadNoEffect(receipt) ? failureCodes[receipt.dot.n - DONE - 1] : undefined;
}

export class NoEffect {
  constructor(private readonly options: NoEffectOptions) {}

  /**
   * Returns the receipt that records that this write created no version, with the error code if it was refused. Returns
   * none if the client sent no idempotency key, since it cannot retry the write then.
   */
  receiptsOf({ id }: KeyId, operation: Operation | undefined, refusal?: FailureCode): PastOperation[] {
    if (operation === undefined || forwarderOf(operation) !== undefined) return [];
    const n = refusal === undefined ? DONE : DONE + 1 + failureCodes.indexOf(refusal);
    const { membership, buckets } = this.options;
    return [{ operation, dot: { actor: NO_ACTOR, n }, stamp: membership.stamp(buckets.floorOf(id)) }];
  }

  /**
   * Stores the receipts in the journals of this node and the key's owners. Calls `done` when `copies` owners have them
   * on disk, when all owners that seem alive have responded, or when half of the request's remaining time has passed.
   * No failure is reported, because the write's result is correct even without the receipts.
   */
  keep(request: Request, receipts: readonly PastOperation[], copies: number, done: () => void): void {
    if (receipts.length === 0) return done();
    const { environment, deadlines, peers, membership, journalCopies } = this.options;
    const { clock, self } = environment;
    const { key, placement, deadlineAtMs } = request;
    const writer = new Writer(noText);
    for (const each of receipts) writeEntry(writer, { keyHash: key.hash, receipt: encodePast([each]) });
    const page = { of: "dot", atMs: Math.floor(clock.wallMs()), ageMs: 0, entries: writer.take() } as const;
    const excerpt = { pages: [page], horizons: [], last: 0, more: false };
    const waitMs = Math.max(1, (deadlineAtMs - clock.monotonicMs()) / 2);
    const open = new Set([self, ...placement.all]);
    let kept = 0;
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      deadline.cancel();
      done();
    };
    const deadline = deadlines.at(clock.monotonicMs() + waitMs, end);
    const hear = (name: string, isKept: boolean): void => {
      open.delete(name);
      if (isKept && placement.all.includes(name)) kept++;
      if (kept >= copies || !open.values().some((other) => other === self || membership.seemsAlive(other))) end();
    };
    for (const name of Array.from(open)) {
      if (name === self) journalCopies.add(key.partition, excerpt, (isKept) => hear(name, isKept));
      else
        peers.askWithin(name, { kind: "store-excerpt", partition: key.partition, ...excerpt }, waitMs, (reply) =>
          hear(name, reply.kind === "stored" && reply.status === "durable"),
        );
    }
  }
}
