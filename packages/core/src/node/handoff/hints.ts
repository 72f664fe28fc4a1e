/**
 * The hints that this node stores for other members (Dynamo §4.6, decision 15). A hint is written in the same batch as
 * its state, and is read again at every start (I33). handoff.ts delivers it.
 */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { MetaWrite } from "../../ports/storage.js";
import { HintQueue, type QueuedHint } from "../../replication/hint-queue.js";
import { encodeHint, type HintTarget } from "../../replication/hint.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import { digestOf } from "../../replication/record.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Environment } from "../environment.js";
import { NO_BACKLOG, type Backlog } from "../membership/gossip/backlog-report.js";
import type { MemberTable } from "../membership/members/member-table.js";
import { recordOf } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import { RepairWaits } from "../rpc/repair-waits.js";

/** Hints that must be written in one batch with their state. Call `settled` with the result of that batch. */
export interface TakenHints {
  readonly meta: readonly MetaWrite[];
  settled(status: StoredStatus): void;
}

export interface HintsOptions {
  readonly environment: Environment;
  readonly memberTable: MemberTable;
  readonly replica: Replica;
  readonly epochs: InFlightEpochs;
  /** The hints that were on disk when this node started. */
  readonly found: readonly QueuedHint[];
}

export class Hints {
  readonly queue: HintQueue;
  /**
   * Limits the memory of writes that have responded to their client but still wait for the remaining owners, in order
   * to store hints for those that do not reply.
   */
  readonly waits: RepairWaits;
  /** How many hints were refused because there was no space for them. */
  refused = 0;
  readonly #options: HintsOptions;
  /** When each hint was stored, on the monotonic clock. Hints from an earlier start are not included. */
  readonly #takenAtMs = new WeakMap<QueuedHint, number>();
  readonly #startedAtMs: number;
  /** For each partition, the number of writes that may still need a hint. */
  readonly #expected: Uint32Array;
  /** Set when this node has left the cluster. It then accepts no new hints, because it would never deliver them. */
  isClosed = false;

  constructor(options: HintsOptions) {
    this.#options = options;
    this.waits = new RepairWaits(options.environment.settings.hintWaitsBytesMax);
    this.queue = new HintQueue({ hintsMax: limits.hintsMax, bytesMax: limits.hintBytesMax }, options.epochs);
    this.queue.restore(options.found);
    this.#startedAtMs = options.environment.clock.monotonicMs();
    this.#expected = new Uint32Array(options.environment.identity.partitions);
  }

  /**
   * Called when a write to the partition begins. Which owners have missed the write is known only at its end, and the
   * hints for them then need this node's copy of the key. So this node keeps its copies of the partition until
   * {@link release} is called, even if it is no longer an owner by then (I483).
   */
  expect(partition: number): void {
    this.#expected[partition] = (this.#expected[partition] as number) + 1;
  }

  release(partition: number): void {
    this.#expected[partition] = (this.#expected[partition] as number) - 1;
  }

  areExpectedIn(partition: number): boolean {
    return this.#expected[partition] !== 0;
  }

  /** Whether this node keeps no hint, and no write may still need one. */
  get isEmpty(): boolean {
    return this.queue.count === 0 && this.#expected.every((writes) => writes === 0);
  }

  /**
   * Whether the write's coordinator may still count this node's hinted copy towards W, because this node's reply may
   * still be on its way. As long as that is so, the hint may only be delivered to the owner that it is for. If it went
   * to another owner, which the coordinator also counts, two acknowledged copies would end up on one disk (I34).
   */
  mayBeCounted(hint: QueuedHint): boolean {
    const { clock, settings } = this.#options.environment;
    const sinceMs = this.#takenAtMs.get(hint) ?? this.#startedAtMs;
    return clock.monotonicMs() - sinceMs < settings.messageLifeMs;
  }

  get backlog(): Backlog {
    const { count, bytes, oldestSinceMs = 0 } = this.queue;
    return { ...NO_BACKLOG, hints: count, hintBytes: bytes, oldestHintMs: Math.floor(oldestSinceMs) };
  }

  /**
   * Returns the hint targets (name and current instance id) for these members. Former members, and those whose join
   * this node has not heard of yet, are left out.
   */
  targetsOf(names: readonly string[]): readonly HintTarget[] {
    const targets: HintTarget[] = [];
    for (const name of names) {
      const instance = this.#options.memberTable.instanceOf(name);
      if (instance !== undefined) targets.push({ name, instance });
    }
    return targets;
  }

  /**
   * Creates a hint for each target, for a state that is about to be written. Returns undefined if there is no space for
   * all of them.
   */
  take(key: KeyId, body: Uint8Array, targets: readonly HintTarget[]): TakenHints | undefined {
    if (this.isClosed && targets.length > 0) return undefined;
    const { primitives, clock } = this.#options.environment;
    const digest = digestOf(primitives, key.hash, body);
    const { id, partition } = key;
    const sinceMs = Math.max(0, Math.floor(clock.wallMs()));
    const taken: QueuedHint[] = [];
    const meta: MetaWrite[] = [];
    for (const target of targets) {
      const hint = { target, partition, id: id.slice(), digest, bytes: body.length, sinceMs };
      const queued = this.queue.take(key.hash, hint);
      if (queued === undefined) {
        this.refused++;
        for (const each of taken) this.queue.storeFailed(each);
        return undefined;
      }
      this.#takenAtMs.set(queued, clock.monotonicMs());
      taken.push(queued);
      hint.sinceMs = queued.sinceMs;
      meta.push({ name: queued.name, value: encodeHint(primitives, queued.name, hint) });
    }
    return {
      meta,
      settled: (status) => {
        for (const each of taken) {
          if (status === "durable") this.queue.stored(each);
          else this.queue.storeFailed(each);
        }
      },
    };
  }

  /**
   * Stores a hint for each of these members, which lack this node's state of the key. If there is no space for hints,
   * anti-entropy repairs these members.
   */
  owe(key: KeyId, names: readonly string[]): void {
    const { environment, replica } = this.#options;
    if (!environment.settings.hints || names.length === 0) return;
    let taken: TakenHints | undefined;
    this.expect(key.partition);
    replica.modify(
      key,
      (held) => {
        this.release(key.partition);
        const record = recordOf(held);
        taken = record && this.take(key, record.body, this.targetsOf(names));
        return record && taken && { ...record, meta: taken.meta };
      },
      (status) => taken?.settled(status),
    );
  }
}
