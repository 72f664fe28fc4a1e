/**
 * Applies functions, one after the other, to all that this node knows of a key. It runs while the key's record is locked,
 * so the calls at one node never become siblings of each other. Only the last state is stored and sent.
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
import { isReadOnRequest } from "../../../wire/put-messages.js";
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
import { attemptOn, orderOf } from "./version-orders.js";
import { judgeRemembered } from "./remembered.js";
import type { Settled } from "./settling.js";

/** What the other owners have told before the round. */
export interface Gathered {
  readonly found: Parsed | undefined;
  readonly isFromQuorum: boolean;
  readonly settled: Settled | undefined;
  readonly searched: Searched;
}

/** A call, as it stays from one round to the next. */
export interface Pending {
  readonly call: Call;
  isPrepared: boolean;
}

/** The work of a round's first call, which was done elsewhere while the key's record was held. */
export interface Ahead {
  readonly input: FunctionInput<unknown>;
  readonly outcome: Outcome<Made>;
}

const NOTHING = new Uint8Array();
/** It leaves no deduplication record, so the client sends the same write again under its idempotency key. */
const READ_NEEDED = fail("not-found", "the versions that this write has read are not known here: send them along");
/** It leaves no deduplication record either. */
export const NOTHING_TO_FOLLOW = fail("condition-failed", "the write that this one follows has not been stored");

export class VersionsRound {
  /** The versions that updates of documents have made, unless they count as merged already. */
  readonly updates: Dot[] = [];
  /** The receipts of the calls that have made no version. */
  readonly withoutEffect: PastOperation[] = [];
  #state: KeyState;
  readonly #firstState: KeyState;
  readonly #stored: Uint8Array | undefined;
  /** Of the first state, if that is the stored one. */
  readonly #firstDigest: bigint | undefined;
  /** Undefined while the key has no record. */
  #change: Change | undefined;
  /** The dot of the last version that this round has made, and the receipts that it must carry, the newest first. */
  #last: { readonly dot: Dot; readonly receipts: readonly PastOperation[] } | undefined;
  /** Those that were searched for, and those in the states that the round began with. */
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

  /** What the function would get if it were applied next. */
  inputOf({ call, isPrepared }: Pending, earlier = this.#earlier(call)): Outcome<FunctionInput<unknown>> {
    const { buckets, clock, membership, primitives, releases, settings } = this.node;
    const { argument, operation, receipt } = call;
    const state = this.#state;
    // Its bucket may have been deleted while the call waited.
    const refusal = kindRefusal(buckets, call.request);
    if (refusal !== undefined) return refusal;
    const unclear = membership.clockDoubt && timedReadRefusal(this.node.states, membership.clockDoubt, state);
    if (unclear !== undefined) return unclear;
    if (earlier.kind === "mismatch") return earlier.refusal;
    const { failure } = this.gathered.searched;
    if (failure && earlier.kind !== "done" && operation?.maybeRetry === true && !call.sloppy) return failure;
    const { merge = {}, changes, conflicts, ttl } = buckets.configOf(this.key.id);
    const nowMs = clock.wallMs();
    const versions = withReleases(versionsOf(this.node.states.withoutExpired(state, nowMs)), releases.timeOfRelease02);
    const own = call.follows && earlier.kind !== "done" ? this.#followed(call, call.follows) : ok(call.seen);
    if (!own.ok) return own;
    const seen = own.value && this.#seen(own.value, versions);
    const hasValue = versions.some(({ deleted }) => !deleted);
    const lacksRead = seen?.versions === undefined || !hasValue;
    if (lacksRead && earlier.kind !== "done" && isReadOnRequest(call.seen?.body)) return READ_NEEDED;
    const body = ttl || hasValue ? undefined : call.seen?.body;
    const read = body && this.node.states.receive(body)?.state;
    // A writer over HTTP cannot send the state that it has read, but the expired versions may still be here.
    const expired = call.hasBase === true && !ttl && !hasValue ? valued(state) : undefined;
    return ok({
      argument,
      versions,
      seen,
      vector: state.vector,
      isFromQuorum: this.gathered.isFromQuorum,
      attempt:
        earlier.kind === "done" && !refusalIn(earlier.receipt) ? "done" : this.#isRetry(call) ? "retry" : "first",
      isPrepared,
      operation: operation && attemptOn(primitives, operation, state.vector),
      receipt,
      settled: this.#last === undefined ? this.gathered.settled?.writes : undefined,
      nowMs,
      rules: merge,
      changes: conflicts === "lww" ? "off" : changes,
      gone: read ? valued(read) : expired?.filter(({ dot }) => seen?.context.vector.covers(dot)),
      valueBytesMax: Math.min(settings.valueBytesMax, call.resultBytesMax ?? Infinity),
    });
  }

  /** Whether an earlier attempt may take effect, although the key's state has none (I1590). */
  #isRetry({ operation, judgesAttempt }: Call): boolean {
    if (operation?.maybeRetry !== true) return false;
    return judgesAttempt !== true || this.node.dotSearch.hasBegunElsewhere(this.key, operation, this.gathered.searched);
  }

  /** Undefined if the call must wait for the next round: this one is full, or the work was done ahead on versions that are gone. */
  apply(pending: Pending, ahead?: Ahead): Outcome<Applied> | undefined {
    const { call } = pending;
    const earlier = this.#earlier(call);
    const asked = this.inputOf(pending, earlier);
    if (!asked.ok) return asked;
    const input = asked.value;
    const declined = call.isRemembered === true && input.attempt !== "done" ? this.#declined(input) : undefined;
    if (declined !== undefined) return declined;
    if (ahead !== undefined && !isSameWork(ahead.input, input)) return undefined;
    if (!this.#takes(call.function.weightOf(input), ahead)) return undefined;
    const made = ahead?.outcome ?? computedHere(this.node.primitives, call.function, input);
    const isRepeat = input.attempt === "done";
    const refusal = earlier.kind === "done" ? refusalIn(earlier.receipt) : undefined;
    // If the function still refuses like that, its words say more.
    if (refusal !== undefined) return !made.ok && made.failure.code === refusal ? made : refusedBefore(refusal);
    if (!made.ok && isRepeat) return { ok: false, failure: { ...made.failure, effect: "unknown" } };
    if (!made.ok) {
      // An update that has lost a race runs again under a new name, and its retry is merged on purpose (I621).
      // But one whose attempts are judged here may have an earlier attempt on its way, which must be refused too.
      const isFinal = call.action !== "update" || (call.judgesAttempt === true && call.operation?.maybeRetry === true);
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
    const values = this.node.states.live(this.#state, input.nowMs).map(({ expiresAtMs }) => ({ expires: expiresAtMs }));
    const { states } = this.node;
    const context = written.value ?? states.sealContext(this.key, isDraft ? EMPTY_CONTEXT : contextOf(this.#state));
    const own = keepsContext ? input.seen?.context : isRepeat ? this.#contextOfRepeat(call) : undefined;
    return ok({
      result,
      isRepeat,
      context,
      ownContext: own === undefined ? context : states.sealContext(this.key, own),
      body: this.#change?.body,
      siblings: values.length,
      expiresAtMs: values.length === 0 ? undefined : lastExpiry(values),
      declined: undefined,
    });
  }

  #noteNoEffect({ operation }: Call, refusal?: FailureCode): void {
    this.withoutEffect.push(...this.node.noEffect.receiptsOf(this.key, operation, refusal));
  }

  #noteUpdate({ versions, seen }: FunctionInput<unknown>): void {
    if (versions.some(({ dot }) => !seen?.context.vector.covers(dot))) this.node.mergedUpdates.count++;
    else if (this.#last !== undefined) this.updates.push(this.#last.dot);
  }

  /** The answer to an update from a remembered value, unless that may be applied. */
  #declined(input: FunctionInput<unknown>): Outcome<Applied> | undefined {
    const { identity } = this.writes.node;
    const mark = this.#change?.lifetime;
    const lifetime = mark && { instance: identity.instance, boot: mark.boot, birth: mark.birth };
    const declined = judgeRemembered(input, { lifetime, isSearchComplete: this.gathered.searched.isComplete });
    if (declined === undefined) return undefined;
    // The first attempt may still arrive, and read other owners. So this node must keep what has made the value stale.
    this.#mustStore ||= input.attempt === "retry" && declined === "stale";
    return ok({
      result: NOTHING,
      isRepeat: false,
      context: NOTHING,
      ownContext: NOTHING,
      body: this.#change?.body,
      siblings: this.node.states.live(this.#state, input.nowMs).length,
      expiresAtMs: undefined,
      declined,
    });
  }

  /** What to store and send, if anything. For a retry, that is a state which contains its first attempt. */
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

  #seen({ context, body }: NonNullable<Call["seen"]>, standing: readonly Sibling[]): Seen {
    const { vector } = context;
    const known = (versions: Seen["versions"], sent?: Seen["sent"]): Seen => ({ context, versions, sent });
    if (this.#state.vector.dominates(vector) && standing.every(({ dot }) => vector.covers(dot))) return known(standing);
    if (vector.isEmpty) return known([]);
    const state = body && this.node.states.receive(body)?.state;
    const sent = state && withReleases(versionsOf(state), this.node.releases.timeOfRelease02);
    if (state?.vector.equals(vector) === true) return known(sent);
    const held = [this.#state, this.#firstState, ...(state ? [state] : [])];
    return known(
      versionsRead(this.writes.node, this.key.hash, context, held, () => this.#stored),
      sent,
    );
  }

  /** What the client would have sent, if it had waited for the response to the write `id` (I1491). */
  #followed(call: Call, id: Uint8Array): Outcome<Call["seen"]> {
    const followed = { ...call, operation: { id, check: 0n, maybeRetry: true }, receipt: undefined };
    const earlier = this.#earlier(followed);
    if (earlier.kind !== "done" || hadNoEffect(earlier.receipt)) return NOTHING_TO_FOLLOW;
    return ok({ context: this.#contextOfRepeat(followed), body: call.seen?.body });
  }

  #contextOfRepeat(call: Call): CausalContext {
    // A counter's receipt would name a version that contains later writes too.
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

  /** A write of a document leaves a raced delete standing. Its writer has seen that, and must be able to go on or decide (I920). */
  #withSeenDeletes({ seen }: Call, context: CausalContext): CausalContext {
    let { vector } = context;
    for (const { deleted, dot, clock } of this.#state.siblings)
      if (deleted && seen?.context.vector.covers(dot) === true) vector = vector.union(clock);
    return vector === context.vector ? context : { vector, stamp: context.stamp };
  }

  /** Long work is done before a round, for its first call. */
  #takes(weight: number, ahead: Ahead | undefined): boolean {
    if (this.#weight >= limits.patchRoundBytesMax) return false;
    if (ahead === undefined && isOffloaded(this.node.primitives, weight)) return false;
    this.#weight += weight;
    return true;
  }

  /** A counter's receipts count too: they reach members that have no journal of that time. */
  #earlier({ operation, receipt }: Call): EarlierAttempt<PastOperation> {
    if (operation === undefined) return { kind: "new" };
    const among = (receipts: readonly PastOperation[]): EarlierAttempt<PastOperation> =>
      this.node.dotSearch.earlier(this.key, operation, this.#state, { ...this.gathered.searched, receipts });
    const earlier = among([...this.#receipts, ...(this.#last?.receipts ?? []), ...this.withoutEffect]);
    if (earlier.kind === "done" || earlier.kind === "mismatch") return earlier;
    const counter = receipt && this.#state.siblings.find((each) => hasReceipt([each], receipt));
    if (counter === undefined) return earlier;
    // They have no check. A first attempt that has not run before cannot have left one.
    const check =
      isFirstAttempt(Number(operation.check)) && !operation.maybeRetry ? BigInt(ANY_ATTEMPT) : operation.check;
    return among([{ operation: { id: operation.id, check }, dot: counter.dot, stamp: counter.stamp }]);
  }

  /** Makes all versions or none (I600). Returns the context of the last, and of those that replace the same. */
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
    // Encoding the state after each of many siblings would take quadratic time.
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
      // A touch may yield to a delete at once.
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
