/**
 * Executes a client's GET, PUT, PATCH or DELETE with the key's owners (Dynamo §4.5). Any node accepts any request. If
 * it does not own the key, it forwards the request once, to an owner. If no owner responds, it coordinates a sloppy
 * request itself, as a fallback (§4.6).
 */
import { unreachable } from "../../base/assert.js";
import { CLIENT_GONE, fail, ok, type Outcome } from "../../base/failure.js";
import { isRegister, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";
import { decodeRegister } from "../../consensus/register.js";
import { IdempotencyMemory, USE_BYTES } from "../../replication/idempotency-memory.js";
import type { ClientPuts, ClientPutsSaid } from "../../wire/client-messages.js";
import type { GetCommand, Got, PutCommand, PutDone } from "../../wire/messages.js";
import type { Reply, BucketConfig } from "../api/api.js";
import type { VersionsRead } from "../api/functions.js";
import type { Request } from "../api/request.js";
import type { CoordinatorParts } from "./collaborators.js";
import { unconfirmed } from "../plans/unconfirmed-refusals.js";
import { DocumentTurns } from "../updates/document-turns.js";
import { Forwarding } from "../quorums/forwarding.js";
import { FastReads } from "../fast-path/fast-reads.js";
import { startDocument } from "../updates/functions/documents.js";
import { readKey, repairOwners, type ReadDone, type ReadOrder } from "../quorums/get-driver.js";
import type { CausalContext } from "../../versions/context.js";
import { EMPTY_STATE } from "../../versions/key-state.js";
import { withSharedExpiry } from "../../versions/shared-expiry.js";
import { isExpired, type Sibling } from "../../versions/sibling.js";
import { timedReadRefusal } from "../plans/clock-check.js";
import { kindRefusal, writeRefusal } from "../plans/kind-check.js";
import { readQuorum, writeQuorum } from "../quorums/quorum-plan.js";
import { recordOf } from "../replica/held.js";
import type { Copy } from "../replica/states.js";
import { putBatch } from "./batch.js";
import { AvailableFunctions } from "../updates/functions/available-functions.js";
import { startPatch } from "../updates/functions/patches.js";
import { Permits } from "../updates/functions/permits.js";
import { readQuorumOrOne } from "../updates/functions/quorum-or-one.js";
import { Rounds } from "../updates/functions/rounds.js";
import type { RegisterPlan, WritePlan } from "../plans/plans.js";
import { ReadersStates } from "./readers-states.js";
import { RegisterRequests } from "./register-requests.js";
import { planWrite } from "../plans/write-plan.js";
import { Writes } from "../writes/put.js";
import { checkEdit, checkPut } from "../plans/demands.js";
import { MERGED_VALUE, type Written } from "../../merging/write/value-check.js";
import { compute } from "../../base/computation.js";
import { followsRead } from "../../versions/context-token.js";

const NOTHING = new Uint8Array();

type Counted = Pick<Got, "needed" | "received" | "fallbacks">;

export class Coordinator {
  readonly functions: AvailableFunctions;
  readonly permits: Permits;
  readonly #writes: Writes;
  readonly #rounds: Rounds;
  readonly #fastReads: FastReads<ReadOrder>;
  readonly #forwarding: Forwarding;
  readonly #registers: RegisterRequests;
  readonly #turns: DocumentTurns;
  readonly #memory: IdempotencyMemory;
  readonly #forReaders: ReadersStates;

  constructor(readonly node: CoordinatorParts) {
    const usesMax = node.reading.settings.idempotencyBytesMax / USE_BYTES;
    this.#memory = new IdempotencyMemory(limits.operationMemoryMs, usesMax);
    this.#forReaders = new ReadersStates(node.states);
    this.#forwarding = new Forwarding(node.forwarding);
    this.#registers = new RegisterRequests(node.consistent);
    this.#turns = new DocumentTurns(node.clock, node.primitives);
    this.#writes = new Writes(node.writing, (order, done) => this.#read(order, done));
    this.permits = new Permits(node.permitting);
    this.#rounds = new Rounds(node.running, this.#writes, this.permits);
    this.functions = new AvailableFunctions(node.running, this.#rounds, this.#forwarding);
    this.#fastReads = new FastReads<ReadOrder>(node.fastPath, {
      read: (order, done) => readKey(node.reading, order, done),
      repair: (key) => repairOwners(node.reading, key),
    });
  }

  get siblingWarnings(): number {
    return this.#writes.versions.siblingWarnings;
  }

  get mergedUpdates(): number {
    return this.node.running.mergedUpdates.count;
  }

  /** The estimated size, in bytes, of the idempotency keys that this node remembers. */
  get retryBytes(): number {
    return this.#memory.size * USE_BYTES;
  }

  get retiredActors(): number {
    return this.#writes.versions.retiredActors;
  }

  get(request: Request, command: GetCommand, done: Reply<Got>): void {
    if (request.isCancelled) return done(CLIENT_GONE);
    const refusal = kindRefusal(this.node.buckets, request);
    if (refusal !== undefined) return done(refusal);
    if (command.local) return this.#getLocal(request, done);
    if (isRegister(command.id)) return this.#registers.get(request, command, done);
    const { lostForMs } = command;
    const read = (answer: Reply<Got>): void =>
      lostForMs === undefined
        ? this.#get(request, command, answer)
        : this.#turns.read(
            request,
            lostForMs,
            (reply) => this.#get(request, command, this.#rounds.updateReads.noting(request.key, reply)),
            answer,
          );
    if (this.#forwarding.isHere(request, command)) return read(done);
    this.#forwarding.get(request, command, done, read, this.#mayCoordinateAsFallback(request, command));
  }

  /** Reads a strongly consistent key as its last write has left it, even if its expiry is in doubt. */
  getLastWritten(request: Request, done: Reply<Got>): void {
    this.#registers.getLastWritten(request, done);
  }

  /**
   * Reads all versions of an eventually consistent key: from a quorum if one responds, and otherwise from a single
   * replica. It implements `Functions.readVersions`.
   */
  readVersions(request: Request, done: Reply<VersionsRead>): void {
    const read = (part: Request, r: GetCommand["r"], reply: Reply<Got>): void =>
      this.get(part, { kind: "get", id: request.key.id, r, sloppy: true, local: false, hops: 0 }, reply);
    readQuorumOrOne(this.node.running, request, read, (got, r) => {
      if (!got.ok) return done(got);
      const { body } = got.value;
      done(
        ok({ state: body.length === 0 ? EMPTY_STATE : this.node.states.decode(body), isFromQuorum: r === "quorum" }),
      );
    });
  }

  #get(request: Request, command: GetCommand, done: Reply<Got>): void {
    const { key } = request;
    const order = { request, r: command.r ?? this.node.buckets.configOf(key.id).r, sloppy: command.sloppy };
    const answer: ReadDone = (outcome) => {
      if (!outcome.ok) return done(outcome);
      done(this.#unclear(outcome.value.merged) ?? ok(this.#got(key, outcome.value.merged, outcome.value)));
    };
    this.#read(order, answer);
  }

  #read(order: ReadOrder, done: ReadDone): void {
    const quorum = readQuorum(order.request.placement, order.r, this.node.identity.replicas);
    const isFast = quorum.ok && this.#fastReads.start(order, quorum.value.needed, done);
    if (!isFast) readKey(this.node.reading, order, done);
  }

  /**
   * Whether this node may coordinate a request if no other owner responds. An owner always may. Another node may only
   * for a sloppy request that was not forwarded, and never for a patch, which needs an owner's copy of the value.
   */
  #mayCoordinateAsFallback({ placement }: Request, command: GetCommand | PutCommand): boolean {
    if (placement.all.includes(this.node.self)) return true;
    if (command.kind === "put" && command.patch !== undefined) return false;
    return command.sloppy && command.hops === 0 && this.node.settings.hints;
  }

  put(request: Request, command: PutCommand, reply: Reply<PutDone>): void {
    if (!this.#mayBeConsistent(request, command)) return this.#put(request, command, reply);
    this.node.confirm((request.deadlineAtMs - this.node.clock.monotonicMs()) / 2, (heard) =>
      heard.ok ? this.#put(request, command, reply) : reply(heard),
    );
  }

  /**
   * Whether a put that requires its key to be absent (If-None-Match) may be meant for a strongly consistent bucket
   * whose creation this node has missed. The node must then first fetch the current bucket settings from a majority.
   * Otherwise it would treat the bucket as eventually consistent, where two such puts can both succeed (I1146).
   */
  #mayBeConsistent({ via }: Request, { id, ifAbsent }: PutCommand): boolean {
    const { knownBuckets, buckets } = this.node;
    return ifAbsent && via !== "node" && !isRegister(id) && !knownBuckets.has(buckets.nameOf(id));
  }

  #put(request: Request, command: PutCommand, reply: Reply<PutDone>): void {
    const { key } = request;
    const refusal = writeRefusal(this.node, request);
    if (refusal !== undefined) return reply(refusal);
    const done = this.#remembering(command, reply);
    if (done === undefined) return;
    const planned = this.#plan(command);
    if (!planned.ok) return done(planned.failure.reason === "needs-versions" ? unconfirmed(planned) : planned);
    const plan = planned.value;
    const bucket = this.node.buckets.configOf(key.id);
    const written = uncheckedValueOf(request, command, plan);
    const checked = written && checkPut(this.node.primitives, bucket, written);
    if (written === undefined || checked?.ok !== false) return this.#start(request, command, plan, done);
    // A put that follows no read has found no violation that it could keep.
    if (!followsRead(command) && typeof command.ifMatch !== "object") return done(checked);
    checkEdit(
      this.node.primitives,
      bucket,
      written,
      (found) => this.#readValues(request, bucket, found),
      (again) => (again.ok ? this.#start(request, command, plan, done) : done(again)),
    );
  }

  /** Reads the key's values, and their merge. */
  #readValues(request: Request, { merge = {} }: BucketConfig, done: Reply<readonly (Written | undefined)[]>): void {
    const { states, primitives } = this.node;
    this.get(request, { kind: "get", id: request.key.id, r: undefined, sloppy: true, local: false, hops: 0 }, (got) => {
      if (!got.ok) return done(got);
      const { siblings } = got.value.body.length === 0 ? EMPTY_STATE : states.decode(got.value.body);
      if (siblings.length < 2) return done(ok(siblings));
      compute(primitives, MERGED_VALUE, { versions: siblings, rules: merge }, (merged) =>
        done(merged.ok ? ok([merged.value, ...siblings]) : merged),
      );
    });
  }

  #start(request: Request, command: PutCommand, plan: WritePlan, done: Reply<PutDone>): void {
    const { key } = request;
    if (plan.kind === "register") return this.#registers.put(request, plan, done);
    const context = this.node.states.openContext(key, plan.kind === "document" ? plan.context : command.context);
    if (context === undefined) {
      const detail =
        "the context is malformed, was changed, or belongs to another key; send the context of this key's last read or write unchanged, with a client as new as the one that has read it";
      return done(fail("bad-context", detail));
    }
    if (this.#forwarding.isHere(request, command)) return this.#write(request, plan, context, done);
    // If no owner has taken the write, this node coordinates it after all. It plans the write anew, because forwarding
    // has given it an operation id, and may have marked it as a retry.
    const write = (named: PutCommand, answer: Reply<PutDone>): void => {
      const now = this.#plan(named);
      if (!now.ok) answer(now);
      else if (now.value.kind === "register") this.#registers.put(request, now.value, answer);
      else this.#write(request, now.value, context, answer);
    };
    this.#forwarding.put(request, command, done, write, this.#mayCoordinateAsFallback(request, command));
  }

  /**
   * Coordinates the write of an eventually consistent key. A put or a delete goes on in writes/put.ts, and a patch or a
   * document's write in updates/.
   */
  #write(
    request: Request,
    plan: Exclude<WritePlan, RegisterPlan>,
    context: CausalContext,
    reply: Reply<PutDone>,
  ): void {
    const quorum = writeQuorum(request.placement, plan.w, this.node.identity.replicas);
    if (!quorum.ok) return reply(quorum);
    const copies = quorum.value.sets[0]?.needed ?? 1;
    switch (plan.kind) {
      case "put":
        return this.#writes.start({ request, plan, context, copies }, reply);
      case "patch": {
        const order = { request, plan, context, copies };
        return this.#turns.write(request, plan, (done) => startPatch(this.#rounds, order, done), reply);
      }
      case "document": {
        const order = { request, plan, context, copies };
        const write = (done: Reply<PutDone>): void => startDocument(this.#rounds, order, this.#showBody, done);
        return this.#turns.write(request, plan, write, reply);
      }
      default:
        unreachable(plan);
    }
  }

  putMany(batch: ClientPuts, leftMs: number, reply: Reply<ClientPutsSaid>): void {
    putBatch(this.node, (request, command, done) => this.put(request, command, done), batch, leftMs, reply);
  }

  /**
   * Reads a key from a quorum, and returns its values that have expired but are still stored. It implements
   * `NodeApi.getExpired`.
   */
  getExpired(request: Request, done: Reply<readonly Sibling[]>): void {
    const { states, clock, buckets } = this.node;
    this.#read({ request, r: buckets.configOf(request.key.id).r, sloppy: true }, (outcome) => {
      if (!outcome.ok) return done(outcome);
      const { merged } = outcome.value;
      const siblings = merged === undefined ? [] : states.decode(Uint8Array.from(merged.body)).siblings;
      const shared = withSharedExpiry(siblings, states.sharedFromMs());
      done(ok(shared.filter((sibling) => isExpired(sibling, clock.wallMs()))));
    });
  }

  /** Reads a key's merged state from its owners. The read is never forwarded, even if this node is not an owner. */
  readState(order: ReadOrder, done: ReadDone): void {
    this.#read(order, done);
  }

  /**
   * Builds a read's response from a state that the caller has already. Values that expire up to `expiredAtMs` count as
   * expired, even if this node's clock has not reached that time. A watch needs this when a member whose clock is
   * slightly ahead has reported that the value expired at that time.
   */
  show(key: KeyId, held: Copy | undefined, counted: Counted, expiredAtMs: number): Got {
    const nowMs = Math.max(this.node.clock.wallMs(), expiredAtMs);
    return this.#got(key, held, counted, { wallMs: () => nowMs });
  }

  /**
   * Builds the response that a read would give if `needed` owners had this state. For a register, the caller must know
   * that a majority has accepted the state, and that it has no pending write of a transaction.
   */
  gotOf(key: KeyId, held: Copy, needed: number): Got {
    if (isRegister(key.id)) return this.#registers.got(needed, decodeRegister(this.node.primitives.text, held.body));
    return this.#got(key, held, { needed, received: needed, fallbacks: 0 });
  }

  #getLocal(request: Request, reply: Reply<Got>): void {
    const { key, deadlineAtMs } = request;
    let answered = false;
    const done: Reply<Got> = (outcome) => {
      deadline.cancel();
      if (!answered) reply(outcome);
      answered = true;
    };
    const deadline = this.node.deadlines.at(deadlineAtMs, () =>
      done(fail("quorum-not-met", "this node's disk did not respond in time", "none", { needed: 1, received: 0 })),
    );
    this.node.replica.read(key, (held) => {
      const record = recordOf(held);
      if (held.kind === "unknown" && record === undefined) {
        const detail =
          "this node's copy is not reliable: the key's record here is damaged or its partition is still being " +
          "filled; read without local";
        return done(fail("quorum-not-met", detail, "none", { needed: 1, received: 0 }));
      }
      if (isRegister(key.id)) return done(ok(this.#registers.local(request, record?.body)));
      done(ok(this.#got(key, record, { needed: 1, received: 1, fallbacks: 0 })));
    });
  }

  readonly #showBody = (key: KeyId, body: Uint8Array | undefined, counted: Counted): Got =>
    this.#got(key, body && this.node.states.copyOf(key, body), counted);

  #unclear(held: Copy | undefined): Outcome<never> | undefined {
    const doubt = this.node.membership.clockDoubt;
    return doubt && held && timedReadRefusal(this.node.states, doubt, this.node.states.decode(held.body));
  }

  #got(key: KeyId, held: Copy | undefined, counted: Counted, clock: Pick<Clock, "wallMs"> = this.node.clock): Got {
    const { states } = this.node;
    const { needed, received, fallbacks } = counted;
    let merging = this.node.releases.addedTo(this.node.buckets.mergingOf(key.id));
    if (held === undefined)
      return { kind: "got", body: NOTHING, context: NOTHING, needed, received, fallbacks, merging };
    const { body, digest } = held;
    const keepsValues = this.node.buckets.configOf(key.id).changes === "values";
    const plain = states.sealPlain(key, held, clock);
    if (plain !== undefined) {
      const given = this.#forReaders.of(body, digest, keepsValues);
      return { kind: "got", body: given, context: plain, needed, received, fallbacks, merging };
    }
    // Values that have expired by this node's clock are removed here, because the client's clock may be wrong.
    const nowMs = clock.wallMs();
    const shown = states.shown(body, this.node.buckets.modeOf(key.id), nowMs);
    const context = states.sealContextOf(key, shown.state, shown.expired);
    if (shown.state.siblings.length > 1)
      merging = this.node.siteNames.addedTo(merging, this.node.buckets.nameOf(key.id), shown.state);
    return {
      kind: "got",
      body: this.#forReaders.of(shown.body, shown.body === body ? digest : undefined, keepsValues),
      context,
      needed,
      received,
      fallbacks,
      merging,
      expiredStamp: shown.expiredStamp,
    };
  }

  /**
   * Remembers the write's idempotency key, and returns the function that sends its response. If the key was used for
   * another write, it responds with a refusal and returns undefined. If the write fails without effect, the key may be
   * used again.
   *
   * Only writes that may be retries are remembered. A client that marks a write as a first attempt has just created its
   * id, so no other write can have it.
   */
  #remembering(command: PutCommand, reply: Reply<PutDone>): Reply<PutDone> | undefined {
    const { operation } = command;
    if (operation?.maybeRetry !== true || command.hops > 0) return reply;
    // This node remembers recent idempotency keys in `#memory`, to refuse a different write that reuses one. But after
    // a bucket's deletion, its idempotency keys may be used again. So each key is remembered together with the time of
    // the bucket's last deletion, and a use from before the deletion does not match (I1145).
    const id = `${operation.id.join(".")} ${this.node.buckets.recentDeletionOf(command.id)}`;
    const end = this.#memory.use(id, operation.check, this.node.clock.monotonicMs());
    if (end !== undefined) {
      return (outcome) => {
        end(outcome.ok || outcome.failure.effect === "unknown");
        reply(outcome);
      };
    }
    const detail =
      "this idempotency key was used for a write of another key, context or body; send a new key with a new write";
    reply(fail("idempotency-mismatch", detail));
    return undefined;
  }

  #plan(command: PutCommand): Outcome<WritePlan> {
    const { buckets, settings } = this.node;
    return planWrite(command, buckets.configOf(command.id), settings.valueBytesMax);
  }
}

/**
 * The value of a put, if this node must check it against its bucket's demands. The node that a client asks does that.
 * Documents and patches are checked where their result is computed.
 */
function uncheckedValueOf({ via }: Request, command: PutCommand, plan: WritePlan): Written | undefined {
  const { value, contentType, isRestored } = command;
  const isWhole = plan.kind === "put" || (plan.kind === "register" && plan.change === "set");
  return value !== undefined && isWhole && via !== "node" && via !== "member" && isRestored !== true
    ? { value, contentType }
    : undefined;
}
