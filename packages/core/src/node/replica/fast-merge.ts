/**
 * The fast path of a merge (decision 36). Most states that arrive have seen everything that this replica has, and
 * simply replace its state. This can be decided from the encoded bytes (versions/plain/plain-state.ts), without
 * decoding, merging or encoding. All other states take the general path in replica.ts.
 */
import type { LifetimeMark, LocalRecord } from "../../replication/record.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import type { InjectedBug } from "../api/injected-bugs.js";
import type { Actors } from "./actors.js";

export class FastMerge {
  readonly #held = new PlainState();
  readonly #arrived = new PlainState();
  readonly #ignoresUnseen: boolean;

  constructor(
    readonly actors: Actors,
    injectedBugs: ReadonlySet<InjectedBug>,
  ) {
    this.#ignoresUnseen = injectedBugs.has("short-way-takes-newer-in-part");
  }

  /**
   * If the arrived state may replace this node's own, returns the key's lifetime after that. Returns undefined if the
   * general path must decide.
   */
  merge(
    held: Pick<LocalRecord, "body" | "lifetime"> | undefined,
    arrived: Uint8Array,
  ): { readonly lifetime: LifetimeMark | undefined } | undefined {
    const [before, after] = [this.#held, this.#arrived];
    if (!after.read(arrived)) return undefined;
    if (held === undefined) return { lifetime: undefined };
    if (!before.readToReplace(held.body) || !after.replaces(before, this.#ignoresUnseen)) return undefined;
    const lifetime = this.actors.inForce(held.lifetime);
    // The arrived state has seen an event of this lifetime that this node has forgotten. Then the lifetime must end
    // (I5).
    const goesOn = lifetime !== undefined && after.agreesOn(before, this.actors.instance, lifetime);
    return { lifetime: goesOn ? lifetime : undefined };
  }
}
