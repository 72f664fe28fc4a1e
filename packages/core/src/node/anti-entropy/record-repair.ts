/**
 * Repairs damaged records from the other owners, also those that no request reads (I49, decision 22). It asks every
 * other owner for the key and merges their states. The record counts as complete when each of them has sent its state,
 * or has confirmed that it has none. Until then this node answers "don't know" for the key.
 *
 * If the records of all owners are damaged, they would wait for each other forever. So it is also enough if every owner
 * has sent all that it can read. The possible loss is then logged.
 */
import { isRegister, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { InFlightEpoch, InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { ConflictMode } from "../../versions/key-state.js";
import type { Message } from "../../wire/messages.js";
import type { Outbidding } from "../consensus/outbidding.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import { recordOf, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Parsed, States } from "../replica/states.js";
import type { Budget } from "../rpc/budget.js";
import type { NoReply } from "../rpc/calls.js";
import type { Gathered, Peers } from "../rpc/peers.js";

/**
 * How complete the replies of the other owners are. `all`: each has sent its state or has confirmed that it has none.
 * `readable`: each has sent all that it can read. `partial`: some are missing.
 */
type Coverage = "all" | "readable" | "partial";

interface RepairTask {
  /** The id is empty until another owner has told it: a scan finds only the hash of a damaged key. */
  key: KeyId;
  tries: number;
}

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
  /** By hash. */
  readonly #tasks = new Map<bigint, RepairTask>();
  /** Tasks that are due, in order. One runs at a time. */
  readonly #queue: RepairTask[] = [];
  #busy = false;
  /** While states of other owners are being merged, they count as in flight. */
  #epoch: InFlightEpoch | undefined;
  #stopped = false;
  readonly #cancels = new Set<() => void>();
  /** The number of repaired records, and of those for which no intact copy was left, so that writes may be lost. */
  healed = 0;
  lost = 0;

  constructor(options: RecordRepairOptions) {
    this.#options = options;
  }

  /** Records that are still to be repaired. */
  get pending(): number {
    return this.#tasks.size;
  }

  /** Adds a record that is damaged or may lack writes. */
  found(key: KeyId): void {
    const { placements, onTooMany } = this.#options;
    if (this.#stopped || this.#tasks.has(key.hash) || !placements.isOwner(key.partition)) return;
    if (this.#tasks.size >= limits.damagedKeysMax) return onTooMany(key.partition);
    const task = { key: { ...key, id: key.id.slice() }, tries: 0 };
    this.#tasks.set(key.hash, task);
    this.#queue.push(task);
    // Later, because the caller may be in the middle of a read or a scan.
    this.#later(0, () => this.#next());
  }

  stop(): void {
    this.#stopped = true;
    for (const cancel of this.#cancels) cancel();
  }

  #next(): void {
    const { budget, epochs } = this.#options;
    const task = this.#busy || this.#stopped ? undefined : this.#queue.shift();
    if (task === undefined) return;
    this.#busy = true;
    this.#epoch = epochs.enter();
    budget.spend("repair", limits.recordRepairBytes, () => {
      if (task.key.id.length > 0) this.#examine(task);
      else this.#identify(task);
    });
  }

  /** Only the key's hash is known. Another owner's record with this hash contains the key. */
  #identify(task: RepairTask): void {
    const { key } = task;
    this.#askOthers(key, { kind: "merge", states: [], wanted: [key.hash] }, (replies, coverage) => {
      for (const reply of replies.values()) {
        const [state] = reply.kind === "merged" ? reply.states : [];
        if (state === undefined || this.#options.placements.keyOf(state.id).hash !== key.hash) continue;
        task.key = { ...key, id: state.id.slice() };
        return this.#examine(task);
      }
      if (coverage === "all" && replies.size > 0) this.#giveUp(task);
      else this.#retry(task);
    });
  }

  /**
   * Checks whether the record still needs a repair: in the meantime read repair may have healed it, or it may be
   * readable again.
   */
  #examine(task: RepairTask): void {
    this.#options.replica.read(task.key, (held) => {
      if (!isDamaged(held)) {
        this.healed++;
        return this.#over(task);
      }
      const { others, alive } = this.#othersOf(task.key);
      // The record is readable and merged with the owners that are up. It may only lack what the others have, so wait
      // for them.
      if (recordOf(held) !== undefined && alive.length < others.length) return this.#retry(task);
      if (!isRegister(task.key.id)) return this.#fetch(task, true);
      // The record may have been a vote.
      if (alive.length < others.length) return this.#fetch(task, false);
      this.#options.outbidding.run(task.key.partition, others, (result) => this.#fetch(task, result !== "failed"));
    });
  }

  /** `mayEnd`: false if the record stays incomplete even after all owners answer. */
  #fetch(task: RepairTask, mayEnd: boolean): void {
    const { key } = task;
    const { epoch, phase } = this.#options.placements.epochOf(key.partition);
    this.#askOthers(key, { kind: "fetch", id: key.id, epoch, phase }, (replies, coverage) => {
      const merged = this.#merged(key, replies);
      const isLast = coverage === "readable" && task.tries >= limits.recordRepairRoundsMax;
      const isAll = mayEnd && (coverage === "all" || isLast);
      if (merged !== undefined) return this.#keep(task, merged, isAll, coverage);
      // If this node is the only owner, no reply can prove that the key is absent, so the record stays as it is.
      if (isAll && replies.size > 0) this.#remove(task);
      else this.#retry(task);
    });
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

  #keep(task: RepairTask, merged: Parsed, isAll: boolean, coverage: Coverage): void {
    const { environment, replica } = this.#options;
    const { log } = environment;
    const about = { partition: task.key.partition };
    replica.merge(task.key, merged, isAll, (status) => {
      if (status !== "durable" || !isAll) return this.#retry(task);
      if (coverage === "all") this.healed++;
      else this.#lose(task);
      if (coverage === "all") log("info", "damaged record healed", about);
      else log("error", "damaged record made of what is left: other owners' were damaged too", about);
      this.#over(task);
    });
  }

  /**
   * Removes the damaged record. No other owner has a state of the key that it can read, so this is the same as merging
   * the key from all of them.
   */
  #remove(task: RepairTask): void {
    let isRemoved = true;
    const decide = (held: Held): { remove: true } | undefined => {
      if (isDamaged(held) && recordOf(held) === undefined) return { remove: true };
      isRemoved = false;
      this.#retry(task);
      return undefined;
    };
    this.#options.replica.modify(task.key, decide, (status) => {
      if (isRemoved && status === "durable") this.#giveUp(task);
      else this.#retry(task);
    });
  }

  #giveUp(task: RepairTask): void {
    const { log } = this.#options.environment;
    this.#lose(task);
    log("error", "damaged record lost: no other owner has it", { partition: task.key.partition });
    this.#over(task);
  }

  #lose({ key }: RepairTask): void {
    this.lost++;
    this.#options.onLost(key);
  }

  #over(task: RepairTask): void {
    this.#tasks.delete(task.key.hash);
    this.#turn();
  }

  #retry(task: RepairTask): void {
    const pauseMs = Math.min(limits.recordRepairRetryMaxMs, limits.recordRepairRetryMinMs * 2 ** task.tries++);
    this.#later(pauseMs, () => {
      this.#queue.push(task);
      this.#next();
    });
    this.#turn();
  }

  #turn(): void {
    this.#busy = false;
    if (this.#epoch !== undefined) this.#options.epochs.leave(this.#epoch);
    this.#epoch = undefined;
    this.#next();
  }

  #askOthers(key: KeyId, message: Message, done: (replies: Gathered, coverage: Coverage) => void): void {
    const { environment, peers } = this.#options;
    const { others, alive } = this.#othersOf(key);
    const deadlineAtMs = environment.clock.monotonicMs() + limits.recordRepairAskMs;
    peers.gather(
      alive,
      message,
      deadlineAtMs,
      () => {},
      (replies) => done(replies, alive.length === others.length ? coverageOf([...replies.values()]) : "partial"),
    );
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

  #later(delayMs: number, run: () => void): void {
    const cancel = this.#options.environment.clock.after(delayMs, () => {
      this.#cancels.delete(cancel);
      if (!this.#stopped) run();
    });
    this.#cancels.add(cancel);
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
