/** What a transaction does at each of its keys: it stores an intent, and later resolves it. Both are harmless to repeat. */
import { equalBytes, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "../ballot.js";
import type { Occasion, RegisterFunction, RegisterStep } from "../operation.js";
import { hasExpired, type Content } from "../register.js";
import { decodeIntent, encodeIntent, isSameAttempt, readAttempt, readVerdict, resolved } from "./intent.js";
import { writeAttempt, writeVerdict, type Attempt, type Intent, type Verdict } from "./intent.js";

export interface Claim<Argument> {
  readonly attempt: Attempt;
  readonly argument: Argument;
  /** On an intent that was in the way. It is resolved in the same step, so that no third transaction comes between. */
  readonly verdict: Verdict | undefined;
}

/** A claim that has succeeded. */
export interface Claimed {
  /** Of the intent. */
  readonly ballot: Ballot;
  /** Of the function that was claimed for. */
  readonly result: Uint8Array;
}

/**
 * Makes a step of a transaction from any function on registers: what the function would write becomes an intent. If it
 * writes nothing, the key is claimed all the same, or two transactions could each change what the other has checked (I371).
 * If it refuses, its failure is the reason, and nothing is stored.
 */
export function claiming<Argument>(inner: RegisterFunction<Argument>): RegisterFunction<Claim<Argument>> {
  return {
    name: `claim-${inner.name}`,
    workOn: ({ version, value }, { argument }) => inner.workOn?.({ version, value, intent: undefined }, argument),
    apply(content, claim, occasion) {
      const met = content.intent && decodeIntent(occasion.primitives.text, content.intent);
      const step = applyClaim(inner, content, met, claim, occasion);
      // A claim makes no version of its own, but may apply the intent that was in its way.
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
    // What was computed ahead does not hold for the value of another transaction's intent.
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
      // No condition is judged on a value that only the intent keeps from being deleted.
      if (hasExpired(before, occasion.nowMs) || hasExpired(after, occasion.nowMs)) return { kind: "blocked" };
      // A condition that fails in the same way however the other transaction ends need not wait for it.
      const step = run(before);
      const other = step.kind === "refused" ? run(after) : step;
      const failsAnyway =
        step.kind === "refused" && other.kind === "refused" && other.failure.detail === step.failure.detail;
      return failsAnyway ? step : { kind: "blocked" };
    }
    // A value does not expire under an intent. Now the proposer may delete it, before the claim is sent again.
    if (hasExpired(free, occasion.nowMs)) return { kind: "done", next: free };
  }
  const step = run(free);
  if (step.kind !== "done") return step;
  const change = step.next === undefined ? "none" : (step.next.value ?? "delete");
  const { ballot, stamp } = occasion;
  return claimed(text, step, ballot, { ...free, intent: encodeIntent(text, { attempt, ballot, stamp, change }) });
}

/** Whether `a` is an earlier attempt of the same transaction. It was aborted, or `b` could not have begun. */
function isEarlier(a: Attempt, b: Attempt): boolean {
  return equalBytes(a.name, b.name) && compareBallots(a.begun, b.begun) < 0;
}

function covers({ attempt }: Verdict, other: Attempt): boolean {
  return isSameAttempt(other, attempt) || isEarlier(other, attempt);
}

/** The verdict on every attempt of a transaction that never commits, such as a reservation. It holds while they are pending, too. */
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

/** Undefined if the claim has only cleared its way, and must be sent again. */
export function decodeClaimed(text: TextCodec, result: Uint8Array): Claimed | undefined {
  if (result.length === 0) return undefined;
  const reader = new Reader(text, result);
  return { ballot: readBallot(reader), result: reader.raw(reader.remaining) };
}

/** Applies or drops the key's intent, if it belongs to the verdict's attempt. */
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
