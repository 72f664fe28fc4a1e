/**
 * Collects the replies to a GET until R distinct members have responded, and merges the states they hold (Dynamo §4.5).
 *
 * There are three kinds of response: a state, proven absence, and "don't know". An error or "don't know" is never taken
 * for absence (I17, known disaster 14). A member that doesn't know may still hold an incomplete state. That state is
 * merged, but the member does not count towards R.
 *
 * A member may send only a digest of its state. A digest counts once a state with that digest was received. Otherwise
 * the caller must fetch the member's state.
 *
 * A sloppy read counts fallbacks too (§4.6). A state found on a fallback counts like any other. But a fallback need not
 * have the key, so if no state is found, at least one owner must have confirmed its absence (I36).
 *
 * The class is generic over the state, so that quorum/ does not depend on versions/.
 */
import { assert } from "../base/assert.js";

export interface StateOps<S> {
  merge(a: S, b: S): S;
  digest(state: S): bigint;
}

type Answer =
  | { readonly kind: "state"; readonly digest: bigint }
  | { readonly kind: "digest"; readonly digest: bigint }
  | { readonly kind: "absent" }
  | { readonly kind: "unknown"; readonly digest: bigint }
  | { readonly kind: "unreachable" };

export type GetProgress = "waiting" | "answer" | "impossible";

/** A member to which read repair must send the merged state. */
export interface RepairTarget {
  readonly member: string;
  /**
   * Whether all owners other than the member to be repaired have sent their state, or proved that they have none. If
   * so, the merged state contains every write that the member to be repaired may have lost. After the repair, that
   * member can then stop treating its record as possibly incomplete.
   */
  readonly isComplete: boolean;
}

/** The read repair: the merged state and the members that must receive it. */
export interface RepairPlan<S> {
  /** All states received, merged. Undefined when no member holds one. */
  readonly state: S | undefined;
  readonly targets: readonly RepairTarget[];
}

export class GetAccumulator<S> {
  readonly #answers = new Map<string, Answer>();
  readonly #asked: Set<string>;
  readonly #fallbacks = new Set<string>();
  readonly #presumedSilent = new Set<string>();
  /** Digests of the states that were merged. */
  readonly #mergedDigests = new Set<bigint>();
  #merged: S | undefined;

  constructor(
    readonly needed: number,
    asked: readonly string[],
    readonly ops: StateOps<S>,
  ) {
    assert(needed >= 1, "a read needs an answer");
    this.#asked = new Set(asked);
  }

  /**
   * Adds a fallback to the members that were asked. Its response counts towards R, but cannot prove that the key is
   * absent.
   */
  addFallback(fallback: string): void {
    if (this.#asked.has(fallback)) return;
    this.#asked.add(fallback);
    this.#fallbacks.add(fallback);
  }

  /** A member's state, with the digest that the member reports for it. A fetched state replaces the member's earlier digest. */
  state(from: string, state: S, digest: bigint): void {
    if (!this.#take(from, { kind: "state", digest })) return;
    this.#merge(state, digest);
  }

  digest(from: string, digest: bigint): void {
    this.#take(from, { kind: "digest", digest });
  }

  absent(from: string): void {
    this.#take(from, { kind: "absent" });
  }

  /**
   * Takes a member's response "don't know": it cannot tell whether it holds all writes, because its record is damaged
   * or its partition is not synced yet. It does not count towards R. `state` is what it holds, if anything, and
   * `digest` is that state's digest or 0.
   */
  unknown(from: string, state: S | undefined, digest: bigint): void {
    if (this.#take(from, { kind: "unknown", digest }) && state !== undefined) this.#merge(state, digest);
  }

  unreachable(from: string): void {
    this.#take(from, { kind: "unreachable" });
  }

  get progress(): GetProgress {
    const { received } = this;
    if (received >= this.needed && !this.isUnproven) return "answer";
    const toCome = this.outstanding + this.toFetch().length;
    return toCome === 0 || received + toCome < this.needed ? "impossible" : "waiting";
  }

  /**
   * Whether R members have responded that they have no state, but all of them are fallbacks. That does not prove that
   * the key is absent, because a fallback need not have it.
   */
  get isUnproven(): boolean {
    return this.#merged === undefined && this.received >= this.needed && this.received === this.fallbacks;
  }

  /**
   * The number of members that count towards R, including fallbacks. A member counts if it sent a state, sent the
   * digest of a state that was received, or proved absence.
   */
  get received(): number {
    let count = 0;
    for (const answer of this.#answers.values()) if (this.#counts(answer)) count++;
    return count;
  }

  /** The members that {@link received} counts. */
  get counted(): string[] {
    const counted: string[] = [];
    for (const [member, answer] of this.#answers) if (this.#counts(answer)) counted.push(member);
    return counted;
  }

  get fallbacks(): number {
    let count = 0;
    for (const fallback of this.#fallbacks) if (this.#counts(this.#answers.get(fallback))) count++;
    return count;
  }

  /** The number of members that were asked and have not responded. */
  get outstanding(): number {
    return this.#asked.size - this.#answers.size;
  }

  /** The members that sent only a digest, which matches no received state. The caller must fetch their states. */
  toFetch(): readonly string[] {
    const wanted: string[] = [];
    for (const [from, answer] of this.#answers) {
      if (answer.kind === "digest" && !this.#mergedDigests.has(answer.digest)) wanted.push(from);
    }
    return wanted;
  }

  /** All states received, merged; undefined when no member holds one. */
  get merged(): S | undefined {
    return this.#merged;
  }

  /**
   * Marks a member as unresponsive or probably down, so that a fallback is asked in its place. If it responds later, it
   * still counts.
   */
  presumeSilent(member: string): void {
    this.#presumedSilent.add(member);
  }

  /**
   * Whether another fallback should be asked, because the responses that count and those still expected add up to fewer
   * than R.
   */
  get needsFallback(): boolean {
    return this.received + this.expected < this.needed;
  }

  /**
   * The number of responses that are still expected: states that remain to be fetched, and first responses of members
   * that were not marked with {@link presumeSilent}.
   */
  get expected(): number {
    let expected = this.toFetch().length;
    for (const member of this.#asked) if (!this.#answers.has(member) && !this.#presumedSilent.has(member)) expected++;
    return expected;
  }

  repairPlan(): RepairPlan<S> {
    const state = this.#merged;
    if (state === undefined) return { state, targets: [] };
    const digest = this.ops.digest(state);
    const silent = [...this.#asked].filter(
      (member) => !this.#fallbacks.has(member) && !this.#counts(this.#answers.get(member)),
    );
    const targets: RepairTarget[] = [];
    for (const [member, answer] of this.#answers) {
      // Fallbacks are not repaired: they hold the key only until they hand it over to its owner.
      if (answer.kind === "unreachable" || this.#fallbacks.has(member)) continue;
      const isComplete = silent.every((other) => other === member);
      const isSame = answer.kind !== "absent" && answer.digest === digest;
      // A member that has answered "don't know" may have missed writes of this key, so its answers do not count toward
      // R. If all other owners that were asked have given an answer that counts, the merged state lacks none of those
      // writes. The member then gets a repair even if its state is the same, which tells it that it has missed nothing.
      if (!isSame || (answer.kind === "unknown" && isComplete)) targets.push({ member, isComplete });
    }
    return { state, targets };
  }

  #counts(answer: Answer | undefined): boolean {
    if (answer?.kind === "absent") return true;
    return (answer?.kind === "state" || answer?.kind === "digest") && this.#mergedDigests.has(answer.digest);
  }

  /**
   * Records a member's response, and returns false if it is ignored. Only the first response of a member that was asked
   * counts, except that a digest may be followed by the fetched state, or by the failure to fetch it.
   */
  #take(from: string, answer: Answer): boolean {
    if (!this.#asked.has(from)) return false;
    const earlier = this.#answers.get(from);
    if (earlier !== undefined && (earlier.kind !== "digest" || answer.kind === "digest")) return false;
    this.#answers.set(from, answer);
    return true;
  }

  #merge(state: S, digest: bigint): void {
    if (this.#mergedDigests.has(digest)) return;
    this.#mergedDigests.add(digest);
    this.#merged = this.#merged === undefined ? state : this.ops.merge(this.#merged, state);
  }
}
