/**
 * The interface of checkers. Each file of this folder checks one invariant, with a function that gets the bench and
 * returns a checker.
 */
import { majority } from "@kvorum/core";
import type { Excuse, Report, Skip } from "../excuses.js";
import { nameOf, type History, type Operation } from "../history.js";
import type { Lens } from "../lens.js";
import type { RarePath } from "../sometimes.js";
import type { Attempt } from "../workload/company.js";
import type { World, WorldEvent } from "../world/world.js";
import type { Ends } from "./ends.js";
import type { Finals } from "./finals.js";
import type { Past } from "./past.js";

/** What all checkers of one run share. */
export interface Bench {
  readonly world: World;
  readonly history: History;
  readonly lens: Lens;
  readonly past: Past;
  /** Healers run: replicas must end up equal. */
  readonly heals: boolean;
  readonly ends: Ends;
  readonly report: Report;
  /** Counts a check that cannot be evaluated. */
  readonly skip: (why: Skip, times?: number) => void;
  /** Notes a rare path that was taken. */
  mark(path: RarePath): void;
}

export interface Checker {
  /** One request of an operation is over; the operation has no outcome from it yet. */
  attempt?(attempt: Attempt): void;
  event?(event: WorldEvent): void;
  /** Everything has healed; `finals` is what each owner holds by itself. */
  end?(finals: Finals): void;
}

export type MakeChecker = (bench: Bench) => Checker;

/** Whether the operation may have happened: it was sent, and not certainly refused. */
export function wasAttempted(operation: Operation): boolean {
  return operation.kind !== "get" && operation.outcome !== "not-done";
}

/** A set of replicas that answered one and a set that answered the other share a member. */
export function overlap(
  bench: Bench,
  key: { readonly bucket: string; readonly key: string },
  a: number,
  b: number,
): boolean {
  // A member may have joined or left since, so the key may have had more owners when these answered.
  const { names, shape } = bench.world;
  return a + b > Math.max(bench.lens.owners(key.bucket, key.key).length, Math.min(shape.replicas, names.length));
}

/** Whether the operation asked for at least a majority, however many owners its key had then. */
export function isByMajority({ quorum = "quorum" }: Operation): boolean {
  return quorum === "quorum" || quorum === "all";
}

/** The least that a write without a word about quorums needs, and the read that a blind delete or a retry begins with. */
export function majorityOf(bench: Bench, key: { readonly bucket: string; readonly key: string }): number {
  return majority(bench.lens.owners(key.bucket, key.key).length);
}

/**
 * Whether this was an attempted delete, or a put of a value that expires. Once it is reaped, there is no trace left of
 * what it had replaced.
 */
export function endsSomething(operation: Operation): boolean {
  return wasAttempted(operation) && (operation.kind === "delete" || operation.ttlSeconds !== undefined);
}

/**
 * Whether a delete or an expiry may have removed `write`: because it had seen the write, or because it removes all that it finds and may
 * have ended after the write began.
 */
export function mayHaveDeleted(bench: Bench, operation: Operation, write: Operation): boolean {
  if (!endsSomething(operation)) return false;
  if (operation === write) return true;
  if (bench.past.mayHave(operation, write) || (operation.isBlindDelete && lastedUntil(operation) >= write.startMs))
    return true;
  return operation.lww && mayBeNewer(operation, write);
}

/**
 * With last-write-wins, the delete with the greater stamp wins even if it had not seen the write. Once reaped, it leaves no trace of
 * this.
 */
function mayBeNewer({ version }: Operation, write: Operation): boolean {
  return version === undefined || write.version === undefined || version.stamp >= write.version.stamp;
}

/** When the last attempt of the operation had certainly ended. A replica may still act on an attempt that got no answer. */
function lastedUntil({ attempts, outcome, endMs }: Operation): number {
  return attempts === 1 && outcome === "done" ? endMs : Infinity;
}

/** A quorum in which a fallback counted need not overlap another one. */
export function ifFallbacksCounted(...operations: readonly Operation[]): Excuse {
  return operations.some(({ fallbacks }) => fallbacks > 0) && "sloppy-quorum";
}

/** For a value that is shown although it was replaced. */
export function ifRunTwice(bench: Bench, writer: Operation): Excuse {
  return mayBeTwice(bench, writer) && "put-with-two-dots";
}

/**
 * Whether a write may exist in two versions because a retry did not find the earlier attempt. A client that replaced one of them has
 * never seen the other. This happens if the earlier attempt, not known to have succeeded, is on fewer replicas than the retry asks; or
 * if a coordinator forwarded the write to an owner that did not answer, and then to another.
 */
function mayBeTwice(bench: Bench, writer: Operation): boolean {
  const { idempotencyKey, version, node, doneBy, sloppy, attempts } = writer;
  // The coordinator that forwards a sloppy write gives it an operation id, so that a fallback can recognise it.
  if (sloppy) return true;
  if (idempotencyKey === undefined) return false;
  if (doneBy !== 1 || version === undefined || !isMadeBy(bench, node, version.dot)) return true;
  return attempts > 1 && !overlap(bench, writer, writer.needed, majorityOf(bench, writer));
}

/** Whether the node that the client asked created the dot itself. */
export function isMadeBy({ world }: Bench, node: string, dot: string): boolean {
  // No node was up when the operation began.
  if (node === "") return false;
  const instance = world.node(node)?.membership.memberTable.instanceOf(node);
  return instance !== undefined && dot.startsWith(`${instance.toString(16).padStart(12, "0")}.`);
}

/** The result of a read as text for people. */
export function shown({ returned }: Operation): string {
  const tags = returned.map(({ tag, deleted }) => (deleted ? `(${tag || "a tombstone"})` : tag));
  return tags.length === 0 ? "nothing" : tags.join(", ");
}

export function describe(operation: Operation): string {
  const { kind, tag, client, node, outcome, startMs, endMs, failure } = operation;
  const what = kind === "put" ? `put of ${tag}` : kind === "delete" ? tag : "get";
  const when = `${startMs.toFixed(1)}–${endMs === Infinity ? "?" : endMs.toFixed(1)} ms`;
  const why = outcome === "done" || failure === undefined ? "" : ` (${failure})`;
  return `${what} on ${nameOf(operation)} by ${client} through ${node}, ${when}, ${outcome}${why}`;
}
