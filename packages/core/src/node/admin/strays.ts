/**
 * Finds this node's *stray* keys, for the risk report. A stray was written by a member that had not yet learned that
 * its bucket is strongly consistent or ordered. It has an ID of the wrong kind, so no read finds it
 * (plans/stray-fence.ts).
 */
import { countedAs, keyIdOfBytes, keyKinds, namesOf, type KeyKind } from "../../base/key-id.js";
import type { Scope } from "../../base/scope.js";
import { wait, type Task } from "../../base/task.js";
import { entryText } from "../../ordering/spaces.js";
import type { RiskSaid } from "../../wire/report-messages.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import { recordOf } from "../replica/held.js";
import { Pacing } from "../replica/pacing.js";
import type { States } from "../replica/states.js";
import { walkKeys, type BucketKeysParts } from "../tombstones/bucket-keys.js";

export interface StraysOptions extends BucketKeysParts {
  readonly buckets: Pick<Buckets, "kinds" | "isStray">;
  readonly states: States;
  readonly scope: Scope;
}

const LOGGED_MAX = 1_000;

export class Strays {
  readonly #options: StraysOptions;
  /**
   * For each bucket, the last count of its stray keys: those that were written before the writer knew the bucket to be
   * strongly consistent or ordered, and that no read finds. They are logged when the count grows.
   */
  readonly #logged = new Map<string, number>();

  constructor(options: StraysOptions) {
    this.#options = options;
  }

  /**
   * Counts this node's stray keys in each bucket, and logs the names of those keys if their number has grown.
   *
   * A key's ID encodes whether its bucket is strongly consistent and whether it is ordered. A stray key was written
   * before its writer had learned of such a setting. Its ID therefore differs from the one that reads look for, and no
   * read finds it.
   */
  count(): RiskSaid["strays"] {
    const { buckets, stats, scope } = this.#options;
    if (buckets.kinds.size === 0) return [];
    const live = stats.liveByBucket(() => true);
    const counts = [...buckets.kinds].map(([bucket, kind]) => {
      const kinds = keyKinds.filter((other) => other !== kind);
      return { bucket, kinds, keys: kinds.reduce((sum, other) => sum + (live.get(countedAs(bucket, other)) ?? 0), 0) };
    });
    for (const { bucket, kinds, keys } of counts) {
      if (keys > (this.#logged.get(bucket) ?? 0)) scope.start(this.#log(bucket, kinds));
      this.#logged.set(bucket, keys);
    }
    return counts.filter(({ keys }) => keys > 0).map(({ bucket, keys }) => ({ bucket, keys }));
  }

  *#log(bucket: string, kinds: readonly KeyKind[]): Task {
    const { environment, buckets, replica, states } = this.#options;
    const { primitives, identity, clock, log } = environment;
    const logged = new Set<string>();
    function* take(ids: readonly Uint8Array[]): Task<boolean> {
      for (const id of ids) {
        if (!buckets.isStray(id) || logged.size >= LOGGED_MAX || logged.has(entryText(id))) continue;
        const isLive = yield* wait<boolean>((done) =>
          replica.read(keyIdOfBytes(primitives, identity.partitions, id), (held) => {
            const body = recordOf(held)?.body;
            done(body !== undefined && states.liveCount(body, clock.wallMs()) > 0);
          }),
        );
        if (!isLive) continue;
        logged.add(entryText(id));
        log("warn", "stray key", { ...namesOf(primitives, id) });
      }
      return logged.size < LOGGED_MAX;
    }
    const pacing = new Pacing(clock);
    for (const kind of kinds) yield* walkKeys(this.#options, { pacing, bucket, kind, take });
  }
}
