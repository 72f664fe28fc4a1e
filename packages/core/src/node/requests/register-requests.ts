/**
 * Clients' reads and writes in strongly consistent buckets: turns a command into an operation on a register, and the
 * operation's outcome into a response.
 */
import { joined, low32 } from "../../base/bytes.js";
import { compute } from "../../base/computation.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { quorumProblem } from "../../base/quorum-arg.js";
import { compareBallots } from "../../consensus/ballot.js";
import type { Condition, Versions } from "../../consensus/conditions.js";
import { expiryInResult, PATCH, TOUCH, WRITE, CHECKED_PATCH } from "../../consensus/functions.js";
import { majorityOf } from "../../consensus/majorities.js";
import type { Operation, Seen } from "../../consensus/operation.js";
import { DRAWN_BY_NODE, type OperationName } from "../../consensus/receipts.js";
import { decodeRegister, hasExpired, NO_REGISTER, type Value } from "../../consensus/register.js";
import { asKeyState } from "../../consensus/shown.js";
import { CHECK_PATCH } from "../../merging/write/patching.js";
import { purgeScopeOf } from "../../versions/operation.js";
import type { GetCommand, Got, PutDone } from "../../wire/messages.js";
import type { Reply, BucketConfig } from "../api/api.js";
import type { Request } from "../api/request.js";
import { callsOf, readCommitted, readLastWritten, runPastIntents, type Done } from "../consensus/past-intents.js";
import { agreedExpiry } from "../plans/clock-check.js";
import type { RegisterParts } from "./collaborators.js";
import { KeyLines } from "../updates/key-lines.js";
import type { RegisterPlan } from "../plans/plans.js";
import { demandsOf } from "../plans/demands.js";

const NOTHING = new Uint8Array();
const NO_CONDITION: Condition = { match: undefined, noneMatch: undefined };
const VALUE_FORGOTTEN = fail(
  "outcome-unknown",
  "the patch has taken effect, but the key was written since, and the value that the patch made is not known any more; read the key",
  "unknown",
);

export class RegisterRequests {
  readonly #lines: KeyLines;

  constructor(readonly node: RegisterParts) {
    this.#lines = new KeyLines(node.clock, node.primitives);
  }

  get(request: Request, command: GetCommand, reply: Reply<Got>): void {
    const problem = quorumProblem("r", command.r);
    if (problem !== undefined) return reply(fail("bad-parameter", problem));
    if (command.lostForMs === undefined) this.#read(request, reply);
    else this.#lines.update(request, command.lostForMs, (answer) => this.#read(request, answer), reply);
  }

  /**
   * Responds from this node's own record alone, for operators. The value may be out of date, or come from a write that
   * a majority never accepts.
   */
  local(request: Request, body: Uint8Array | undefined): Got {
    const { primitives, clock } = this.node;
    const held = body === undefined ? NO_REGISTER : decodeRegister(primitives.text, body);
    const shown = hasExpired(held.content, clock.wallMs()) ? NO_REGISTER : held;
    return { ...this.got(majorityFor(request), shown), needed: 1, received: 1 };
  }

  /** Reads a key whose expiry is in doubt as its last write has left it. */
  getLastWritten(request: Request, reply: Reply<Got>): void {
    this.#read(request, reply, readLastWritten);
  }

  #read(request: Request, reply: Reply<Got>, read = readCommitted): void {
    read(this.node.registers, request, (outcome) =>
      reply(outcome.ok ? ok(this.got(majorityFor(request), outcome.value)) : outcome),
    );
  }

  put(request: Request, plan: RegisterPlan, reply: Reply<PutDone>): void {
    const expiry = this.#expiryOf(request, plan);
    if (!expiry.ok) return reply(expiry);
    const operation = this.#operationOf(plan, expiry.value, this.node.buckets.configOf(request.key.id));
    const { operation: tag, change } = plan;
    const ageMs = tag?.maybeRetry === true ? Math.min(tag.ageMs ?? Infinity, limits.operationMemoryMs) : undefined;
    const pending = this.node.registers.pending(request.key, operation, ageMs, request.deadlineAtMs);
    pending.calls = callsOf(request);
    const end: Reply<Done> = (outcome) => {
      if (!outcome.ok) reply(outcome);
      else if (typeof change === "string")
        reply(ok(this.#done(request, plan, expiryInResult(outcome.value.result) ?? expiry.value, outcome.value)));
      else {
        this.#patchedValue(request, outcome.value, (value) =>
          reply(value ? ok(this.#done(request, plan, expiry.value, outcome.value, value)) : VALUE_FORGOTTEN),
        );
      }
      this.#lines.written(request.key.hash, (got) => isMadeFrom(plan, got));
    };
    const purge = plan.value === undefined ? purgeScopeOf(tag) : undefined;
    if (purge !== undefined) {
      return this.node.registers.purges.mark(request.key.id, purge, request.deadlineAtMs, (marked) =>
        marked.ok ? runPastIntents(this.node.registers, pending, end) : reply(marked),
      );
    }
    if (typeof change === "string") return runPastIntents(this.node.registers, pending, end);
    // The patch is validated here, so that an invalid one costs the proposer no round.
    const { patch } = change;
    let cancelTimer: (() => void) | undefined;
    const giveUp = compute(this.node.primitives, CHECK_PATCH, { patch }, (checked) => {
      cancelTimer?.();
      if (checked.ok) runPastIntents(this.node.registers, pending, end);
      else
        reply(
          checked.failure.code === "overloaded" ? { ok: false, failure: pending.failed(checked.failure) } : checked,
        );
    });
    const { clock } = this.node;
    if (giveUp !== undefined)
      cancelTimer = clock.after(Math.max(0, request.deadlineAtMs - clock.monotonicMs()), giveUp);
  }

  /**
   * Finds the value that a patch has produced, for its response. It is undefined if a retry comes so late that the value
   * is no longer known, or may have been purged. The key's current value would not do: two callers that increment a
   * counter could then get the same number.
   */
  #patchedValue({ key, deadlineAtMs }: Request, done: Done, then: (value: Uint8Array | undefined) => void): void {
    const own = ownValueOf(done);
    if (own !== undefined) return then(own.bytes);
    const { purges, answers } = this.node.registers;
    purges.mayHaveErased(key.id, done.ballot, deadlineAtMs, (erased) => {
      if (!erased.ok || erased.value) then(undefined);
      else if (done.result.length > 0) then(done.result);
      else answers.recall(key, done.ballot, (result) => then(result.length > 0 ? result : undefined));
    });
  }

  /** When the written value expires, in milliseconds since the epoch; undefined for never. */
  #expiryOf(request: Request, { expiresAtMs, ttlSeconds }: RegisterPlan): Outcome<number | undefined> {
    if (!ttlSeconds) return ok(expiresAtMs);
    const { clock, membership } = this.node;
    return agreedExpiry(clock.wallMs(), membership.clockDoubt, ttlSeconds, majorityFor(request));
  }

  #operationOf(plan: RegisterPlan, expiresAtMs: number | undefined, bucket: BucketConfig): Operation {
    const { value: bytes, contentType, writer, change } = plan;
    const name = this.#nameOf(plan);
    const condition = this.#conditionOf(plan);
    const value = bytes && { bytes, contentType, expiresAtMs, writer };
    if (typeof change === "string")
      return { function: change === "touch" ? TOUCH : WRITE, argument: { condition, value }, name };
    const { patch, keepsExpiry } = change;
    const valueBytesMax = Math.min(this.node.settings.valueBytesMax, patch.resultBytesMax ?? Infinity);
    const argument = { condition, value, patch, keepsExpiry, valueBytesMax };
    if (bucket.schema === undefined) return { function: PATCH, argument, name };
    return { function: CHECKED_PATCH, argument: { ...argument, demands: demandsOf(bucket) }, name };
  }

  /**
   * The name under which consensus deduplicates the write. A write without an operation id gets a random one, because
   * this node repeats the write if the proposer changes.
   */
  #nameOf({ operation: tag, ifAbsent }: RegisterPlan): OperationName {
    const { primitives, rng } = this.node;
    // `tag.check` is the client's checksum of the write, which detects an idempotency key that is reused for a
    // different write. That checksum leaves out the condition `ifAbsent`, so the condition is added here, to make a
    // conditional write differ from an unconditional one.
    if (tag !== undefined) return { id: primitives.hash64(tag.id), check: (low32(tag.check) ^ Number(ifAbsent)) >>> 0 };
    return { id: joined(rng.float() * 2 ** 32, rng.float() * 2 ** 32), check: DRAWN_BY_NODE };
  }

  /** Parses the write's conditions. A version string that this cluster has not issued matches no version. */
  #conditionOf({ ifAbsent, ifMatch, ifNoneMatch }: RegisterPlan): Condition {
    if (!ifAbsent && ifMatch === undefined && ifNoneMatch === undefined) return NO_CONDITION;
    const parsed = (texts: RegisterPlan["ifMatch"]): Versions | undefined =>
      typeof texts === "object" ? texts.flatMap((text) => this.node.registers.versions.parse(text) ?? []) : texts;
    return { match: parsed(ifMatch), noneMatch: ifAbsent ? "any" : parsed(ifNoneMatch) };
  }

  /** Builds the response to a read from a register's state. `needed` is the size of a majority of its owners. */
  got(needed: number, seen: Seen): Got {
    const { registers, states } = this.node;
    const { value, version } = seen.content;
    const body = value === undefined ? NOTHING : states.encode(asKeyState(seen));
    const text = value && registers.versions.format(version);
    return { kind: "got", body, context: NOTHING, needed, received: needed, fallbacks: 0, version: text };
  }

  #done(request: Request, plan: RegisterPlan, expiry: number | undefined, done: Done, value?: Uint8Array): PutDone {
    const isDelete = plan.value === undefined;
    const needed = majorityFor(request);
    const own = ownValueOf(done);
    return {
      kind: "put-done",
      context: NOTHING,
      siblings: isDelete ? 0 : 1,
      value,
      expiresAtMs: own === undefined ? expiry : own.expiresAtMs,
      version: isDelete ? undefined : this.node.registers.versions.format(done.ballot),
      needed,
      received: needed,
      fallbacks: 0,
    };
  }
}

/**
 * The value that a write has stored, if the operation's outcome includes the key's state and no later write has
 * replaced that value.
 */
function ownValueOf({ ballot, seen }: Done): Value | undefined {
  return seen !== undefined && compareBallots(seen.content.version, ballot) === 0 ? seen.content.value : undefined;
}

function isMadeFrom({ ifAbsent, ifMatch }: RegisterPlan, { version }: Got): boolean {
  return version === undefined ? ifAbsent : typeof ifMatch === "object" && ifMatch.includes(version);
}

function majorityFor({ placement }: Request): number {
  return majorityOf(placement.named.reads);
}
