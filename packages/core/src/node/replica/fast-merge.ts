/**
 * The fast path of a merge (decision 36). Most states that arrive have seen everything that this replica has, and
 * simply replace its state. This can be decided from the encoded bytes (versions/plain/plain-state.ts), without
 * decoding, merging or encoding. All other states take the general path in replica.ts.
 */
import { isAbsent } from "../../ports/storage.js";
import { bodyIn, lifetimeIn } from "../../replication/record.js";
import { NO_RECEIPTS } from "../../versions/plain/plain-receipts.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import type { Actors } from "./actors.js";
import type { Replacement } from "./held.js";

export class FastMerge {
  readonly #held = new PlainState();
  readonly #arrived = new PlainState();

  constructor(readonly actors: Actors) {}

  /**
   * Decides whether the arrived state `body` simply replaces the stored `record`, which `Replica.glance` has just
   * returned. Returns undefined if the general path must merge them.
   */
  merge(record: Uint8Array | "absent", body: Uint8Array): Replacement | undefined {
    const before = this.#held;
    const after = this.#arrived;
    if (!after.read(body)) return undefined;
    if (isAbsent(record)) return { record, body, lifetime: undefined, receipts: NO_RECEIPTS };
    if (!before.readToReplace(bodyIn(record)) || !after.replaces(before)) return undefined;
    const lifetime = this.actors.inForce(lifetimeIn(record));
    // If the arrived state has seen a dot of this node's lifetime of the key that the stored state lacks, this node has
    // forgotten one of its own writes. The lifetime must then end, or that dot could be created again (I5).
    const goesOn = lifetime !== undefined && after.agreesOn(before, this.actors.instance, lifetime);
    return { record, body, lifetime: goesOn ? lifetime : undefined, receipts: before.leavingFor(after) };
  }
}
