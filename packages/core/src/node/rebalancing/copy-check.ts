/**
 * Decides whether this node may delete copies of keys that it does not own (I614, decision 83). Each owner that seems
 * alive reads its own records, and is sent the states that it cannot confirm. A copy may go when a majority has it.
 */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { majority } from "../../quorum/needed.js";
import type { Environment } from "../environment.js";
import { handOver, type HandOverParts } from "../handoff/hand-over.js";
import type { Fence } from "../membership/fence.js";
import type { Membership } from "../membership/membership.js";
import type { Releases } from "../membership/releases.js";
import { recordOf } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Budget } from "../rpc/budget.js";

export interface ForeignCopy {
  readonly key: KeyId;
  readonly digest: bigint;
  readonly bytes: number;
}

export interface CopyCheckOptions extends HandOverParts {
  readonly environment: Environment;
  readonly replica: Replica;
  readonly membership: Membership;
  readonly releases: Releases;
  readonly fence: Fence;
  readonly budget: Budget;
}

type Copies = readonly ForeignCopy[];

export class CopyCheck {
  readonly #options: CopyCheckOptions;

  constructor(options: CopyCheckOptions) {
    this.#options = options;
  }

  /** Whether a check can pass now. An old copy of a data folder must send nothing: its values may be deleted and reaped. */
  isPossible(partition: number): boolean {
    const { placements } = this.#options;
    if (placements.isFolderInQuestion || placements.of(partition).phase !== 3) return false;
    return this.#alive(partition).length >= this.#needed(partition);
  }

  /** `done` receives the copies that may go, as long as the partition keeps its epoch and they keep their digests. */
  run(partition: number, copies: Copies, done: (spare: ReadonlySet<ForeignCopy>) => void): void {
    if (!this.isPossible(partition)) return done(new Set());
    if (this.#options.environment.injectedBugs.has("copy-given-up-unchecked")) return done(new Set(copies));
    const [owners, needed] = [this.#alive(partition), this.#needed(partition)];
    const holders = new Map<ForeignCopy, number>();
    let waiting = owners.length;
    const count = (held: Copies): void => {
      for (const copy of held) holders.set(copy, (holders.get(copy) ?? 0) + 1);
      if (--waiting === 0) done(new Set(copies.filter((copy) => (holders.get(copy) ?? 0) >= needed)));
    };
    for (const owner of owners) this.#ask(owner, partition, copies, count);
  }

  #alive(partition: number): readonly string[] {
    const { placements, membership } = this.#options;
    return placements.of(partition).all.filter((owner) => membership.seemsAlive(owner));
  }

  /** Removed owners count until they are replaced, so that a removal does not make one disk enough. */
  #needed(partition: number): number {
    const { environment, placements } = this.#options;
    if (environment.injectedBugs.has("one-holder-is-enough")) return 1;
    return majority(placements.of(partition).named.reads.length);
  }

  #ask(owner: string, partition: number, copies: Copies, done: (held: Copies) => void, mayRepeat = true): void {
    const { peers, placements, releases, fence } = this.#options;
    // An earlier release does not know the question, so it gets all states.
    if (!releases.isCurrent(owner)) return this.#send(owner, copies, [], done);
    const { epoch } = placements.of(partition);
    const records = copies.map(({ key, digest }) => ({ id: key.id, digest }));
    peers.askWithin(owner, { kind: "verify", partition, epoch, records }, limits.handoffTimeoutMs, (reply) => {
      // This node may have learned of the end of a change just before the owner.
      if (reply.kind === "fenced" && mayRepeat)
        return fence.reconcile(owner, partition, reply, () => this.#ask(owner, partition, copies, done, false));
      if (reply.kind !== "verify-reply") return done([]);
      const held = copies.filter((_, at) => reply.held[at] === true);
      const others = copies.filter((_, at) => reply.held[at] !== true);
      this.#send(owner, others, held, done);
    });
  }

  /** Adds to `held` the copies that the owner has merged and stored. */
  #send(owner: string, copies: Copies, held: ForeignCopy[], done: (held: Copies) => void): void {
    const { replica, budget } = this.#options;
    let waiting = copies.length;
    if (waiting === 0) return done(held);
    const send = (copy: ForeignCopy): void => {
      const end = (isKept: boolean): void => {
        if (isKept) held.push(copy);
        if (--waiting === 0) done(held);
      };
      replica.read(copy.key, (own) => {
        const record = recordOf(own);
        if (record?.digest === copy.digest) handOver(this.#options, owner, copy.key, record.body, end);
        else end(false);
      });
    };
    budget.spend("transfers", bytesOf(copies), () => copies.forEach(send));
  }
}

export function bytesOf(copies: Copies): number {
  return copies.reduce((sum, { bytes }) => sum + bytes, 0);
}
