/**
 * Forwards a request to an owner of its key. If that owner does not respond, a read goes to the next owner. So does a
 * write with an operation id: the next owner searches for the earlier attempt, and if both create a version, the two
 * count as one. A write without an id goes to the next owner only if the first certainly did not start it.
 *
 * A request is forwarded only once. A member that receives a forwarded request and does not own the key refuses it, and
 * sends its assignment; if that is newer, this node tries the new owners. If no owner seems alive, this node
 * coordinates a sloppy request itself (Dynamo §4.6), and gives the write an operation id if the client gave none.
 *
 * Owners that are not slow are asked first. A read is hedged: if its owner falls behind, the next one is asked as well.
 * A write is never hedged, so it is sent only to an owner that has responded to a recent ping (decision 99).
 */
import { CLIENT_GONE, fail, ok, type Failure, type Outcome } from "../../base/failure.js";
import { contentTypeProblem } from "../../base/names.js";
import { forwardedOperation, OPERATION_ID_BYTES } from "../../versions/operation.js";
import type { TracedAnswer } from "../../base/trace.js";
import type { FunctionReply } from "../../wire/function-messages.js";
import type { GetCommand, Got, Message, OperationTag, PutCommand, PutDone } from "../../wire/messages.js";
import type { Fenced } from "../../wire/ring-messages.js";
import type { Reply } from "../api/api.js";
import type { CallRecord, Request } from "../api/request.js";
import type { NoReply } from "../rpc/calls.js";
import { tooBusy } from "../rpc/busy.js";
import { isBlindDelete } from "../plans/command-check.js";
import type { ForwardingParts } from "./collaborators.js";

/**
 * A request that is safe to repeat goes to the next owner if the current one has not responded within this fraction of
 * the remaining time.
 */
const FIRST_TRY_SHARE = 1 / 3;
/**
 * The owner gets slightly less than the remaining time, so that its own error, which explains more, arrives before this
 * node gives up.
 */
const OWNER_SHARE = 0.9;

interface Passed<T extends Got | PutDone | FunctionReply> {
  readonly request: Request;
  /**
   * Builds the message for the next owner. `again` is true if an owner that was asked earlier may have started the
   * request.
   */
  readonly message: (again: boolean, owner: string) => Message;
  readonly reply: Reply<T>;
  readonly wanted: T["kind"];
  /** The request may go to the next owner even if an earlier one may have started it. */
  readonly isRepeatable: boolean;
  /** Coordinates the request on this node. */
  readonly here: (again: boolean, reply: Reply<T>) => void;
  /** Whether this node may coordinate the request itself, as a fallback, if no owner responds. */
  readonly asFallback: boolean;
  /**
   * Chooses which of these owners to ask, and in which order. By default all are asked: slow ones last, and the others
   * in random order, so that they coordinate equally often.
   */
  readonly rank?: (owners: readonly string[]) => readonly string[];
  /**
   * Set for the requests of a document, which should all run at one owner. Such a request keeps waiting for a busy
   * owner, and passes an `overloaded` refusal on to the client, because a write at the next owner would create a
   * sibling.
   */
  readonly staysWithBusy?: boolean;
}

/** How long a forwarded request waits for one owner before it also asks the next. */
interface Patience {
  readonly patienceMs: number;
  /**
   * For how long after a request was forwarded to an owner its response is still accepted, even if another owner has
   * been asked meanwhile.
   */
  readonly leftMs: number;
  /**
   * Whether the request may be forwarded to another owner before `patienceMs` have passed, as soon as the owner that
   * has it turns slow or silent.
   */
  readonly isWatched: boolean;
  readonly isWrite: boolean;
  /**
   * Whether this is a request of a document. All requests of a document are routed to the same owner, so that its
   * writes run one after another and create no siblings. Such a request therefore stays with its owner for as long as
   * that owner responds.
   */
  readonly hasRole: boolean;
}

export class Forwarding {
  constructor(readonly node: ForwardingParts) {}

  /**
   * Forwards a read. `here` coordinates it on this node instead: if this node turns out to be an owner, or if no owner
   * responds and `asFallback` allows it.
   */
  get(
    request: Request,
    command: GetCommand,
    reply: Reply<Got>,
    here: (reply: Reply<Got>) => void,
    asFallback: boolean,
  ): void {
    if (command.hops > 0) return reply(notOwner(this.node.self));
    const message = { ...command, hops: 1 };
    this.pass({
      request,
      message: () => message,
      reply,
      wanted: "got",
      isRepeatable: true,
      here: (_, answer) => here(answer),
      asFallback,
      ...this.#routeOf(request, command),
    });
  }

  /**
   * Forwards a write to an owner. If this node turns out to be an owner itself, or no owner responds and `asFallback`
   * allows it, the callback `here` coordinates the write on this node instead. It gets the command with the operation
   * id that the owners were sent, so that it can recognize an attempt which one of them has begun.
   */
  put(
    request: Request,
    command: PutCommand,
    reply: Reply<PutDone>,
    here: (command: PutCommand, reply: Reply<PutDone>) => void,
    asFallback: boolean,
  ): void {
    if (command.hops > 0) return reply(notOwner(this.node.self));
    // A delete without a context is never sent to a second owner. Suppose the second finds nothing to delete and the
    // client goes on to write the key. If the silent first owner then wakes up, it may know nothing of the second
    // attempt, and would delete the new value.
    const isTraceless = isBlindDelete(command);
    const operation = command.operation ?? (asFallback && !isTraceless ? this.#name() : undefined);
    const named = (again: boolean): PutCommand =>
      operation === undefined
        ? command
        : { ...command, operation: again ? { ...operation, maybeRetry: true } : operation };
    // A write may repeat the content type of a stored value, which can have any length if an embedded node of release
    // 0.7 or earlier has written it. An owner would take that for a malformed message and close the connection, so such
    // a write is not forwarded.
    const problem = contentTypeProblem(command.contentType);
    if (problem !== undefined) return asFallback ? here(named(false), reply) : reply(fail("bad-parameter", problem));
    this.pass({
      request,
      wanted: "put-done",
      isRepeatable: operation !== undefined && !isTraceless,
      message: (again) => ({ ...named(again), hops: 1 }),
      reply,
      here: (again, answer) => here(named(again), answer),
      asFallback,
      ...this.#routeOf(request, command),
    });
  }

  /**
   * Whether this node coordinates the request itself, instead of forwarding it. Any owner does, except for a document:
   * its requests go to the first owner that seems alive and is not slow.
   */
  isHere(request: Request, command: GetCommand | PutCommand): boolean {
    if (!request.placement.all.includes(this.node.self)) return false;
    if (command.hops > 0 || !isOfDocument(command)) return true;
    return this.#inOrder(request, true, this.#routeOf(request, command).rank).length === 0;
  }

  /**
   * Routes all requests of a document to the same owner, so that its writes run one after another and create no
   * siblings. A node that is an owner itself forwards only to the owners that come before it in the preference list.
   */
  #routeOf(request: Request, command: GetCommand | PutCommand): Pick<Passed<Got>, "rank" | "staysWithBusy"> {
    if (!isOfDocument(command)) return {};
    const { self, slowMembers } = this.node;
    const rank = (owners: readonly string[]): readonly string[] => {
      const { reads, all } = request.placement;
      const order = [...slowMembers.slowLast(reads), ...all, self];
      const isBefore = (owner: string): boolean => order.indexOf(owner) < order.indexOf(self);
      return slowMembers.slowLast(owners).filter((owner) => isBefore(owner) && !slowMembers.isSilent(owner));
    };
    return { rank, staysWithBusy: true };
  }

  /** Creates an operation id for a write whose client gave none. Only this node will repeat that write. */
  #name(): OperationTag {
    const random = Uint8Array.from({ length: OPERATION_ID_BYTES }, () => Math.floor(this.node.rng.float() * 256));
    const { id, check } = forwardedOperation(this.node.identity.instance, random);
    return { id, check, maybeRetry: false };
  }

  pass<T extends Got | PutDone | FunctionReply>(passed: Passed<T>): void {
    const { request, message, wanted, isRepeatable, here, asFallback } = passed;
    const { deadlineAtMs } = request;
    let owners: string[] = [];
    let refusal: Outcome<never> | undefined;
    /** An owner that was asked may have started the write. A later refusal by another owner does not change that. */
    let mayHaveBegun = false;
    let answered = false;
    const isWrite = wanted !== "got";
    const reply: Reply<T> = (outcome) => {
      if (answered) return;
      answered = true;
      const isUnknown = isWrite && mayHaveBegun && !outcome.ok;
      passed.reply(isUnknown ? { ok: false, failure: { ...outcome.failure, effect: "unknown" } } : outcome);
    };
    const attempt = (index: number): void => {
      if (request.isCancelled) return reply(CLIENT_GONE);
      const leftMs = deadlineAtMs - this.node.clock.monotonicMs();
      const owner = owners[index];
      if (owner === undefined || leftMs <= 0) {
        // If an owner is up but refused (overloaded, clock skew), do not coordinate here: that would only move its load.
        if (leftMs > 0 && refusal === undefined && asFallback) return here(mayHaveBegun, reply);
        return reply(refusal ?? unreachable(new Set(owners).size, "none"));
      }
      const { slowMembers } = this.node;
      const hasRole = passed.staysWithBusy === true;
      if (index === 0 && (isWrite || hasRole) && slowMembers.defers(owner, hasRole, start)) return;
      const isLast = index === owners.length - 1 && !asFallback;
      const isWatched = isRepeatable && !isLast;
      const patienceMs = isWatched && !hasRole ? leftMs * FIRST_TRY_SHARE : leftMs;
      let isPassed = false;
      this.#askOnce(
        request,
        owner,
        message(mayHaveBegun, owner),
        { patienceMs, leftMs: isWrite ? leftMs : patienceMs, isWatched, isWrite, hasRole },
        (answer) => {
          if (answer.kind === wanted) return reply(ok(answer as T));
          // This node has stopped waiting for the owner, and has asked the next one already. So the owner's late error
          // is ignored.
          if (isPassed) return;
          isPassed = true;
          if (answer.kind === "fenced") return fenced(index, answer);
          mayHaveBegun ||= !neverBegan(answer);
          if (answer.kind === "busy") refusal = tooBusy(1, "none");
          const mayGoOn = isRepeatable || !mayHaveBegun;
          if (answer.kind === "failed") {
            const failed: Outcome<never> = { ok: false, failure: answer.failure };
            if (!isPassing(failed.failure) || !mayGoOn) return reply(failed);
            if (isBusy(failed.failure)) refusal = failed;
          }
          if (passed.staysWithBusy === true && refusal?.ok === false && refusal.failure.code === "overloaded")
            return reply(refusal);
          if (!mayGoOn) return reply(unreachable(new Set(owners).size, "unknown"));
          attempt(index + 1);
        },
      );
    };
    const fenced = (index: number, answer: Fenced): void => {
      const { self, fence, placements } = this.node;
      const { partition } = request.key;
      const owner = owners[index] as string;
      fence.reconcile(owner, partition, answer, (isLevel) => {
        if (answered) return;
        if (placements.of(partition).epoch === request.placement.epoch) {
          // The owner had an older assignment than this node. Now that it has the newer one, it is asked once more,
          // after the others.
          if (isLevel && owners.indexOf(owner) === index) owners.push(owner);
          return attempt(index + 1);
        }
        request.placement = placements.of(partition);
        if (request.placement.all.includes(self)) return here(mayHaveBegun, reply);
        start();
      });
    };
    const start = (): void => {
      owners = this.#inOrder(request, asFallback, passed.rank);
      attempt(0);
    };
    if (!isWrite) this.node.slowMembers.judge.countRead();
    start();
  }

  /**
   * Sends the request to one owner. If the next owner should be asked before this one has responded, `done` is called
   * with "lost". It is then called again with the response, if that still comes within `leftMs`: an owner that has
   * started a write may need all the remaining time.
   */
  #askOnce(
    request: Request,
    owner: string,
    message: Message,
    patience: Patience,
    done: (answer: Message | NoReply) => void,
  ): void {
    const { clock, deadlines } = this.node;
    const { patienceMs, leftMs } = patience;
    const nowMs = clock.monotonicMs();
    const call: CallRecord = { member: owner, asked: "coordinate", askedAtMs: nowMs, endedAtMs: 0, answer: "none" };
    request.calls.push(call);
    let requestId = 0;
    let replied = false;
    const unwatch = this.#watch(owner, patience, () => done({ kind: "lost" }));
    let deadline = deadlines.at(nowMs + patienceMs, () => {
      unwatch?.();
      const abandon = (): void => this.node.peers.abandon(requestId);
      if (leftMs > patienceMs) deadline = deadlines.at(nowMs + leftMs, abandon);
      else abandon();
      if (!replied) done({ kind: "lost" });
    });
    requestId = this.node.peers.ask(owner, message, leftMs * OWNER_SHARE, (answer) => {
      replied = true;
      unwatch?.();
      deadline.cancel();
      call.endedAtMs = clock.monotonicMs();
      call.answer = outcomeOf(answer);
      if ("trace" in answer) request.passedOn = answer.trace;
      done(answer);
    });
  }

  /**
   * Calls `askNext` if the owner falls silent, or if it is so slow that a read should be hedged (sent to the next owner
   * as well). Returns the function that stops watching.
   */
  #watch(owner: string, { isWatched, isWrite, hasRole }: Patience, askNext: () => void): (() => void) | undefined {
    if (!isWatched) return undefined;
    const { slowMembers } = this.node;
    const promptness = slowMembers.of(owner);
    // A document's update should read at the same owner that will take its write. Writes move to another owner only
    // when the current one is judged slow, so such a read is not hedged before that.
    const { rank } = promptness;
    const isBehind = (): boolean => promptness.rank > rank && (promptness.isSlow || !hasRole);
    // `hasRole` is set for a read or write of a document, which has no timer that moves it on to the next owner. So it
    // gives up on an owner as soon as that owner is silent, or the connection to it is down. Any other request moves on
    // anyway after a fixed time (`patienceMs`). Before that, a silent owner counts as gone only if other members
    // respond much faster (`isLate`).
    const isGone = (): boolean =>
      hasRole ? promptness.isSilent || promptness.line.isDown() : promptness.isSilent && promptness.isLate;
    return promptness.until(() => isGone() || (!isWrite && isBehind() && slowMembers.judge.takeHedge()), askNext);
  }

  /**
   * The owners to ask, in order: those that seem alive. A strict request also tries the others, at the end. A sloppy
   * one leaves them out, because this node can coordinate it as a fallback.
   */
  #inOrder(
    { placement }: Request,
    isSloppy: boolean,
    rank: Passed<Got>["rank"] = (owners) => this.node.slowMembers.promptFirst(this.node.rng.shuffle(owners)),
  ): string[] {
    const { reads, all } = placement;
    const others = all.filter((owner) => !reads.includes(owner));
    // While a partition changes owners, those that have all its data come before those that are still receiving it.
    const owners = [...rank(reads), ...rank(others)];
    const alive = owners.filter((owner) => this.node.membership.seemsAlive(owner));
    return isSloppy ? alive : [...alive, ...owners.filter((owner) => !alive.includes(owner))];
  }
}

function isOfDocument(command: GetCommand | PutCommand): boolean {
  return (command.kind === "get" ? command.lostForMs : command.document) !== undefined;
}

function outcomeOf(answer: Message | NoReply): TracedAnswer {
  if (answer.kind === "fenced") return "moved";
  if (answer.kind === "failed" || answer.kind === "busy") return "refused";
  return answer.kind === "unsent" || answer.kind === "lost" ? "unreachable" : "done";
}

/** Whether the owner certainly did not start the write. */
function neverBegan(answer: Message | NoReply): boolean {
  return (
    answer.kind === "unsent" || answer.kind === "busy" || (answer.kind === "failed" && answer.failure.effect === "none")
  );
}

/** Failures that are specific to one node, so that another owner may succeed. */
function isPassing(failure: Failure): boolean {
  return ["not-owner", "overloaded", "stopping", "storage-full", "storage-failed", "clock-skew"].includes(failure.code);
}

/** Failures of an owner that is up but cannot take the request now. */
function isBusy(failure: Failure): boolean {
  return failure.code === "overloaded" || failure.code === "clock-skew";
}

export function notOwner(self: string): ReturnType<typeof fail> {
  return fail("not-owner", `${self} does not own this key; the ring may be changing, try again`);
}

function unreachable(owners: number, effect: "none" | "unknown"): ReturnType<typeof fail> {
  const detail = `none of the key's ${owners} replicas could accept the request in time; try again`;
  return fail("quorum-not-met", detail, effect, { needed: 1, received: 0 });
}
