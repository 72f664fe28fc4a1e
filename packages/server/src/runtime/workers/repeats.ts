/**
 * Caches a worker's results for writes of DynamoDB items, so that a retry need not compute them again. Each attempt of
 * a transaction has only a few seconds, so one over many large items would otherwise restart its work again and again,
 * and never finish.
 */
import { createHash, randomInt } from "node:crypto";
import { getHeapStatistics } from "node:v8";
import type { APPLY_WRITE } from "../../dynamodb/model/items/write-function.js";

type Applying = typeof APPLY_WRITE;

/**
 * The share of a worker process's heap limit that may hold cached results of writes to DynamoDB items, which spare a
 * retried transaction from computing them again.
 */
const KEPT_SHARE = 1 / 4;
/**
 * The most results of writes to DynamoDB items that a worker process caches for retries. That is enough for the items
 * of a few transactions.
 */
const KEPT_MAX = 256;

export function rememberingRepeats(applying: Applying): Applying {
  const kept: { readonly digest: string; readonly bytes: number; readonly outcome: ReturnType<Applying["run"]> }[] = [];
  const run: Applying["run"] = (input, primitives) => {
    // The cache's key is a hash of what the write does (`rules`), its item or key (`given`), and the stored item
    // (`before`). The first two are complete JSON objects, whose ends are unambiguous, so no separators are needed.
    const digest = createHash("sha256")
      .update(input.rules)
      .update(input.given)
      .update(input.before ?? "")
      .digest("base64");
    const known = kept.find((each) => each.digest === digest);
    if (known !== undefined) return known.outcome;
    const outcome = applying.run(input, primitives);
    const bytes = outcome.ok
      ? (outcome.value.bytes?.length ?? 0) + outcome.value.result.length
      : 2 * outcome.failure.detail.length;
    kept.push({ digest, bytes, outcome });
    const bytesMax = getHeapStatistics().heap_size_limit * KEPT_SHARE;
    // Evict at random. A retried transaction asks for its items in the same order, so if they do not all fit, evicting
    // the oldest would always drop the one that is needed next.
    while (kept.length > KEPT_MAX || kept.reduce((sum, each) => sum + each.bytes, 0) > bytesMax)
      kept.splice(randomInt(kept.length), 1);
    return outcome;
  };
  return { ...applying, run };
}
