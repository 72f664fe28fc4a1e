/** Updates of one key whose changes are made from each other, so that one conditional write serves them all (SPEC, I384). */
import { keeping } from "../buckets/kept.js";
import type { Key } from "../key.js";
import type { Expiry, Held } from "./registers.js";
import type { UpdateReservation } from "./reservation.js";
import { sharedBy, type Tried, type Update } from "./update.js";

type Expiring = Held & { readonly expiry: Expiry };

interface Step {
  readonly update: Update<unknown>;
  readonly tried: Tried<unknown>;
  /** The value after it. */
  readonly held: Expiring;
}

export class UpdateBatch {
  /** The value that the next change must see. */
  held: Expiring | undefined;
  readonly #steps: Step[] = [];

  /** `base`: what the key is known to have held after the calls of these updates began. */
  constructor(
    readonly key: Key,
    readonly base: Held | undefined,
    /** Set if it has read `base`. */
    readonly reservation?: UpdateReservation,
  ) {
    this.held = base && { ...base, expiry: keeping(base.expires) };
  }

  get isEmpty(): boolean {
    return this.#steps.length === 0;
  }

  add(update: Update<unknown>, tried: Tried<unknown>): void {
    if ("error" in tried) {
      if (this.isEmpty) return update.fail(tried.error);
      update.waitsFor = "turn";
    } else {
      const { ttl } = update.options;
      const expiry = ttl === undefined ? (this.held?.expiry ?? {}) : { ttl };
      // The key never has this version, so a condition on it fails: that write would replace later changes, which its caller has not seen.
      const version = `${this.base?.version ?? "0"}~${String(this.#steps.length).padStart(6, "0")}`;
      this.held = { bytes: tried.bytes, contentType: tried.contentType, version, expires: expiry.expires, expiry };
      update.waitsFor = "write";
    }
    this.#steps.push({ update, tried, held: this.held as Expiring });
  }

  /** Settles its updates, and returns the batch that goes on from their value. @throws ConditionFailedError if the key has changed. */
  async write(): Promise<UpdateBatch> {
    const { key, base, held } = this;
    const updates = this.#steps.map(({ update }) => update);
    const [first] = updates;
    if (first === undefined || held === undefined) return this;
    const condition = base === undefined ? { ifAbsent: true } : { ifVersion: base.version };
    const writing = {
      ...held.expiry,
      ...condition,
      isNextStep: true,
      explain: updates.some(({ options }) => options.explain),
    };
    const writer = this.reservation ?? first.registers;
    const done = await writer.write(key, held.bytes, held.contentType, writing, sharedBy(updates));
    const written = { ...held, version: done.version ?? "", expires: done.expires };
    for (const { update, tried, held: own } of this.#steps) {
      if ("error" in tried) update.fail(tried.error);
      else
        update.succeed(tried.value, own === held ? written : { ...own, expires: expiresOf(own, written) }, done.trace);
    }
    return new UpdateBatch(key, written);
  }
}

/** When a value that a later one of its batch has replaced would have expired. The cluster tells only the expiry that was written. */
function expiresOf({ expiry }: Expiring, written: Expiring): number | undefined {
  if (expiry === written.expiry) return written.expires;
  return expiry.ttl ? Date.now() + expiry.ttl * 1000 : expiry.expires;
}
