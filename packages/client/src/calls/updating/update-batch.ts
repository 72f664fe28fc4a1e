/**
 * A batch of updates of one key. Each update's function gets the result of the previous one, so one write of the last
 * result serves them all (I260, I384).
 */
import { secondsOf } from "../../base/durations.js";
import { keeping } from "../../options/kept.js";
import type { Base, Changed, Committed, Expiry } from "./target.js";
import { sharedBy, type Tried, type Update } from "./update.js";

interface AppliedUpdate {
  readonly update: Update<unknown>;
  readonly tried: Tried<unknown>;
  /** The key's value after this update. `expiry` has the expiry options with which that value would be written. */
  readonly held: Changed;
  readonly expiry: Expiry;
}

export class UpdateBatch {
  /** The value after the updates so far, which the next update's function gets. */
  held: Changed | undefined;
  #expiry: Expiry | undefined;
  readonly #steps: AppliedUpdate[] = [];

  /**
   * `base` has the value from which the updates start. `isImmediate` says whether the write will directly follow the
   * read of that value: with no other write in between, and without an update's function having waited for I/O or a
   * timer. The program then cannot have learned of a newer write since the read. A document's write carries this flag,
   * which lets the owner skip reading the other replicas again if it still remembers serving that read. Other kinds of
   * keys ignore it.
   */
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
      // Only the batch's last value is written, and gets a real version. So give this value a made-up version, which a
      // strongly consistent update returns if later updates follow it in the batch. If its caller passes that as
      // `ifVersion`, the condition fails. That is right, because such a write would replace the batch's later updates,
      // which that caller has not seen.
      const version = `${this.base.held?.version ?? "0"}~${String(this.#steps.length).padStart(6, "0")}`;
      // One write will contain all updates of the batch. So if the key was missing, carry along the initial value from
      // which the first update started. If another client creates the same document concurrently, the merge compares
      // the written value with that one, to tell what these updates have changed.
      const { bytes, contentType, initial = this.held?.initial } = tried;
      this.held = { bytes, contentType, initial, version, expires: this.#expiry.expires };
      update.waitsFor = "write";
    }
    this.#steps.push({ update, tried, held: this.held as Changed, expiry: this.#expiry as Expiry });
  }

  /**
   * Writes the batch's final value, and resolves or rejects each of its updates. Returns undefined if the batch is
   * empty.
   * @throws ConditionFailedError if the write is conditional, as for a strongly consistent key and normally for a
   * document, and the key has changed since it was read.
   */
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

/**
 * Computes the expiration time to report for an update that shares its write with later updates of the key. It has to
 * be computed here, because only the last value is written, so the cluster reports only that one's expiry.
 */
function endOf({ ttl, expires }: Expiry): number | undefined {
  const seconds = secondsOf(ttl);
  return seconds ? Date.now() + seconds * 1000 : expires;
}
