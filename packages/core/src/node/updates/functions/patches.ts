/** Starts a PATCH of an eventually consistent key. It is a function that runs at an owner (decision 82). */
import { ok } from "../../../base/failure.js";
import { PATCH_VERSIONS, type PatchArgument } from "../../../merging/write/patching.js";
import type { PutDone } from "../../../wire/messages.js";
import { receiptOf } from "../../api/operation-tag.js";
import type { Reply } from "../../api/api.js";
import { checkPatch } from "../../plans/patch-check.js";
import type { PatchPlan } from "../../plans/plans.js";
import type { WriteDone, WriteResult } from "../../quorums/put-driver.js";
import type { WriteOrder } from "../../writes/write-order.js";
import type { Applied, Call } from "./call.js";
import type { Rounds } from "./rounds.js";

export function startPatch(
  rounds: Rounds,
  { request, plan, copies }: WriteOrder<PatchPlan>,
  reply: Reply<PutDone>,
): void {
  const { primitives, buckets } = rounds.node;
  const { patch, ifExists, operation, r, w, sloppy, ttlSeconds, expiresAtMs, writer } = plan;
  const { id } = request.key;
  const call: Call = {
    request,
    function: PATCH_VERSIONS,
    argument: { patch, ifExists, ttlSeconds, expiresAtMs, writer } satisfies PatchArgument,
    operation,
    receipt: operation && receiptOf(primitives, operation),
    needs: "quorum",
    r,
    w,
    sloppy,
    copies,
    resultBytesMax: patch.resultBytesMax,
  };
  const done: WriteDone<Applied> = (outcome) => reply(outcome.ok ? ok(doneOf(outcome.value)) : outcome);
  rounds.start(call, done, (checked) =>
    checkPatch(primitives, patch, buckets.nameOf(id), buckets.configOf(id), checked),
  );
}

function doneOf({ value, needed, received, fallbacks }: WriteResult<Applied>): PutDone {
  const { context, siblings, result, expiresAtMs } = value;
  return { kind: "put-done", context, siblings, value: result, expiresAtMs, needed, received, fallbacks };
}
