/**
 * A PUT or DELETE of an eventually consistent key at its coordinator, from top to bottom (Dynamo §4.5). The coordinator
 * creates the new version and its dot (I6), and the other owners only store it. It then replicates the key's resulting state, and acknowledges the
 * write when W members have that state on disk. A delete is a put whose version is a tombstone.
 */
import { ok, type Outcome } from "../../base/failure.js";
import { run, waitFor, type Task } from "../../base/task.js";
import type { PutDone } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import type { FastWrite } from "../fast-path/fast-writes.js";
import type { ReadDone, ReadOrder } from "../quorums/get-driver.js";
import { PutDriver, type Decide, type PutOrder, type WriteDone } from "../quorums/put-driver.js";
import type { WriteParts } from "./collaborators.js";
import { EarlierAttempts, FIRST_ATTEMPT_HAD_NO_EFFECT } from "./earlier-attempts.js";
import { FirstRead, mayNeedRead } from "./first-read.js";
import { fetchMissingVersions, mayLackVersions } from "./missing-versions.js";
import { NewVersions } from "./new-version.js";
import { recordLargeChanges } from "./version-metadata.js";
import { Put, responseOf, type WriteOrder, type Written } from "./write-order.js";

export class Writes {
  readonly versions: NewVersions;
  readonly #attempts: EarlierAttempts;
  readonly #firstRead: FirstRead;

  /** `read` reads a key from a quorum of its owners. */
  constructor(
    readonly node: WriteParts,
    readonly read: (order: ReadOrder, done: ReadDone) => void,
  ) {
    this.versions = new NewVersions(node);
    this.#attempts = new EarlierAttempts(node, this.versions);
    this.#firstRead = new FirstRead(node, read);
  }

  /** Most puts have nothing to wait for: the fast path creates their version and dot at once, and they need no task. */
  start(order: WriteOrder, reply: Reply<PutDone>): void {
    const fast = mayNeedRead(order.plan) ? undefined : this.versions.createFast(order);
    if (fast !== undefined) this.#replicateFast(quorumOf(order), fast, reply);
    else run(this.#put(new Put(order)), reply);
  }

  *#put(put: Put): Task<Outcome<PutDone>> {
    // 1. Read from a quorum, if the put may be a retry or depends on what the key holds. The read may end the put.
    if (yield* this.#firstRead.isNeeded(put)) {
      const read = yield* this.#firstRead.read(put);
      if (!read.ok) return read;
      yield* this.#attempts.searchAfterRead(put, read.value);
      const outcome =
        this.#attempts.judge(put, read.value) ?? (yield* this.#firstRead.applyConditions(put, read.value));
      if (outcome !== undefined) return outcome;
    }

    // 2. Look for an earlier attempt on this node. Even a first attempt may arrive twice, or after its own retry.
    yield* this.#attempts.searchOwnJournal(put);

    // 3. Fetch the versions that the put replaces and this node has missed. Another attempt of this put may take effect
    //    during that wait, so the journal is checked again.
    const isFetching = mayLackVersions(this.node, put);
    if (isFetching) {
      put.fetched = yield* fetchMissingVersions(this.node, put);
      yield* this.#attempts.searchOwnJournal(put);
    }

    // The quorum read and the fetch above load this node's record into memory, so the fast path may be possible now.
    if ((mayNeedRead(put.plan) || isFetching) && !this.#attempts.hasFoundAny(put)) {
      const fast = this.versions.createFast(put);
      if (fast !== undefined)
        return yield* waitFor(undefined, (done) => this.#replicateFast(quorumOf(put), fast, done));
    }

    // 4. Compute the change record, which merges need, if that is so much work that a worker must do it. Other change
    //    records come from the client, or are computed with the version.
    put.plan = yield* recordLargeChanges(this.node, put);

    // 5. Create the version and its dot, unless an earlier attempt has. The driver calls this with the record locked.
    const decide: Decide<Written> = (held) => {
      const own = this.versions.ownCopy(held);
      return this.#attempts.adopt(put, held, own) ?? this.versions.createFor(put, own);
    };

    // 6. Replicate the new state, until W members have it on disk.
    const outcome = yield* waitFor<Outcome<PutDone>>(undefined, (done) =>
      new PutDriver(this.node.putting, quorumOf(put), responding(done)).start(decide),
    );
    return outcome === FIRST_ATTEMPT_HAD_NO_EFFECT ? this.#attempts.repeatOutcome(put) : outcome;
  }

  /** Replicates a state that the fast path has just computed, until W members have it on disk. */
  #replicateFast(order: PutOrder, write: FastWrite, reply: Reply<PutDone>): void {
    const isLive = write.hasValue && (write.expiresAtMs === undefined || write.expiresAtMs > this.node.clock.wallMs());
    const written = { context: write.context, siblings: isLive ? 1 : 0 };
    new PutDriver(this.node.putting, order, responding(reply)).startWith(write, written);
  }
}

function quorumOf({ request, plan }: WriteOrder): PutOrder {
  return { request, w: plan.w, sloppy: plan.sloppy };
}

/** Turns the driver's result into the client's response. */
function responding(reply: Reply<PutDone>): WriteDone<Written> {
  return (outcome) => reply(outcome.ok ? ok(responseOf(outcome.value.value, outcome.value)) : outcome);
}
