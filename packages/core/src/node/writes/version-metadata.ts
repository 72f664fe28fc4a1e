/**
 * Computes the optional parts of a new version, its *extension*: the change record, which merges need (decision 62),
 * and the mark of a touch, which is a write that only renews a value's expiry.
 */
import { compute, computedHere, isOffloaded } from "../../base/computation.js";
import { NO_STAMP, type Stamp } from "../../base/hlc.js";
import { waitFor, type Task } from "../../base/task.js";
import { RECORD_CHANGES, type Recording } from "../../merging/write/patching.js";
import { recordOfReplacement } from "../../merging/write/replacing.js";
import { changesOfWrite } from "../../merging/record/earlier-values.js";
import { withReleases } from "../../merging/record/release-0.2.js";
import { hasFoundNothing, type CausalContext } from "../../versions/context.js";
import { EMPTY_STATE, isDead, newestStamp, type KeyState } from "../../versions/key-state.js";
import { seenVersions } from "../../versions/reading/seen-versions.js";
import { withSharedExpiry } from "../../versions/shared-expiry.js";
import { isExpired, type Extension, type Sibling, type Touch } from "../../versions/sibling.js";
import { parseTouch } from "../../versions/touch.js";
import type { VersionVector } from "../../versions/version-vector.js";
import type { Request } from "../api/request.js";
import type { PutPlan, VersionPlan } from "../plans/plans.js";
import { recordOf } from "../replica/held.js";
import { receiptOf } from "../api/operation-tag.js";
import type { RecentState } from "../replica/recent-states.js";
import type { ExtensionParts, WriteParts } from "./collaborators.js";
import type { Put } from "./write-order.js";
import { writeIdOf } from "./write-ids.js";

interface Extended {
  readonly request: Request;
  readonly context: CausalContext;
  readonly plan: VersionPlan;
}

const NO_RULES = {};

export function hasExtension({ plan }: Extended): boolean {
  return plan.changes !== undefined || (plan.touch !== undefined && plan.value !== undefined);
}

/**
 * Returns the put's plan with its change record, if computing that record takes so long that a worker must do it. The record
 * depends only on the put's context, so it can be computed before the key is locked. Short work is left to {@link extensionOf}.
 * After three quarters of its remaining time, the put goes on without a change record.
 */
export function* recordLargeChanges(node: WriteParts, put: Put): Task<PutPlan> {
  const { request, plan } = put;
  const { clock, putting, replica, states } = node;
  if (states.primitives.offload === undefined || plan.changes !== "compare") return plan;
  const changes = yield* waitFor<VersionPlan["changes"]>(undefined, (done) => {
    let isOver = false;
    let cancelWork: (() => void) | undefined;
    const end = (result: VersionPlan["changes"]): void => {
      if (isOver) return;
      isOver = true;
      deadline.cancel();
      cancelWork?.();
      done(result);
    };
    const deadline = putting.deadlines.at((clock.monotonicMs() + 3 * request.deadlineAtMs) / 4, () => end(undefined));
    replica.read(request.key, (held) => {
      if (isOver) return;
      const record = recordOf(held);
      const input = comparisonOf(node, put, record === undefined ? EMPTY_STATE : states.decode(record.body));
      if (input === undefined || !isLongWork(node, input)) return end("compare");
      cancelWork = compute(states.primitives, RECORD_CHANGES, input, (made) => end(made.ok ? made.value : undefined));
    });
  });
  return { ...plan, changes };
}

/**
 * Computes two optional fields of a new version: its change record, and `touch`, which is set if the write only changes
 * the expiry. Call it only if {@link hasExtension} says that the write needs one of them. `held` returns this node's
 * state of the key before the write. Returns undefined if the change record takes so long that
 * {@link recordLargeChanges} must have a worker compute it.
 */
export function extensionOf(node: ExtensionParts, write: Extended, held: () => KeyState): Extension | undefined {
  const { changes } = write.plan;
  const touch = touchOf(write);
  if (changes !== "compare") return { changes, touch };
  const input = comparisonOf(node, write, held());
  if (input !== undefined && isLongWork(node, input)) return undefined;
  const record = input && computedHere(node.states.primitives, RECORD_CHANGES, input);
  return { changes: record?.ok === true ? record.value : undefined, touch };
}

/**
 * Whether a change record is too much work for the event loop. `weightOf` estimates a merge of the versions, and a
 * comparison with a single version costs half of that.
 */
function isLongWork({ states }: ExtensionParts, input: Recording): boolean {
  return isOffloaded(states.primitives, RECORD_CHANGES.weightOf(input) / (input.versions.length < 2 ? 2 : 1));
}

/** The change record that marks a plain put without a context, if it becomes the sibling of a document in `held`. */
export function replacementOf(
  { states }: ExtensionParts,
  { value, contentType, followsRead, mode }: VersionPlan,
  { vector }: CausalContext,
  held: KeyState,
): Uint8Array | undefined {
  if (value === undefined || followsRead || mode === "lww") return undefined;
  return recordOfReplacement({ value, contentType }, vector, held.siblings, states.primitives.text);
}

export function touchOf({ plan, context }: Extended): Touch | undefined {
  if (plan.touch === undefined) return undefined;
  const { repeats, stamp } = parseTouch(plan.touch);
  // The touch's timestamp comes from the client unsigned, so it is capped at that of the signed context. With a forged,
  // later timestamp, the value would win over later writes.
  return { repeats, stamp: Math.min(stamp, context.stamp) as Stamp };
}

/**
 * Returns what a change record is computed from: the new value, and the versions that its writer had read. If this node
 * no longer has those versions, the record must not guess what has changed, so the result marks the read as
 * `forgotten`. The result is undefined if no record is needed: for a delete, and for a forgotten read if the write
 * replaces all siblings anyway.
 */
function comparisonOf(node: ExtensionParts, write: Extended, held: KeyState): Recording | undefined {
  const { request, plan, context } = write;
  const { value, contentType, writer } = plan;
  if (value === undefined) return undefined;
  const read = versionsRead(node, request.key.hash, context, [held], () => node.states.encode(held));
  const { merge = NO_RULES, changes } = node.buckets.configOf(request.key.id);
  const written = { value, contentType };
  const hasSeenAll = held.siblings.every(({ dot }) => context.vector.covers(dot));
  if (read !== undefined) {
    const beside = hasSeenAll ? undefined : { versions: held.siblings, seen: context.vector };
    const writeId = writeIdOf(node, plan.operation && receiptOf(node.states.primitives, plan.operation));
    const how = { changes: changesOfWrite(changes, !hasSeenAll), beside, writeId, isPut: hasFoundNothing(context) };
    return { versions: read, written, rules: merge, ...how };
  }
  return hasSeenAll
    ? undefined
    : { versions: held.siblings, written, rules: merge, changes, forgotten: { context, writer } };
}

/**
 * Finds the versions that a client's read returned, by the read's context. It looks in `held`, the states of the key
 * that the caller has at hand, and in the recently replaced states that this node keeps in memory. `stored` returns the
 * bytes of this node's current state, from which those are restored. Returns undefined if it is not certain what the
 * client has seen.
 */
export function versionsRead(
  node: ExtensionParts,
  hash: bigint,
  { vector: seen, stamp }: CausalContext,
  held: readonly KeyState[],
  stored: () => Uint8Array | undefined,
): readonly Sibling[] | undefined {
  // A read's context has the timestamp of the newest version that the read returned. So a context without a timestamp
  // is from a read that returned none. If that context covers any writes, their versions had all expired.
  if (stamp === NO_STAMP) return [];
  const read = seenVersions(seen, knownStates(seen, held, node.replica.recent.of(hash, stored)));
  if (read === undefined) return undefined;
  const nowMs = node.clock.wallMs();
  const shared = withSharedExpiry(read, node.states.sharedFromMs());
  // `read` has the versions that the client's context covers. Decide whether the client's read has really returned them
  // all: a context also covers values that had expired, and were hidden from the read. If none has expired even now,
  // none was hidden.
  //
  // Otherwise, use the context's timestamp, which is that of the newest version that the read returned. If it matches
  // the newest version in `read`, that version had not expired then. If all values expire together, neither had the
  // others.
  //
  // In any other case it is unknown what the client saw, and the result is undefined. That is also the result if the
  // whole key has expired by now, because nothing is left to merge with.
  const wasShown =
    !shared.some((version) => isExpired(version, nowMs)) ||
    (shared.every(({ expiresAtMs }) => expiresAtMs === shared[0]?.expiresAtMs) &&
      stamp === newestStamp({ siblings: read, vector: seen }) &&
      held.some((state) => !isDead(state, nowMs)));
  return wasShown ? withReleases(read, node.releases.timeOfRelease02) : undefined;
}

/**
 * Yields states of a key that may contain the versions which a client's read has returned. `seen` is the version vector
 * of that read. First come `held`, the states that the caller has at hand. Then come the recently replaced states that
 * this node keeps in memory (`recent`), but only those that match `seen` exactly, or that have a version which `seen`
 * covers and which the states so far do not account for (I627).
 */
function* knownStates(
  seen: VersionVector,
  held: readonly KeyState[],
  recent: Iterable<RecentState>,
): Iterable<KeyState> {
  yield* held;
  const covered = ({ siblings }: KeyState): Sibling[] => siblings.filter(({ dot }) => seen.covers(dot));
  const found = held.flatMap(covered);
  for (const { outline, restore } of recent) {
    const isNew = ({ dot }: Sibling): boolean => !found.some(({ clock }) => clock.covers(dot));
    if (outline.vector.equals(seen) || covered(outline).some(isNew)) {
      const state = restore();
      if (state === undefined) return;
      found.push(...covered(state));
      yield state;
    }
    // The replaced states come newest first. Once the client had seen all writes of one of them, the older ones have
    // only versions that were already replaced when it read.
    if (seen.dominates(outline.vector)) return;
  }
}
