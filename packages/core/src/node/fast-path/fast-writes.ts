/**
 * Computes the state after a write without decoding the previous state (decision 36). That is possible if this owner
 * has the key's record in memory, with a single version that the write replaces, or knows that the key does not exist.
 * All other cases take the general path in writes/. Either way, quorums/put-driver.ts then replicates the new state to
 * W disks.
 */
import { CopyPool, Writer } from "../../base/bytes.js";
import type { Stamp } from "../../base/hlc.js";
import type { KeyId } from "../../base/key-id.js";
import { isAbsent } from "../../ports/storage.js";
import { bodyIn, lifetimeIn } from "../../replication/record.js";
import type { CausalContext } from "../../versions/context.js";
import { EMPTY_STATE, type ConflictMode, type KeyState } from "../../versions/key-state.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import type { Receipting } from "../../versions/retries.js";
import type { Extension } from "../../versions/sibling.js";
import type { OperationTag, PutCommand } from "../../wire/messages.js";
import type { Request } from "../api/request.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { DotSearch } from "../receipts/dot-search.js";
import type { Actors } from "../replica/actors.js";
import type { Replacement } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";

export interface FastWritesOptions {
  readonly self: string;
  readonly actors: Actors;
  readonly membership: Pick<Membership, "stamp">;
  readonly buckets: Pick<Buckets, "floorOf">;
  readonly attempts: { isInterrupted(request: Pick<Request, "startedAtMs">): boolean };
  readonly replica: Replica;
  readonly dotSearch: Pick<DotSearch, "mayHave">;
  readonly states: States;
}

/** The fields of a write that determine its new version. The expiry and the change record are passed separately. */
interface Version extends Pick<PutCommand, "value" | "contentType" | "writer" | "operation">, Receipting {
  readonly receipt?: OperationTag | undefined;
  readonly mode: ConflictMode;
  readonly followsRead: boolean;
  readonly replacesOwn: boolean;
}

export interface FastWrite extends Replacement {
  /**
   * The causal context that is returned to the client. It covers the whole version vector, because the write has
   * replaced every earlier version (I7).
   */
  readonly context: Uint8Array;
  readonly hasValue: boolean;
  readonly expiresAtMs: number | undefined;
}

const NO_CONTEXT = new Uint8Array();

export class FastWrites {
  readonly #options: FastWritesOptions;
  readonly #held = new PlainState();
  readonly #writer: Writer;
  readonly #copies = new CopyPool();

  constructor(options: FastWritesOptions) {
    this.#options = options;
    this.#writer = new Writer(options.states.primitives.text, 4_096);
  }

  /**
   * Computes the key's state after the write, which the caller must store synchronously. Returns undefined if only the
   * general path can compute it.
   */
  write(
    request: Pick<Request, "key" | "wantsContext" | "startedAtMs">,
    version: Version,
    context: CausalContext,
    expiresAtMs: number | undefined,
    extend?: (held: () => KeyState) => Extension | undefined,
  ): FastWrite | undefined {
    const { self, actors, buckets, membership, replica, states, attempts } = this.#options;
    const { key, wantsContext } = request;
    const record = replica.glance(key);
    if (record === undefined || !this.#readReplaced(record, version, context)) return undefined;
    const before = this.#held;
    const { operation, receipt, passedOnMax } = version;
    // Every write is checked for an earlier attempt, because even a first attempt may be delivered twice.
    if (this.#mayBeDone(key, operation) || this.#mayBeDone(key, receipt)) return undefined;
    const known = isAbsent(record) ? undefined : actors.inForce(lifetimeIn(record));
    const lifetime = known ?? actors.next;
    const stamp = membership.stamp(Math.max(before.stamp, context.stamp, buckets.floorOf(key.id)) as Stamp);
    if (attempts.isInterrupted(request)) return undefined;
    const extension = extend?.(() => (isAbsent(record) ? EMPTY_STATE : states.decode(bodyIn(record))));
    if (extend !== undefined && extension === undefined) return undefined;
    const writer = this.#writer;
    writer.reset();
    // This call creates the write's dot: the next counter of this node's actor.
    const vector = before.write(writer, {
      instance: actors.instance,
      lifetime,
      stamp,
      node: self,
      writer: version.writer,
      withContext: version.followsRead,
      contentType: version.contentType,
      value: version.value,
      expiresAtMs,
      operation,
      receipt,
      passedOnMax,
      changes: extension?.changes,
      touch: extension?.touch,
    });
    if (vector === undefined) return undefined;
    if (known === undefined) actors.take();
    const body = this.#copies.copy(writer.view());
    const sealed = wantsContext ? states.sealEncoded(key, stamp, body.subarray(vector.at, vector.end)) : NO_CONTEXT;
    const hasValue = version.value !== undefined;
    const receipts = before.leavingAt(stamp, passedOnMax);
    return { record, body, lifetime, receipts, context: sealed, hasValue, expiresAtMs };
  }

  /**
   * Whether this write may have been applied before: the key's stored state (in `#held`) or the journal may have a
   * deduplication record for its idempotency key.
   */
  #mayBeDone(key: KeyId, name: OperationTag | undefined): boolean {
    if (name === undefined) return false;
    return this.#held.names(name.id) || this.#options.dotSearch.mayHave(key, name);
  }

  /**
   * Parses the record's state into `#held`. Returns whether the fast path can handle that state, and the write replaces
   * all of it.
   */
  #readReplaced(
    record: Uint8Array | "absent",
    { replacesOwn, operation, mode }: Version,
    { vector }: CausalContext,
  ): boolean {
    const before = this.#held;
    if (isAbsent(record)) {
      before.clear();
      return vector.isEmpty;
    }
    switch (mode) {
      case "lww":
        // With last-write-wins, the write replaces everything that its coordinator has, even a version that its context
        // does not cover.
        return before.readToReplace(bodyIn(record)) && before.hasSeen(vector);
      case "siblings":
        if (!before.read(bodyIn(record))) return false;
        if (before.hasVector(vector)) return true;
        return replacesOwn && operation !== undefined && before.isOwnOf(operation) && before.hasSeen(vector);
    }
  }
}
