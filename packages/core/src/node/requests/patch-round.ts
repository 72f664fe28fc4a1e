/**
 * Applies patches, one after the other, to all that this node knows of a key. It runs while the key's record is locked,
 * so the patches of one node never become siblings of each other. Only the last version is stored and sent.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { printJson, type Json } from "../../merging/json.js";
import { mergeVersions } from "../../merging/merge.js";
import { applyPatch, type Patch } from "../../merging/patch.js";
import { hasReceipt } from "../../merging/record/codec.js";
import { recordChanges } from "../../merging/recording.js";
import type { MergeRules } from "../../merging/rules.js";
import type { Merge, RecordOptions } from "../../merging/types.js";
import { compareDots, type Dot } from "../../versions/actor.js";
import { CURRENT_CONTEXT } from "../../versions/context-token.js";
import { contextOf, EMPTY_CONTEXT } from "../../versions/context.js";
import { EMPTY_STATE, isEmpty, live, type KeyState } from "../../versions/key-state.js";
import { compareOperations, type Operation } from "../../versions/operation.js";
import { decodePast, encodePast, type PastOperation } from "../../versions/past-operation.js";
import { findOperation } from "../../versions/retries.js";
import type { Sibling } from "../../versions/sibling.js";
import { NO_CHANGES, type PutDone } from "../../wire/put-messages.js";
import { lastExpiry } from "../../deciding/write-back.js";
import { recordOf, type Change, type Held } from "../replica/held.js";
import type { Parsed } from "../replica/states.js";
import { timedReadRefusal } from "./clock-check.js";
import type { PatchParts } from "./collaborators.js";
import { operationOfReceipt, receiptOf } from "./receipt-memory.js";
import type { Settled } from "./settling.js";
import type { WriteOrder, Writes } from "./writes.js";

export type Patched = Pick<PutDone, "context" | "siblings" | "value" | "expiresAtMs">;

/** How many earlier operations a round's version names beside its own, for replicas that have restarted or missed a version. */
const PASSED_ON_MAX = 32;
const PATHS_NAMED_MAX = 5;
const NO_CONTEXT = new Uint8Array();

export class PatchRound {
  #state: KeyState;
  /** Undefined while the key has no record. */
  #change: Change | undefined;
  /** The dot of the last version that this round has made, and the operations that it must name, the newest first. */
  #last: { readonly dot: Dot; readonly operations: PastOperation[] } | undefined;
  #hasWritten = false;
  #bytes = 0;
  readonly #local: Omit<Change, "body">;
  readonly #rules: MergeRules;
  readonly #options: RecordOptions;

  /** `found`: what a quorum has. */
  constructor(
    readonly node: PatchParts,
    readonly writes: Writes,
    readonly key: KeyId,
    held: Held,
    found: Parsed | undefined,
    readonly settled: Settled | undefined,
  ) {
    const { buckets, primitives, replica, states } = node;
    const joined =
      found &&
      (settled?.states ?? []).reduce((all, each) => states.join(key, all, each, buckets.modeOf(key.id)), found);
    const own = recordOf(held);
    const known = joined ?? (own && states.parse(own.body));
    this.#change = known && writes.join(key, known, held);
    this.#local = { incomplete: held.kind === "unknown" && held.damaged, lifetime: undefined };
    this.#state = this.#change === undefined ? EMPTY_STATE : states.decode(this.#change.body);
    replica.operations.rememberFrom(key.hash, this.#state);
    const { merge = {}, changes } = buckets.configOf(key.id);
    this.#rules = merge;
    this.#options = {
      text: primitives.text,
      keyedHash: primitives.keyedHash,
      mergeText: primitives.mergeText,
      changes,
    };
  }

  /** Large values take long, and each is kept for its answer. So further patches must wait for the next round. */
  get isFull(): boolean {
    return this.#bytes >= limits.patchRoundBytesMax;
  }

  /** A patch that is refused changes nothing. */
  apply(order: WriteOrder, patch: Patch): Outcome<Patched> {
    const { clock, membership } = this.node;
    const unclear = membership.clockDoubt && timedReadRefusal(membership.clockDoubt, this.#state);
    if (unclear !== undefined) return unclear;
    const versions = live(this.#state, clock.wallMs());
    const { operation } = order.command;
    const receipt = operation && receiptOf(this.node.primitives, operation);
    const earlier = operation && this.#earlierUse(operation, receipt as Uint8Array);
    if (earlier === "mismatch")
      return fail(
        "idempotency-mismatch",
        "this idempotency key was used for another write; send a new key with a new patch",
      );
    const merge = versions.length === 0 ? undefined : mergeVersions(versions, this.#rules, this.#options);
    for (const { value } of versions) this.#bytes += value.length;
    const result =
      earlier === "same" ? this.#current(versions, merge) : this.#write(order, patch, versions, merge, receipt);
    this.#hasWritten ||= result.ok;
    return result;
  }

  /** What to store and send. If a patch was found to be a retry, that is a state which contains its first attempt. */
  decision(): Outcome<{ readonly change: Change; readonly value: undefined }> {
    const change = this.#change;
    if (!this.#hasWritten || change === undefined) return fail("unpatchable", "no patch was applied");
    const { siblings, vector } = this.#state;
    const last = this.#last;
    if (last === undefined || last.operations.length === 0) return ok({ change, value: undefined });
    // A patch is not the `operation` of its version. If it gets two dots, the values differ, and each may contain other
    // patches. So neither version may be dropped as a duplicate, as that of a PUT is.
    const named = withReplaced(siblings, last.dot, encodePast(last.operations));
    return ok({ change: { ...change, body: this.node.states.encode({ siblings: named, vector }) }, value: undefined });
  }

  /** An attempt that the state does not contain is on too few disks, so the patch is applied again. Its receipt lets it count once. */
  #earlierUse(operation: Operation, receipt: Uint8Array): "same" | "mismatch" | undefined {
    const { clock, replica } = this.node;
    const { siblings, vector } = this.#state;
    if (hasReceipt(siblings, receipt)) return "same";
    const dropped = replica.operations.find(this.key.hash, operationOfReceipt(receipt).id);
    if (dropped.some(({ dot }) => vector.covers(dot))) return "same";
    const own = siblings.flatMap(({ operation: each, dot, stamp }) => (each ? [{ operation: each, dot, stamp }] : []));
    const uses = [...own, ...replica.operations.find(this.key.hash, operation.id)].filter(
      (use) => vector.covers(use.dot) || compareOperations(use.operation, operation) !== 0,
    );
    return findOperation(uses, operation, clock.wallMs() - limits.operationMemoryMs)?.kind;
  }

  /** The answer to a retry. Of siblings that cannot be merged it shows a draft, with a context that replaces none of them. */
  #current(versions: readonly Sibling[], merge: Merge | undefined): Outcome<Patched> {
    const value = merge?.kind === "json" ? merge.bytes : undefined;
    const seen = value === undefined && merge !== undefined ? EMPTY_CONTEXT : contextOf(this.#state);
    return ok({
      context: this.node.states.sealContext(this.key, seen),
      siblings: versions.length,
      value: value ?? this.#bytesOf((merge?.kind === "json" ? merge.draft : undefined) ?? {}),
      expiresAtMs: merge && expiryOf(versions),
    });
  }

  #write(
    order: WriteOrder,
    patch: Patch,
    versions: readonly Sibling[],
    merge: Merge | undefined,
    receipt: Uint8Array | undefined,
  ): Outcome<Patched> {
    const value = this.#patched(patch, merge);
    if (!value.ok) return value;
    const { request, command, plan, copies } = order;
    const written = { value: value.value, contentType: typeAfter(merge) };
    const receipts = { receipt, isSettled: this.#last === undefined ? this.settled?.isSettled : undefined };
    const changes =
      plan.mode === "lww"
        ? undefined
        : recordChanges(versions, written, this.#rules, { ...this.#options, ...receipts });
    const keepsExpiry = merge !== undefined && command.ttlSeconds === undefined && command.expiresAtMs === undefined;
    const put: WriteOrder = {
      request,
      command: {
        ...command,
        ...written,
        context: isEmpty(this.#state) ? NO_CONTEXT : CURRENT_CONTEXT,
        operation: undefined,
        changes: changes ?? NO_CHANGES,
        expiresAtMs: keepsExpiry ? expiryOf(versions) : command.expiresAtMs,
      },
      context: contextOf(this.#state),
      plan: { ...plan, changes, ttlSeconds: keepsExpiry ? undefined : plan.ttlSeconds },
      copies,
    };
    const minted = this.writes.mint(put, this.#state, this.#change ?? this.#local);
    if (!minted.ok) return minted;
    const { change, value: told, state, dot } = minted.value;
    const { stamp, replaced, expiresAtMs } = state.siblings.find((each) => compareDots(each.dot, dot) === 0) as Sibling;
    const passedOn = replaced === undefined ? [] : decodePast(replaced).slice(0, versions.length + PASSED_ON_MAX);
    const own = command.operation === undefined ? [] : [{ operation: command.operation, dot, stamp }];
    this.node.replica.operations.remember(this.key.hash, encodePast(own));
    this.#last = { dot, operations: [...own, ...passedOn, ...(this.#last?.operations ?? [])] };
    this.#state = { siblings: withReplaced(state.siblings, dot, undefined), vector: state.vector };
    this.#change = change;
    return ok({ ...told, value: written.value, expiresAtMs });
  }

  #patched(patch: Patch, merge: Merge | undefined): Outcome<Uint8Array> {
    if (merge !== undefined && merge.open.length > 0) return fail("siblings", openText(merge));
    if (merge !== undefined && merge.kind !== "json")
      return fail("unpatchable", `only JSON can be patched, and this value is none; its type is ${merge.contentType}`);
    const patched = applyPatch(merge?.value, patch);
    if (!patched.ok) return fail("unpatchable", patched.reason);
    const bytes = this.#bytesOf(patched.value, merge?.bytes);
    const { valueBytesMax } = this.node.settings;
    if (bytes.length <= valueBytesMax) return ok(bytes);
    return fail("too-large", `the patched value would be ${bytes.length} bytes, and the limit is ${valueBytesMax}`);
  }

  /** Laid out like the value that it replaces. */
  #bytesOf(value: Json, like?: Uint8Array): Uint8Array {
    const { text } = this.node.primitives;
    const json = printJson(value, like && text.decode(like, 0, like.length));
    const room = new Uint8Array(json.length * 3);
    return room.slice(0, text.encodeInto(json, room, 0));
  }
}

function withReplaced(siblings: readonly Sibling[], dot: Dot, replaced: Uint8Array | undefined): Sibling[] {
  return siblings.map((sibling) => {
    if (compareDots(sibling.dot, dot) !== 0) return sibling;
    const { replaced: _, ...rest } = sibling;
    return replaced === undefined ? rest : { ...rest, replaced };
  });
}

/** JSON that was stored as text or bytes gets the type of JSON: a patch can leave a number, which would not be taken for JSON. */
function typeAfter(merge: Merge | undefined): string {
  return merge !== undefined && /json/i.test(merge.contentType) ? merge.contentType : "application/json";
}

function expiryOf(versions: readonly Sibling[]): number | undefined {
  return lastExpiry(versions.map(({ expiresAtMs }) => ({ expires: expiresAtMs })));
}

function openText({ open }: Merge): string {
  const named = open
    .slice(0, PATHS_NAMED_MAX)
    .map(({ path, kind }) => `${path === "" ? "the whole value" : JSON.stringify(path.slice(0, 200))} (${kind})`);
  const more = open.length > named.length ? ` and ${open.length - named.length} more` : "";
  return `the key has siblings that cannot be merged at ${named.join(", ")}${more}; resolve them first`;
}
