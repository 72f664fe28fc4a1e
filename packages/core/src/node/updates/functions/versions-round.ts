/**
 * Applies the functions of one round, one after the other, to all that this node knows of a key. It runs while the
 * key's record is locked, so the calls at one node never become siblings of each other. Only the last state is stored
 * and sent.
 */
import { assert } from "../../../base/assert.js";
import { ANY_ATTEMPT, isFirstAttempt } from "../../../base/call-check.js";
import { computedHere, isOffloaded } from "../../../base/computation.js";
import { fail, ok, type FailureCode, type Outcome } from "../../../base/failure.js";
import type { KeyId } from "../../../base/key-id.js";
import { limits } from "../../../base/limits.js";
import { lastExpiry } from "../../../resolution/write-back.js";
import { hasReceipt } from "../../../merging/record/codec.js";
import { withReleases } from "../../../merging/record/release-0.2.js";
import type { FunctionInput, Made, Seen } from "../../../merging/write/versions-function.js";
import { isFinalRefusal, refusedBefore, type EarlierAttempt } from "../../../receipts/earlier-attempt.js";
import { compareDots, type Dot } from "../../../versions/actor.js";
import { contextOf, contextOfAdopted, EMPTY_CONTEXT, type CausalContext } from "../../../versions/context.js";
import { EMPTY_STATE, valued, versionsOf, type KeyState } from "../../../versions/key-state.js";
import { decodePast, encodePast, type PastOperation } from "../../../versions/past-operation.js";
import { operationsOf } from "../../../versions/retries.js";
import type { Sibling } from "../../../versions/sibling.js";
import { READ_ON_REQUEST, type DocumentWrite } from "../../../wire/put-messages.js";
import type { Searched } from "../../receipts/dot-search.js";
import { hadNoEffect, refusalIn } from "../../receipts/no-effect.js";
import { recordOf, type Change, type Discarding, type Held } from "../../replica/held.js";
import type { Parsed } from "../../replica/states.js";
import { timedReadRefusal } from "../../plans/clock-check.js";
import type { FunctionParts } from "../collaborators.js";
import { discardingOf, withMissed } from "../../writes/discarded-candidates.js";
import { versionsRead } from "../../writes/version-metadata.js";
import { kindRefusal } from "../../plans/kind-check.js";
import type { Writes } from "../../writes/put.js";
import type { Applied, Call } from "./call.js";
import { PASSED_ON_MAX } from "./confirmed-states.js";
import { functionInput } from "./function-input.js";
import { orderOf } from "./version-orders.js";
import type { Settled } from "./settling.js";

/**
 * What this node has learned from the other owners before it applies a round: their merged state, and the receipts of
 * earlier attempts.
 */
export interface Gathered {
  readonly found: Parsed | undefined;
  readonly isFromQuorum: boolean;
  readonly settled: Settled | undefined;
  readonly searched: Searched;
}

/**
 * A call of a function that waits in its key's queue.
 *
 * A function may first write *preparatory* versions, and then run again on top of them. For example, an update of a
 * DynamoDB item first stores a merged value that no version has yet, so that concurrent edits have a common ancestor.
 * `isPrepared` records that this call has taken that first step, in case the second is put off to a later round.
 */
export interface Pending {
  readonly call: Call;
  isPrepared: boolean;
}

/**
 * The result of a function that was too much work for the event loop, and that a worker process has therefore run. The
 * worker computed it from `input` just before the round, while the key's record was locked. Only the first call of a
 * round can have such a result.
 */
export interface Ahead {
  readonly input: FunctionInput<unknown>;
  readonly outcome: Outcome<Made>;
}

const NOTHING = new Uint8Array();
/**
 * The owner compares a written document with the versions that its client has read, to find what the write has changed.
 * To save bandwidth, a client leaves those versions out at first. This refusal asks it to send them, if the owner no
 * longer has them or the key has no value any more. The refusal leaves no receipt, so the client can repeat the write
 * under the same idempotency key.
 */
const READ_NEEDED = fail("not-found", "the versions that this write has read are not known here: send them along");
/**
 * Refuses a write that its client has sent on top of its own earlier write, without waiting for the response, if that
 * earlier write has not arrived yet. This refusal is not recorded in a receipt, so the write can be tried again under
 * the same idempotency key.
 */
export const NOTHING_TO_FOLLOW = fail("condition-failed", "the write that this one follows has not been stored");

export class VersionsRound {
  /**
   * The dots of the versions that updates of documents have created in this round. They are collected for a metric that
   * counts the updates which were concurrent with another write (merged-updates.ts). Such a write may still arrive from
   * another member, and the updates are then recognized by these dots, and counted. An update that is already known to
   * be concurrent with a write is counted at once, and is not listed here.
   */
  readonly updates: Dot[] = [];
  /**
   * The receipts of this round's calls that have created no version, for example because they were refused. No state
   * carries these receipts, so the code that runs the round stores them directly in the replicas' journals.
   */
  readonly withoutEffect: PastOperation[] = [];
  #state: KeyState;
  readonly #firstState: KeyState;
  readonly #stored: Uint8Array | undefined;
  /** The digest of the state that the round began with, if that is exactly the stored one. */
  readonly #firstDigest: bigint | undefined;
  /** The record that the round would store now. Undefined while the key has no state at all. */
  #change: Change | undefined;
  /**
   * Each call of a round normally replaces the version of the call before it, and only the final state is stored. `dot`
   * is that of the last version created so far. It must carry `receipts`, those of the versions that the round has
   * replaced, the newest first, so that retries of their writes are recognized.
   */
  #last: { readonly dot: Dot; readonly receipts: readonly PastOperation[] } | undefined;
  /**
   * The receipts among which this round looks for earlier attempts of its calls: those found in the owners' journals,
   * and those in the states that the round began with.
   */
  readonly #receipts: readonly PastOperation[];
  #discardings: Discarding[] | undefined;
  #mustStore = false;
  #weight = 0;
  readonly #local: Omit<Change, "body">;

  constructor(
    readonly node: FunctionParts,
    readonly writes: Writes,
    readonly key: KeyId,
    held: Held,
    readonly gathered: Gathered,
  ) {
    const { buckets, states } = node;
    const { found, settled, searched } = gathered;
    const joined =
      found &&
      (settled?.states ?? []).reduce((all, each) => states.join(key, all, each, buckets.modeOf(key.id)), found);
    const own = recordOf(held);
    this.#stored = own?.body;
    const known = joined ?? (own && states.parse(own.body));
    this.#change = known && writes.versions.join(key, known, held);
    this.#local = { incomplete: held.kind === "unknown" && held.damaged, lifetime: undefined };
    this.#state = this.#change === undefined ? EMPTY_STATE : states.decode(this.#change.body);
    this.#firstState = this.#state;
    this.#firstDigest = this.#change?.body === own?.body ? own?.digest : undefined;
    node.mergedUpdates.met(key, this.#state);
    this.#receipts = [
      ...searched.receipts,
      ...(this.#change?.merged ?? []).flatMap(({ state }) => operationsOf(state)),
    ];
  }

  /** Builds the input that the call's function would get if it were applied next, or returns the call's refusal. */
  inputOf({ call, isPrepared }: Pending, earlier = this.#earlier(call)): Outcome<FunctionInput<unknown>> {
    const { buckets, clock, membership, releases } = this.node;
    const { operation } = call;
    const state = this.#state;
    // The key's bucket may have been deleted, and created again as another kind, while the call waited.
    const refusal = kindRefusal(buckets, call.request);
    if (refusal !== undefined) return refusal;
    const unclear = membership.clockDoubt && timedReadRefusal(this.node.states, membership.clockDoubt, state);
    if (unclear !== undefined) return unclear;
    if (earlier.kind === "mismatch") return earlier.refusal;
    const { failure } = this.gathered.searched;
    if (failure && earlier.kind !== "done" && operation?.maybeRetry === true && !call.sloppy) return failure;
    const { ttl } = buckets.configOf(this.key.id);
    const nowMs = clock.wallMs();
    const versions = withReleases(versionsOf(this.node.states.withoutExpired(state, nowMs)), releases.timeOfRelease02);
    const own = call.follows && earlier.kind !== "done" ? this.#followed(call, call.follows) : ok(call.seen);
    if (!own.ok) return own;
    const seen = own.value && this.#seen(own.value, versions);
    const hasValue = versions.some(({ deleted }) => !deleted);
    const lacksRead = seen?.versions === undefined || !hasValue;
    if (lacksRead && earlier.kind !== "done" && call.seen?.body === READ_ON_REQUEST) return READ_NEEDED;
    const body = ttl || hasValue ? undefined : call.seen?.body;
    const read = this.#stateIn(body);
    // If a document has expired since its writer read it, the edited value gets the same TTL as the versions that were
    // read. So the function that writes the document gets those versions, as `gone`. A writer over HTTP cannot send
    // them along with its write, but this node may still store them as expired values.
    const expired = call.hasBase === true && !ttl && !hasValue ? valued(state) : undefined;
    const isDone = earlier.kind === "done" && !refusalIn(earlier.receipt);
    const input = functionInput(this.node, call, {
      versions,
      seen,
      vector: state.vector,
      isFromQuorum: this.gathered.isFromQuorum,
      attempt: isDone ? "done" : this.#isRetry(call) ? "retry" : "first",
      isSearchComplete: earlier.kind === "new",
      isPrepared,
      settled: this.#last === undefined ? this.gathered.settled?.writes : undefined,
      nowMs,
      gone: read ? valued(read) : expired?.filter(({ dot }) => seen?.context.vector.covers(dot)),
    });
    return ok(input);
  }

  /**
   * Whether an earlier attempt of the call may still take effect, although the key's state shows none. The call's
   * function is then told that it runs as a retry.
   *
   * That matters for an update of a document that has missed a concurrent write. It is normally refused, and its client
   * runs the change again on the newer value. If the earlier attempt took effect too, the change would be made twice.
   * So a retry is refused for that reason only if that cannot happen unseen (I1590, I1720).
   */
  #isRetry({ operation, judgesAttempt }: Call): boolean {
    if (operation?.maybeRetry !== true) return false;
    return judgesAttempt !== true || this.node.dotSearch.hasBegunElsewhere(this.key, operation, this.gathered.searched);
  }

  /**
   * Applies one call's function to the key's state, as the round's earlier calls have left it. Returns undefined if the
   * call must wait for the next round. That happens if this round has done enough work, or if a worker has computed the
   * call's result (`ahead`) from versions that have changed since.
   */
  apply(pending: Pending, ahead?: Ahead): Outcome<Applied> | undefined {
    const { call } = pending;
    const earlier = this.#earlier(call);
    const asked = this.inputOf(pending, earlier);
    if (!asked.ok) return asked;
    const input = asked.value;
    if (ahead !== undefined && !isSameWork(ahead.input, input)) return undefined;
    if (!this.#takes(call.function.weightOf(input, this.node.primitives), ahead)) return undefined;
    const made = ahead?.outcome ?? computedHere(this.node.primitives, call.function, input);
    const isRepeat = input.attempt === "done";
    const refusal = earlier.kind === "done" ? refusalIn(earlier.receipt) : undefined;
    // An earlier attempt was refused, so this one must be too. If the function refuses with the same code now, its own
    // failure is returned, because that has the more detailed message.
    if (refusal !== undefined) return !made.ok && made.failure.code === refusal ? made : refusedBefore(refusal);
    if (!made.ok && isRepeat) return { ok: false, failure: { ...made.failure, effect: "unknown" } };
    if (!made.ok) {
      // A refused call normally leaves a receipt, so that its retry is refused too.
      //
      // The first attempt of an update that was refused because of a concurrent write leaves none, to save a flush. Its
      // client runs the change again under a new operation id, so a retry under the old id means that the client never
      // got the refusal. The refusal of a retry does leave a receipt, because an earlier attempt may still be on its
      // way, and must be refused as well (I621).
      const isFinal = call.action !== "update" || call.operation?.maybeRetry === true;
      if (isFinalRefusal(made.failure.code) && isFinal) this.#noteNoEffect(call, made.failure.code);
      return made;
    }
    const before = this.#state;
    const written = isRepeat ? ok(undefined) : this.#write(call, input, made.value);
    if (!written.ok) return written;
    if (made.value.mayDiscard === true && written.value !== undefined) this.#noteDiscarding(before, input);
    this.#mustStore ||= isRepeat || written.value !== undefined;
    const { result = NOTHING, isPreparation = false, isDraft = false, keepsContext = false } = made.value;
    if (isPreparation) {
      assert(!pending.isPrepared, "a call prepares once");
      pending.isPrepared = true;
      return this.apply(pending);
    }
    if (!isRepeat && written.value === undefined) this.#noteNoEffect(call);
    if (input.attempt === "retry" && !this.gathered.searched.isComplete) this.node.dotSearch.uncertainRetries++;
    if (call.action === "update" && !isRepeat) this.#noteUpdate(input);
    const { states } = this.node;
    const live = states.live(this.#state, input.nowMs);
    // An edit keeps its document's expiry, which may have passed by now. Without it, the result would seem permanent.
    const lasting = live.length === 0 && written.value !== undefined ? valued(this.#state) : live;
    const context = written.value ?? states.sealContext(this.key, isDraft ? EMPTY_CONTEXT : contextOf(this.#state));
    const own = keepsContext ? input.seen?.context : isRepeat ? this.#contextOfRepeat(call) : undefined;
    return ok({
      result,
      isRepeat,
      context,
      ownContext: own === undefined ? context : states.sealContext(this.key, own),
      body: this.#change?.body,
      siblings: live.length,
      expiresAtMs: lastExpiry(lasting.map(({ expiresAtMs }) => ({ expires: expiresAtMs }))),
    });
  }

  #noteNoEffect({ operation }: Call, refusal?: FailureCode): void {
    this.withoutEffect.push(...this.node.noEffect.receiptsOf(this.key, operation, refusal));
  }

  #noteUpdate({ versions, seen }: FunctionInput<unknown>): void {
    if (versions.some(({ dot }) => !seen?.context.vector.covers(dot))) this.node.mergedUpdates.count++;
    else if (this.#last !== undefined) this.updates.push(this.#last.dot);
  }

  /**
   * The change of the key's record that this round must store and replicate, or undefined if no call needs one. A retry
   * of a write that was already applied creates no version, but the state is replicated all the same, to make sure that
   * the first attempt's write is on W disks.
   */
  change(): Change | undefined {
    const made = this.#mustStore ? this.#change : undefined;
    const change = made && this.#discardings ? { ...made, discardings: this.#discardings } : made;
    const last = this.#last;
    if (change === undefined || last === undefined || last.receipts.length === 0) return change;
    const state = withReplaced(this.#state, last.dot, encodePast(last.receipts));
    return { ...change, state, body: this.node.states.encode(state) };
  }

  #noteDiscarding(before: KeyState, { seen }: FunctionInput<unknown>): void {
    const read = seen?.versions ?? [];
    if ((before.siblings.length < 2 && read.length < 2) || this.#last === undefined) return;
    const write = { before: withMissed(before, read), after: this.#state, dot: this.#last.dot, read };
    const discarding = discardingOf(this.writes.node, this.key.id, write);
    if (discarding !== undefined) (this.#discardings ??= []).push(discarding);
  }

  /** Decodes the state that a writer has read, if the writer has sent it along. */
  #stateIn(read: DocumentWrite["read"]): KeyState | undefined {
    return read === undefined || read === READ_ON_REQUEST ? undefined : this.node.states.receive(read)?.state;
  }

  #seen({ context, body }: NonNullable<Call["seen"]>, standing: readonly Sibling[]): Seen {
    const { vector } = context;
    const known = (versions: Seen["versions"], sent?: Seen["sent"]): Seen => ({ context, versions, sent });
    if (this.#state.vector.dominates(vector) && standing.every(({ dot }) => vector.covers(dot))) return known(standing);
    if (vector.isEmpty) return known([]);
    const state = this.#stateIn(body);
    const sent = state && withReleases(versionsOf(state), this.node.releases.timeOfRelease02);
    if (state?.vector.equals(vector) === true) return known(sent);
    const held = [this.#state, this.#firstState, ...(state ? [state] : [])];
    return known(
      versionsRead(this.writes.node, this.key.hash, context, held, () => this.#stored),
      sent,
    );
  }

  /**
   * A client may send a write on top of its own earlier write, with the operation id `id`, before it has the response
   * to that one. Returns the causal context that the client would have sent if it had waited for that response (I1491).
   */
  #followed(call: Call, id: Uint8Array): Outcome<Call["seen"]> {
    const followed = { ...call, operation: { id, check: 0n, maybeRetry: true }, receipt: undefined };
    const earlier = this.#earlier(followed);
    if (earlier.kind !== "done" || hadNoEffect(earlier.receipt)) return NOTHING_TO_FOLLOW;
    return ok({ context: this.#contextOfRepeat(followed), body: call.seen?.body });
  }

  #contextOfRepeat(call: Call): CausalContext {
    // The call is a retry of a write that has taken effect, and its client needs the causal context that the lost
    // response had. To build that context, find the dot of the earlier attempt's version in its receipt.
    //
    // For an increment, `call.receipt` is a short hash of the operation id, which the counter keeps in its change
    // record. Do not search by that hash. It is stored without a dot, so a match could only name the counter's current
    // version, and a context for that version would cover later writes that the client has not seen.
    const earlier = this.#earlier({ ...call, receipt: undefined });
    const seen = call.seen?.context ?? EMPTY_CONTEXT;
    if (earlier.kind !== "done" || !this.#state.vector.covers(earlier.receipt.dot)) return seen;
    const { dot, stamp } = earlier.receipt;
    const { siblings } = this.#state;
    const own = siblings.find((each) => compareDots(each.dot, dot) === 0);
    return own === undefined
      ? contextOfAdopted(seen, dot, stamp)
      : this.#withSeenDeletes(call, { vector: own.clock, stamp });
  }

  /**
   * Extends the causal context in a write's response, so that it also covers the tombstones that the writer had read. A
   * write of a document does not replace a concurrent delete, which stays as a conflict. But the writer has seen that
   * delete. Its next write uses this context, and must be able to build on the delete or to resolve the conflict
   * (I920).
   */
  #withSeenDeletes({ seen }: Call, context: CausalContext): CausalContext {
    let { vector } = context;
    for (const { deleted, dot, clock } of this.#state.siblings)
      if (deleted && seen?.context.vector.covers(dot) === true) vector = vector.union(clock);
    return vector === context.vector ? context : { vector, stamp: context.stamp };
  }

  /**
   * Whether this round may still run a function whose estimated work is `weight`. If so, that is added to the round's
   * total, which is limited.
   *
   * A function that is too much work for the event loop may run only if `ahead` is given: its result, which a worker
   * process has computed before the round. Only a round's first call can have one, because the input of each later call
   * depends on the calls before it.
   */
  #takes(weight: number, ahead: Ahead | undefined): boolean {
    if (this.#weight >= limits.patchRoundBytesMax) return false;
    if (ahead === undefined && isOffloaded(this.node.primitives, weight)) return false;
    this.#weight += weight;
    return true;
  }

  /**
   * Looks for an earlier attempt of the call among the known receipts. A counter also keeps short receipts of its
   * increments inside its change record. Those count too, because they travel with the value, and so reach members
   * whose journals have missed that write.
   */
  #earlier({ operation, receipt }: Call): EarlierAttempt<PastOperation> {
    if (operation === undefined) return { kind: "new" };
    const among = (receipts: readonly PastOperation[]): EarlierAttempt<PastOperation> =>
      this.node.dotSearch.earlier(this.key, operation, this.#state, { ...this.gathered.searched, receipts });
    const earlier = among([...this.#receipts, ...(this.#last?.receipts ?? []), ...this.withoutEffect]);
    if (earlier.kind === "done" || earlier.kind === "mismatch") return earlier;
    const counter = receipt && this.#state.siblings.find((each) => hasReceipt([each], receipt));
    if (counter === undefined) return earlier;
    // The call's operation id was found among the short receipts in a counter's change record. A full receipt also has
    // a `check`, which shows whether the id was reused for a different write. A short receipt has no such field, so
    // assume that the earlier write had the same check as this call, which makes this call its retry.
    //
    // But a call that is marked as a first attempt cannot be a retry. In that case give the earlier write a different
    // check, so that the reuse of the id is reported.
    const check =
      isFirstAttempt(Number(operation.check)) && !operation.maybeRetry ? BigInt(ANY_ATTEMPT) : operation.check;
    return among([{ operation: { id: operation.id, check }, dot: counter.dot, stamp: counter.stamp }]);
  }

  /**
   * Creates all the versions that the call's function has returned, or none of them (I600). A function may return
   * several versions, for example one for each value of a conflict that stays open. Each has its own `replaces`, the
   * causal context that says which existing versions it replaces.
   *
   * Returns the signed causal context for the call's response, which decides what the client's next write replaces.
   * That context covers the last of the new versions, and the other new versions that have the same `replaces` as the
   * last. It leaves out new versions with a different `replaces`, so those stay as siblings of the client's next write.
   */
  #write(call: Call, input: FunctionInput<unknown>, made: Made): Outcome<Uint8Array | undefined> {
    let state = this.#state;
    let change = this.#change;
    let last = this.#last;
    let unwritten = made.isPreparation === true ? undefined : call.operation;
    let context: CausalContext | undefined;
    const replaced = input.versions.filter(({ dot }) =>
      made.versions.some((each) => each.replaces?.vector.covers(dot) !== false),
    );
    const isBounded = made.versions.length > replaced.length;
    // The key's state must be encoded to store it, and to check its size when a version adds a value. But a function
    // may return many versions, and encoding after each would take quadratic time. So encoding begins only at the last
    // version that adds a value, when the state has all the new values.
    const lastValue = made.versions.findLastIndex(({ value, isTouch }) => value !== undefined && isTouch !== true);
    for (const [at, version] of made.versions.entries()) {
      const name = at >= lastValue ? unwritten : undefined;
      const passedOnMax = this.node.confirmedStates.passedOnMax(
        this.key,
        this.#firstDigest,
        state.siblings.length,
        name !== undefined,
      );
      const order = orderOf(this.node, call, version, input, state, { name, passedOnMax });
      if (!order.ok) return order;
      const needs = { needsBody: at >= lastValue, isBounded };
      const created = this.writes.versions.create(order.value, state, change ?? this.#local, needs);
      if (!created.ok) return created;
      const { dot } = created.value;
      const sibling = created.value.state.siblings.find((each) => compareDots(each.dot, dot) === 0);
      // The new version may be gone again already: a touch, which only renews an expiry, is dropped at once if the key
      // has a concurrent delete.
      if (sibling === undefined) continue;
      const { stamp, replaced } = sibling;
      const most = state.siblings.length + PASSED_ON_MAX + (order.value.plan.receipt ? 1 : 0);
      const receipts = replaced === undefined ? [] : decodePast(replaced).slice(0, most);
      if (name !== undefined) unwritten = undefined;
      last = { dot, receipts: [...receipts, ...(last?.receipts ?? [])] };
      state = withReplaced(created.value.state, dot, undefined);
      change = created.value.change;
      if (version.replaces === made.versions.at(-1)?.replaces)
        context = { vector: context?.vector.union(sibling.clock) ?? sibling.clock, stamp };
    }
    if (change?.body.length === 0) change = { ...change, state, body: this.node.states.encode(state) };
    this.#state = state;
    this.#change = change;
    this.#last = last;
    return ok(
      context &&
        last &&
        this.node.states.sealContext(
          this.key,
          this.#withSeenDeletes(call, contextOfAdopted(context, last.dot, context.stamp)),
        ),
    );
  }
}

function isSameWork(a: FunctionInput<unknown>, b: FunctionInput<unknown>): boolean {
  return (
    a.attempt === b.attempt &&
    a.versions.length === b.versions.length &&
    a.versions.every(({ dot }, at) => compareDots(dot, (b.versions[at] as Sibling).dot) === 0)
  );
}

function withReplaced(state: KeyState, dot: Dot, replaced: Uint8Array | undefined): KeyState {
  const siblings = state.siblings.map((sibling) => {
    if (compareDots(sibling.dot, dot) !== 0) return sibling;
    const { clock, stamp, deleted, contentType, value, origin, expiresAtMs, operation, changes, touch } = sibling;
    return {
      dot: sibling.dot,
      clock,
      stamp,
      deleted,
      contentType,
      value,
      origin,
      expiresAtMs,
      operation,
      replaced,
      changes,
      touch,
    };
  });
  return { siblings, vector: state.vector };
}
