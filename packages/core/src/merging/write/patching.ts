/**
 * Applies a patch to stored bytes. These are the steps of a PATCH whose time grows with the size of the patch and the
 * value, so they are computations that can run in a worker process. With the rule `sum` for `/stock`:
 *
 *     siblings   { "stock": 9 } and { "stock": 8 }, both from 10
 *     merged     { "stock": 7 }
 *     patch      { "increment": { "/stock": -1 } }
 *     written    { "stock": 6 }, as one version with a change record
 */
import { isUtf8, type TextCodec } from "../../base/bytes.js";
import { weightOfVersions } from "../../base/computation.js";
import { abridged, fail, NO_VALUE, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Computation, Primitives } from "../../base/primitives.js";
import type { Sibling } from "../../versions/sibling.js";
import { valueAt } from "../values/answers.js";
import { parseJson, printJson, printJsonWithin, sameJson, type Json, type JsonObject } from "../values/json.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { startAmong } from "./derived.js";
import { Excerpt } from "./excerpt.js";
import { keptExpiry } from "./kept-expiry.js";
import { mergeVersions } from "../read/merge.js";
import {
  applyPatch,
  assignmentsOf,
  isAssigning,
  MERGE_PATCH_TYPE,
  parsePatch,
  patchRulesProblem,
  replacementProblem,
  type Patch,
  type PatchType,
} from "../values/patch.js";
import type { PathStep } from "../values/paths.js";
import { recordChanges } from "./recording.js";
import { RulesAt, type MergeRules } from "../values/rules.js";
import type { Merge, OpenPath, RecordOptions } from "../types.js";
import type { CausalContext } from "../../versions/context.js";
import { recordOfForgottenRead } from "./forgotten-reads.js";
import type { Meaning } from "./question-writes.js";
import { bytesOfText } from "../record/contents.js";
import { checkJson, type Demands, type Written } from "./value-check.js";
import { countingOf, type FunctionInput, type Made, type NewVersion } from "./versions-function.js";

/**
 * A patch as it was received. A large one stays unparsed while it is queued, because parsing can multiply its memory by
 * thirty.
 */
export interface SentPatch {
  readonly type: PatchType;
  readonly bytes: Uint8Array;
  /**
   * The maximum size of the patched value, if the client's grant limits it. It comes from `PutCommand.resultBytesMax`,
   * and is set only on the node that coordinates the request.
   */
  readonly resultBytesMax?: number | undefined;
}

interface Typed {
  readonly bytes: Uint8Array;
  readonly contentType: string;
}

/** A patched value. After a splice, `narrowed` has what the patch names, for the change record. */
export interface Patched extends Typed, Pick<RecordOptions, "narrowed"> {}

const JSON_TYPE = "application/json";
const NO_RULES = {};
/** Patches up to this size are parsed once, when they are checked. */
const KEPT_PARSED_BYTES_MAX = 1_024;
const keptParsed = new WeakMap<Uint8Array, Patch>();
/** Passing over stored bytes and copying them is about this many times as fast as parsing, printing and comparing them. */
const SPLICE_SPEEDUP = 8;
const PATHS_NAMED_MAX = 5;
const REASON_CHARS_MAX = 1_000;

/**
 * Estimates the cost of applying a patch, in bytes of JSON. It is more than the patch's size, because a few bytes can
 * create many nested levels, or a number with a thousand digits.
 */
function weightOfPatch({ bytes }: SentPatch): number {
  return 4 * bytes.length;
}

/** What the patch needs of the value `old`, unless that is all of it. A schema, for one, is checked on the whole. */
function excerptOf({ patch, old, demands }: ValuePatching, rules: MergeRules, text: TextCodec): Excerpt | undefined {
  if (old?.contentType !== JSON_TYPE || demands?.schema !== undefined) return undefined;
  const read = parsed(patch, text);
  return read.ok ? Excerpt.of(old.bytes, read.value, RulesAt.root(rules), text) : undefined;
}

/** Applies the patch by a splice. Undefined if `old` must be parsed as a whole, and given to {@link patched}. */
export function spliced(
  patching: ValuePatching,
  rules: MergeRules,
  primitives: Primitives,
): Outcome<Patched> | undefined {
  const excerpt = excerptOf(patching, rules, primitives.text);
  return excerpt && patched(patching, excerpt.value, primitives, true, excerpt);
}

/** The key's value, if it has only one version, and so needs no merge. */
export function onlyValue(versions: readonly Sibling[]): Typed | undefined {
  const only = versions.length === 1 ? versions[0] : undefined;
  return only === undefined || only.deleted ? undefined : { bytes: only.value, contentType: only.contentType };
}

/**
 * Estimates the cost of patching these versions. Finding the excerpt takes time itself, so that is only done where a
 * splice would save the way to a worker process. A node that is short of memory takes that way, which refuses the patch (I1571).
 */
export function weightOfPatching(
  patch: SentPatch,
  { versions, rules, demands, valueBytesMax }: FunctionInput<unknown>,
  primitives: Primitives | undefined,
): number {
  const whole = weightOfPatch(patch) + weightOfVersions(versions);
  const least = weightOfPatch(patch) + weightOfVersions(versions) / SPLICE_SPEEDUP;
  if (primitives === undefined || whole <= limits.inlineWorkBytesMax || least > limits.inlineWorkBytesMax) return whole;
  const excerpt = excerptOf({ patch, old: onlyValue(versions), demands, valueBytesMax }, rules, primitives.text);
  return excerpt === undefined || primitives.admits?.(whole) === false
    ? whole
    : Math.min(whole, least + excerpt.weight);
}

/** Validates a patch. If `bucket` is given, it must also have the merge rules that the patch's operations need. */
export const CHECK_PATCH: Computation<
  { readonly patch: SentPatch; readonly bucket?: { readonly name: string; readonly rules: MergeRules } },
  undefined
> = {
  name: "patch's check",
  weightOf: ({ patch }) => patch.bytes.length,
  run({ patch, bucket }, { text }) {
    const read = parsed(patch, text);
    if (!read.ok) return read;
    const problem = bucket && patchRulesProblem(read.value, bucket.rules, bucket.name);
    return problem === undefined ? ok(undefined) : fail("bad-parameter", abridged(problem, REASON_CHARS_MAX));
  },
};

export interface ValuePatching {
  readonly patch: SentPatch;
  readonly old: Typed | undefined;
  readonly valueBytesMax: number;
  readonly demands?: Demands | undefined;
}

/** Patches the single value of a strongly consistent key, which needs neither a merge nor a record. */
export const PATCH_VALUE: Computation<ValuePatching, Typed> = {
  name: "patch",
  weightOf: ({ patch, old }) => weightOfPatch(patch) + (old?.bytes.length ?? 0),
  run(input, primitives) {
    const result = spliced(input, input.demands?.rules ?? NO_RULES, primitives) ?? patchedAsWhole(input, primitives);
    // A worker process would otherwise send the parsed excerpt back too.
    return result.ok ? ok({ bytes: result.value.bytes, contentType: result.value.contentType }) : result;
  },
};

/** Parses all of `old`, and patches it. The client library calls this alone, which keeps splicing out of its bundle. */
export function patchedAsWhole(patching: ValuePatching, primitives: Primitives): Outcome<Typed> {
  const { old } = patching;
  const { text } = primitives;
  if (old === undefined) return patched(patching, undefined, primitives);
  const value = isUtf8(text, old.bytes) ? parseJson(text.decode(old.bytes, 0, old.bytes.length)) : undefined;
  return value?.ok === true ? patched(patching, value.value, primitives) : notJson(old);
}

/**
 * The argument for patching an eventually consistent key. Without a TTL or an expiry time, the patched value expires
 * when the last of the key's versions would have.
 */
export interface PatchArgument extends Pick<NewVersion, "ttlSeconds" | "expiresAtMs" | "writer"> {
  readonly patch: SentPatch;
  readonly ifExists?: boolean | undefined;
}

/**
 * Patches an eventually consistent (`available`) key: merges its versions, patches the merged value, and records the
 * changes. The call's `result` is the new value.
 */
export const PATCH_VERSIONS: Computation<FunctionInput<PatchArgument>, Made> = {
  name: "merge and patch",
  weightOf: (input, primitives) =>
    input.attempt === "done"
      ? weightOfVersions(input.versions)
      : weightOfPatching(input.argument.patch, input, primitives),
  run(input, primitives) {
    const { text, keyedHash, mergeText } = primitives;
    const { argument, rules, valueBytesMax, demands } = input;
    const versions = input.versions.filter(({ deleted }) => !deleted);
    const { receipt, writeId, isSettled } = countingOf(input);
    const options = {
      text,
      keyedHash,
      mergeText,
      changes: input.changes,
      receipt,
      writeId,
      isSettled,
      purpose: "assign",
      initial: undefined,
      narrowed: undefined,
    } as const;
    const made = ({ bytes: value, contentType, narrowed }: Patched, initial?: Json): Outcome<Made> => {
      const read = initial === undefined ? versions : input.versions;
      const changes = recordChanges(read, { value, contentType }, rules, { ...options, initial, narrowed });
      const { ttlSeconds, expiresAtMs } = keptExpiry(input, argument);
      return ok({
        versions: [{ value, contentType, changes, ttlSeconds, expiresAtMs, writer: argument.writer }],
        result: value,
      });
    };
    const only = input.attempt === "done" ? undefined : onlyValue(input.versions);
    const changed = spliced({ patch: argument.patch, old: only, valueBytesMax, demands }, rules, primitives);
    if (changed !== undefined) return changed.ok ? made(changed.value) : changed;
    const merge = versions.length === 0 ? undefined : mergeVersions(input.versions, rules, options);
    const json = merge?.kind === "json" ? merge : undefined;
    const old = json?.bytes && { bytes: json.bytes, contentType: json.contentType };
    if (input.attempt === "done") {
      const result = old?.bytes ?? bytesOfText(printJson(json?.draft ?? {}), text);
      return ok({ versions: [], result, isDraft: old === undefined && merge !== undefined });
    }
    if (merge === undefined && argument.ifExists === true) return NO_VALUE;
    if (merge !== undefined && merge.open.length > 0) return fail("siblings", conflictsMessage(merge));
    if (merge !== undefined && json === undefined) return notJson(merge);
    const result = patched({ patch: argument.patch, old, valueBytesMax, demands }, merge?.value, primitives);
    if (!result.ok) return result;
    return made(result.value, merge === undefined ? initialOfPatch(argument.patch, text) : undefined);
  },
};

export interface Recording
  extends Pick<FunctionInput<unknown>, "versions" | "rules" | "changes">, Pick<RecordOptions, "writeId" | "purpose"> {
  readonly written: Pick<Sibling, "value" | "contentType">;
  /** Set if the versions of the writer's read are not known any more. `versions` are then those that the key has now. */
  readonly forgotten?: { readonly context: CausalContext; readonly writer: string | undefined } | undefined;
  /**
   * The versions that are concurrent with this write, and the clock of the writer's read. They are used to guess which
   * fields of the written value are only defaults that the client's schema has added (`startAmong` in derived.ts).
   * Clients of one application usually share a schema. So if a concurrent version has recorded a default for a field
   * that this write adds too, this writer is assumed to have been shown the same default, and it is not recorded as
   * this writer's change.
   */
  readonly beside?: { readonly versions: readonly Sibling[]; readonly seen: VersionVector } | undefined;
  /**
   * Set for a put whose writer has read the key and found neither a value nor a tombstone. Such a put is recorded like
   * one without a context: it overwrites counters instead of adding to them, and does not share the expiry of its
   * siblings (`isBlind` and `expiresAlone` in `RecordOptions`).
   */
  readonly isPut?: boolean | undefined;
}

/** Computes only the change record, for a write that already has its complete new value. */
export const RECORD_CHANGES: Computation<Recording, Uint8Array | undefined> = {
  name: "change record",
  weightOf: ({ versions, written }) => weightOfVersions(versions) + written.value.length,
  run(
    { versions, written, rules, changes, forgotten, beside, isPut, writeId, purpose },
    { text, keyedHash, mergeText },
  ) {
    const start = beside && startAmong(beside.versions, beside.seen, rules, { text, keyedHash });
    const options = {
      text,
      keyedHash,
      mergeText,
      changes,
      start,
      writeId,
      purpose,
      isBlind: isPut,
      expiresAlone: isPut,
    };
    if (forgotten === undefined) return ok(recordChanges(versions, written, rules, options));
    return ok(recordOfForgottenRead(versions, { ...written, ...forgotten }, rules, options));
  },
};

function parsed({ type, bytes }: SentPatch, text: TextCodec): Outcome<Patch> {
  const kept = keptParsed.get(bytes);
  if (kept?.type === type) return ok(kept);
  if (!isUtf8(text, bytes)) return fail("bad-parameter", "the patch is not UTF-8");
  const read = parsePatch(type, text.decode(bytes, 0, bytes.length));
  if (read.ok && bytes.length <= KEPT_PARSED_BYTES_MAX) keptParsed.set(bytes, read.patch);
  return read.ok ? ok(read.patch) : fail("bad-parameter", abridged(read.reason, REASON_CHARS_MAX));
}

/** The patch's `initial` value, to which it is applied if the key does not exist. Undefined if the patch has none. */
export function initialOfPatch(sent: SentPatch, text: TextCodec): Json | undefined {
  const read = parsed(sent, text);
  return read.ok && read.value.type !== MERGE_PATCH_TYPE ? read.value.initial : undefined;
}

/**
 * What a patch means for open conflicts. It resolves those at or below a path that it assigns. Its other changes are
 * relative (an increment, an addition or a removal), and leave conflicts open.
 */
export function meaningOfPatch(sent: SentPatch, value: Json, text: TextCodec): Meaning {
  const read = parsed(sent, text);
  if (!read.ok) return {};
  const { value: patch } = read;
  const assigns = assignmentsOf(patch, value);
  const decides = ({ steps }: OpenPath): boolean => assigns(steps);
  if (patch.type === MERGE_PATCH_TYPE) return { decides, isRelative: () => false };
  const operations = patch.operations.filter(isAssigning);
  const assigned = operations.length === 0 ? undefined : applyPatch(value, { ...patch, operations });
  const isRelative = (steps: readonly PathStep[]): boolean =>
    assigned?.ok !== true || sameJson(valueAt(assigned.value, steps), valueAt(value, steps));
  return { decides, isRelative };
}

/**
 * Applies the patch to `value`, which is that of `old`, or of an `excerpt` of it. The result keeps the indentation
 * and the line endings of `old`.
 */
export function patched(
  { patch, old, valueBytesMax, demands }: ValuePatching,
  value: Json | undefined,
  primitives: Primitives,
  isStored = old !== undefined,
  excerpt?: Excerpt,
): Outcome<Patched> {
  const { text } = primitives;
  const read = parsed(patch, text);
  if (!read.ok) return read;
  const problem = replacementProblem(read.value, value);
  if (problem !== undefined) return fail("bad-parameter", problem);
  const result = applyPatch(value, read.value);
  if (!result.ok) return fail("unpatchable", abridged(result.reason, REASON_CHARS_MAX));
  const next = result.value;
  const like = excerpt === undefined && old !== undefined ? text.decode(old.bytes, 0, old.bytes.length) : "";
  // The placeholders of an excerpt can be longer than the members that they stand for.
  const source = printJsonWithin(excerpt === undefined ? valueBytesMax : Infinity, next, like);
  const bytes = source === undefined ? undefined : (excerpt?.spliced(next as JsonObject) ?? bytesOfText(source, text));
  if (source === undefined || bytes === undefined || bytes.length > valueBytesMax)
    return fail(
      "too-large",
      `the patched value, indented like the old one, would be above the limit of ${valueBytesMax} bytes`,
    );
  const found = (): Written[] => {
    if (excerpt !== undefined) return [{ value: bytesOfText(printJson(excerpt.value), text), contentType: JSON_TYPE }];
    return isStored && old ? [{ value: old.bytes, contentType: old.contentType }] : [];
  };
  const checked = demands && checkJson({ value: next, source }, demands, primitives, found);
  if (checked?.ok === false) return checked;
  // The result always gets a JSON content type, even if the old value was stored as text or bytes. A patch can produce
  // a bare number, which would otherwise not be recognized as JSON.
  const contentType = old !== undefined && /json/i.test(old.contentType) ? old.contentType : JSON_TYPE;
  return ok({ bytes, contentType, narrowed: excerpt && [excerpt.value, next] });
}

function notJson({ contentType }: Pick<Typed, "contentType">): Outcome<never> {
  return fail("unpatchable", `only JSON can be patched, and this value is none; its type is ${contentType}`);
}

function conflictsMessage({ open }: Merge): string {
  const named = open
    .slice(0, PATHS_NAMED_MAX)
    .map(({ path, kind }) => `${path === "" ? "the whole value" : JSON.stringify(path.slice(0, 200))} (${kind})`);
  const more = open.length > named.length ? ` and ${open.length - named.length} more` : "";
  return `the key has siblings that cannot be merged at ${named.join(", ")}${more}; resolve them first`;
}
