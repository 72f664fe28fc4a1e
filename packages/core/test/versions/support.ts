/** Writers, names and generators shared by the tests of versions/. */
import * as fc from "fast-check";
import { Reader, Writer } from "../../src/base/bytes.js";
import { stampMs, type Stamp } from "../../src/base/hlc.js";
import { earlierAttempt } from "../../src/receipts/earlier-attempt.js";
import type { Dot, Lifetime } from "../../src/versions/actor.js";
import { compareDots, formatDot } from "../../src/versions/actor.js";
import type { CausalContext } from "../../src/versions/context.js";
import { EMPTY_CONTEXT, contextOf } from "../../src/versions/context.js";
import { EMPTY_STATE, valued } from "../../src/versions/key-state.js";
import type { ConflictMode, KeyState } from "../../src/versions/key-state.js";
import { merge, normalize } from "../../src/versions/merge.js";
import type { Operation } from "../../src/versions/operation.js";
import type { PastOperation } from "../../src/versions/past-operation.js";
import { operationsLeaving, operationsOf } from "../../src/versions/retries.js";
import type { Extension } from "../../src/versions/sibling.js";
import { decodeState, encodeState } from "../../src/versions/state-codec.js";
import { parseTouch, touchOf } from "../../src/versions/touch.js";
import { lifetimeAfterMerge, stampFloor, write } from "../../src/versions/write.js";
import type { WriteResult } from "../../src/versions/write.js";
import { testPrimitives } from "../primitives.js";

export const bytes = (text: string): Uint8Array => Uint8Array.from(text, (letter) => letter.charCodeAt(0));
export const stamp = (value: number): Stamp => value as Stamp;

export const dotAt = (instance: number, n: number, chain = 0, boot = 1, birth = 1): Dot => ({
  actor: { instance, boot, birth, chain },
  n,
});

export function encoded(state: KeyState): Uint8Array {
  const writer = new Writer(testPrimitives.text);
  encodeState(writer, state);
  return writer.take();
}

export function decoded(source: Uint8Array): KeyState {
  const reader = new Reader(testPrimitives.text, source);
  const state = decodeState(reader);
  reader.finish();
  return state;
}

/** A state as text; equal states give equal texts. */
export const canon = (state: KeyState): string => Buffer.from(encoded(state)).toString("hex");

/** What makes a write a touch of this state; undefined if it has no value. */
export function touching(state: KeyState): Extension["touch"] {
  return valued(state).length === 0 ? undefined : parseTouch(touchOf(valued(state)));
}

export const dotsOf = (state: KeyState): string[] => state.siblings.map((sibling) => formatDot(sibling.dot)).sort();

export interface PutOptions extends Extension {
  readonly receipt?: Operation;
  readonly context?: CausalContext;
  readonly value?: string;
  readonly deleted?: boolean;
  readonly contentType?: string;
  readonly operation?: Operation;
  /** The error of this node's clock in milliseconds. Stamps still exceed their floor. */
  readonly skew?: number;
  /** A stamp to use instead of the clock's. */
  readonly stampedAt?: Stamp;
  readonly isCurrentInstance?: (instance: number) => boolean;
  readonly expiresAtMs?: number;
  readonly writer?: string;
  readonly isFallback?: boolean;
}

/** One replica of one key: the state, and the lifetime stored with it. */
export class Replica {
  state: KeyState = EMPTY_STATE;
  lifetime: Lifetime | undefined;
  boot = 1;
  births = 0;
  retired = 0;
  readonly dots: string[] = [];
  readonly #journal: PastOperation[] = [];

  constructor(
    readonly instance: number,
    readonly mode: ConflictMode = "siblings",
    readonly ticks: { now: number } = { now: 1000 },
  ) {}

  put(options: PutOptions = {}): WriteResult {
    const context = options.context ?? EMPTY_CONTEXT;
    const now = ++this.ticks.now + (options.skew ?? 0);
    const fresh = { boot: this.boot, birth: this.births + 1 };
    const result = write(this.state, {
      mode: this.mode,
      instance: this.instance,
      lifetime: this.lifetime,
      fresh,
      context,
      stamp: options.stampedAt ?? stamp(Math.max(now, stampFloor(this.state, context) + 1)),
      deleted: options.deleted ?? false,
      contentType: options.contentType ?? "text/plain",
      value: bytes(options.value ?? `${this.instance}-${now}`),
      changes: options.changes,
      touch: options.touch,
      receipt: options.receipt,
      origin: {
        node: `n${this.instance}`,
        fallback: options.isFallback ?? false,
        context: !context.vector.isEmpty,
        ...(options.writer !== undefined && { writer: options.writer }),
      },
      ...(options.expiresAtMs !== undefined && { expiresAtMs: options.expiresAtMs }),
      ...(options.operation && { operation: options.operation }),
      ...(options.isCurrentInstance && { isCurrentInstance: options.isCurrentInstance }),
    });
    if (result.lifetime === fresh) this.births++;
    this.#journal.push(...operationsLeaving([this.state], result.state));
    this.state = result.state;
    this.lifetime = result.lifetime;
    this.retired += result.retired;
    this.dots.push(formatDot(result.dot));
    return result;
  }

  /** What the replica knows of an operation, from its state and from its journal. */
  known(operation: Operation, mismatchSinceMs = 0) {
    const receipts = [...operationsOf(this.state), ...this.#journal]
      .filter((past) => past.operation.id.join() === operation.id.join())
      .sort((a, b) => compareDots(a.dot, b.dot));
    const earlier = earlierAttempt(receipts, {
      isSame: (past) => past.operation.check === operation.check,
      isCovered: ({ dot }) => this.state.vector.covers(dot),
      isRecent: (past) => stampMs(past.stamp) >= mismatchSinceMs,
      isComplete: () => true,
    });
    if (earlier.kind === "done") return { kind: "same", ...earlier.receipt } as const;
    return earlier.kind === "mismatch" ? ({ kind: "mismatch" } as const) : undefined;
  }

  /** Writes an operation as a coordinator does: not again if it is known. */
  putOnce(options: PutOptions & { readonly operation: Operation }): void {
    if (this.known(options.operation) === undefined) this.put(options);
  }

  receive(state: KeyState): void {
    this.lifetime = lifetimeAfterMerge(this.state.vector, this.instance, this.lifetime, state.vector);
    const merged = merge(this.state, state, this.mode);
    this.#journal.push(...operationsLeaving([this.state, state], merged));
    this.state = normalize(merged, this.mode, () => this.#journal);
  }

  read(): CausalContext {
    return contextOf(this.state);
  }

  /** Loses the record and its lifetime, as after a lost disk, a failed checksum, a reaped tombstone or a handoff. */
  lose(): void {
    this.state = EMPTY_STATE;
    this.lifetime = undefined;
  }
}

/** Expiry times are between 1 and this, unrelated to the clocks: they must not influence any order. */
export const EXPIRY_MAX = 4;

export type Step =
  | {
      readonly kind: "put";
      readonly at: number;
      readonly context: number;
      readonly deleted: boolean;
      readonly operation: number;
      readonly skew: number;
      /** 0: never expires. Tombstones never do. */
      readonly expiry: number;
      /** 0: gives no name. */
      readonly writer: number;
    }
  | { readonly kind: "merge"; readonly from: number; readonly to: number }
  | { readonly kind: "lose"; readonly at: number };

/**
 * Runs steps on some replicas and returns every state that any of them ever had. Contexts are chosen from all that
 * clients have received.
 */
export function play(replicas: readonly Replica[], steps: readonly Step[]): KeyState[] {
  const contexts: CausalContext[] = [EMPTY_CONTEXT];
  const operationContexts = new Map<number, CausalContext>();
  const states: KeyState[] = [EMPTY_STATE];
  const replicaAt = (i: number): Replica => replicas[i % replicas.length] as Replica;
  for (const step of steps) {
    const at = replicaAt(step.kind === "merge" ? step.to : step.at);
    if (step.kind === "lose") at.lose();
    else if (step.kind === "merge") at.receive(replicaAt(step.from).state);
    else {
      contexts.push(at.read());
      const drawn = contexts[step.context % contexts.length] as CausalContext;
      const isExpiring = step.expiry > 0 && (!step.deleted || step.operation > 0);
      const expiry = isExpiring ? { expiresAtMs: step.expiry } : {};
      const writer = step.writer === 0 ? {} : { writer: `w${step.writer}` };
      const options = { deleted: step.deleted, skew: step.skew, ...expiry, ...writer };
      if (step.operation === 0) contexts.push(at.put({ ...options, context: drawn }).context);
      else {
        // A retry repeats the request, so it has the context of the first attempt.
        const context = operationContexts.get(step.operation) ?? drawn;
        operationContexts.set(step.operation, context);
        at.putOnce({
          ...options,
          deleted: false,
          context,
          value: `op${step.operation}`,
          operation: operationOf(step.operation),
        });
      }
    }
    states.push(at.state);
  }
  return states;
}

export function operationOf(number: number): Operation {
  const id = new Uint8Array(16);
  id[15] = number;
  return { id, check: BigInt(number) * 7n };
}

/** Steps on three replicas. `operations`: the number of operations that are retried among them; 0 for none. */
export function stepsArbitrary(maxLength: number, operations: number, losses = true): fc.Arbitrary<Step[]> {
  const at = fc.nat(2);
  const put = fc.record({
    kind: fc.constant("put" as const),
    at,
    context: fc.oneof(fc.constant(0), fc.nat(1000)),
    deleted: fc.boolean(),
    operation: operations === 0 ? fc.constant(0) : fc.nat(operations),
    skew: fc.integer({ min: -5, max: 5 }),
    expiry: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: EXPIRY_MAX })),
    writer: fc.nat(2),
  });
  const join = fc.record({ kind: fc.constant("merge" as const), from: at, to: at });
  const loss = fc.record({ kind: fc.constant("lose" as const), at });
  return fc.array(
    fc.oneof(
      { weight: 5, arbitrary: put },
      { weight: 5, arbitrary: join },
      { weight: losses ? 1 : 0, arbitrary: loss },
    ),
    { maxLength },
  );
}
