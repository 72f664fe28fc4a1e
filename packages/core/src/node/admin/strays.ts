/** Finds the keys of another kind that this node has in consistent and ordered buckets (requests/stray-fence.ts), for the risk report. */
import { countedAs, idOf, keyKinds, namesOf, type KeyKind } from "../../base/key-id.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { RiskSaid } from "../../wire/report-messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";

export interface StraysOptions {
  readonly environment: Environment;
  readonly buckets: Pick<Buckets, "kinds" | "isStray" | "nameOf">;
  readonly stats: PartitionStats;
  readonly replica: Replica;
  readonly states: States;
}

const LOGGED_MAX = 1_000;

export class Strays {
  readonly #options: StraysOptions;
  /** How many each bucket had when they were last logged. */
  readonly #logged = new Map<string, number>();

  constructor(options: StraysOptions) {
    this.#options = options;
  }

  /** Counts them by bucket, and logs their names if there are new ones. */
  count(): RiskSaid["strays"] {
    const { environment, buckets, stats } = this.#options;
    if (buckets.kinds.size === 0) return [];
    const live = stats.liveByBucket(() => true, environment.clock.wallMs());
    const counts = [...buckets.kinds].map(([bucket, kind]) => {
      const names = strayNames(bucket, kind);
      return { bucket, names, keys: names.reduce((sum, name) => sum + (live.get(name) ?? 0), 0) };
    });
    for (const { bucket, names, keys } of counts) {
      if (keys > (this.#logged.get(bucket) ?? 0)) this.#log(bucket, new Set(names));
      this.#logged.set(bucket, keys);
    }
    return counts.filter(({ keys }) => keys > 0).map(({ bucket, keys }) => ({ bucket, keys }));
  }

  #log(bucket: string, names: ReadonlySet<string>): void {
    const { environment, buckets, stats, replica, states } = this.#options;
    const { primitives, identity, clock, log } = environment;
    // Without its slash, the name selects keys of every kind.
    const prefix = idOf(primitives, bucket, "", "plain").subarray(0, -1);
    let left = LOGGED_MAX;
    const take = (stored: StoredRecord): boolean => {
      const isStray = buckets.isStray(stored.key) && buckets.nameOf(stored.key) === bucket;
      const body = isStray ? replica.decode(stored)?.body : undefined;
      if (body !== undefined && states.liveCount(body, clock.wallMs()) > 0 && left-- > 0)
        log("warn", "stray key", { ...namesOf(primitives, stored.key) });
      return left > 0;
    };
    for (let partition = 0; partition < identity.partitions; partition++) {
      if (stats.mayHave(partition, names)) replica.scan(partition, 0n, HASH_MAX, take, () => {}, prefix);
    }
  }
}

function strayNames(bucket: string, own: KeyKind): string[] {
  return keyKinds.filter((kind) => kind !== own).map((kind) => countedAs(bucket, kind));
}
