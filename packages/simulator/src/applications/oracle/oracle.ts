/**
 * Judges a document by what its users did and were shown (I910, I911). It knows nothing of versions, change records or the merge.
 */
import type { Violation } from "../../run/result.js";
import { mayBeDiscarded, mayBeKept } from "./closing.js";
import { disputedElements } from "./disputes.js";
import { heldIn, latestMs, seconds, sightText, without, writeText } from "./evidence.js";
import type { Cut, Evidence, Sight, Write } from "./evidence.js";
import { miscountIn } from "./look-alikes.js";
import { storyOfLoss } from "./loss-story.js";
import { hasOrderConflict, haveMet, isMove, judgeLastMove, judgeMergedMoves } from "./moves.js";
import { elementOf, type Trace } from "./traces.js";

/** Members agree on the time within this (SPEC, Expiry). */
export const EXPIRY_SLACK_MS = 2_000;

export interface Verdict {
  readonly violations: readonly Violation[];
  /** The acknowledged traces that no user has removed. */
  readonly checked: number;
  /** Those of them that were only in a conflicting value, where an application that ignores `questions` never shows them. */
  readonly hidden: number;
  /** Those of them that were only in the history. */
  readonly inHistory: number;
  /** The moves that some read had to keep. */
  readonly moves: number;
}

export function judgeDocument(evidence: Evidence): Verdict {
  return new Oracle(evidence).verdict();
}

class Oracle {
  /** Those that may have taken effect. */
  readonly #writes: readonly Write[];
  readonly #sights: readonly Sight[];
  readonly #disputed: ReadonlySet<string>;
  /** One of each invariant, because the first causes others. */
  readonly #violations = new Map<string, Violation>();
  readonly #checked = new Set<Trace>();
  readonly #hidden = new Set<Trace>();
  readonly #inHistory = new Set<Trace>();
  readonly #moves = new Set<Write>();

  constructor(readonly evidence: Evidence) {
    this.#writes = evidence.writes.filter(({ outcome }) => outcome !== "refused");
    this.#sights = [...evidence.sights, ...evidence.ends.flat()];
    this.#disputed = disputedElements(this.#writes);
  }

  verdict(): Verdict {
    const written = new Set(this.#writes.flatMap(({ adds }) => adds));
    for (const sight of this.#sights) {
      this.#judgeTraces(sight, written);
      this.#judgeMoves(sight);
      this.#judgeCounts(sight);
      this.#judgeExpiry(sight);
    }
    for (const [end, ...later] of this.evidence.ends) {
      if (end === undefined) continue;
      for (const write of this.#writes.filter(({ outcome }) => outcome === "acknowledged")) {
        const isPromised = (traces: readonly Trace[]): boolean =>
          end.endMs <= this.#promisedUntilMs(write, traces) - EXPIRY_SLACK_MS;
        if (!isPromised(write.adds)) continue;
        // A save after the expiry brings back the value that its user saw, which lacks the conflicting values.
        const wasRevived = this.#writes.some(isAfterExpiry);
        for (const trace of write.adds) if (!wasRevived || isPromised([trace])) this.#demand(trace, write, end);
        for (const trace of write.removes) this.#forbid(trace, write, end);
      }
      for (const sight of later) this.#judgeRest(end, sight);
    }
    return {
      violations: [...this.#violations.values()],
      checked: this.#checked.size,
      hidden: this.#hidden.size,
      inHistory: this.#inHistory.size,
      moves: this.#moves.size,
    };
  }

  #report(invariant: string, what: () => string): void {
    if (!this.#violations.has(invariant))
      this.#violations.set(invariant, { invariant, what: `${this.evidence.name}: ${what()}` });
  }

  #judgeTraces(sight: Sight, written: ReadonlySet<Trace>): void {
    for (const traces of [sight.shown, ...sight.questions.flat()]) {
      const twice = traces.find((trace, at) => traces.indexOf(trace) !== at);
      const phantom = traces.find((trace) => !written.has(trace));
      if (phantom !== undefined)
        return this.#report("no-trace-is-invented", () => `no write has left ${phantom}, but ${sightText(sight)}`);
      // Where many versions of an element conflict, the oldest are joined into one value, which repeats what they have in common.
      // A conflicting order has no identities, so concurrent moves may repeat an element in it.
      const isJoined = traces !== sight.shown && (this.#disputed.size > 0 || haveMet(this.#writes.filter(isMove)));
      if (twice === undefined || isJoined) continue;
      const write = this.#writes.find(({ adds }) => adds.includes(twice)) as Write;
      this.#report(
        "no-trace-counts-twice",
        () => `${twice} of ${writeText(write)} is there twice: ${sightText(sight)}`,
      );
    }
  }

  #judgeMoves(sight: Sight): void {
    const { move, fault } = judgeLastMove(sight, this.#writes, this.evidence) ?? {};
    if (move !== undefined) this.#moves.add(move);
    if (fault !== undefined) this.#report("a-lone-move-is-kept", () => fault);
    // A user who orders the list again resolves a conflict about its order.
    if (this.evidence.forgetsReads === true || this.#sights.some(hasOrderConflict)) return;
    for (const merged of judgeMergedMoves(sight, this.#writes)) {
      this.#moves.add(merged.move);
      if (merged.fault !== undefined)
        this.#report(
          merged.isDisputed ? "opposite-moves-conflict" : "moves-of-different-elements-merge",
          () => merged.fault as string,
        );
    }
  }

  #judgeCounts(sight: Sight): void {
    const miscount = miscountIn(sight, this.#writes, this.evidence);
    if (miscount !== undefined) this.#report("look-alikes-all-count", () => miscount);
  }

  #demand(trace: Trace, write: Write, end: Sight): void {
    if (this.#writes.some(({ removes }) => removes.includes(trace))) return;
    const isHeld = heldIn(end).includes(trace);
    if (!isHeld && this.#writes.some((other) => other.kind === "replace" && this.#mayHaveMet(write, other))) return;
    this.#checked.add(trace);
    if (end.shown.includes(trace)) return;
    if (isHeld) this.#judgeHidden(trace, write, end);
    else if (this.evidence.history.has(trace) && mayBeDiscarded(trace, write, this.#writes)) this.#inHistory.add(trace);
    else this.#report("no-trace-is-lost", () => storyOfLoss(this.evidence, trace, write, end));
  }

  #judgeHidden(trace: Trace, write: Write, end: Sight): void {
    this.#hidden.add(trace);
    const element = elementOf(trace);
    // After a delete, the whole document may be in conflict.
    const mayBeInConflict =
      (element !== undefined && this.#disputed.has(element)) || this.#writes.some(({ kind }) => kind === "delete");
    if (this.evidence.showsInsertions && this.evidence.forgetsReads !== true && !mayBeInConflict)
      this.#report(
        "each-insertion-is-shown",
        () => `${trace} of ${writeText(write)} is hidden, and no two users have changed its element: ${sightText(end)}`,
      );
  }

  /** A put without a context asks to replace what is there, which is more than its user has seen. It cannot reach across a cut. */
  #mayHaveMet(write: Write, put: Write): boolean {
    const fromMs = Math.min(write.startMs, put.startMs);
    const toMs = latestMs(put);
    const separates = ({ side }: Cut): boolean =>
      write.sides.every((one) => put.sides.every((other) => (one === side) !== (other === side)));
    const areApart = this.evidence.cuts.some((cut) => separates(cut) && cut.fromMs < fromMs && toMs < cut.toMs);
    return write !== put && write.startMs < toMs && !areApart;
  }

  #forbid(trace: Trace, write: Write, end: Sight): void {
    if (!end.shown.includes(trace) || write.kind === "replace") return;
    const isAsked = (candidates: Sight["questions"][number]): boolean =>
      candidates.some((each) => each.includes(trace)) && candidates.some((each) => !each.includes(trace));
    if (end.questions.some(isAsked)) return;
    if (!mayBeKept(trace, write, this.#writes))
      this.#report("no-removed-trace-returns", () => `${trace} is back after ${writeText(write)}: ${sightText(end)}`);
  }

  /** The latest expiry that any user was told together with this write or one of these traces of it, unless a user has set an earlier one since. */
  #promisedUntilMs({ ttlMs, startMs, opened }: Write, traces: readonly Trace[]): number {
    const own = ttlMs === undefined ? opened : { startMs, expiresMs: startMs + ttlMs };
    const sights = this.#sights.filter((sight) => heldIn(sight).some((trace) => traces.includes(trace)));
    const lifetimes = this.#writes.filter((write) => write.ttlMs !== undefined);
    const told = [...(own ? [own] : []), ...sights].map((each) => {
      const since = lifetimes.filter((write) => latestMs(write) > each.startMs);
      return Math.min(each.expiresMs, ...since.map((write) => write.startMs + (write.ttlMs as number)));
    });
    return told.length === 0 ? Infinity : Math.max(...told);
  }

  /** An expiry is one that a user has set. A save that comes after the expiry may make a new document. */
  #judgeExpiry(sight: Sight): void {
    const hasSet = (write: Write): boolean => {
      const isLate = isAfterExpiry(write);
      // Without a TTL of the bucket, it lives as long as the old one did, which the users cannot know exactly.
      if (isLate && write.ttlMs === undefined && !Number.isFinite(this.evidence.bucketTtlMs))
        return write.startMs < sight.endMs && sight.expiresMs > write.startMs;
      const ttlMs = write.ttlMs ?? (isLate ? this.evidence.bucketTtlMs : undefined);
      if (ttlMs === undefined) return false;
      const leastMs = write.startMs + ttlMs - EXPIRY_SLACK_MS;
      const mostMs = latestMs(write) + ttlMs + EXPIRY_SLACK_MS;
      return write.startMs < sight.endMs && leastMs <= sight.expiresMs && sight.expiresMs <= mostMs;
    };
    const lifetimes = this.#writes.filter(({ ttlMs }) => ttlMs !== undefined);
    const isRight = lifetimes.length === 0 ? sight.expiresMs === Infinity : this.#writes.some(hasSet);
    if (sight.value === undefined || isRight) return;
    this.#report("an-edit-keeps-the-expiry", () => {
      const set = lifetimes.filter(({ startMs }) => startMs < sight.endMs);
      const asked = set.map(({ endMs, ttlMs = 0 }) => seconds(endMs + ttlMs)).join(", ");
      const last = this.#writes.findLast(({ adds }) => adds.some((trace) => sight.shown.includes(trace)));
      return `users have set the expiries ${asked}. After ${last ? writeText(last) : "no write"}, ${sightText(sight)}`;
    });
  }

  /** Without a write, a document stays as it is until its expiry, and is gone afterwards. */
  #judgeRest(end: Sight, sight: Sight): void {
    const isSame =
      sight.value === end.value &&
      sight.expiresMs === end.expiresMs &&
      without(heldIn(end), heldIn(sight)).length === 0;
    const isRight =
      sight.value === undefined
        ? end.value === undefined || sight.endMs > end.expiresMs - EXPIRY_SLACK_MS
        : isSame && sight.startMs < end.expiresMs + EXPIRY_SLACK_MS;
    if (!isRight)
      this.#report("a-document-expires-whole", () => `${sightText(end)}. With no write since, ${sightText(sight)}`);
  }
}

/** Whether the document that the write's user had opened may have expired before the write. */
function isAfterExpiry(write: Write): boolean {
  return latestMs(write) > (write.opened?.expiresMs ?? Infinity) - EXPIRY_SLACK_MS;
}
