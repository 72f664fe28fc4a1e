/** Plans a query with the indexes that the cluster has built, so that a new index never delays one that works. */
import type { Outcome } from "../../base/failure.js";
import { all, waitFor, type Task } from "../../base/task.js";
import type { Plan } from "../../queries/plan.js";
import { peerIdOf, type IndexDefinition, type IndexReads } from "../api/ranges.js";
import type { ConfiguredIndex } from "../order/configured-indexes.js";
import type { OwnOrder } from "../order/own-order.js";
import type { Prepared } from "./prepare.js";

export type Chosen = Plan<ConfiguredIndex> | undefined;

/** How long a query waits to learn whether the other members have built an index, if it can do without. */
const ASK_MS = 500;

export class IndexChoice {
  /** The indexes that enough members have built. A change of the bucket's settings makes new definitions. */
  readonly #ready = new WeakSet<IndexDefinition>();

  constructor(
    private readonly indexes: Pick<IndexReads, "isReady">,
    private readonly order: Pick<OwnOrder, "indexOf">,
  ) {}

  /** If only an index that is being built serves the query, the plan has that one, and its reads wait for it. */
  *choose(prepared: Prepared, timeoutMs: number): Task<Chosen> {
    const { bucket } = prepared.scope;
    let { indexes } = prepared;
    for (;;) {
      const plan = planWith(prepared, indexes);
      const unknown = indexesIn(plan).filter(({ definition }) => !this.#ready.has(definition));
      if (unknown.length === 0) return plan;
      const others = indexes.filter((index) => !unknown.includes(index));
      if (!prepared.mayScan && planWith(prepared, others) === undefined) return plan;
      const answers = yield* all(unknown.map((index) => this.#isReady(bucket, index, Math.min(ASK_MS, timeoutMs / 8))));
      indexes = indexes.filter((index) => answers[unknown.indexOf(index)] !== false);
    }
  }

  *#isReady(bucket: string, { name, definition }: ConfiguredIndex, timeoutMs: number): Task<boolean> {
    const id = peerIdOf(definition);
    if (this.order.indexOf(bucket, id)?.isBuilt !== true) return false;
    const answer = yield* waitFor<Outcome<boolean>>(`the owners to tell whether ${name} is built`, (done) =>
      this.indexes.isReady(bucket, id, timeoutMs, done),
    );
    if (answer.ok && answer.value) this.#ready.add(definition);
    return this.#ready.has(definition);
  }
}

export function planWith({ planner, scope }: Prepared, indexes: readonly ConfiguredIndex[]): Chosen {
  const plan = planner.plan(indexes);
  // An index that only gives the order would be read through the items of all other prefixes.
  const isWasteful = plan?.accesses.some(({ equal, next }) => equal.length === 0 && next === undefined);
  return scope.keyPrefix !== "" && isWasteful === true ? undefined : plan;
}

export function indexesIn(plan: Chosen): ConfiguredIndex[] {
  return [...new Set(plan?.accesses.map(({ index }) => index))];
}
