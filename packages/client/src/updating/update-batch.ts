/** Updates of one key whose changes are made from each other, so that one write serves them all (SPEC, I260, I384). */
import { secondsOf } from "../buckets/durations.js";
import { keeping } from "../buckets/kept.js";
import type { Base, Changed, Committed, Expiry } from "./target.js";
import { sharedBy, type Tried, type Update } from "./update.js";

interface AppliedUpdate {
  readonly update: Update<unknown>;
  readonly tried: Tried<unknown>;
  /** The value after it, and how that would expire. */
  readonly held: Changed;
  readonly expiry: Expiry;
}

export class UpdateBatch {
  /** The value that the next change must see. */
  held: Changed | undefined;
  #expiry: Expiry | undefined;
  readonly #steps: AppliedUpdate[] = [];

  /** `isImmediate`: see `Writing`. */
  constructor(
    readonly base: Base,
    public isImmediate = false,
  ) {
    this.held = base.held;
    this.#expiry = base.held && (base.expiry ?? keeping(base.held.expires));
  }

  get isEmpty(): boolean {
    return this.#steps.length === 0;
  }

  add(update: Update<unknown>, tried: Tried<unknown>): void {
    if ("error" in tried) {
      if (update.requests.runsOnce || this.isEmpty) return update.fail(tried.error);
      update.waitsFor = "turn";
    } else {
      const { ttl } = update.options;
      this.#expiry = ttl === undefined ? (this.#expiry ?? { ttl: update.target.options.ttl }) : { ttl };
      // The key never has this version, so a condition on it fails: that write would replace later changes, which its caller has not seen.
      const version = `${this.base.held?.version ?? "0"}~${String(this.#steps.length).padStart(6, "0")}`;
      // The write holds all changes of the batch, so its ancestor is the value from which the first one started.
      const { bytes, contentType, initial = this.held?.initial } = tried;
      this.held = { bytes, contentType, initial, version, expires: this.#expiry.expires };
      update.waitsFor = "write";
    }
    this.#steps.push({ update, tried, held: this.held as Changed, expiry: this.#expiry as Expiry });
  }

  /** Settles its updates. Undefined if it had nothing to write. @throws ConditionFailedError if the key has changed. */
  async write(): Promise<Committed | undefined> {
    const { base, isImmediate } = this;
    const held = this.held as Changed;
    const updates = this.#steps.map(({ update }) => update);
    if (this.isEmpty) return undefined;
    const explain = updates.some(({ options }) => options.explain);
    const last = this.#expiry as Expiry;
    const done = await base.write(
      held,
      { ttl: last.ttl, expires: last.expires, explain, isImmediate },
      sharedBy(updates),
    );
    for (const { update, tried, held: own, expiry } of this.#steps) {
      if ("error" in tried) update.fail(tried.error);
      else if (own === held) update.succeed(tried.value, done.written, done);
      else
        update.succeed(tried.value, { ...own, expires: expiry === last ? done.written.expires : endOf(expiry) }, done);
    }
    return done;
  }
}

/** When a value that a later one of its batch has replaced would have expired. The cluster tells only the expiry that was written. */
function endOf({ ttl, expires }: Expiry): number | undefined {
  const seconds = secondsOf(ttl);
  return seconds ? Date.now() + seconds * 1000 : expires;
}
