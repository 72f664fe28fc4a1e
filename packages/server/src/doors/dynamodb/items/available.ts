/**
 * Items of available tables. A write reads the item, changes it here, and replaces the versions that it has read.
 * Both steps ask a quorum, and make do with one replica when none answers: so no split refuses them (I470).
 */
import {
  asCounting,
  asExpiring,
  conflictStory,
  EMPTY_STATE,
  equalBytes,
  hasReceipt,
  isRestoring,
  NO_CHANGES,
  ok,
  operationsOf,
  stampMs,
  touchOf,
  versionsOf,
  type Got,
  type OperationName,
} from "@kvorum/core";
import type { Failure, KeyState, PutDone, QuorumArg, Reply, RequestOptions, Sibling } from "@kvorum/core";
import { unitsOf } from "../../../dynamodb/items/capacity.js";
import { MERGE_ITEM, PLAN_WRITE, RECORD_TOUCH, type Replacement } from "../../../dynamodb/items/computations.js";
import { hasIncrement, merged, needsNoItem, stateIn } from "../../../dynamodb/items/merging.js";
import { decodeItem, ITEM_TYPE } from "../../../dynamodb/items/stored.js";
import { encodeWrite } from "../../../dynamodb/items/write-function.js";
import { returned, type PlannedWrite, type Written } from "../../../dynamodb/items/write.js";
import type { Table } from "../../../dynamodb/table.js";
import { NodeFailure } from "../../../node-failure.js";
import { computed } from "../../../pacing.js";
import { type Calling, heldFor } from "./holding.js";
import { answerForgotten, earlierAttemptsMs } from "./invocations.js";

/** `from`: how many replicas have answered. */
type Read = Pick<Got, "body" | "context"> & { readonly from: "quorum" | "one" | "none" };

type Put = ReturnType<typeof putOf>;

/** How long a quorum is waited for. Members that have just been cut off are not known to be down yet. */
const QUORUM_WAIT_MS = 1_000;
/** How long after one write of an undo its next is expected. */
const UNDO_STEP_MS = 10_000;
const NOTHING = new Uint8Array();
const UNREAD: Read = { body: NOTHING, context: NOTHING, from: "none" };

export async function readAvailable(context: Calling, table: Table, id: Uint8Array): Promise<Uint8Array | undefined> {
  const found = await heldFor<Read>(context, table, undefined, (reply) =>
    read(context, id, context.options("read"), reply),
  );
  const state = stateIn(context.primitives, found);
  if (state.siblings.length < 2) return merged(context.primitives, versionsOf(state)).bytes;
  const { bytes, isOpen } = await computed(context.primitives, MERGE_ITEM, { versions: versionsOf(state) });
  if (bytes === undefined || isOpen || found.from !== "quorum") return bytes;
  // A delete that the inbox does not show leaves nothing to decide.
  const { versions } = conflictStory(table.bucket, state, context.clock.wallMs());
  if (versions.length > 1 && versions.every(({ deleted }) => !deleted))
    void writeBack(context, putOf(id, bytes, found.context), versions, "quorum");
  return bytes;
}

/**
 * Stores what is shown of these versions, so that their conflict leaves the inbox. As a touch it is no newer than they are, and
 * nodes that store the same merge make one write. If it fails, the next request tries again.
 */
async function writeBack(context: Calling, put: Put, versions: readonly Sibling[], w: QuorumArg): Promise<unknown> {
  const { node, primitives } = context;
  const operation = node.operationOf(primitives.hash64(put.context).toString(16), put, 1);
  const changes = await computed(primitives, RECORD_TOUCH, { versions, value: put.value ?? NOTHING }).catch(() => null);
  if (changes === null) return undefined;
  const command = {
    kind: "put",
    ...put,
    w,
    operation,
    changes: changes ?? NO_CHANGES,
    touch: touchOf(versions),
  } as const;
  return new Promise((done) => node.put(node.request(put.id, briefly(context.options("write"))), command, done));
}

function read({ node }: Calling, id: Uint8Array, options: RequestOptions, reply: Reply<Read>): void {
  const ask = (r: "quorum" | "one"): void => {
    const command = { kind: "get", id, r, sloppy: true, local: false, hops: 0 } as const;
    node.get(node.request(id, r === "quorum" ? briefly(options) : options), command, (outcome) => {
      if (outcome.ok) reply(ok({ body: outcome.value.body, context: outcome.value.context, from: r }));
      else if (r === "quorum" && isUnreached(outcome.failure)) ask("one");
      else reply(outcome);
    });
  };
  const { all } = node.placement(node.keyOfId(id).partition);
  ask(2 * alive(node, all).length > all.length ? "quorum" : "one");
}

/** Where all owners are cut off, a write that needs nothing of the item goes on without it. Fallbacks keep it for the merge. */
function readToWrite(context: Calling, id: Uint8Array, { table, rules }: PlannedWrite): Promise<Read> {
  const { node } = context;
  const mayGoOn = (): boolean =>
    alive(node, node.placement(node.keyOfId(id).partition).all).length === 0 && needsNoItem(rules);
  return heldFor(context, table, undefined, (reply) =>
    read(context, id, context.options("write"), (outcome) =>
      reply(!outcome.ok && isUnreached(outcome.failure) && mayGoOn() ? ok(UNREAD) : outcome),
    ),
  );
}

export async function writeAvailable(
  context: Calling,
  id: Uint8Array,
  write: PlannedWrite,
  name: OperationName,
  mayDecide = true,
): Promise<Written> {
  const { node, primitives } = context;
  const { action, update = [] } = write.rules;
  const found = await readToWrite(context, id, write);
  const state = stateIn(primitives, found);
  const versions = versionsOf(state);
  const key = name.id.toString(16);
  const { id: operationId } = node.operationOf(key, putOf(id, undefined, NOTHING), 1);
  const receipt = operationId.subarray(0, 8);
  // Owners that have restarted remember no earlier attempt, and a merge finds a second receipt only among siblings.
  if (hasOperation(state, operationId) || hasReceipt(versions, receipt)) return repeated(context, write, versions);
  if (action === "expire" && mayBeHalfRestored(context, versions)) return {};

  const { rules, given } = encodeWrite(write);
  const plan = await computed(primitives, PLAN_WRITE, { versions, rules, given, receipt, mayDecide });
  const { value, written, changes, touches } = plan;
  const replacedBy = ({ replaced }: Replacement): Sibling[] => replaced.map((at) => versions[at] as Sibling);
  let w: QuorumArg = found.from === "quorum" ? "quorum" : "one";
  if (written === undefined) {
    await writeBack(context, putOf(id, value, found.context), versions, w);
    return writeAvailable(context, id, write, name, false);
  }
  // A delete leaves its tombstone unless a quorum knows no item: the other side of a split may have one. A retry
  // leaves it too, so that an earlier attempt that arrives late deletes no later item.
  const isNeedless = action !== "delete" || (found.from === "quorum" && earlierAttemptsMs(context) === undefined);
  if (value === undefined && isNeedless && versions.every(({ deleted }) => deleted)) return written;
  // Without any context, a delete would ask for a quorum.
  const isAsRead = touches === undefined && (value !== undefined || found.context.length > 0);
  const put = putOf(id, value, isAsRead ? found.context : contextOf(context, id, replacedBy(plan)));
  // Attempts may differ in what they have read. Then the coordinator takes the second for another write, and refuses it.
  const tag = node.operationOf(key, put, 1);
  const operation = action === "expire" ? asExpiring(tag) : hasIncrement(update) ? asCounting(tag) : tag;
  try {
    await heldFor<PutDone>(context, write.table, undefined, (reply) => {
      const options = context.options("write");
      const request = node.request(id, w === "quorum" ? briefly(options) : options);
      node.put(request, { kind: "put", ...put, w, operation, changes: changes ?? NO_CHANGES }, (outcome) => {
        if (!outcome.ok && isUnreached(outcome.failure)) w = "one";
        reply(outcome);
      });
    });
    for (const touch of touches ?? [])
      await writeBack(context, putOf(id, touch.value, contextOf(context, id, replacedBy(touch))), replacedBy(touch), w);
    return written;
  } catch (error) {
    if (error instanceof NodeFailure && error.problem.code === "idempotency-mismatch")
      return repeated(context, write, versions);
    throw error;
  }
}

/** An undo writes one version after another. The next may have a later time than the item has now. */
function mayBeHalfRestored({ clock }: Calling, versions: readonly Sibling[]): boolean {
  return versions.some(
    ({ operation, stamp }) => isRestoring(operation) && clock.wallMs() - stampMs(stamp) < UNDO_STEP_MS,
  );
}

function putOf(id: Uint8Array, value: Uint8Array | undefined, context: Uint8Array) {
  const contentType = value === undefined ? "" : ITEM_TYPE;
  return { id, value, contentType, context, w: undefined, sloppy: true, ifAbsent: false, hops: 0 };
}

function contextOf({ node }: Calling, id: Uint8Array, versions: readonly Sibling[]): Uint8Array {
  const vector = versions.reduce((all, { clock }) => all.union(clock), EMPTY_STATE.vector);
  const stamp = Math.max(0, ...versions.map((version) => version.stamp)) as Sibling["stamp"];
  return node.states.sealContext(node.keyOfId(id), { vector, stamp });
}

function hasOperation(state: KeyState, id: Uint8Array): boolean {
  return operationsOf(state).some(({ operation }) => equalBytes(operation.id, id));
}

/** An earlier attempt has written. No answer is kept here, so this one shows the item of now, at the least cost. */
async function repeated(
  { primitives }: Calling,
  { rules }: PlannedWrite,
  versions: readonly Sibling[],
): Promise<Written> {
  if (rules.returns === "ALL_OLD" || rules.returns === "UPDATED_OLD") throw answerForgotten();
  const now =
    (rules.returns ?? "NONE") === "NONE" ? undefined : (await computed(primitives, MERGE_ITEM, { versions })).bytes;
  return { attributes: returned(rules, undefined, now && decodeItem(now)), usage: unitsOf(1) };
}

const alive = (node: Calling["node"], members: readonly string[]): string[] =>
  members.filter((name) => name === node.self || node.membership.seemsAlive(name));

const isUnreached = ({ code }: Failure): boolean => code === "quorum-not-met";

const briefly = (options: RequestOptions): RequestOptions => ({
  ...options,
  timeoutMs: Math.min(options.timeoutMs, QUORUM_WAIT_MS),
});
