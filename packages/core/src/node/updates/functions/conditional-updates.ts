/**
 * Writes the usual update of a document as a conditional put: it replaces this node's one version, if that is still the
 * one that the update has read (decision 84, I1110). Every other write of a document takes the longer way through
 * rounds.ts, and so does an update that fails one of the conditions here.
 *
 * That longer way reads from a quorum first, to find versions that this node lacks. But while this node holds all
 * permits of the partition, no other member that can reach it writes a document there. So if it has held them since the
 * update's own read began, that read is enough.
 */
import { equalBytes, low32, type TextCodec } from "../../../base/bytes.js";
import { isOffloaded } from "../../../base/computation.js";
import { ok } from "../../../base/failure.js";
import { nestingProblem, mayRound } from "../../../base/json-text.js";
import type { KeyId } from "../../../base/key-id.js";
import type { DocumentEdit } from "../../../merging/write/document-edits.js";
import { hasReceipt } from "../../../merging/record/codec.js";
import { startIn } from "../../../merging/write/derived.js";
import { RECORD_CHANGES } from "../../../merging/write/patching.js";
import { recordChanges } from "../../../merging/write/recording.js";
import { withReleases } from "../../../merging/record/release-0.2.js";
import { RulesAt } from "../../../merging/values/rules.js";
import { contentOf } from "../../../merging/record/contents.js";
import { bodyIn, digestIn } from "../../../replication/record.js";
import type { Got, PutDone } from "../../../wire/messages.js";
import { receiptOf } from "../../api/operation-tag.js";
import type { Reply } from "../../api/api.js";
import { writeIdOf } from "../../writes/write-ids.js";
import type { FunctionParts } from "../collaborators.js";
import type { DocumentPlan, VersionPlan } from "../../plans/plans.js";
import type { Writes } from "../../writes/put.js";
import type { WriteOrder } from "../../writes/write-order.js";
import type { Show } from "./documents.js";
import type { Permits } from "./permits.js";
import type { Rounds } from "./rounds.js";
import type { Settling } from "./settling.js";
import { demandsOf } from "../../plans/demands.js";
import { checkValue } from "../../../merging/write/value-check.js";

/**
 * What this node remembers of the read with which a client began an update of a document, so that the update's write
 * need not read again. It is kept only if owners alone, and no fallback, made up the read's quorum.
 */
interface Read {
  readonly context: Uint8Array;
  readonly tenure: number;
  readonly begunAtMs: number;
}

/**
 * The write of a document's update need not read from a quorum again if the update's own read began at most this long
 * ago, and this node has held the partition's permits since. Other members write without this node's permit only after
 * this node has been silent for longer than this (base/promptness.ts), so none can have done that since the read.
 */
const READ_VALID_MS = 500;
/**
 * This node remembers the latest read of an update for each key, so that the update's write can skip its own quorum
 * read. This is the size of that hash table. If another key has overwritten a key's entry, its update just reads again,
 * in rounds.ts.
 */
const SLOTS = 4_096;
const NO_RULES = {};

export class ConditionalUpdates {
  readonly #reads = new Array<Read | undefined>(SLOTS).fill(undefined);
  readonly node: FunctionParts;
  readonly writes: Writes;
  readonly permits: Permits;
  readonly settling: Settling;

  constructor(
    rounds: Rounds,
    readonly show: Show,
  ) {
    this.node = rounds.node;
    this.writes = rounds.writes;
    this.permits = rounds.permits;
    this.settling = rounds.settling;
  }

  /**
   * Wraps `reply` for the read with which a client begins an update of a document. The read is then remembered, so that
   * the update's write can skip a second quorum read. Call this when the read begins.
   */
  noting({ hash, partition }: KeyId, reply: Reply<Got>): Reply<Got> {
    const tenure = this.permits.tenureOf(partition);
    if (tenure === undefined) return reply;
    const begunAtMs = this.node.clock.monotonicMs();
    return (outcome) => {
      if (outcome.ok && outcome.value.fallbacks === 0)
        this.#reads[low32(hash) % SLOTS] = { context: outcome.value.context, tenure, begunAtMs };
      reply(outcome);
    };
  }

  /**
   * Writes the update on the fast path. Returns false, and has done nothing, if it must take the longer way through
   * rounds.ts.
   */
  start(order: WriteOrder<DocumentPlan>, reply: Reply<PutDone>): boolean {
    const { request, plan, context, copies } = order;
    const { key } = request;
    const version = this.#followsRead(key, plan) ? this.#versionOf(order) : undefined;
    if (version === undefined) return false;
    // The response to an update contains the key's new state as a read would return it. That includes a causal context,
    // so the write need not build one of its own.
    request.wantsContext = false;
    const fast = this.writes.versions.createFast({ request, plan: version, context, copies });
    if (fast === undefined) return false;
    const { confirmedStates, mergedUpdates, states } = this.node;
    const { body } = fast;
    const entry = this.permits.enterAlone(key.partition);
    const spread = entry.spread();
    const onSpread = (isOnAllOwners: boolean): void => {
      if (!isOnAllOwners)
        mergedUpdates.doubt(
          key,
          states.decode(body).siblings.map(({ dot }) => dot),
        );
      // Note whether all owners have this update's version. If so, the key's next version need not copy this version's
      // list of receipts, which it otherwise does for owners that have missed it.
      //
      // A version stores its write's operation id either in that list, as in a bucket with counters, or in its own
      // field `operation`. In the second case there is nothing to note: the next version then always takes over only
      // that one id, and never the list.
      if (version.operation === undefined) confirmedStates.spread(key, states.copyOf(key, body).digest, isOnAllOwners);
      spread();
    };
    this.writes.replicateFast({ request, w: plan.w, sloppy: plan.sloppy, onSpread }, fast, (outcome) => {
      reply(outcome.ok ? ok(doneOf(outcome.value, this.show(key, body, outcome.value), fast.expiresAtMs)) : outcome);
      entry.leave();
    });
    return true;
  }

  /**
   * Whether this write of a document can skip its quorum read, because this node remembers the read with which the
   * client began the update. That read must be recent, and this node must have held all of the partition's permits
   * since. Keys can collide in the table of reads, but another key's read never matches: the contexts are compared, and
   * each is signed for its key.
   */
  #followsRead({ hash, partition }: KeyId, { isImmediate, operation, context }: DocumentPlan): boolean {
    const read = isImmediate && operation?.maybeRetry !== true ? this.#reads[low32(hash) % SLOTS] : undefined;
    return (
      read !== undefined &&
      read.tenure === this.permits.tenureOf(partition) &&
      this.node.clock.monotonicMs() - read.begunAtMs <= READ_VALID_MS &&
      equalBytes(read.context, context)
    );
  }

  /**
   * Plans the same version that rounds.ts would create for this update of a document. Returns undefined unless this
   * node's record has exactly the one live version that the update has read. It also does so in the cases that only
   * rounds.ts handles, such as an update that keeps the current expiry, needs a worker process, or was applied before.
   */
  #versionOf({ request, plan, context }: WriteOrder<DocumentPlan>): VersionPlan | undefined {
    const { buckets, clock, confirmedStates, membership, primitives, releases, replica, settings, states } = this.node;
    const { key } = request;
    const { edit, operation } = plan;
    const { value, contentType, writer, ttlSeconds, expiresAtMs } = edit;
    const { conflicts: mode, merge: rules = NO_RULES, changes: setting } = buckets.configOf(key.id);
    // An update that gives no TTL or expiry time keeps the document's current expiry. Only the general path (rounds.ts)
    // handles that, so leave the update to it.
    if ((ttlSeconds ?? expiresAtMs) === undefined) return undefined;
    if (membership.clockDoubt !== undefined || value.length > settings.valueBytesMax) return undefined;
    const record = replica.glance(key);
    if (record === undefined || record === "absent") return undefined;
    const state = states.decode(bodyIn(record));
    const { siblings, vector } = state;
    const [read] = siblings;
    if (read === undefined || siblings.length > 1 || !vector.equals(context.vector)) return undefined;
    if (read.deleted || (read.expiresAtMs ?? Infinity) <= clock.wallMs() || this.settling.isDue(request, state))
      return undefined;
    const versions = withReleases(siblings, releases.timeOfRelease02);
    const { text, keyedHash, mergeText } = primitives;
    const weight = RECORD_CHANGES.weightOf({ versions, written: edit, rules, changes: setting });
    if (isOffloaded(primitives, weight + (edit.start?.length ?? 0))) return undefined;
    const receipt = operation && receiptOf(primitives, operation);
    if (receipt !== undefined && hasReceipt(siblings, receipt)) return undefined;
    const start = startIn(edit.start, text);
    const options = {
      text,
      keyedHash,
      mergeText,
      changes: mode === "lww" ? "off" : setting,
      receipt,
      writeId: writeIdOf(this.node, receipt),
      start,
      intent: "compute",
    } as const;
    const changes = recordChanges(versions, edit, rules, options);
    if (!isJson(edit, changes !== undefined, text)) return undefined;
    const bucket = buckets.configOf(key.id);
    const isPlain =
      bucket.schema === undefined && bucket.merge === undefined && !mayRound(text.decode(value, 0, value.length));
    if (!isPlain && !checkValue({ value, contentType: "application/json" }, demandsOf(bucket), primitives).ok)
      return undefined;
    // Of two versions with the same `operation` id, readers see only one. Counters detect a repeated increment in
    // another way: each version's change record has receipts of its increments, and the merge counts each receipt once.
    // For that, the merge must be given all versions, with none hidden. So in a bucket with the merge rule `sum`, the
    // id is stored only as a receipt.
    const isCounting = RulesAt.root(rules).maySum;
    return {
      value,
      contentType,
      writer,
      operation: isCounting ? undefined : operation,
      receipt: isCounting ? operation : undefined,
      passedOnMax: confirmedStates.passedOnMax(key, digestIn(record), 1, operation !== undefined),
      mode,
      expiresAtMs,
      ttlSeconds: expiresAtMs === undefined ? ttlSeconds : undefined,
      changes,
      followsRead: true,
      replacesOwn: false,
    };
  }
}

/**
 * Whether the new value of a document is valid JSON. `isRecorded` says that a change record was computed for it. That
 * has already parsed all that differs from the previous value, so only the depth of nesting is then left to check.
 */
function isJson(edit: DocumentEdit, isRecorded: boolean, text: TextCodec): boolean {
  const { value, contentType } = edit;
  if (!isRecorded || contentType !== "application/json") return contentOf(edit, text).kind === "json";
  return nestingProblem(text.decode(value, 0, value.length)) === undefined;
}

function doneOf({ siblings, needed, received, fallbacks }: PutDone, after: Got, expiresAtMs?: number): PutDone {
  return { kind: "put-done", context: after.context, siblings, expiresAtMs, after, needed, received, fallbacks };
}
