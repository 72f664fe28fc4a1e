/**
 * Judges a document by what its users did and were shown (SPEC, I910, I911). It knows nothing of versions, change records or the merge,
 * and it has no excuse.
 */
import type { Violation } from "../../run/result.js";
import { heldIn, seconds, sightText, without, writeText } from "./evidence.js";
import type { Evidence, Sight, Trace, Write } from "./evidence.js";
import { storyOfLoss } from "./loss-story.js";

/** Members agree on the time within this (SPEC, Expiry). */
export const EXPIRY_SLACK_MS = 2_000;
/** A write of unknown outcome may take effect this long after its call has failed. */
const LATE_MS = 10_000;

export interface Verdict {
  readonly violations: readonly Violation[];
  /** The acknowledged traces that no user has removed, and how many of them were only in the history. */
  readonly checked: number;
  readonly inHistory: number;
}

export function judgeDocument(evidence: Evidence): Verdict {
  return new Oracle(evidence).verdict();
}

class Oracle {
  /** Those that may have taken effect. */
  readonly #writes: readonly Write[];
  readonly #sights: readonly Sight[];
  /** One of each invariant, because the first causes others. */
  readonly #violations = new Map<string, Violation>();
  readonly #checked = new Set<Trace>();
  readonly #inHistory = new Set<Trace>();

  constructor(readonly evidence: Evidence) {
    this.#writes = evidence.writes.filter(({ outcome }) => outcome !== "refused");
    this.#sights = [...evidence.sights, ...evidence.ends.flat()];
  }

  verdict(): Verdict {
    const written = new Set(this.#writes.flatMap(({ adds }) => adds));
    for (const sight of this.#sights) {
      this.#judgeTraces(sight, written);
      this.#judgeExpiry(sight);
    }
    for (const [end, ...later] of this.evidence.ends) {
      if (end === undefined) continue;
      for (const write of this.#writes.filter(({ outcome }) => outcome === "acknowledged")) {
        if (end.endMs > this.#promisedUntilMs(write) - EXPIRY_SLACK_MS) continue;
        for (const trace of write.adds) this.#demand(trace, write, end);
        for (const trace of write.removes) this.#forbid(trace, write, end);
      }
      for (const sight of later) this.#judgeRest(end, sight);
    }
    return { violations: [...this.#violations.values()], checked: this.#checked.size, inHistory: this.#inHistory.size };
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
      if (twice === undefined) continue;
      const write = this.#writes.find(({ adds }) => adds.includes(twice)) as Write;
      this.#report(
        "no-trace-counts-twice",
        () => `${twice} of ${writeText(write)} is there twice: ${sightText(sight)}`,
      );
    }
  }

  #demand(trace: Trace, write: Write, end: Sight): void {
    if (this.#writes.some(({ removes }) => removes.includes(trace))) return;
    const isHeld = heldIn(end).includes(trace);
    if (!isHeld && this.#writes.some((other) => other.kind === "replace" && this.#mayHaveMet(write, other))) return;
    this.#checked.add(trace);
    if (isHeld) return;
    if (this.evidence.history.has(trace) && this.#writes.some((other) => this.#assignsOver(other, trace, write)))
      this.#inHistory.add(trace);
    else this.#report("no-trace-is-lost", () => storyOfLoss(this.evidence, trace, write, end));
  }

  /** A put without a context asks to replace what is there, which is more than its user has seen. It cannot reach across a cut. */
  #mayHaveMet(write: Write, put: Write): boolean {
    const [fromMs, toMs] = [Math.min(write.startMs, put.startMs), latestMs(put)];
    const areApart =
      write.side !== put.side && this.evidence.cuts.some((cut) => cut.fromMs < fromMs && toMs < cut.toMs);
    return write !== put && write.startMs < toMs && !areApart;
  }

  /** Whether `other` has replaced a place at which the trace may have been hidden from its user. */
  #assignsOver(other: Write, trace: Trace, write: Write): boolean {
    if (other === write || latestMs(other) < write.startMs) return false;
    if (other.kind === "delete") return true;
    if (this.evidence.assigns === "nothing") return false;
    if (this.evidence.assigns === "number") return isHidden(trace, other.opened);
    const place = placeOf(trace);
    if (place !== "") return other.removes.some((removed) => placeOf(removed) === place);
    return overruledBy(other).some((candidate) => candidate.includes(trace));
  }

  #forbid(trace: Trace, write: Write, end: Sight): void {
    if (!end.shown.includes(trace) || write.kind === "replace") return;
    const isAsked = (candidates: Sight["questions"][number]): boolean =>
      candidates.some((each) => each.includes(trace)) && candidates.some((each) => !each.includes(trace));
    if (end.questions.some(isAsked)) return;
    // A change that races a delete keeps the whole value. And a user who rewrites a disputed part decides against the removal.
    const givesWay = (other: Write): boolean =>
      (other.kind === "delete" && latestMs(other) > write.startMs) ||
      (other.saw.includes(trace) && overruledBy(other).some((candidate) => !candidate.includes(trace)));
    if (!this.#writes.some(givesWay))
      this.#report("no-removed-trace-returns", () => `${trace} is back after ${writeText(write)}: ${sightText(end)}`);
  }

  /** The latest expiry that any user was told together with this write, unless a user has set an earlier one since. */
  #promisedUntilMs({ ttlMs, startMs, opened, adds }: Write): number {
    const own = ttlMs === undefined ? opened : { startMs, expiresMs: startMs + ttlMs };
    const sights = this.#sights.filter((sight) => heldIn(sight).some((trace) => adds.includes(trace)));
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
      const isLate = latestMs(write) > (write.opened?.expiresMs ?? Infinity) - EXPIRY_SLACK_MS;
      // Without a TTL of the bucket, it lives as long as the old one did, which the users cannot know exactly.
      if (isLate && write.ttlMs === undefined && !Number.isFinite(this.evidence.bucketTtlMs))
        return write.startMs < sight.endMs && sight.expiresMs > write.startMs;
      const ttlMs = write.ttlMs ?? (isLate ? this.evidence.bucketTtlMs : undefined);
      if (ttlMs === undefined) return false;
      const [leastMs, mostMs] = [write.startMs + ttlMs - EXPIRY_SLACK_MS, latestMs(write) + ttlMs + EXPIRY_SLACK_MS];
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

function latestMs({ outcome, endMs }: Write): number {
  return outcome === "unknown" ? endMs + LATE_MS : endMs;
}

function isHidden(trace: Trace, sight: Sight | undefined): boolean {
  return sight !== undefined && !sight.shown.includes(trace) && heldIn(sight).includes(trace);
}

function placeOf(trace: Trace): string {
  return trace.slice(0, Math.max(0, trace.indexOf("#")));
}

/** The candidates against which a write has decided: it has removed a trace that stood in their place. */
function overruledBy({ opened, removes }: Write): (readonly Trace[])[] {
  return (opened?.questions ?? []).flatMap((candidates) => {
    const rivals = removes.filter((trace) => candidates.some((each) => each.includes(trace)));
    return candidates.filter((candidate) => without(rivals, candidate).length > 0);
  });
}
