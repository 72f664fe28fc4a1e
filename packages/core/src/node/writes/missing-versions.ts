/**
 * Fetches the versions that a put replaces, and that its coordinator has missed (step 3 in put.ts). A client can have
 * read them at other owners.
 *
 * A new version lists the operation ids of the writes that it replaces, and needs the missed versions for that. A retry
 * of such a write may have got a second dot, which the put's context does not cover. Only its listed id lets replicas
 * drop that duplicate, which would otherwise come back as a sibling (I13).
 */
import { limits } from "../../base/limits.js";
import { wait, waitFor, type Task } from "../../base/task.js";
import { isAbsent } from "../../ports/storage.js";
import { bodyIn } from "../../replication/record.js";
import type { PastOperation } from "../../versions/past-operation.js";
import { operationsOf } from "../../versions/retries.js";
import { recordOf } from "../replica/held.js";
import type { WriteParts } from "./collaborators.js";
import type { Fetched, Put } from "./write-order.js";

/**
 * The fraction of a put's remaining time for which it waits for other owners to send the versions that this node lacks.
 * If none responds by then, the put goes on without them.
 */
const TIME_FRACTION = 1 / 4;

/**
 * Whether this node may lack versions that the put replaces, and should ask the other owners for them. It looks only at
 * what is in memory.
 */
export function mayLackVersions({ placements, replica, states }: WriteParts, put: Put): boolean {
  const { request, plan, context } = put;
  if (put.stateWithFirstAttempt !== undefined || put.fetched !== undefined || context.vector.isEmpty) return false;
  // Last-write-wins keeps no siblings. A fallback coordinates only because the owners are silent, so it does not ask them.
  if (plan.mode === "lww" || !placements.isOwner(request.key.partition)) return false;
  const record = replica.glance(request.key);
  return record === undefined || isAbsent(record) || !states.vectorOf(bodyIn(record)).dominates(context.vector);
}

/** Asks the other owners for their states, and ends as soon as one has all that the put's context covers, or all have responded. */
export function* fetchMissingVersions(node: WriteParts, { request, context }: Put): Task<Fetched> {
  const { clock, membership, peers, replica, self, states } = node;
  const { key, placement, deadlineAtMs } = request;
  const hasAll = yield* wait<boolean>((done) =>
    replica.read(key, (held) => done(states.stateOf(recordOf(held)).vector.dominates(context.vector))),
  );
  const others = hasAll ? [] : placement.all.filter((owner) => owner !== self && membership.seemsAlive(owner));
  const operations: PastOperation[] = [];
  if (others.length === 0) return { operations, state: undefined };
  const waitMs = Math.min(limits.fallbackAfterMs, (deadlineAtMs - clock.monotonicMs()) * TIME_FRACTION);
  return yield* waitFor<Fetched>(undefined, (done) => {
    let awaited = others.length;
    for (const owner of others) {
      peers.askWithin(owner, { kind: "peek", id: key.id }, waitMs, (reply) => {
        if (awaited === 0) return;
        const state = reply.kind === "fetched" && reply.body ? states.receive(reply.body)?.state : undefined;
        if (state !== undefined) operations.push(...operationsOf(state));
        awaited = state?.vector.dominates(context.vector) === true ? 0 : awaited - 1;
        if (awaited === 0) done({ operations, state });
      });
    }
  });
}
