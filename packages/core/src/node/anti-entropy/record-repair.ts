/**
 * Repairs damaged records from the other owners, also those that no request reads (I49, decision 21). It asks every
 * other owner for the key and merges their states. The record counts as complete when each of them has sent its state,
 * or has confirmed that it has none. Until then this node answers "don't know" for the key.
 *
 * If the records of all owners are damaged, they would wait for each other forever. So it is also enough if every owner
 * has sent all that it can read. The possible loss is then logged.
 */
import { isRegister, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { IDLE, noteFailure, Signal, wait, waitFor, type Task } from "../../base/task.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { ConflictMode } from "../../versions/key-state.js";
import type { Message } from "../../wire/messages.js";
import type { Outbidden, Outbidding } from "../consensus/outbidding.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import { recordOf, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Parsed, States } from "../replica/states.js";
import type { Budget } from "../rpc/budget.js";
import type { NoReply } from "../rpc/calls.js";
import type { Gathered, Peers } from "../rpc/peers.js";
import { gather, spend } from "../rpc/waits.js";

/**
 * To repair a damaged record, this node asks the other owners for their state of the key. This says how complete their
 * replies are:
 * - `all`: each has sent its state, or has confirmed that it has none.
 * - `readable`: all have replied, but the records of some are damaged too. Those have sent only what they can still
 *   read.
 * - `partial`: some replies are missing or inconclusive.
 */
type Coverage = "all" | "readable" | "partial";

interface Damaged {
  /**
   * The damaged key. Its `id` may be empty at first, because a scan finds only the hash of a damaged record. It is then
   * taken from another owner's record.
   */
  key: KeyId;
  tries: number;
}

/** Why a record has to be tried again. Undefined if its repair is over. */
type RetryReason = string | undefined;

const NO_COPY = "damaged record lost: no other replica has it";
const NOT_ALL = "not all other owners have sent their states";

export interface RecordRepairOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly replica: Replica;
  readonly states: States;
  readonly budget: Budget;
  readonly epochs: InFlightEpochs;
  readonly outbidding: Pick<Outbidding, "run">;
  readonly modeOf: (id: Uint8Array) => ConflictMode;
  /**
   * Called when there are too many damaged records to remember. The whole partition must then be merged from the other
   * owners.
   */
  readonly onTooMany: (partition: number) => void;
  /** Called when no other owner has an intact copy. */
  readonly onLost: (key: KeyId) => void;
}

export class RecordRepair {
  readonly #options: RecordRepairOptions;
  readonly #scope: Scope;
  /** The hashes of the records whose repair is not over. */
  readonly #pending = new Set<bigint>();
  /**
   * The damaged records that are ready for an attempt at repair, in order. Those that wait for a retry are not in this
   * queue.
   */
  readonly #queue: Damaged[] = [];
  readonly #queued = new Signal();
  /**
   * `healed` counts the repaired records. `lost` counts those for which no intact copy was left, so that writes may be
   * lost.
   */
  healed = 0;
  lost = 0;

  /** Starts the repair task immediately, because a read may find damage before the node has finished starting. */
  constructor(options: RecordRepairOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
    scope.start(this.#run());
  }

  /** Records that are still to be repaired. */
  get pending(): number {
    return this.#pending.size;
  }

  /** Queues a record for repair from the other owners, because it is damaged or may lack writes. */
  found(key: KeyId): void {
    const { placements, onTooMany } = this.#options;
    if (this.#scope.isStopped || this.#pending.has(key.hash) || !placements.isOwner(key.partition)) return;
    if (this.#pending.size >= limits.damagedKeysMax) return onTooMany(key.partition);
    this.#pending.add(key.hash);
    this.#queue.push({ key: { ...key, id: key.id.slice() }, tries: 0 });
    // The repair is started from a timer, because the caller may be in the middle of a read or a scan.
    this.#scope.after(0, () => this.#queued.wake());
  }

  /** Repairs one record at a time. */
  *#run(): Task {
    const { budget, epochs } = this.#options;
    for (;;) {
      yield* this.#queued.until(IDLE, () => this.#queue.length > 0);
      const damaged = this.#queue.shift() as Damaged;
      // The other owners' states count as in flight until they are merged here, so that no tombstone that covers them
      // is removed meanwhile (I50).
      const epoch = epochs.enter();
      try {
        yield* spend(budget, "repair", limits.recordRepairBytes);
        const retryReason = yield* damaged.key.id.length === 0
          ? this.#identifyAndRepair(damaged)
          : this.#repair(damaged);
        if (retryReason === undefined) this.#pending.delete(damaged.key.hash);
        else yield* this.#retryLater(damaged, retryReason);
      } finally {
        epochs.leave(epoch);
      }
    }
  }

  #retryLater(damaged: Damaged, retryReason: string): Task {
    const pauseMs = Math.min(limits.recordRepairRetryMaxMs, limits.recordRepairRetryMinMs * 2 ** damaged.tries++);
    this.#scope.after(pauseMs, () => {
      this.#queue.push(damaged);
      this.#queued.wake();
    });
    return noteFailure(`a record of partition ${damaged.key.partition} is not repaired yet: ${retryReason}`);
  }

  /**
   * Repairs a damaged record of which only the hash is known. It first asks the other owners for their record with this
   * hash, to learn the key's id.
   */
  *#identifyAndRepair(damaged: Damaged): Task<RetryReason> {
    const { key } = damaged;
    const { replies, coverage } = yield* this.#askOthers(key, { kind: "merge", states: [], wanted: [key.hash] });
    for (const reply of replies.values()) {
      const [state] = reply.kind === "merged" ? reply.states : [];
      if (state === undefined || this.#options.placements.keyOf(state.id).hash !== key.hash) continue;
      damaged.key = { ...key, id: state.id.slice() };
      return yield* this.#repair(damaged);
    }
    return coverage === "all" && replies.size > 0 ? this.#lose(key, NO_COPY) : "no other owner has named its key";
  }

  *#repair({ key, tries }: Damaged): Task<RetryReason> {
    const { environment, placements, replica } = this.#options;
    // Read the record again first. Since it was queued for repair, read repair may have healed it, or it may have
    // become readable again.
    const held = yield* wait<Held>((done) => replica.read(key, done));
    if (!isDamaged(held)) return void this.healed++;
    const { others, alive } = this.#othersOf(key);
    const areAllUp = alive.length === others.length;
    // The record is readable but still incomplete, so an earlier attempt at its repair has merged the states of the
    // owners that are up. Any writes that it still lacks are on the owners that are down, so wait for those.
    if (recordOf(held) !== undefined && !areAllUp) return "another owner is down";
    const mayEnd = !isRegister(key.id) || (areAllUp && (yield* this.#outbid(key, others)));

    const { epoch, phase } = placements.epochOf(key.partition);
    const { replies, coverage } = yield* this.#askOthers(key, { kind: "fetch", id: key.id, epoch, phase });
    const merged = this.#merged(key, replies);
    const isLast = coverage === "readable" && tries >= limits.recordRepairRoundsMax;
    const isComplete = mayEnd && (coverage === "all" || isLast);
    // No other owner has sent a state for the key whose record is damaged here. If all have confirmed that they have
    // none, the damaged record is removed. But if this node is the only owner, there is nobody to confirm that, so the
    // record stays as it is.
    if (merged === undefined) return isComplete && replies.size > 0 ? yield* this.#remove(key) : NOT_ALL;

    const status = yield* wait((done) => replica.merge(key, merged, isComplete, done));
    if (status !== "durable") return "the store did not take the merged state";
    if (!isComplete) return NOT_ALL;
    if (coverage !== "all")
      return this.#lose(key, "damaged record made of what is left: other owners' were damaged too");
    this.healed++;
    environment.log("info", "damaged record healed", { partition: key.partition });
    return undefined;
  }

  /**
   * Makes the other owners promise a new consensus term, and returns whether that has succeeded.
   *
   * The damaged record of a register may have held a vote that this node has now forgotten. A proposal that counts that
   * vote could still be chosen after this node has copied the other owners' states, and the repaired record would lack
   * it. After their promise, the owners reject all proposals of earlier terms, which rules that out. Until then, the
   * record stays flagged as possibly lacking writes.
   */
  *#outbid({ partition }: KeyId, others: readonly string[]): Task<boolean> {
    const { outbidding } = this.#options;
    const result = yield* waitFor<Outbidden>("the other owners' promises", (done) =>
      outbidding.run(partition, others, done),
    );
    return result !== "failed";
  }

  #merged(key: KeyId, replies: Gathered): Parsed | undefined {
    const { states, modeOf } = this.#options;
    let merged: Parsed | undefined;
    for (const reply of replies.values()) {
      const state = reply.kind === "fetched" && reply.body !== undefined ? states.receive(reply.body) : undefined;
      if (state !== undefined) merged = merged === undefined ? state : states.join(key, merged, state, modeOf(key.id));
    }
    return merged;
  }

  /**
   * Removes a damaged record for which no other owner has a readable state, and reports it as lost. An absent key is
   * what merging the states of all other owners would give.
   */
  *#remove(key: KeyId): Task<RetryReason> {
    const isRemoved = yield* wait<boolean>((done) => {
      const decide = (held: Held): { remove: true } | undefined => {
        if (isDamaged(held) && recordOf(held) === undefined) return { remove: true };
        // The record was to be deleted because it was unreadable, but that is no longer so. Leave it as it is.
        // `replica.modify` then writes nothing, and never calls its completion callback, so report here that the record
        // was not removed.
        done(false);
        return undefined;
      };
      this.#options.replica.modify(key, decide, (status) => done(status === "durable"));
    });
    return isRemoved ? this.#lose(key, NO_COPY) : "it has changed, or the store did not remove it";
  }

  #lose(key: KeyId, event: string): undefined {
    this.lost++;
    this.#options.onLost(key);
    this.#options.environment.log("error", event, { partition: key.partition });
  }

  *#askOthers(key: KeyId, message: Message): Task<{ readonly replies: Gathered; readonly coverage: Coverage }> {
    const { environment, peers } = this.#options;
    const { others, alive } = this.#othersOf(key);
    const deadlineAtMs = environment.clock.monotonicMs() + limits.recordRepairAskMs;
    const replies = yield* gather(peers, alive, message, deadlineAtMs, () => {});
    return { replies, coverage: alive.length === others.length ? coverageOf([...replies.values()]) : "partial" };
  }

  /**
   * The other owners of the key, and those of them that seem alive. Only the latter are asked, because waiting for the
   * others would delay every record.
   */
  #othersOf(key: KeyId): { readonly others: readonly string[]; readonly alive: readonly string[] } {
    const { environment, membership, placements } = this.#options;
    const others = placements.of(key.partition).all.filter((name) => name !== environment.self);
    return { others, alive: others.filter((name) => membership.seemsAlive(name)) };
  }
}

/** The record can't be read, or may lack writes. */
function isDamaged(held: Held): boolean {
  return held.kind === "unknown" && held.damaged;
}

function coverageOf(replies: readonly (Message | NoReply)[]): Coverage {
  if (replies.every(isAll)) return "all";
  return replies.every((reply) => isAll(reply) || isAllThatCanBeRead(reply)) ? "readable" : "partial";
}

function isAllThatCanBeRead(reply: Message | NoReply): boolean {
  return reply.kind === "fetched" && reply.isDamaged === true;
}

/** Whether the reply contains all that the member has of the key, or confirms that it has nothing. */
function isAll(reply: Message | NoReply): boolean {
  return (reply.kind === "fetched" && reply.status !== "unknown") || (reply.kind === "merged" && reply.complete);
}
