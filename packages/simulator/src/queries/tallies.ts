/** Counters that are incremented by filter. Each call is repeated with its idempotency key until it succeeds. */
import type { Kvorum } from "@kvorum/client/internal";
import { sleep } from "../applications/virtual-time.js";
import { insisted, type Stage } from "./stage.js";

export const REPEATS = "bulk changes that were repeated";

interface Tally {
  readonly kind: string;
  readonly n: number;
}

const ITEMS = 12;
/** An increment moves an item ahead in the first index, where the call must not meet it again. */
const INDEXES = { byN: { paths: ["/kind", "/n"] }, byKind: { paths: ["/kind"] } };

const bucketsOf = (kv: Kvorum) => [
  kv.consistentBucket<Tally>("tallies", { indexes: INDEXES, timeout: 1_500 }),
  kv.documents<Tally>("sums", { indexes: { byN: INDEXES.byN }, merge: { "/n": "sum" }, timeout: 1_500 }),
];

export class Tallies {
  #rounds = 0;

  constructor(private readonly stage: Stage) {}

  async prepare(kv: Kvorum): Promise<void> {
    for (const bucket of bucketsOf(kv)) {
      await insisted(this.stage, `declare ${bucket.name}`, () => bucket.indexes({ wait: "1m" }));
      for (let at = 0; at < ITEMS; at++)
        await insisted(this.stage, `fill ${bucket.name}`, () =>
          bucket.put(`k${at}`, { kind: at % 3 === 0 ? "still" : "counted", n: 0 }),
        );
    }
  }

  async work(kv: Kvorum, untilMs: number): Promise<void> {
    const { site, count } = this.stage;
    for (; site.nowMs < untilMs; await sleep(site.timeline, 500)) {
      const idempotencyKey = `round ${++this.#rounds}`;
      for (const bucket of bucketsOf(kv)) {
        const call = (): Promise<unknown> =>
          bucket.patchWhere(
            { where: { kind: "counted", n: { $gte: 0 } } },
            { increment: { "/n": 1 } },
            { idempotencyKey },
          );
        if ((await insisted(this.stage, `${bucket.name}: ${idempotencyKey}`, call)) > 0) count(REPEATS);
      }
    }
  }

  async judge(kv: Kvorum): Promise<void> {
    for (const bucket of bucketsOf(kv)) {
      let all: { readonly key: string; readonly value: Tally }[] = [];
      await insisted(this.stage, `list ${bucket.name}`, async () => (all = await bucket.entries().toArray()));
      const wrong = all.filter(({ value }) => value.n !== (value.kind === "still" ? 0 : this.#rounds));
      if (all.length !== ITEMS || wrong.length > 0) {
        const some = wrong.map(({ key, value }) => `${key} is ${value.n}`).join(", ");
        this.stage.report(
          "bulk-counts-once",
          `${bucket.name} has ${all.length} items after ${this.#rounds} rounds, and ${some}`,
        );
      }
    }
  }
}
