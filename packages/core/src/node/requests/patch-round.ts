/**
 * Applies patches, one after the other, to all that this node knows of a key. It runs while the key's record is locked,
 * so the patches of one node never become siblings of each other. Only the last version is stored and sent.
 */
import { Writer } from "../../base/bytes.js";
import { computedHere, isOffloaded, weightOfVersions } from "../../base/computation.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import {
  PATCH_VERSIONS,
  weightOfPatch,
  type PatchedVersions,
  type SentPatch,
  type VersionsPatching,
} from "../../merging/patching.js";
import { hasReceipt } from "../../merging/record/codec.js";
import { compareDots, type Dot } from "../../versions/actor.js";
import { CURRENT_CONTEXT } from "../../versions/context-token.js";
import { contextOf, EMPTY_CONTEXT } from "../../versions/context.js";
import { EMPTY_STATE, isEmpty, live, type KeyState } from "../../versions/key-state.js";
import type { Operation } from "../../versions/operation.js";
import { decodePast, encodePast, type PastOperation } from "../../versions/past-operation.js";
import { operationsOf } from "../../versions/retries.js";
import type { Sibling } from "../../versions/sibling.js";
import { NO_CHANGES, type PutDone } from "../../wire/put-messages.js";
import { lastExpiry } from "../../deciding/write-back.js";
import type { Searched } from "../receipts/dot-search.js";
import { recordOf, type Change, type Held } from "../replica/held.js";
import type { Parsed } from "../replica/states.js";
import { timedReadRefusal } from "./clock-check.js";
import type { PatchParts } from "./collaborators.js";
import type { Settled } from "./settling.js";
import type { WriteOrder, Writes } from "./writes.js";

export type Patched = Pick<PutDone, "context" | "siblings" | "value" | "expiresAtMs">;

/** The work of a round's first patch, which was done elsewhere while the key's record was held. */
export interface Ahead {
  readonly input: VersionsPatching;
  readonly outcome: Outcome<PatchedVersions>;
}

/** How many earlier operations a round's version names beside its own, for replicas that have restarted or missed a version. */
const PASSED_ON_MAX = 32;
const NO_CONTEXT = new Uint8Array();

export class PatchRound {
  #state: KeyState;
  /** Undefined while the key has no record. */
  #change: Change | undefined;
  /** The dot of the last version that this round has made, and the operations that it must name, the newest first. */
  #last: { readonly dot: Dot; readonly operations: PastOperation[] } | undefined;
  /** The receipts in the states that the round began with. */
  readonly #named: readonly PastOperation[];
  #hasWritten = false;
  #weight = 0;
  readonly #local: Omit<Change, "body">;

  /** `found`: what a quorum has. */
  constructor(
    readonly node: PatchParts,
    readonly writes: Writes,
    readonly key: KeyId,
    held: Held,
    found: Parsed | undefined,
    readonly settled: Settled | undefined,
    readonly searched: Searched,
  ) {
    const { buckets, states } = node;
    const joined =
      found &&
      (settled?.states ?? []).reduce((all, each) => states.join(key, all, each, buckets.modeOf(key.id)), found);
    const own = recordOf(held);
    const known = joined ?? (own && states.parse(own.body));
    this.#change = known && writes.join(key, known, held);
    this.#local = { incomplete: held.kind === "unknown" && held.damaged, lifetime: undefined };
    this.#state = this.#change === undefined ? EMPTY_STATE : states.decode(this.#change.body);
    this.#named = (this.#change?.merged ?? []).flatMap(({ state }) => operationsOf(state));
  }

  /** Long work is done before a round, for its first patch. So further patches must wait for the next round. */
  hasRoomFor(patch: SentPatch): boolean {
    const weight = weightOfPatch(patch) + weightOfVersions(this.#state.siblings);
    return this.#weight < limits.patchRoundBytesMax && !isOffloaded(this.node.primitives, weight);
  }

  /** What the patch would compute if it were applied next. */
  inputOf(order: WriteOrder, patch: SentPatch): Outcome<VersionsPatching> {
    const { buckets, clock, membership, settings } = this.node;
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
    const { merge = {}, changes } = buckets.configOf(this.key.id);
    return ok({
      patch: earlier === "same" ? undefined : patch,
      versions,
      rules: merge,
      changes: order.plan.mode === "lww" ? "off" : changes,
      valueBytesMax: settings.valueBytesMax,
      receipt,
      settled: this.#last === undefined ? this.settled?.writes : undefined,
    });
  }

  /** A patch that is refused changes nothing. Undefined if its work was done ahead on versions that are gone by now. */
  apply(order: WriteOrder, patch: SentPatch, ahead?: Ahead): Outcome<Patched> | undefined {
    const asked = this.inputOf(order, patch);
    if (!asked.ok) return asked;
    const input = asked.value;
    if (ahead !== undefined && !isSameWork(ahead.input, input)) return undefined;
    this.#weight += PATCH_VERSIONS.weightOf(input);
    const made = ahead?.outcome ?? computedHere(this.node.primitives, PATCH_VERSIONS, input);
    // The first attempt of a retry has taken effect.
    if (!made.ok)
      return input.patch === undefined ? { ok: false, failure: { ...made.failure, effect: "unknown" } } : made;
    const result =
      input.patch === undefined
        ? this.#current(input.versions, made.value)
        : this.#write(order, input.versions, made.value);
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
    return ok({
      change: {
        ...change,
        state: { siblings: named, vector },
        body: this.node.states.encode({ siblings: named, vector }),
      },
      value: undefined,
    });
  }

  /** An attempt that the state does not contain is on too few disks, so the patch is applied again. Its receipt lets it count once. */
  #earlierUse(operation: Operation, receipt: Uint8Array): "same" | "mismatch" | undefined {
    if (hasReceipt(this.#state.siblings, receipt)) return "same";
    const receipts = [...this.#named, ...this.searched.receipts, ...(this.#last?.operations ?? [])];
    const { kind } = this.node.dotSearch.earlier(this.key, operation, this.#state, { ...this.searched, receipts });
    return kind === "done" ? "same" : kind === "mismatch" ? kind : undefined;
  }

  /** The answer to a retry. Of siblings that cannot be merged it shows a draft, with a context that replaces none of them. */
  #current(versions: readonly Sibling[], { bytes, isDraft }: PatchedVersions): Outcome<Patched> {
    return ok({
      context: this.node.states.sealContext(this.key, isDraft === true ? EMPTY_CONTEXT : contextOf(this.#state)),
      siblings: versions.length,
      value: bytes,
      expiresAtMs: versions.length === 0 ? undefined : expiryOf(versions),
    });
  }

  #write(
    order: WriteOrder,
    versions: readonly Sibling[],
    { bytes, contentType, changes }: PatchedVersions,
  ): Outcome<Patched> {
    const { request, command, plan, copies } = order;
    const written = { value: bytes, contentType };
    const keepsExpiry = versions.length > 0 && command.ttlSeconds === undefined && command.expiresAtMs === undefined;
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
    this.#last = { dot, operations: [...own, ...passedOn, ...(this.#last?.operations ?? [])] };
    this.#state = { siblings: withReplaced(state.siblings, dot, undefined), vector: state.vector };
    this.#change = change;
    return ok({ ...told, value: written.value, expiresAtMs });
  }
}

/** The name in the receipts of a patch. */
function receiptOf(primitives: Primitives, { id, check }: Operation): Uint8Array {
  const writer = new Writer(primitives.text, 8);
  writer.u64(primitives.hash64(id, check));
  return writer.take();
}

function isSameWork(a: VersionsPatching, b: VersionsPatching): boolean {
  return (
    a.patch === b.patch &&
    a.versions.length === b.versions.length &&
    a.versions.every(({ dot }, at) => compareDots(dot, (b.versions[at] as Sibling).dot) === 0)
  );
}

function withReplaced(siblings: readonly Sibling[], dot: Dot, replaced: Uint8Array | undefined): Sibling[] {
  return siblings.map((sibling) => {
    if (compareDots(sibling.dot, dot) !== 0) return sibling;
    const { replaced: _, ...rest } = sibling;
    return replaced === undefined ? rest : { ...rest, replaced };
  });
}

function expiryOf(versions: readonly Sibling[]): number | undefined {
  return lastExpiry(versions.map(({ expiresAtMs }) => ({ expires: expiresAtMs })));
}
