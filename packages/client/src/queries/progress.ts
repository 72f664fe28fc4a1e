/** Adds up the steps of a bulk change or a backfill, and reports their failures at its end. */
import { sharedLimits, type JsonObject } from "@kvorum/core/client";
import { errorAt } from "../base/error-at.js";
import { KvorumError, type ItemFailure, type KvorumErrorCode } from "../base/errors.js";
import { shownKey, type ItemKey } from "../base/key.js";
import type { BulkResult, ProgressOptions } from "./options.js";
import type { Scope } from "./source.js";

/** The errors that lie in one item. Any other would hit the next item too, and so ends the change. */
const OF_ITEM: readonly KvorumErrorCode[] = ["bad-value", "unpatchable", "too-large", "not-unique", "siblings"];
const AT_ONCE = 64;

export class Progress {
  readonly totals = { examined: 0, matched: 0, changed: 0 };
  #failed = 0;
  readonly #failures: ItemFailure[] = [];

  constructor(
    private readonly scope: Scope,
    private readonly options: ProgressOptions,
  ) {}

  /** Adds the summary of a node's step. */
  add({ examined = 0, matched = 0, changed = 0, failed = 0, failures = [] }: JsonObject): void {
    this.totals.examined += examined as number;
    this.totals.matched += matched as number;
    this.totals.changed += changed as number;
    this.#failed += failed as number;
    this.#failures.push(
      ...(failures as unknown as ItemFailure[]).slice(0, sharedLimits.clientUnreadableMax - this.#failures.length),
    );
  }

  report(): void {
    this.options.onProgress?.({ ...this.totals });
  }

  /** Runs `work` for many items at once, and notes those for which it fails. */
  async forEach<Item extends ItemKey>(items: readonly Item[], work: (item: Item) => Promise<void>): Promise<void> {
    let next = 0;
    const worker = async (): Promise<void> => {
      for (let item; (item = items[next++]) !== undefined;) {
        try {
          await work(item);
        } catch (error) {
          if (error instanceof KvorumError && error.code === "not-found") continue;
          if (error instanceof KvorumError && OF_ITEM.includes(error.code)) {
            const { key, sort } = item;
            this.add({
              matched: 1,
              failed: 1,
              failures: [{ key, ...(sort !== undefined && { sort }), code: error.code, detail: error.message }],
            });
            continue;
          }
          next = items.length;
          throw error;
        }
      }
    };
    const ended = await Promise.allSettled(Array.from({ length: AT_ONCE }, worker));
    for (const each of ended) if (each.status === "rejected") throw each.reason;
  }

  /** Returns the totals when `steps` have ended. */
  async resultOf(steps: Promise<void>): Promise<BulkResult> {
    try {
      await steps;
    } catch (error) {
      if (error instanceof KvorumError && this.totals.changed > 0)
        Object.defineProperty(error, "effect", { value: "unknown" });
      throw errorAt(this.scope.name, error);
    }
    const [first] = this.#failures;
    const { matched, changed } = this.totals;
    if (first === undefined) return { ...this.totals };
    const message = `${this.#failed} of ${matched} items failed, and ${changed} were changed; see the error's \`failures\`. The first is ${shownKey(this.scope.values.bucket, first)}: ${first.detail}`;
    const isInDoubt = changed > 0 || this.#failures.some(({ code }) => code === "outcome-unknown");
    throw Object.assign(new KvorumError(first.code, message, { effect: isInDoubt ? "unknown" : "none" }), {
      failures: this.#failures,
    });
  }
}
