/**
 * What a transaction does at each of its keys: it *claims* the key by storing an intent, and later resolves that
 * intent. Both steps are harmless to repeat.
 */
import { equalBytes, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "../ballot.js";
import type { Occasion, RegisterFunction, RegisterStep } from "../operation.js";
import { hasExpired, type Content } from "../register.js";
import { decodeIntent, encodeIntent, isSameAttempt, readAttempt, readVerdict, resolved } from "./intent.js";
import { writeAttempt, writeVerdict, type Attempt, type Intent, type Verdict } from "./intent.js";

export interface Claim<Argument> {
  readonly attempt: Attempt;
  readonly argument: Argument;
  /**
   * The outcome of another transaction whose intent was found on this key. The operation that stores this transaction's
   * intent first applies or drops the other one. Both happen in one step, so that no third transaction can lock the key
   * in between.
   */
  readonly verdict: Verdict | undefined;
}

/** The result of locking a key for a transaction, by storing an intent. */
export interface Claimed {
  /** The ballot of the stored intent, which the transaction's commit must name. */
  readonly ballot: Ballot;
  /** The result of the function that the transaction runs on this key. */
  readonly result: Uint8Array;
}

/**
 * Wraps a function on registers for use in a transaction: what the function would write is stored as an intent instead.
 * If it writes nothing, the key still gets an intent. Otherwise two transactions could each change what the other has
 * only checked (I371). If the function rejects the operation, that error is returned, and nothing is stored.
 */
export function claiming<Argument>(inner: RegisterFunction<Argument>): RegisterFunction<Claim<Argument>> {
  return {
    name: `claim-${inner.name}`,
    workOn: ({ version, value }, { argument }) => inner.workOn?.({ version, value, intent: undefined }, argument),
    apply(content, claim, occasion) {
      const met = content.intent && decodeIntent(occasion.primitives.text, content.intent);
      const step = applyClaim(inner, content, met, claim, occasion);
      // Storing an intent creates no new version of the key. But `applyClaim` may first have applied `met`, the intent
      // that an earlier transaction had left on the key. The version that results from it must get the timestamp of
      // `met`.
      return step.kind === "done" && met !== undefined ? { ...step, stamp: met.stamp } : step;
    },
    write(writer, { attempt, argument, verdict }) {
      writeAttempt(writer, attempt);
      writer.u8(verdict === undefined ? 0 : 1);
      if (verdict !== undefined) writeVerdict(writer, verdict);
      inner.write(writer, argument);
    },
    read: (reader) => ({
      attempt: readAttempt(reader),
      verdict: reader.u8() === 0 ? undefined : readVerdict(reader),
      argument: inner.read(reader),
    }),
  };
}

function applyClaim<Argument>(
  inner: RegisterFunction<Argument>,
  content: Content,
  met: Intent | undefined,
  { attempt, argument, verdict }: Claim<Argument>,
  occasion: Occasion,
): RegisterStep {
  const { text } = occasion.primitives;
  const run = (on: Content, ballot = occasion.ballot): RegisterStep => {
    // `inner` is the operation that the transaction performs at this key, and `on` is the content to run it on. The
    // proposer may have run the operation's expensive part in advance (`computed`), on the key's stored value. That
    // result is not valid if `on` has another value, taken from another transaction's intent.
    const computed = on.value === content.value ? occasion.computed : undefined;
    return inner.apply(on, argument, { ...occasion, ballot, computed });
  };
  let free = content;
  if (met !== undefined) {
    const before = resolved(content, met, undefined);
    if (isSameAttempt(met.attempt, attempt)) return claimed(text, run(before, met.ballot), met.ballot, undefined);
    if (verdict !== undefined && covers(verdict, met.attempt)) free = resolved(content, met, verdict.applies);
    else if (isEarlier(met.attempt, attempt)) free = before;
    else {
      const after = resolved(content, met, met.ballot);
      // The key has the intent of another transaction (`met`), whose outcome is not known here. The key's value without
      // that intent (`before`) or with it (`after`) is past its expiry. The proposer normally deletes an expired value
      // before it runs an operation, but cannot while the key has an intent. The operation's condition must not see the
      // expired value, so wait until the intent is resolved.
      if (hasExpired(before, occasion.nowMs) || hasExpired(after, occasion.nowMs)) return { kind: "blocked" };
      // Another transaction has an intent on this key, so the key will have the content `before` if that transaction
      // aborts, and `after` if it commits. If the operation is rejected in the same way for both, for example by a
      // failed condition, it need not wait for the outcome.
      const step = run(before);
      const other = step.kind === "refused" ? run(after) : step;
      const failsAnyway =
        step.kind === "refused" && other.kind === "refused" && other.failure.detail === step.failure.detail;
      return failsAnyway ? step : { kind: "blocked" };
    }
    // The key has an intent (`met`) whose transaction attempt is known to have committed or aborted, and `free` is the
    // key's content with that intent resolved accordingly. The value in `free` is past its expiry, and only the intent
    // has kept it from being deleted. So store `free`, without a new intent yet. The coordinator then sends this
    // operation again, and the proposer deletes the value before running it.
    if (hasExpired(free, occasion.nowMs)) return { kind: "done", next: free };
  }
  const step = run(free);
  if (step.kind !== "done") return step;
  const change = step.next === undefined ? "none" : (step.next.value ?? "delete");
  const { ballot, stamp } = occasion;
  return claimed(text, step, ballot, { ...free, intent: encodeIntent(text, { attempt, ballot, stamp, change }) });
}

/**
 * Whether `a` is an earlier attempt of the same transaction as `b`. If so, `a` was aborted, because otherwise `b` could
 * not have begun.
 */
function isEarlier(a: Attempt, b: Attempt): boolean {
  return equalBytes(a.name, b.name) && compareBallots(a.begun, b.begun) < 0;
}

function covers({ attempt }: Verdict, other: Attempt): boolean {
  return isSameAttempt(other, attempt) || isEarlier(other, attempt);
}

/**
 * Makes up an outcome for the transaction `name` that drops the intents of all its attempts, even of a pending one.
 * This is only for a transaction that never commits, such as one that merely locks keys while a client reads them (a
 * reservation).
 */
export function droppingAll(name: Uint8Array): Verdict {
  return { attempt: { name, begun: { epoch: 2 ** 32 - 1, round: 0, n: 0 } }, applies: undefined };
}

function claimed(text: TextCodec, step: RegisterStep, ballot: Ballot, next: Content | undefined): RegisterStep {
  if (step.kind !== "done") return step;
  const writer = new Writer(text);
  writeBallot(writer, ballot);
  if (step.result !== undefined) writer.raw(step.result);
  return { kind: "done", next, result: writer.view() };
}

/**
 * Decodes the result of storing a transaction's intent. Undefined if that step has only removed another transaction's
 * intent, and must be sent again.
 */
export function decodeClaimed(text: TextCodec, result: Uint8Array): Claimed | undefined {
  if (result.length === 0) return undefined;
  const reader = new Reader(text, result);
  return { ballot: readBallot(reader), result: reader.raw(reader.remaining) };
}

/**
 * Applies or drops the key's intent according to the transaction's outcome. It does nothing unless the intent belongs
 * to the verdict's attempt, or to an earlier attempt of that transaction.
 */
export const RESOLVE: RegisterFunction<Verdict> = {
  name: "transaction-resolve",
  apply(content, verdict, { primitives }) {
    const met = content.intent && decodeIntent(primitives.text, content.intent);
    if (met === undefined || !covers(verdict, met.attempt)) return { kind: "done" };
    return { kind: "done", next: resolved(content, met, verdict.applies), stamp: met.stamp };
  },
  write: writeVerdict,
  read: readVerdict,
};
