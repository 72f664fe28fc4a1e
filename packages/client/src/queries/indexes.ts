/** Lists a bucket's indexes, and waits until they are built. */
import { msOf } from "../base/durations.js";
import { at } from "../base/error-at.js";
import { KvorumError, TimeoutError } from "../base/errors.js";
import { shownKey } from "../base/key.js";
import { pause } from "../base/waits/aborts.js";
import { now } from "../base/waits/time.js";
import { valueOf } from "./json.js";
import type { IndexesOptions, IndexStatus } from "./options.js";
import type { Scope } from "./source.js";

const PAUSE_FIRST_MS = 25;
const PAUSE_MAX_MS = 1_000;

export async function indexesOf(scope: Scope, { wait, signal, timeout }: IndexesOptions): Promise<IndexStatus[]> {
  const { bucket, transport } = scope.values;
  const waitMs = msOf(wait, "wait");
  const endMs = now() + (waitMs ?? 0);
  for (let pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
    const { summary } = await at(bucket, scope.ask("indexes", {}, {}, { timeoutMs: msOf(timeout), signal }));
    const indexes = valueOf(summary["indexes"] ?? []) as IndexStatus[];
    const awaited = indexes.find(({ duplicates }) => duplicates) ?? indexes.find(({ ready }) => !ready);
    if (waitMs === undefined || awaited === undefined) return indexes;
    const { name, duplicates, progress } = awaited;
    if (duplicates !== undefined) {
      const items = duplicates.map((item) => shownKey(bucket, item)).join(" and ");
      throw new KvorumError(
        "not-unique",
        `${items} had the same values before the unique index ${name} was added: change or delete one`,
      );
    }
    if (now() >= endMs)
      throw new TimeoutError(
        `${bucket}: the index ${name} is not ready after ${waitMs} ms; ${Math.floor(progress * 100)} % is built`,
        waitMs,
      );
    await pause(Math.min(pauseMs, endMs - now()), { signal, closed: transport.closed });
  }
}
