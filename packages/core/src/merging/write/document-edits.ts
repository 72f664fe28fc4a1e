/**
 * Implements the writes of a document (put, update, patch, touch and decide) as one function from the key's versions to
 * new versions (decision 84). For example, take this document, which has a conflict at `/price` between 3 and 4:
 *
 *     { "price": 4, "name": "pen" }
 *
 *     put of "name": "nib", after a read   two versions, and the conflict stays open (beside-conflicts.ts)
 *     put of "price": 5, after a read      two versions, and the conflict is between 3 and 5 (question-writes.ts)
 *     patch of "price": 5                  one version, and the history keeps the discarded 3 (discards.ts)
 *     decide { "/price": 3 }               one version: { "price": 3, "name": "pen" }
 */
import { equalBytes, type TextCodec } from "../../base/bytes.js";
import { weightOfVersions } from "../../base/computation.js";
import type { DocumentAction } from "../../base/document-action.js";
import { editBytesMax } from "../../base/document-size.js";
import { abridged, fail, NO_VALUE, ok, type Outcome } from "../../base/failure.js";
import { syntaxErrorSuffix } from "../../base/json-syntax.js";
import type { Computation, Primitives } from "../../base/primitives.js";
import { compareDots, compareLifetimes, formatDot, parseDot } from "../../versions/actor.js";
import { EMPTY_CONTEXT, hasFoundNothing, type CausalContext } from "../../versions/context.js";
import { newestStamp } from "../../versions/key-state.js";
import type { Operation } from "../../versions/operation.js";
import { racedAmong } from "../../versions/reading/conflict.js";
import { withSharedExpiry } from "../../versions/shared-expiry.js";
import { compareAge, isExpired, type Sibling } from "../../versions/sibling.js";
import { VersionVector } from "../../versions/version-vector.js";
import { applyAnswers, type Answer } from "../values/answers.js";
import { besideConflicts, type BesideOptions } from "./beside-conflicts.js";
import { showValues, type ShownDocument } from "../read/document.js";
import { isJsonList, isJsonObject, printJson, sameJson, type Json } from "../values/json.js";
import { migratedDepth, startAmong, startIn } from "./derived.js";
import { includesAttempt } from "./earlier-attempts.js";
import { editOfBase, withDerived } from "./edit-of-base.js";
import { keptExpiry, type Expiry } from "./kept-expiry.js";
import { mergeForWrite, mergeVersions } from "../read/merge.js";
import type { PatchType } from "../values/patch.js";
import { DOCUMENT_GONE, isReadOutlived, revivedLineage, revives, standInsFor } from "./outlived-reads.js";
import { editsObject, objectsRecreatedSince, Recreations } from "../read/recreations.js";
import { joinedLineage } from "../record/lineage.js";
import { recordOfLineage } from "../record/fitting.js";
import type { Lineage } from "../record/record.js";
import { isOvertaken } from "./overtaken.js";
import { recordOfForgottenRead, unreachedRead } from "./forgotten-reads.js";
import {
  initialOfPatch,
  meaningOfPatch,
  onlyValue,
  patched,
  spliced,
  weightOfPatching,
  type SentPatch,
  type ValuePatching,
} from "./patching.js";
import { CANDIDATES_MAX } from "../record/carried.js";
import { changesOfWrite } from "../record/earlier-values.js";
import { coversAll } from "../record/marks.js";
import { RulesAt } from "../values/rules.js";
import type { OpenPath, Start } from "../types.js";
import { bytesOfText, contentOf } from "../record/contents.js";
import { recordOfRepeat } from "./repeated-creations.js";
import { checkJson } from "./value-check.js";
import { countingOf, type FunctionInput, type Made, type NewVersion } from "./versions-function.js";
import { areCarried } from "../read/waiting.js";

export interface DocumentEdit extends Pick<NewVersion, "ttlSeconds" | "expiresAtMs" | "writer"> {
  readonly action: DocumentAction;
  readonly value: Uint8Array;
  readonly contentType: string;
  readonly ifAbsent: boolean;
  readonly ifExists?: boolean | undefined;
  /** Set for a put after a read that found nothing, if its resend could not be told from another user's save. */
  readonly isUnnamed?: boolean | undefined;
  /** The dot of one sibling, if the write changes only that sibling, and not the merge of all of them. */
  readonly only?: string | undefined;
  /** The default document, as JSON, that the write edits or patches if the key has no value. */
  readonly initial?: Uint8Array | undefined;
  /**
   * Sent by a client whose schema has changed the stored value before showing it, for example by filling in defaults.
   * It is a JSON list of both: the stored value, and the shown value that the writer has edited.
   */
  readonly start?: Uint8Array | undefined;
  /** The document as the writer had read it, if an HTTP client has sent it along with the edited one. */
  readonly base?: Uint8Array | undefined;
  readonly operation: Operation | undefined;
}

type Input = FunctionInput<DocumentEdit>;
type Versions = Outcome<NewVersion[]>;
type Written = Pick<Sibling, "value" | "contentType">;

/**
 * The versions whose merged value a write edits, and against which its changes are recorded. `replaces` is the causal
 * context with which the write is stored. If it is missing, the write replaces all known versions of the key.
 */
interface Base {
  readonly versions: readonly Sibling[];
  readonly replaces?: CausalContext | undefined;
  /**
   * Whether the write also replaces the tombstone of a delete that was concurrent with the document that it edits.
   * Otherwise the tombstone remains as a sibling, and so does the conflict between the delete and the document (I920).
   */
  readonly endsDeletes?: boolean;
}

const JSON_TYPE = "application/json";

/**
 * If a key has this many versions, or they take this many bytes, a write that would add another sibling merges the
 * existing ones first.
 */
const CROWDED = { count: 16, bytes: 2 * 1024 * 1024 };

/** Two concurrent creations with one TTL expire within this time of each other, and so can become one version. */
const SAME_EXPIRY_MS = 1_000;

/** The options for a put without a context, which overwrites the document's counters and resolves all its conflicts. */
const REPLACING = { isBlind: true, hasNoContext: true, purpose: "assign", decides: (): boolean => true } as const;

const PURPOSES: Partial<Record<DocumentAction, BesideOptions["purpose"]>> = {
  update: "compute",
  patch: "assign",
  decide: "assign",
};

export const UPDATE_LOST = fail("condition-failed", "the document was written after this update had read it");
const NO_DOCUMENT = fail("unpatchable", "a document is JSON, and this key has another kind of value");
const OTHER_BASE = fail(
  "bad-parameter",
  "base is not the document that was read with this context, so the new value was computed from another one; send the document as it was received",
);

export const EDIT_DOCUMENT: Computation<Input, Made> = {
  name: "write of a document",
  weightOf(input, primitives) {
    const { argument, versions, seen, attempt } = input;
    if (attempt === "done" || hasLost(input)) return 0;
    const read = seen?.versions === versions ? [] : (seen?.versions ?? []);
    const before = (argument.initial?.length ?? 0) + (argument.start?.length ?? 0);
    const edited = argument.base === undefined ? 0 : 2 * argument.base.length + weightOfVersions(versions);
    if (argument.action === "patch") return before + weightOfPatching(patchOf(argument), input, primitives);
    return argument.value.length + before + edited + weightOfVersions([...versions, ...read]);
  },
  run(input, primitives) {
    if (input.attempt === "done") return ok({ versions: [], keepsContext: wasMergedIntoAnother(input) });
    if (hasLost(input)) return UPDATE_LOST;
    if (input.argument.ifExists === true && valuesOf(input.versions).length === 0) return NO_VALUE;
    const { action } = input.argument;
    const isOutlived = (action === "put" || action === "decide") && isReadOutlived(input, primitives.text);
    if (isOutlived === true) return DOCUMENT_GONE;
    const editor = new Editor(input, primitives, isOutlived === "perhaps");
    const made = editor[input.argument.action]();
    const mayDiscard = isKeptInHistory(input.argument);
    return made.ok ? ok({ versions: made.value, mayDiscard, keepsContext: editor.keepsContext }) : made;
  },
};

function patchOf({ contentType, value }: DocumentEdit): SentPatch {
  return { type: contentType as PatchType, bytes: value };
}

/** Whether the key's history keeps the conflicting values that this kind of write discards. */
function isKeptInHistory({ action }: DocumentEdit): boolean {
  return action !== "decide" && action !== "touch";
}

/**
 * Whether an update must be rejected because the key has a version that its writer has not read. The client then reads
 * again and repeats its change. For that reason a retry is normally merged instead: an earlier attempt may still take
 * effect, on a slow replica or a fallback, and the change would then be applied twice (I621).
 */
function hasLost(input: Input): boolean {
  const { argument, versions, seen, attempt } = input;
  if (argument.action !== "update" || attempt !== "first") return false;
  return versions.some(({ dot }) => !seen?.context.vector.covers(dot)) || wasDeletedSince(input);
}

/**
 * Whether the document that the writer has read was deleted since, and its tombstone garbage collected. A quorum then
 * has no trace of the writes in the writer's context. If the read is known to have had no value, or only values that
 * have expired by now, no delete is needed to explain that.
 */
function wasDeletedSince({ seen, vector, isFromQuorum, nowMs }: Input): boolean {
  if (seen === undefined || seen.context.vector.isEmpty || !vector.isEmpty || !isFromQuorum) return false;
  return seen.versions === undefined || valuesOf(seen.versions).some((each) => !isExpired(each, nowMs));
}

/**
 * For the retry of a put whose first attempt has taken effect: whether that attempt may have stored something else than
 * the value that was sent. That can happen if the put came with the document that its writer had edited (`base`),
 * because the node then merges the edit with other writers' changes.
 */
function wasMergedIntoAnother({ argument, versions, seen }: Input): boolean {
  const { action, base, value } = argument;
  const isCreation = seen?.versions?.every(({ deleted }) => deleted) === true;
  return (
    action === "put" && base !== undefined && !isCreation && !versions.some((each) => equalBytes(each.value, value))
  );
}

class Editor {
  /**
   * Set if the node has merged the caller's edit with other writers' changes, and stores that result instead of the
   * value that was sent. The caller's copy of the document lacks those changes, so a write of that copy with a newer
   * causal context would undo them. The caller's next write must therefore use the same context as this one.
   */
  keepsContext = false;
  readonly #options: BesideOptions;

  constructor(
    private readonly input: Input,
    private readonly primitives: Primitives,
    /** Whether the document that the write has read may be the predecessor of the key's present one. */
    private readonly mayBeOutlived: boolean,
  ) {
    const { text, keyedHash, mergeText } = primitives;
    const hasHistory = input.changes !== "off" && isKeptInHistory(input.argument);
    this.#options = { text, keyedHash, mergeText, changes: input.changes, hasHistory };
  }

  update(): Versions {
    return this.input.attempt === "retry" && this.#isOvertaken() ? UPDATE_LOST : this.put();
  }

  /** Whether the retry of an update is rejected like a first attempt that has missed a version (overtaken.ts). */
  #isOvertaken(): boolean {
    const { argument, versions, seen, rules, isFromQuorum, isSearchComplete } = this.input;
    if (!isFromQuorum || !isSearchComplete || seen?.versions === undefined || seen.versions === versions) return false;
    // Should an earlier attempt turn up, it is in conflict with the document that was created in the place of its own.
    if (this.input.vector.dominates(seen.context.vector) && isReadOutlived(this.input, this.#options.text)) return true;
    const written = this.#parsed(argument, "value");
    if (!written.ok || argument.only !== undefined) return false;
    return isOvertaken(
      this.#show(seen.versions)?.value,
      written.value,
      this.#show(versions)?.value,
      RulesAt.root(rules),
    );
  }

  put(): Versions {
    const { argument, versions, seen, rules } = this.input;
    const { value, contentType, ifAbsent, ttlSeconds, expiresAtMs } = argument;
    const content = this.#parsed(argument, "value");
    if (!content.ok) return content;
    const edited = argument.base && this.#parsed({ value: argument.base, contentType: JSON_TYPE }, "base");
    if (edited?.ok === false) return edited;
    if (ifAbsent && valuesOf(versions).length > 0) return fail("exists", "the key has a value already");
    const tooLarge = this.#sizeRefusal(value);
    if (tooLarge !== undefined) return tooLarge;
    const checked = this.#check(content.value, value, seen === undefined ? [] : [seen.versions ?? [], versions]);
    if (!checked.ok) return checked;

    const written = { value, contentType };
    // A put is blind if its value is not an edit of an earlier one. A blind put overwrites the document's counters and
    // expiry, whereas an edit increments the counters and keeps the expiry. A put is an edit if it has the context of a
    // read that found a value. It is also one if the read found nothing, and the client sends the default document that
    // it has edited instead, as `base`. A `base` of `null` does not count.
    const first = edited?.value ?? undefined;
    const isBlind =
      seen === undefined || (argument.action === "put" && hasFoundNothing(seen.context) && first === undefined);
    const expiry = isBlind ? { ttlSeconds, expiresAtMs } : keptExpiry(this.input, argument);
    if (seen === undefined) return ok(this.#write({ versions, endsDeletes: true }, written, expiry, REPLACING));
    const repeat = argument.isUnnamed === true ? recordOfRepeat(versions, written, this.#options.text) : undefined;
    if (repeat !== undefined)
      return ok([{ ...written, ...expiry, changes: repeat, writer: argument.writer, replaces: seen.context }]);
    const base = this.#seenBase() ?? this.#baseWithRivals();
    const unreached = base === undefined ? unreachedRead(this.input, seen.context) : undefined;
    if (unreached !== undefined) return unreached;
    const isCreation = base !== undefined && valuesOf(base.versions).length === 0;
    if (edited && !isCreation && !(base && sameJson(this.#show(base.versions)?.value, edited.value))) {
      if (base && argument.action === "update") return OTHER_BASE;
      const applied = this.#appliedToPresent(edited.value, content.value, seen.context, expiry);
      if (applied !== undefined) return applied;
    }
    const initial = isCreation && first !== undefined ? ok({ value: first }) : this.#initialFor(base);
    if (!initial.ok) return initial;
    const start =
      startIn(argument.start, this.#options.text) ?? startAmong(versions, seen.context.vector, rules, this.#options);
    const buried = base && typeof start === "object" ? this.#buriedBy(start, base, content.value) : undefined;
    if (buried !== undefined) return buried;
    const parsed = { bytes: value, value: content.value };
    const isRevival = argument.action === "put" && (this.mayBeOutlived || revives(this.input, seen.context));
    const lineage = isRevival ? revivedLineage(seen.context, base?.versions ?? [], this.#options.text) : undefined;
    const made = base
      ? this.#write(base, written, expiry, { initial: initial.value?.value, start, isBlind, parsed, lineage })
      : [{ ...this.#afterForgottenRead(written, seen.context, lineage), ...expiry }];
    // Tag the version with the write's operation ID, so that only one is kept if a retry has created a second. Not if
    // the value may have counters: a later write may already include one attempt's increment in its number, and the
    // other attempt must stay visible to the merge, which uses the receipts of both to count the increment once.
    const operation = made.length === 1 && !(base && RulesAt.root(rules).maySum) ? argument.operation : undefined;
    // Write a garbage collected tombstone again, so that a late save conflicts with the delete as a prompt one does
    // (I1685). It gets a context of its own, which keeps it out of the context of the response.
    const isLate = argument.action === "put" && wasDeletedSince(this.input);
    const before = isLate ? [{ value: undefined, replaces: { ...seen.context } }] : this.#mergedBefore(base);
    return ok([...before, ...made.map((each) => ({ ...each, operation }))]);
  }

  patch(): Versions {
    const { argument, versions, demands } = this.input;
    const patch = patchOf(argument);
    const patchingOf = (old: ValuePatching["old"]): ValuePatching => {
      const valueBytesMax = editBytesMax(this.input.valueBytesMax, old?.bytes.length ?? 0);
      return { patch, old, valueBytesMax, demands };
    };
    const base = this.#baseOf(versions);
    const changed = spliced(patchingOf(onlyValue(versions)), this.input.rules, this.primitives);
    if (changed?.ok === false) return changed;
    if (changed !== undefined) return ok(this.#rewrite(base, changed.value, { narrowed: changed.value.narrowed }));
    const initial = this.#initialFor(base);
    if (!initial.ok) return initial;
    const old = initial.value ?? this.#show(base.versions);
    if (old === undefined && valuesOf(versions).length > 0) return NO_DOCUMENT;
    const result = patched(patchingOf(old), old?.value, this.primitives, !initial.value);
    if (!result.ok) return result;
    const meaning = old && base.versions.length > 1 ? meaningOfPatch(patch, old.value, this.#options.text) : undefined;
    const first = old === undefined ? initialOfPatch(patch, this.#options.text) : initial.value?.value;
    return ok(this.#rewrite(base, result.value, { initial: first, ...meaning }));
  }

  touch(): Versions {
    const { versions, argument, seen } = this.input;
    if (seen !== undefined) return ok(seen.versions === versions ? this.#writtenBack() : []);
    const values = valuesOf(versions);
    const bases =
      argument.only === undefined ? [this.#baseOf(versions)] : values.sort(compareAge).map((each) => exactly([each]));
    const made = bases.flatMap((base) => {
      const shown = this.#show(base.versions);
      return shown === undefined ? [] : this.#rewrite(base, shown);
    });
    return made.length === 0 && values.length > 0 ? NO_DOCUMENT : ok(made.map((each) => ({ ...each, isTouch: true })));
  }

  /**
   * A touch with a context is a write-back: its caller has read exactly the present versions, and accepts their merge.
   * They become one version, unless that would hide something or change when it expires (I2654, decision 120).
   */
  #writtenBack(): NewVersion[] {
    const { versions } = this.input;
    const values = valuesOf(versions);
    const base = this.#baseOf(versions);
    if (values.length < 2 || base.replaces !== undefined || racedAmong(versions).length > 0) return [];
    const ends = withSharedExpiry(values).map(({ expiresAtMs = Number.MAX_VALUE }) => expiresAtMs);
    if (Math.max(...ends) - Math.min(...ends) > SAME_EXPIRY_MS) return [];
    const shown = this.#show(versions);
    if (shown === undefined || shown.questions.length > 0 || !this.#check(shown.value, shown.bytes, []).ok) return [];
    return this.#rewrite(base, shown).map((each) => ({ ...each, isTouch: true }));
  }

  /**
   * Resolves conflicts with the values that the caller has chosen. A resolution replaces only the conflicting values
   * that its writer has seen. If others have arrived since, the chosen value is in conflict with those.
   */
  decide(): Versions {
    const { text } = this.#options;
    const asked = answersIn(this.input.argument, text);
    if (asked === undefined)
      return fail(
        "bad-parameter",
        'a resolution must be JSON such as {"/title":"Milk"}, or [["/note"]] to remove a path',
      );
    const current = this.#baseOf(this.input.versions);
    // If the document was deleted and concurrently written, the conflict is at the path "", and its resolution is a
    // whole document or a delete. Such a resolution replaces only the versions that its writer has read. Later writes
    // then remain as siblings and are merged with it, instead of being overwritten.
    const isOfRead = this.input.seen !== undefined && asked.has("") && racedAmong(current.versions).length > 0;
    const base = !isOfRead && this.#hasSeenCandidates(current, [...asked.keys()]) ? current : this.#seenBase();
    if (base === undefined) return fail("condition-failed", "the conflicts have changed since that read; read again");
    const shown = this.#show(base.versions);
    if (shown === undefined) return fail("not-found", "the key has no document");
    const questions = new Map(shown.questions.map((question) => [question.path, question]));
    const answers: Answer[] = [];
    const endsDeletes = asked.has("") && racedAmong(base.versions).length > 0;
    const whole = asked.get("");
    if (endsDeletes && whole === undefined)
      return ok([{ value: undefined, writer: this.input.argument.writer, replaces: base.replaces }]);
    const isRewritten = endsDeletes && !sameJson(whole, shown.value);
    if (isRewritten) answers.push({ steps: [], value: whole });
    for (const [path, value] of asked) {
      if (endsDeletes && path === "") continue;
      const question = questions.get(path);
      const name = JSON.stringify(abridged(path, 200));
      if (question === undefined) return fail("bad-parameter", `the document has no conflict at ${name}`);
      if (question.order !== undefined && !isJsonList(value))
        return fail(
          "bad-parameter",
          `the conflict at ${name} is about the order of a list: resolve it with a list like its conflicting values`,
        );
      answers.push({ ...question, value });
    }
    // The caller resolves some of the document's conflicts. In a conflict between the removal of a list element and an
    // edit of it, the merged value lacks the element if the removal is newer. A resolution that keeps the element must
    // put it back in its old position. So start from `draft`, a form of the merged value that still has all such
    // elements in place, and take out those whose conflict the caller leaves open.
    const removed = isRewritten
      ? []
      : shown.questions.filter(({ candidates }) => candidates.at(-1)?.value === undefined);
    const draft =
      removed.length === 0 ? shown.value : mergeVersions(base.versions, this.input.rules, this.#options).draft;
    for (const question of removed) if (!asked.has(question.path)) answers.push({ ...question, value: undefined });
    const value = applyAnswers(draft, answers);
    if (value === undefined) return fail("bad-parameter", "a resolution cannot remove the whole document: delete it");
    const bytes = bytesOfText(printJson(value, text.decode(shown.bytes, 0, shown.bytes.length)), text);
    const checked = this.#check(value, bytes, [base.versions, ...base.versions.map((each) => [each])]);
    if (!checked.ok) return checked;
    const decides = ({ path, order }: OpenPath): boolean => asked.has(path) && !(endsDeletes && path === "" && order);
    return ok(this.#rewrite({ ...base, endsDeletes }, { ...shown, bytes }, { decides }));
  }

  /** `found` has each set of versions whose merged value the writer may have edited. */
  #check(value: Json, bytes: Uint8Array, found: readonly (readonly Sibling[])[]): Outcome<undefined> {
    const { demands } = this.input;
    if (demands === undefined) return ok(undefined);
    const source = this.#options.text.decode(bytes, 0, bytes.length);
    const shown = () => found.map((each) => this.#show(each)).map((each) => each && { ...each, value: each.bytes });
    return checkJson({ value, source }, demands, this.primitives, shown);
  }

  #parsed(written: Written, name: "value" | "base"): Outcome<Json> {
    const { text } = this.#options;
    const content = contentOf(written, text);
    if (content.kind === "json") return ok(content.value);
    const why = "reason" in content ? content.reason : "is text";
    const where = why === "is not JSON" ? syntaxErrorSuffix(text.decode(written.value, 0, written.value.length)) : "";
    return fail("bad-parameter", `a document is JSON, and this ${name} ${why}${where}`);
  }

  /**
   * Applies a put by a three-way merge of `base` (the document that the client had read), `saved` (the edited document
   * that it has sent), and the present document. This is used if the versions of the client's read are no longer known,
   * or do not equal `base` (I1592).
   *
   * Returns undefined if the key has no document, or if this node has missed a write that the client has read. The
   * merge would then conclude that the missed write had been undone.
   */
  #appliedToPresent(base: Json, saved: Json, context: CausalContext, expiry: Expiry): Versions | undefined {
    const { vector } = context;
    const { versions, rules } = this.input;
    const { text } = this.#options;
    const current = this.#baseOf(versions);
    const shown = this.input.vector.dominates(vector) ? this.#show(current.versions) : undefined;
    if (shown === undefined) return undefined;
    const { writeId = this.input.receipt } = this.input;
    const isApplied = writeId !== undefined && includesAttempt(valuesOf(current.versions), writeId, vector, text);
    const recreated = isApplied ? [] : objectsRecreatedSince(vector, current.versions, rules, this.#options);
    if (recreated.some((steps) => editsObject(base, saved, steps)))
      return ok(this.#besidePresent(base, context, expiry));
    const open =
      shown.questions.length > 0 ? mergeForWrite(valuesOf(current.versions), "json", rules, this.#options) : undefined;
    const unseen = open?.questions.filter(({ candidates }) =>
      candidates.some(({ marks }) => !coversAll(vector, marks)),
    );
    const start = startIn(this.input.argument.start, text);
    const from = start === undefined ? base : withDerived(base, start[1], shown.value);
    // A resend whose changes the document has already is stored as a save that changes nothing.
    const values = { base: from, present: shown.value, saved: isApplied ? from : saved, unseen: unseen ?? [] };
    const { merged, disputed } = editOfBase(values, rules, {
      ...this.#options,
      purpose: PURPOSES[this.input.argument.action],
    });
    const like = text.decode(shown.bytes, 0, shown.bytes.length);
    const writtenOf = (value: Json): Written => ({
      value: bytesOfText(printJson(value, like), text),
      contentType: shown.contentType,
    });
    const written = writtenOf(merged);
    // Two values within the size limit may merge to one above it, and that is accepted (I922). But once the document is
    // above the limit, further saves must not make it grow without bound.
    const tooLarge = shown.bytes.length > this.input.valueBytesMax ? this.#sizeRefusal(written.value) : undefined;
    if (tooLarge !== undefined) return tooLarge;
    this.keepsContext = true;
    const made = this.#write(current, written, expiry);
    if (disputed === undefined) return ok(made);
    const beside = { versions: [], replaces: EMPTY_CONTEXT };
    return ok([...made, ...this.#write(beside, writtenOf(disputed.value), expiry, { initial: disputed.ancestor })]);
  }

  /**
   * Stores a put as an edit of the `base` that it has sent, and as a sibling of the present document. A merge of their
   * records can then tell an object from its predecessor, which a comparison of their values cannot.
   */
  #besidePresent(base: Json, context: CausalContext, expiry: Expiry): NewVersion[] {
    const { argument, versions } = this.input;
    const { current } = Recreations.among(versions, this.#options.text);
    const lineage = joinedLineage(current.map((each) => each.lineage));
    const read = { versions: standInsFor(context), replaces: withoutRaced(context, versions) };
    return [...this.#mergedBefore(undefined), ...this.#write(read, argument, expiry, { initial: base, lineage })];
  }

  #afterForgottenRead(written: Written, context: CausalContext, lineage: Lineage | undefined): NewVersion {
    const { argument, versions, rules } = this.input;
    const { writer } = argument;
    const changes = lineage
      ? recordOfLineage(written, lineage, this.#options.text)
      : recordOfForgottenRead(versions, { ...written, context, writer }, rules, this.#options);
    return { ...written, changes, writer, replaces: withoutRaced(context, versions) };
  }

  /**
   * Returns an error if the writer's schema migrates a field that has a conflict somewhere inside it. The conflict's
   * path would no longer exist, so it could not be kept open. A conflict at the migrated field itself can stay open.
   */
  #buriedBy(start: Start, { versions }: Base, next: Json): Outcome<never> | undefined {
    const questions = versions.length > 1 ? this.#show(versions)?.questions : undefined;
    const inside = questions?.find(({ steps }) => (migratedDepth(start, next, steps) ?? Infinity) < steps.length);
    const path = inside && JSON.stringify(abridged(inside.path, 200));
    return path === undefined
      ? undefined
      : fail("siblings", `the schema migrates a field that has a conflict inside, at ${path}: resolve that first`);
  }

  /**
   * Returns an error if the written value is too large. A document that has exceeded the size limit through a merge can
   * still be edited, so the limit is raised to fit its present size (I922).
   */
  #sizeRefusal({ length }: Uint8Array): Outcome<never> | undefined {
    const { versions, seen, valueBytesMax } = this.input;
    if (length <= valueBytesMax) return undefined;
    const sizes = [...new Set([versions, seen?.versions ?? []])].map((each) => this.#show(each)?.bytes.length ?? 0);
    const most = editBytesMax(valueBytesMax, Math.max(...sizes));
    return length <= most ? undefined : fail("too-large", `the value is ${length} bytes, and the limit is ${most}`);
  }

  #hasSeenCandidates({ versions }: Base, paths: readonly string[]): boolean {
    const { seen, vector, rules } = this.input;
    if (seen === undefined) return true;
    if (valuesOf(versions).length < 2 || !vector.dominates(seen.context.vector)) return false;
    const known = mergeForWrite(versions, "json", rules, this.#options)?.questions.filter(({ candidates }) =>
      candidates.every(({ marks }) => coversAll(seen.context.vector, marks)),
    );
    const names = new Set(known?.map(({ path }) => path));
    return paths.every((path) => names.has(path));
  }

  /**
   * Before a write is stored, the node sometimes merges the key's existing siblings, and writes the result back as new
   * versions. This returns those versions, which are stored together with the write. Usually there are none. They are
   * made in two cases:
   * - The key has too many siblings, or too large ones, the write does not replace them all, and a merge would reduce
   *   them.
   * - The document has conflicts, and the node no longer has the versions that the writer had read (`read` is
   *   undefined). Without those, it cannot tell what the writer has changed, or which conflicting values it has left
   *   alone. The write would simply replace the conflicting values that its context covers. So they are stored again
   *   under new dots, which that context does not cover (I622).
   */
  #mergedBefore(read: Base | undefined): NewVersion[] {
    const { versions, seen, argument } = this.input;
    if (argument.only !== undefined) return [];
    const values = valuesOf(versions);
    const replaced = values.filter(({ dot }) => seen?.context.vector.covers(dot)).length;
    const bytes = values.reduce((sum, { value, changes }) => sum + value.length + (changes?.length ?? 0), 0);
    const isCrowded = replaced < values.length && (values.length >= CROWDED.count || bytes >= CROWDED.bytes);
    const isInTheWay = read === undefined && replaced > 0;
    const shown = values.length > 1 && (isCrowded || isInTheWay) ? this.#show(versions) : undefined;
    if (shown === undefined) return [];
    // To reduce the number of siblings, this function merges them and writes the result back. But if conflicts stay
    // open, that write needs one version for each conflicting value. So it saves space only if each conflict has
    // clearly fewer values than the key has versions now.
    const most = this.#options.hasHistory === true ? CANDIDATES_MAX : Infinity;
    const saves = shown.questions.every(({ candidates }) => Math.min(candidates.length, most) < 0.75 * values.length);
    if (!(isCrowded && saves) && !(isInTheWay && shown.questions.length > 0)) return [];
    const written = { value: shown.bytes, contentType: shown.contentType };
    return this.#write(this.#baseOf(versions), written, keptExpiry(this.input), { isSettled: undefined });
  }

  /**
   * If the versions that the write edits (`base`) have no value, this parses the default document with which the writer
   * has started (`initial`). The write is then recorded as an edit of that default (I926). The result is undefined if
   * there is a value, or no default.
   */
  #initialFor(base: Base | undefined): Outcome<Pick<ShownDocument, "value" | "bytes" | "contentType"> | undefined> {
    const { initial: bytes } = this.input.argument;
    if (bytes === undefined || base === undefined || valuesOf(base.versions).length > 0) return ok(undefined);
    const contentType = JSON_TYPE;
    const content = contentOf({ value: bytes, contentType }, this.#options.text);
    return content.kind === "json"
      ? ok({ value: content.value, bytes, contentType })
      : fail("bad-parameter", "a document is JSON, and this initial value is not");
  }

  #seenBase(): Base | undefined {
    const { seen, versions } = this.input;
    const { text } = this.#options;
    // This method normally returns the versions that the writer has read, with which the written value is then
    // compared. There is one exception. An earlier write that left a conflict open has stored several versions, one for
    // each conflicting value. If that write was retried, its response may have had a context that covers only one of
    // them, and the present write may use that context. Compared with that one version alone, the present write would
    // seem to resolve the conflict. So return undefined, and the caller tries `#baseWithRivals`, which adds the other
    // versions.
    const read = valuesOf(seen?.versions ?? []);
    const known = read.length === 1 ? [...(seen?.sent ?? []), ...versions] : [];
    const others = known.filter(({ dot }) => !seen?.context.vector.covers(dot));
    if (areCarried(others, text) && areCarried(read, text)) return undefined;
    return seen?.versions && this.#baseOf(seen.versions, seen.context);
  }

  /**
   * Finds the versions against which to record a write whose context covers only one version of an open conflict. The
   * response to a retried write may have such a context. This adds the versions that hold the other conflicting values,
   * as if the writer had read them too.
   *
   * That is done only if all of them together merge to exactly the value that the writer has. Otherwise something that
   * the writer never saw could be recorded as removed.
   */
  #baseWithRivals(): Base | undefined {
    const { seen, versions } = this.input;
    const [own] = valuesOf(seen?.versions ?? []);
    if (seen?.versions === undefined || own === undefined) return undefined;
    // The writer's context covers one version of an open conflict, `own`. The others were made directly before it, by
    // the same node and from the same read. Later writes may have replaced them on this node, so search the versions
    // that the client has sent with its request as well as the key's present ones.
    const known = new Map([...(seen.sent ?? []), ...versions].map((each) => [formatDot(each.dot), each]));
    const earlier = valuesOf([...known.values()])
      .filter(({ dot, stamp }) => compareLifetimes(dot.actor, own.dot.actor) === 0 && stamp < own.stamp)
      .sort(compareAge);
    const shown = this.#show([own])?.value;
    const rivals: Sibling[] = [];
    for (const each of earlier.reverse()) {
      const isOfSameRead = !seen.context.vector.covers(each.dot) && own.clock.with(each.dot).dominates(each.clock);
      if (!isOfSameRead || !sameJson(this.#show([each, ...rivals, own])?.value, shown)) break;
      if (areCarried([each], this.#options.text)) rivals.unshift(each);
    }
    if (rivals.length === 0) return undefined;
    const all = [...seen.versions, ...rivals].sort((a, b) => compareDots(a.dot, b.dot));
    const vector = rivals.reduce((sum, { dot }) => sum.with(dot), seen.context.vector);
    return { versions: all, replaces: { vector, stamp: seen.context.stamp } };
  }

  /**
   * Selects from `all` the versions whose merge the writer was shown as the document. Siblings that are not JSON are
   * left out. If the request edits a single sibling, whose dot it names in `only`, then the versions that do not
   * descend from that sibling are left out too. The write does not replace the versions that are left out.
   */
  #baseOf(all: readonly Sibling[], replaces?: CausalContext): Base {
    const isJson = (each: Sibling): boolean => each.deleted || contentOf(each, this.#options.text).kind === "json";
    const only = parseDot(this.input.argument.only ?? "");
    const versions = all.length === 1 ? all : all.filter((each) => (!only || each.clock.covers(only)) && isJson(each));
    if (versions.length === all.length || valuesOf(versions).length === 0) return { versions: all, replaces };
    return exactly(versions);
  }

  #show(versions: readonly Sibling[]): ShownDocument | undefined {
    return showValues(versions, this.input.rules, this.#options);
  }

  /** Creates the versions for a new value of the document. The document keeps its expiry, unless the call sets one. */
  #rewrite(
    base: Base,
    { bytes: value, contentType }: Pick<ShownDocument, "bytes" | "contentType">,
    options?: Partial<BesideOptions>,
  ): NewVersion[] {
    return this.#write(base, { value, contentType }, keptExpiry(this.input, this.input.argument), options);
  }

  #write(
    base: Base,
    written: Written,
    { ttlSeconds, expiresAtMs }: Pick<NewVersion, "ttlSeconds" | "expiresAtMs">,
    options?: Partial<BesideOptions>,
  ): NewVersion[] {
    const { rules, argument, seen, versions: standing } = this.input;
    const { receipt, writeId, isSettled } = countingOf(this.input);
    const { versions } = base;
    const isRaced = base.endsDeletes !== true && racedAmong(versions).length > 0;
    const { replaces } = isRaced ? exactly(valuesOf(versions)) : base;
    // A counter keeps a receipt for each increment, by which a merge finds a retry that was applied twice. A write may
    // drop old receipts (`isSettled`) only if it merges all present versions of the key. One that builds on an earlier
    // read may lack the version with the duplicate.
    const isLatest = seen === undefined || versions === standing;
    // Copy the options field by field. A spread that adds fields gives each object a different hidden class, which
    // makes V8 slow.
    const { text, keyedHash, mergeText, hasHistory } = this.#options;
    // A creation from a default may meet another, whose writer knew of other deletes. Only the default is common to both.
    const isConcurrent =
      options?.initial !== undefined ||
      (replaces !== undefined && standing.some(({ dot }) => !replaces.vector.covers(dot)));
    const how = {
      text,
      keyedHash,
      mergeText,
      changes: changesOfWrite(this.#options.changes, isConcurrent),
      receipt,
      writeId,
      isSettled: isLatest ? isSettled : undefined,
      purpose: PURPOSES[argument.action],
      hasHistory,
      // These come from `options`. They are listed so that all kinds of write pass an object of one hidden class.
      isBlind: undefined,
      hasNoContext: undefined,
      decides: undefined,
      narrowed: undefined,
    };
    return besideConflicts(versions, written, rules, Object.assign(how, options)).map((each) => ({
      value: each.value,
      contentType: each.contentType,
      changes: each.changes,
      writer: "writer" in each ? each.writer : argument.writer,
      ttlSeconds,
      expiresAtMs,
      replaces,
      operation: undefined,
    }));
  }
}

function exactly(versions: readonly Sibling[]): Base {
  const vector = versions.reduce((sum, { clock }) => sum.union(clock), VersionVector.EMPTY);
  return { versions, replaces: { vector, stamp: newestStamp({ siblings: versions, vector }) } };
}

function withoutRaced({ vector, stamp }: CausalContext, versions: readonly Sibling[]): CausalContext {
  return { vector: racedAmong(versions).reduce((rest, { dot }) => rest.before(dot), vector), stamp };
}

function valuesOf(versions: readonly Sibling[]): Sibling[] {
  return versions.filter(({ deleted }) => !deleted);
}

function answersIn(written: Written, text: TextCodec): Map<string, Json | undefined> | undefined {
  const content = contentOf(written, text);
  const value = content.kind === "json" ? content.value : undefined;
  const list = isJsonObject(value) ? Object.entries(value) : isJsonList(value) ? value : [];
  const isAnswer = (each: Json): each is [string, Json] => isJsonList(each) && typeof each[0] === "string";
  return list.length > 0 && list.every(isAnswer) ? new Map(list) : undefined;
}
