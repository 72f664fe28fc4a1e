/** Builds the lists for which every member is asked: the buckets, and the keys with conflicts. */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { sleep, type Task } from "../../base/task.js";
import { mayMissWrites, unknownList } from "../../quorum/partial-lists.js";
import type { ConflictCounts } from "../../replication/risk.js";
import type { Message } from "../../wire/messages.js";
import type { BucketCount, ConflictQuery, ConflictViews } from "../api/api.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Placements } from "../membership/placement/placements.js";
import type { ReplicaService, ReplicaRequest } from "../requests/replica-service.js";
import type { Gathered } from "../rpc/peers.js";
import { askMembers, reachable, type Members } from "./ask-members.js";
import { conflictRequest, mergeConflicts } from "./conflict-list.js";

export interface OverviewOptions extends Members {
  readonly placements: Placements;
  readonly replicaService: ReplicaService;
  readonly buckets: Pick<Buckets, "configured">;
}

/**
 * After a start, a node needs some time to count its keys. Until then, its numbers for the operator's lists of buckets
 * and conflicts are incomplete, so a request for such a list waits briefly. This is how often it checks whether the
 * count is finished, and `COUNT_WAIT_MS` is the longest that it waits.
 */
const COUNT_POLL_MS = 20;
const COUNT_WAIT_MS = 1_000;
/**
 * The operator's report of risks (`GET /v1/risk`) says how many keys with concurrent versions do not merge
 * automatically. It leaves that figure out if more than this many keys have concurrent versions, because computing it
 * means merging each of them, and monitoring systems request the report all day.
 */
const SORTED_MAX = 500;

export class Overview {
  readonly #options: OverviewOptions;

  constructor(options: OverviewOptions) {
    this.#options = options;
  }

  /**
   * Lists all buckets with their numbers of keys, sorted by name. Each member counts the replicas that it stores. So
   * the sum of their counts is divided by the average number of replicas that the responding members have of a
   * partition.
   */
  *listBuckets(timeoutMs: number): Task<Outcome<readonly BucketCount[]>> {
    const { buckets, membership, placements } = this.#options;
    const replies = yield* this.#askInventories(timeoutMs);
    const counts = new Map<string, number[]>(buckets.configured().map((name) => [name, []]));
    const answered = new Set<string>();
    const hasWhole = replies.values().some((said) => said.kind === "inventoried" && !said.isPartial);
    for (const [member, inventory] of replies) {
      if (inventory.kind !== "inventoried") continue;
      // After a start, a member needs time to count its keys. Ignore its partial counts, which would lower the total,
      // unless no member has finished counting. The names of its buckets are used in any case.
      const isUsed = !hasWhole || !inventory.isPartial;
      if (isUsed) answered.add(member);
      for (const { name, keys } of inventory.buckets) counts.getOrInsert(name, []).push(isUsed ? keys : 0);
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
    if (partial && counts.size === 0) return unknownList("buckets");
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
    return ok(named.sort((a, b) => (a.name < b.name ? -1 : 1)));
  }

  /**
   * Lists a page of the conflicts that any reachable owner has. A conflict that was just resolved may still be among
   * them.
   */
  *listConflicts(query: ConflictQuery, timeoutMs: number): Task<Outcome<ConflictViews>> {
    const { primitives, clock } = this.#options.environment;
    const request = conflictRequest(primitives, query, clock.wallMs());
    if (request === undefined)
      return fail("bad-parameter", "the cursor is not one that a list of conflicts gave; start again without it");
    // A member that is still counting its keys after a start does not know all its conflicts yet. If this node is in
    // that state, the others may have started at the same time. Their pages of conflicts would not say so, so ask for
    // their key counts (`inventory`) too, which do.
    const isCounting = this.#options.replicaService.isCounting();
    const stepMs = isCounting ? timeoutMs / 2 : timeoutMs;
    const areCounting = isCounting && this.#isPartial(yield* this.#askInventories(stepMs), "inventoried");
    const replies = yield* this.#askAll(request, stepMs);
    const pages = [...replies.values()].filter((listed) => listed.kind === "conflicts-listed");
    const partial = areCounting || this.#isPartial(replies, "conflicts-listed");
    return ok({ ...mergeConflicts(primitives, request, pages), ...(partial && { partial }) });
  }

  *countConflicts(timeoutMs: number): Task<ConflictCounts> {
    const { clock } = this.#options.environment;
    const deadlineAtMs = clock.monotonicMs() + timeoutMs;
    const listed = yield* this.listConflicts({ limit: 1, deletes: true }, timeoutMs);
    const conflicts = listed.ok ? listed.value.total : undefined;
    const leftMs = deadlineAtMs - clock.monotonicMs();
    if (!conflicts || conflicts > SORTED_MAX || leftMs < 1) return { conflicts };
    const page = yield* this.listConflicts({ limit: 1, deletes: true, merges: false }, leftMs);
    const isKnown = page.ok && page.value.unchecked === 0 && page.value.partial !== true;
    return { conflicts, undecided: isKnown ? Math.min(conflicts, page.value.total) : undefined };
  }

  /**
   * Asks all reachable members for their buckets and key counts. If this node is still counting its keys, it first
   * waits briefly, because a small store is counted within moments of the start.
   */
  *#askInventories(timeoutMs: number): Task<Gathered> {
    const { environment, replicaService } = this.#options;
    let waitedMs = 0;
    for (; waitedMs < Math.min(COUNT_WAIT_MS, timeoutMs / 2) && replicaService.isCounting(); waitedMs += COUNT_POLL_MS)
      yield* sleep(environment.clock, COUNT_POLL_MS, "this member to count its keys");
    return yield* this.#askAll({ kind: "inventory" }, timeoutMs - waitedMs);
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

  #askAll(message: ReplicaRequest, timeoutMs: number): Task<Gathered> {
    const options = this.#options;
    return askMembers(options, reachable(options), message, timeoutMs, (answer) =>
      options.replicaService.handle(message, answer),
    );
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
