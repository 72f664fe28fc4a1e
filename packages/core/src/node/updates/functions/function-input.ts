/** Builds the input of a call's function, for the fast path (lone-calls.ts) and for a round (versions-round.ts) alike. */
import type { FunctionInput } from "../../../merging/write/versions-function.js";
import { demandsOf } from "../../plans/demands.js";
import { writeIdOf } from "../../writes/write-ids.js";
import type { FunctionParts } from "../collaborators.js";
import type { Call } from "./call.js";
import { attemptOn } from "./version-orders.js";

type Input = FunctionInput<unknown>;

/** What a node has found out about the key, and about earlier attempts of the call. */
type Findings = Pick<Input, "versions" | "seen" | "vector" | "isFromQuorum" | "nowMs"> &
  Partial<Pick<Input, "attempt" | "isSearchComplete" | "isPrepared" | "settled" | "gone">>;

const NO_RULES = {};

export function functionInput(node: FunctionParts, call: Call, found: Findings): Input {
  const { argument, operation, receipt } = call;
  const bucket = node.buckets.configOf(call.request.key.id);
  return {
    argument,
    versions: found.versions,
    seen: found.seen,
    vector: found.vector,
    isFromQuorum: found.isFromQuorum,
    attempt: found.attempt ?? "first",
    isSearchComplete: found.isSearchComplete,
    isPrepared: found.isPrepared ?? false,
    operation: operation && attemptOn(node.primitives, operation, found.vector),
    receipt,
    writeId: writeIdOf(node, receipt),
    settled: found.settled,
    nowMs: found.nowMs,
    rules: bucket.merge ?? NO_RULES,
    demands: demandsOf(bucket),
    changes: bucket.conflicts === "lww" ? "off" : bucket.changes,
    gone: found.gone,
    valueBytesMax: Math.min(node.settings.valueBytesMax, call.resultBytesMax ?? Infinity),
  };
}
