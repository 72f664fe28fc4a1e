/** A call as a message of the peer protocol, and what the reply tells. */
import { KVORUM_PATCH_TYPE, live, operationTag } from "@kvorum/core";
import type { GetCommand, Message, Operation, PutCommand, Transact } from "@kvorum/core";
import { INCREMENT, valueIn, type Access, type Call, type Told } from "../../check/consistent/calls.js";
import type { Lens } from "../../lens.js";
import { REGISTERS, type World } from "../../world/world.js";
import type { Asked } from "./programs.js";

export interface Attempt {
  readonly name: string;
  /** Whether the client gives the call an idempotency key. */
  readonly isKeyed: boolean;
  /** Whether the call makes a reservation, or the call whose reservation it uses. */
  readonly reservation?: "make" | Pick<Call, "name"> | undefined;
  /** From 1. */
  readonly number: number;
  /** The time since the first attempt began. */
  readonly ageMs: number;
}

const JSON_TYPE = "application/json";
const NO_CONTEXT = new Uint8Array();

export function messageOf(world: World, asked: Asked, attempt: Attempt): GetCommand | PutCommand | Transact {
  const { name, isKeyed, reservation, number, ageMs } = attempt;
  if (!("key" in asked)) {
    const operations = asked.map((access) => operationOf(access, name));
    if (typeof reservation === "object")
      return { kind: "transact", operations, idempotencyKey: reservation.name, reservation: "use" };
    return { kind: "transact", operations, idempotencyKey: isKeyed ? name : undefined, reservation };
  }
  const { id } = world.keyOf(REGISTERS, asked.key);
  if (asked.action === "get") return { kind: "get", id, r: undefined, sloppy: false, local: false, hops: 0 };
  const { value, contentType = "", ttlSeconds, ifVersion, ifAbsent = false } = operationOf(asked, name);
  const write = {
    ...({ kind: "put", id, value, contentType, ttlSeconds, context: NO_CONTEXT } as const),
    w: undefined,
    sloppy: false,
    hops: 0,
    ifAbsent,
    ...(ifVersion !== undefined && { ifMatch: [ifVersion] }),
    ...(asked.action === "increment" && {
      value: ascii(INCREMENT),
      contentType: KVORUM_PATCH_TYPE,
      patch: { r: undefined },
    }),
  };
  if (!isKeyed) return { ...write, operation: undefined };
  return { ...write, operation: { ...operationTag(world.primitives, name, write, number), ageMs: Math.ceil(ageMs) } };
}

function operationOf({ key, action, amount = 0, ttlSeconds, ifVersion, ifAbsent }: Access, by: string): Operation {
  const place = { bucket: REGISTERS, key, ifVersion, ifAbsent };
  if (action !== "put" && action !== "increment") return { ...place, op: action };
  return { ...place, op: "put", value: ascii(JSON.stringify({ by, amount })), contentType: JSON_TYPE, ttlSeconds };
}

/** Undefined if the reply is an error, or missing. */
export function answerIn(
  lens: Lens,
  accesses: readonly Access[],
  reply: Message | undefined,
): Pick<Call, "outcome" | "told"> | undefined {
  if (reply?.kind === "got") {
    const [found] = live(lens.state(reply.body), 0);
    return { outcome: "done", told: [found === undefined ? {} : toldOf(reply.version, found.value)] };
  }
  if (reply?.kind === "put-done") return { outcome: "done", told: [toldOf(reply.version, reply.value)] };
  if (reply?.kind === "failed" && ["exists", "condition-failed"].includes(reply.failure.code)) {
    return { outcome: "refused", told: [{ hasFailed: true }] };
  }
  if (reply?.kind !== "transacted") return undefined;
  const { failed, results } = reply;
  if (failed.length > 0)
    return { outcome: "refused", told: accesses.map((_, at) => ({ hasFailed: failed.includes(at) })) };
  return { outcome: "done", told: results.map(({ version, value }) => toldOf(version, value)) };
}

function toldOf(version: string | undefined, bytes: Uint8Array | undefined): Told {
  return {
    ...(version !== undefined && { version }),
    ...(bytes !== undefined && { value: valueIn(String.fromCharCode(...bytes)) }),
  };
}

function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
