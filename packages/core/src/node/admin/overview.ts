/** Lists that every member is asked for: the buckets, and the keys in conflict. */
import { fail, ok } from "../../base/failure.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { mayMissWrites, unknownList } from "../../quorum/partial-lists.js";
import type { ConflictCounts } from "../../replication/risk.js";
import type { Message } from "../../wire/messages.js";
import type { BucketCount, ConflictQuery, ConflictViews, Reply } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import type { ReplicaService, ReplicaRequest } from "../requests/replica-service.js";
import type { Gathered, Peers } from "../rpc/peers.js";
import { conflictRequest, mergeConflicts } from "./conflict-list.js";

export interface OverviewOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly replicaService: ReplicaService;
  /** Names of the configured buckets. */
  readonly configured: () => readonly string[];
}

/** How often a list looks whether this node has counted its keys, and for how long at most. */
const COUNT_POLL_MS = 20;
const COUNT_WAIT_MS = 1_000;
/** Monitors ask for the report of risks all day, so it causes no merges of more keys. */
const SORTED_MAX = 500;

export class Overview {
  readonly #options: OverviewOptions;

  constructor(options: OverviewOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#options.replicaService.verdicts.stop();
  }

  /**
   * All buckets by name. Each member counts the copies that it holds, so their sum is divided by the number of copies
   * that the answering members have of a partition on average.
   */
  listBuckets(timeoutMs: number, reply: Reply<readonly BucketCount[]>): void {
    const { configured, membership, placements } = this.#options;
    this.#askInventories(timeoutMs, (replies) => {
      const counts = new Map<string, number[]>(configured().map((name) => [name, []]));
      const answered = new Set<string>();
      const hasWhole = [...replies.values()].some((said) => said.kind === "inventoried" && !said.isPartial);
      for (const [member, inventory] of replies) {
        if (inventory.kind !== "inventoried") continue;
        // The numbers of a member that is still counting would lower the average. Its names of buckets are right.
        const isUsed = !hasWhole || !inventory.isPartial;
        if (isUsed) answered.add(member);
        for (const { name, keys } of inventory.buckets)
          counts.set(name, [...(counts.get(name) ?? []), isUsed ? keys : 0]);
      }
      counts.delete(SYSTEM_BUCKET);
      const copies = Array.from(
        { length: placements.ring.partitions },
        (_, partition) => placements.of(partition).reads.filter((owner) => answered.has(owner)).length,
      );
      const average = sum(copies) / copies.length || 1;
      const hasEachAll = average === answered.size;
      const estimated = !membership.settled() || copies.some((count) => count !== average);
      const partial = this.#isPartial(replies, "inventoried");
      if (partial && counts.size === 0) return reply(unknownList("buckets"));
      const named = [...counts].map(([name, each]) => {
        const keys = Math.max(0, ...each);
        const total = hasEachAll ? keys : Math.max(keys, Math.round(sum(each) / average));
        return {
          name,
          keys,
          total,
          estimated: partial || !hasWhole || (estimated && !hasEachAll),
          ...(partial && { partial }),
        };
      });
      reply(ok(named.sort((a, b) => (a.name < b.name ? -1 : 1))));
    });
  }

  /** The conflicts that any reachable owner has. One that was just resolved may still be among them. */
  listConflicts(query: ConflictQuery, timeoutMs: number, reply: Reply<ConflictViews>): void {
    const { primitives, clock } = this.#options.environment;
    const request = conflictRequest(primitives, query, clock.wallMs());
    if (request === undefined) {
      const detail = "the cursor is not one that a list of conflicts gave; start again without it";
      return reply(fail("bad-parameter", detail));
    }
    const list = (withinMs: number, areCounting: boolean): void =>
      this.#askAll(request, withinMs, (replies) => {
        const pages = [...replies.values()].filter((listed) => listed.kind === "conflicts-listed");
        const partial = areCounting || this.#isPartial(replies, "conflicts-listed");
        reply(ok({ ...mergeConflicts(primitives, request, pages), ...(partial && { partial }) }));
      });
    if (!this.#options.replicaService.isCounting()) return list(timeoutMs, false);
    // The others may have started with this node, and only their inventories tell that they are still counting.
    this.#askInventories(timeoutMs / 2, (replies) => list(timeoutMs / 2, this.#isPartial(replies, "inventoried")));
  }

  countConflicts(timeoutMs: number, done: (counts: ConflictCounts) => void): void {
    const { clock } = this.#options.environment;
    const deadlineAtMs = clock.monotonicMs() + timeoutMs;
    this.listConflicts({ limit: 1 }, timeoutMs, (all) => {
      const conflicts = all.ok ? all.value.total : undefined;
      const leftMs = deadlineAtMs - clock.monotonicMs();
      if (!conflicts || conflicts > SORTED_MAX || leftMs < 1) return done({ conflicts });
      this.listConflicts({ limit: 1, merges: false }, leftMs, (page) => {
        const isKnown = page.ok && page.value.unchecked === 0 && page.value.partial !== true;
        done({ conflicts, undecided: isKnown ? Math.min(conflicts, page.value.total) : undefined });
      });
    });
  }

  /** A small store is counted within moments of the start, so this waits a little for that. */
  #askInventories(timeoutMs: number, done: (replies: Gathered) => void): void {
    const { environment, replicaService } = this.#options;
    const ask = (waitedMs: number): void => {
      if (waitedMs < Math.min(COUNT_WAIT_MS, timeoutMs / 2) && replicaService.isCounting())
        environment.clock.after(COUNT_POLL_MS, () => ask(waitedMs + COUNT_POLL_MS));
      else this.#askAll({ kind: "inventory" }, timeoutMs - waitedMs, done);
    };
    ask(0);
  }

  #isPartial(replies: Gathered, kind: Message["kind"]): boolean {
    const { placements } = this.#options;
    const hasAnswered = (owner: string): boolean => {
      const said = replies.get(owner);
      return said?.kind === kind && !(said.kind === "inventoried" && said.isPartial);
    };
    for (let partition = 0; partition < placements.ring.partitions; partition++)
      if (mayMissWrites(placements.of(partition).reads, hasAnswered)) return true;
    return false;
  }

  #askAll(message: ReplicaRequest, timeoutMs: number, done: (replies: Gathered) => void): void {
    const { environment, peers, membership, replicaService } = this.#options;
    const { self, clock } = environment;
    const names = membership.memberTable.members().map((member) => member.name);
    const alive = names.filter((name) => name === self || membership.seemsAlive(name));
    const answerSelf = (answer: (reply: Message) => void): void => replicaService.handle(message, answer);
    const untilMs = clock.monotonicMs() + timeoutMs;
    peers.gather(alive, message, untilMs, answerSelf, done);
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
