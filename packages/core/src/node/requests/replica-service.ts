/** Responds to other members' requests for this node's own data: states, digests, conflicts, and numbers of keys. */
import { countedAs, isRegister } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { bucketProblem } from "../../base/names.js";
import type { Scope } from "../../base/scope.js";
import { stateOfPast } from "../../versions/reading/past-versions.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import { listConflicts } from "../conflicts/conflict-page.js";
import { ConflictVerdicts } from "../conflicts/conflict-verdicts.js";
import type { ServiceParts } from "./collaborators.js";
import type { TakenHints } from "../handoff/hints.js";
import { recordOf, type Held } from "../replica/held.js";

type Answer = (message: Message) => void;

/** Requests that concern a replica's own data. */
export type ReplicaRequest = MessageOf<
  "fetch" | "digest" | "store" | "inventory" | "conflicts" | "store-hint" | "peek" | "history" | "ask-purges" | "settle"
>;

export class ReplicaService {
  readonly #verdicts: ConflictVerdicts;

  /** `lists` is the scope in which the tasks run that list conflicts, so that they stop with the node. */
  constructor(
    readonly node: ServiceParts,
    private readonly lists: Scope,
  ) {
    this.#verdicts = new ConflictVerdicts(node, lists);
  }

  /** Responds to one request. `from` is the name of the member that has sent it. */
  handle(request: ReplicaRequest, answer: Answer, from = ""): void {
    switch (request.kind) {
      case "fetch":
        return this.#load(request, answer, (held) => answer(this.#fetched(request.id, held)));
      case "digest":
        return this.#load(request, answer, (held) => answer(digested(held)));
      case "store":
        return this.#store(request, from, answer);
      case "inventory":
        return answer(this.#inventory());
      case "conflicts":
        return void this.lists.start(listConflicts(this.node, this.#verdicts, request), answer);
      case "store-hint":
        return this.#storeHint(request, answer);
      case "peek":
      case "settle":
        return this.#peek(request.id, answer);
      case "history":
        return this.#history(request, answer);
      case "ask-purges":
        return answer(this.node.purges.pageAfter(request));
    }
  }

  /**
   * Reads this node's record for another member's quorum read. If this node does not own the key according to its own
   * assignment, it may have missed any write. So it responds "don't know", with the copy that it has.
   */
  #load(request: MessageOf<"fetch" | "digest">, answer: Answer, done: (held: Held) => void): void {
    const key = this.node.placements.keyOf(request.id);
    const { fence } = this.node;
    if (!fence.serves(key.partition, request)) return answer(fence.refusal(key.partition));
    // The whole record is read even if only its digest is asked for. A digest counts as a copy in the quorum, so it
    // must not be given for a record that is damaged (decision 13).
    this.node.replica.read(key, (held) => {
      if (!fence.serves(key.partition, request)) return answer(fence.refusal(key.partition));
      if (held.kind === "unknown" || this.node.placements.isOwner(key.partition)) return done(held);
      done({ kind: "unknown", record: recordOf(held), damaged: false });
    });
  }

  #store(request: MessageOf<"store">, from: string, answer: Answer): void {
    const key = this.node.placements.keyOf(request.id);
    const { fence } = this.node;
    if (!fence.admits(key.partition, request, from)) return answer(fence.refusal(key.partition));
    // The state is validated before it is stored: one that can't be decoded later would make the key unreadable on this
    // node.
    const arrived = this.node.states.receive(request.body);
    if (arrived === undefined) return answer({ kind: "stored", status: "refused" });
    // `complete` means that the state was merged from all other owners, so storing it repairs a damaged record here.
    //
    // That is not enough for a register, because the damage may have destroyed a consensus vote of this node. The
    // proposal that it voted for may still be on its way to another owner, and be chosen later, although the merged
    // state lacks it. So a register has its own repair, which also keeps such a proposal from being chosen.
    const isComplete = request.complete && !isRegister(key.id);
    this.node.replica.merge(key, arrived, isComplete, (status) =>
      answer(fence.serves(key.partition, request) ? { kind: "stored", status } : fence.refusal(key.partition)),
    );
  }

  #peek(id: Uint8Array, answer: Answer): void {
    this.node.replica.read(this.node.placements.keyOf(id), (held) => answer(this.#fetched(id, held)));
  }

  #history(request: MessageOf<"history">, answer: Answer): void {
    const { overwritten, states } = this.node;
    overwritten.read(request, (versions) => {
      if (versions.length === 0) return answer({ kind: "fetched", status: "absent", body: undefined });
      answer({ kind: "fetched", status: "state", body: states.encode(stateOfPast(versions)) });
    });
  }

  /**
   * This node is a fallback: it writes the state and the hint in one batch, so that neither is ever there without the
   * other (Dynamo §4.6).
   */
  #storeHint(request: MessageOf<"store-hint">, answer: Answer): void {
    const { hints, replica, settings, states } = this.node;
    const key = this.node.placements.keyOf(request.id);
    const keeps = settings.hints && !hints.isClosed;
    const arrived = keeps ? states.receive(request.body) : undefined;
    if (arrived === undefined) return answer({ kind: "stored", status: "refused" });
    const target = { name: request.name, instance: request.instance };
    let taken: TakenHints | undefined;
    const take = (body: Uint8Array): TakenHints["meta"] | undefined => {
      taken = hints.take(key, body, [target]);
      return taken?.meta;
    };
    const done = (status: StoredStatus): void => {
      taken?.settled(status);
      answer({ kind: "stored", status });
    };
    replica.merge(key, arrived, false, done, take);
  }

  #inventory(): MessageOf<"inventoried"> {
    const { stats, buckets, placements } = this.node;
    const totals = stats.liveByBucket((partition) => placements.isOwner(partition));
    for (const [bucket, kind] of buckets.kinds) totals.set(bucket, totals.get(countedAs(bucket, kind)) ?? 0);
    const named = [...totals].filter(([name, keys]) => keys > 0 && bucketProblem(name) === undefined);
    return {
      kind: "inventoried",
      buckets: named.slice(0, limits.inventoryMax).map(([name, keys]) => ({ name, keys })),
      isPartial: this.isCounting(),
    };
  }

  /**
   * Whether this node is still counting keys after its start. It knows the buckets and conflicts of a partition only
   * when it has counted that partition.
   */
  isCounting(): boolean {
    const { stats, placements } = this.node;
    const partitions = Array.from({ length: placements.ring.partitions }, (_, partition) => partition);
    return partitions.some((partition) => placements.isOwner(partition) && !stats.isCounted(partition));
  }

  #fetched(id: Uint8Array, held: Held): Message {
    const { partition } = this.node.placements.keyOf(id);
    const { body, voted } = recordOf(held) ?? {};
    const isFilled = this.node.placements.isOwner(partition) && !this.node.placements.isSyncing(partition);
    const isDamaged = held.kind === "unknown" && held.damaged && isFilled;
    return {
      kind: "fetched",
      status: held.kind,
      body,
      ...(isDamaged && { isDamaged }),
      ...(voted === true && { isVote: true }),
    };
  }
}

function digested(held: Held): Message {
  const digest = recordOf(held)?.digest ?? 0n;
  return { kind: "digested", status: held.kind, digest };
}
