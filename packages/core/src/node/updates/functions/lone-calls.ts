/**
 * Writes the usual patch, update or save on the fast path (decision 96, I1330). If no other call waits for the key, and
 * the quorum read has found exactly this node's one version, there is nothing to merge and no earlier attempt to search
 * for. The function runs on that version, and the fast path computes the same state that versions-round.ts would.
 * Anything else, also a refusal, is left to versions-round.ts.
 */
import { computedHere, isOffloaded } from "../../../base/computation.js";
import { hasReceipt } from "../../../merging/record/codec.js";
import { withReleases } from "../../../merging/record/release-0.2.js";
import type { FunctionInput } from "../../../merging/write/versions-function.js";
import { isAbsent } from "../../../ports/storage.js";
import { digestIn } from "../../../replication/record.js";
import type { KeyState } from "../../../versions/key-state.js";
import { PlainState } from "../../../versions/plain/plain-state.js";
import type { FastWrite } from "../../fast-path/fast-writes.js";
import type { Copy } from "../../replica/states.js";
import type { FunctionParts } from "../collaborators.js";
import { kindRefusal } from "../../plans/kind-check.js";
import type { Writes } from "../../writes/put.js";
import type { Applied, Call } from "./call.js";
import { functionInput } from "./function-input.js";
import { orderOf } from "./version-orders.js";
import type { Settling } from "./settling.js";

/**
 * The result of running a function, such as a patch, on the fast path. The key's record is not locked there, so the
 * caller must store `write` at once, before another write can change the record.
 */
export interface LoneWrite {
  readonly write: FastWrite;
  readonly digest: bigint;
  readonly applied: Applied;
}

const NOTHING = new Uint8Array();

export class LoneCalls {
  readonly #plain = new PlainState();

  constructor(
    readonly node: FunctionParts,
    readonly writes: Writes,
    readonly settling: Settling,
  ) {}

  /**
   * Runs the call on `found`, the state from its quorum read. Returns undefined, and has changed nothing, if the call
   * needs the general path.
   */
  apply(call: Call, found: Copy, isFromQuorum: boolean): LoneWrite | undefined {
    const { clock, confirmedStates, mergedUpdates, primitives, states } = this.node;
    const { request } = call;
    const { key } = request;
    const state = this.#stateFor(call, found);
    const input = state && this.#inputOf(call, state, isFromQuorum);
    if (state === undefined || input === undefined) return undefined;
    if (isOffloaded(primitives, call.function.weightOf(input, primitives))) return undefined;
    const made = computedHere(primitives, call.function, input);
    if (
      !made.ok ||
      made.value.isPreparation === true ||
      made.value.isDraft === true ||
      made.value.keepsContext === true ||
      made.value.versions.length !== 1
    )
      return undefined;
    const [version] = made.value.versions;
    if (version?.value === undefined || version.isTouch === true) return undefined;
    const passedOnMax = confirmedStates.passedOnMax(key, found.digest, 1, call.operation !== undefined);
    const order = orderOf(this.node, call, version, input, state, { name: call.operation, passedOnMax });
    if (!order.ok) return undefined;
    // Tell `createFast`, which creates the new version, not to build a causal context for the response. `sealPlain`
    // builds and signs one below, and also caches it, which saves signing it a second time. The key's next read needs
    // the same context. So does the response to a write of a document, which contains the result of a read of the new
    // state.
    request.wantsContext = false;
    const write = this.writes.versions.createFast(order.value);
    if (write === undefined) return undefined;
    mergedUpdates.met(key, state);
    const { body, expiresAtMs } = write;
    const copy = states.copyOf(key, body);
    const plain = states.sealPlain(key, copy, clock);
    const context = plain ?? states.sealContextOf(key, states.decode(body));
    const applied = {
      result: made.value.result ?? NOTHING,
      isRepeat: false,
      context,
      ownContext: context,
      body,
      // `sealPlain` returns a causal context only for a plain state whose value has not expired. The new state is
      // plain, so a missing result (`plain`) means that the new value has expired already. The key then has no value to
      // report.
      siblings: plain === undefined ? 0 : 1,
      expiresAtMs: plain === undefined ? undefined : expiresAtMs,
    };
    return { write, digest: copy.digest, applied };
  }

  /**
   * Returns the decoded state that the call's quorum read has found, if the function can run on the fast path. For
   * that, the state must equal this node's own and have exactly one value, and the call must not be a retry. Otherwise
   * it returns undefined.
   */
  #stateFor({ request, operation, receipt, seen, judgesAttempt }: Call, found: Copy): KeyState | undefined {
    const { buckets, membership, replica, states } = this.node;
    if (this.writes.node.fastWrites === undefined || operation?.maybeRetry === true) return undefined;
    // An update over HTTP that has an idempotency key must first be announced to the other owners, so that a retry at
    // one of them knows that this attempt has begun. Only the general path does that.
    if (judgesAttempt === true && operation !== undefined) return undefined;
    if (membership.clockDoubt !== undefined || kindRefusal(buckets, request) !== undefined) return undefined;
    const record = replica.glance(request.key);
    if (record === undefined || isAbsent(record) || digestIn(record) !== found.digest) return undefined;
    if (!this.#plain.read(found.body) || this.#plain.isDeleted) return undefined;
    const state = states.decode(found.body);
    if (seen !== undefined && !state.vector.equals(seen.context.vector)) return undefined;
    // Leave a repeated call to the general path. The fast write itself looks for an earlier attempt in the state's
    // receipts and in the journal. But an earlier increment may be remembered only inside the counter's change record,
    // so that is checked here.
    if (receipt !== undefined && hasReceipt(state.siblings, receipt)) return undefined;
    return this.settling.isDue(request, state) ? undefined : state;
  }

  /** The input for the call's function, from the key's only version. Undefined if that version's value has expired. */
  #inputOf(call: Call, { siblings, vector }: KeyState, isFromQuorum: boolean): FunctionInput<unknown> | undefined {
    const nowMs = this.node.clock.wallMs();
    if (this.#plain.expiresAtMs <= nowMs) return undefined;
    const versions = withReleases(siblings, this.node.releases.timeOfRelease02);
    const seen = call.seen && { context: call.seen.context, versions };
    return functionInput(this.node, call, { versions, seen, vector, isFromQuorum, nowMs });
  }
}
