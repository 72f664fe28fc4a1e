/**
 * The short way of a PUT (decision 36). This owner has the key's record in memory, with a single version that the write
 * replaces, or knows that the key does not exist. Then the new state can be computed from a few numbers of the old one
 * (versions/plain/plain-state.ts), and is sent to the other owners.
 *
 * Otherwise nothing is written here, and requests/writes.ts handles the write.
 */
import { CopyPool, Writer } from "../../base/bytes.js";
import type { Stamp } from "../../base/hlc.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { bodyIn, lifetimeIn } from "../../replication/record.js";
import { EMPTY_CONTEXT, type CausalContext } from "../../versions/context.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import type { PutCommand } from "../../wire/messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Request } from "../api/request.js";
import type { Buckets } from "../membership/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Actors } from "../replica/actors.js";
import { SharedCalls } from "./shared-calls.js";
import { TIME_MIN_MS, type ShortReadsOptions } from "./short-reads.js";
import { ShortWrite, type NewState, type WriteDesk, type WriteOutcome } from "./short-write.js";

export interface ShortWriteOrder {
  readonly request: Request;
  readonly command: PutCommand;
  /** What the context of the command covers. */
  readonly context: CausalContext;
}

export interface ShortWritesOptions extends ShortReadsOptions, Omit<WriteDesk, "shared" | "waiting"> {
  readonly actors: Actors;
  readonly membership: Membership;
  readonly buckets: Buckets;
}

/**
 * The number of writes that may wait for owners. Further ones take the general way, which limits them by their size.
 */
const WAITING_MAX = limits.hintWaitsBytesMax / 1_024;
const NOTHING = new Uint8Array();

export class ShortWrites {
  readonly #options: ShortWritesOptions;
  readonly #desk: WriteDesk;
  readonly #held = new PlainState();
  readonly #writer: Writer;
  readonly #copies = new CopyPool();

  constructor(options: ShortWritesOptions) {
    const { self, clock, calls, deadlines, replica, states, hints, epochs } = options;
    this.#options = options;
    this.#writer = new Writer(states.primitives.text, 4_096);
    const shared = new SharedCalls<ShortWrite, StoredStatus>({
      clock,
      calls,
      message: (given) => ({ kind: "stores", states: given }),
      bytesOf: ({ id, body }) => id.length + body.length,
      answersIn: (reply) => (reply.kind === "stores-said" ? reply.statuses : undefined),
      patienceMs: limits.hintWaitMs,
    });
    this.#desk = { self, clock, deadlines, replica, states, hints, epochs, shared, waiting: 0 };
  }

  /** Returns false if the request must take the general way. `needed`: how many owners must have the state on disk. */
  start(order: ShortWriteOrder, needed: number, outcome: WriteOutcome): boolean {
    const { request, command } = order;
    const { clock, ownersAtRest, replica } = this.#options;
    const nowMs = clock.monotonicMs();
    const hasTime = !request.isExplained && request.deadlineAtMs - nowMs >= TIME_MIN_MS;
    if (!hasTime || this.#desk.waiting >= WAITING_MAX || !this.#isPlain(command)) return false;
    const others = ownersAtRest.othersOf(request, nowMs);
    if (others === undefined || needed > others.length + 1) return false;
    const record = replica.glance(request.key);
    const written = record === undefined ? undefined : this.#write(order, record);
    if (record === undefined || written === undefined) return false;
    new ShortWrite(this.#desk, request, needed, outcome, written, nowMs).start(record, written.lifetime, others);
    return true;
  }

  /** Returns the state of a key that does not exist yet, after a write without a context. Undefined if only the general way can compute it. */
  create(key: KeyId, command: PutCommand): NewState | undefined {
    return this.#isPlain(command)
      ? this.#write({ request: { key }, command, context: EMPTY_CONTEXT }, "absent")
      : undefined;
  }

  /** Whether the command writes a value that does not expire, is a first attempt, and has no condition. */
  #isPlain({ id, value, ifAbsent, ttlSeconds, expiresAtMs, operation }: PutCommand): boolean {
    if (value === undefined || ifAbsent || operation?.maybeRetry === true) return false;
    return ttlSeconds === undefined && expiresAtMs === undefined && this.#options.buckets.ttlOf(id) === undefined;
  }

  /** Whether the write replaces all that this node has of the key. */
  #replacesAll(
    { replacesOwn, operation }: PutCommand,
    { vector }: CausalContext,
    isLww: boolean,
    isNew: boolean,
  ): boolean {
    const before = this.#held;
    // With last-write-wins, a write replaces everything that its coordinator has, also what its context does not cover.
    if (isLww) return before.hasSeen(vector);
    if (!vector.isEmpty) return before.hasVector(vector);
    return isNew || (replacesOwn === true && operation !== undefined && before.isOwnOf(operation));
  }

  /** Returns the state after the write, or undefined if only the general way can compute it. */
  #write(
    { request, command, context }: Omit<ShortWriteOrder, "request"> & { readonly request: Pick<Request, "key"> },
    record: Uint8Array | "absent",
  ): NewState | undefined {
    const { self, actors, buckets, membership, replica } = this.#options;
    const { key } = request;
    const { operation } = command;
    const before = this.#held;
    const isLww = buckets.modeOf(key.id) === "lww";
    if (record === "absent") before.clear();
    else if (!(isLww ? before.readToReplace(bodyIn(record)) : before.read(bodyIn(record)))) return undefined;
    if (!this.#replacesAll(command, context, isLww, record === "absent")) return undefined;
    if (isLww && (membership.clockOffMs !== 0 || membership.clockDoubt !== undefined)) return undefined;
    // Even a first attempt may arrive twice.
    const isKnown = (id: Uint8Array): boolean => before.names(id) || replica.operations.names(key.hash, id);
    if (operation !== undefined && isKnown(operation.id)) return undefined;
    if (replica.operations.isFresh && record !== "absent" && before.hasPast) return undefined;
    const known = record === "absent" ? undefined : actors.inForce(lifetimeIn(record));
    const lifetime = known ?? actors.next;
    const stamp = membership.stamp(Math.max(before.stamp, context.stamp, buckets.floorOf(key.id)) as Stamp);
    const writer = this.#writer;
    writer.reset();
    const vectorEnd = before.write(writer, {
      instance: actors.instance,
      lifetime,
      stamp,
      node: self,
      writer: command.writer,
      withContext: command.context.length > 0,
      contentType: command.contentType,
      value: command.value ?? NOTHING,
      operation,
    });
    if (vectorEnd === 0) return undefined;
    if (known === undefined) actors.take();
    const body = this.#copies.copy(writer.view());
    const replaced = before.past(writer) ?? before.replaced;
    if (replaced !== undefined) replica.operations.remember(key.hash, replaced);
    return { body, lifetime, stamp, vectorEnd };
  }
}
