/**
 * Finds the *source* of a put: the stored value that the program has read and edited (I631). A bucket's schema may drop
 * or convert stored fields when it decodes a value. The put copies those, and the parts that the program has not
 * changed, from the source. Sources are cached by the context or version of their read.
 */
import { compareAge, mergeVersions, peekContext, printJson, RulesAt } from "@kvorum/core/client";
import { utf8 } from "#platform";
import type { Codec } from "../values/codecs/codec.js";
import { copyWithOrigins } from "../values/codecs/edits/origins.js";
import type { Part } from "../values/codecs/edits/rebuild.js";
import { earlierThan, type Source } from "../values/codecs/edits/source.js";
import { run, tried } from "../values/codecs/edits/steps.js";
import { isList, namesIn, printOf } from "../values/codecs/edits/trees.js";
import { schemaOf } from "../values/codecs/merge-aids.js";
import { contextBytes } from "../base/results/context-text.js";
import { ConditionFailedError, KvorumError, QuorumNotMetError } from "../base/errors.js";
import { MERGING } from "../values/merging/conflicted.js";
import { ofReads, recall } from "../values/merging/memory.js";
import { recentRead } from "../values/merging/recent-reads.js";
import { NO_RULES } from "../values/merging/rules.js";
import type { ReadResult } from "../base/results/read-result.js";
import type { Deadline } from "../base/waits/deadline.js";
import { encodedEdit, refuseValue, type Place } from "./values.js";

/**
 * Caches the stored value that a read has returned (`source`) under `name`, for a later put that edits it. Its memory
 * use is estimated as four times the stored size `bytes`, because a source also holds the decoded value and a copy of
 * that.
 */
function remember(name: string, source: () => Source, bytes: number): void {
  ofReads.remember(name, "source", source, 4 * bytes);
}

/**
 * Caches the stored `bytes` and the decoded `value` of a read, if the codec has a schema. A schema may drop stored
 * fields from `value`, and a later put takes them from this cache, so that they are not lost. `name` is the key in the
 * cache: the read's context, or in a strongly consistent bucket its version, a space, and the {@link EarlierRead.key}.
 */
export function rememberSource<T>(codec: Codec<T>, name: string, bytes: Uint8Array, value: T): void {
  if (schemaOf(codec) === undefined) return;
  const earlier = earlierThan(value, recall(name, "source")?.());
  const source = { bytes: new Uint8Array(bytes), value, earlier };
  remember(name, () => source, bytes.length * (1 + (earlier?.length ?? 0)));
}

/**
 * Caches the stored siblings of a read under the read's context, if the codec has a schema. A schema may drop stored
 * fields from the value that the program sees, and a later put with that context takes them from this cache, so that
 * they are not lost. `value` is the decoded value that the program got, and `chosen` its stored bytes, if known.
 */
export function rememberSiblings<T>(codec: Codec<T>, read: ReadResult, chosen?: Uint8Array, value?: T): void {
  if (schemaOf(codec) === undefined) return;
  const copy = read.copy();
  const bytes = chosen && new Uint8Array(chosen);
  remember(read.contextText, () => sourceOf(copy, bytes, value), read.body.length);
}

/**
 * Returns the stored value behind a read. A later put copies from it the fields that the schema hides, or that the
 * program has not changed. With several siblings, it is `chosen`, the bytes that a resolver has picked or merged.
 * Without `chosen`, it is the siblings' merge by the bucket's rules, so that the hidden fields are merged too. If the
 * siblings do not merge as JSON, the result has no `bytes`.
 */
export function sourceOf({ versions, merging }: ReadResult, chosen?: Uint8Array, value?: unknown): Source {
  if (versions.length < 2) return { bytes: versions[0]?.value, value };
  const siblings = versions.toSorted((a, b) => compareAge(b, a)).map((each) => each.value);
  if (chosen !== undefined) return { bytes: chosen, value, siblings };
  const { kind, draft } = mergeVersions(versions, merging.merge ?? NO_RULES, MERGING);
  return { bytes: kind === "json" && draft !== undefined ? utf8(printJson(draft)) : undefined, value, siblings };
}

export interface EarlierRead {
  /**
   * The causal context that the read before a put has returned. A strongly consistent key has no context, so for it
   * this is the version ID of the value that was read.
   */
  readonly context: string;
  /** A text that identifies the cluster, the bucket and the key, as `clusterKeyOf` returns it. */
  readonly key: string;
  /**
   * Reads the key's current state, from `r` replicas if that is given and the bucket is eventually consistent. A put
   * needs the stored value to keep the fields that the schema hides from the program, and calls this if the process
   * does not remember the earlier read.
   */
  readonly read: (r?: number) => Promise<ReadResult | undefined>;
  /**
   * Takes the result of reading a key, and returns the bytes of the value that the program would get for it, such as a
   * document's merged value. It may return undefined if the key has at most one version, whose stored bytes are then
   * used.
   */
  readonly shown?: (read: ReadResult) => Uint8Array | undefined | Promise<Uint8Array | undefined>;
}

/**
 * Encodes the value of a put that is based on an `earlier` read. A schema may hide stored fields from the program, so
 * the put copies those from the value that was read. This process may not remember the read, for example if a web form
 * is submitted to a different server. The key is then read again, and its current value is used instead. If the
 * client's token may not read, the value is encoded on its own.
 * @throws ConditionFailedError if that new read shows a write since the earlier one, and the value has a counter that
 * the schema hides or converts. Copying that counter would count the increments since the earlier read twice.
 */
export function encodedAfter<T>(
  place: Place<T>,
  value: T,
  earlier: EarlierRead,
  deadline: Deadline,
): Uint8Array | Promise<Uint8Array> {
  const { context, key } = earlier;
  const ownName = `${context} ${key}`;
  const encode = (next: T, source: Source | undefined): Uint8Array | Promise<Uint8Array> =>
    encodedEdit(place, next, context, deadline, source);
  const schema = schemaOf(place.codec);
  if (schema === undefined) return encode(value, undefined);
  const written = recall(context, "written");
  const known = recall(context, "source")?.() ?? (written && { bytes: written }) ?? recall(ownName, "source")?.();
  if (known !== undefined) return encode(value, known);
  try {
    value = copyWithOrigins(value);
  } catch (error) {
    refuseValue(error);
  }
  const kept = recentRead(context)?.read;
  // `kept` is the key's state that this process has cached for this context. Use it instead of a new read only if the
  // context covers all its versions. Otherwise it includes concurrent writes that the program has not seen.
  return (kept && hasSeen(context, kept) ? Promise.resolve(kept) : readIfAllowed(earlier.read)).then(async (read) => {
    if (read === undefined) return encode(value, undefined);
    const isLater = read.version === undefined && !hasSeen(context, read);
    const source = { ...sourceOf(read.copy(), await earlier.shown?.(read)), isLater };
    const { bytes } = source;
    const rules = RulesAt.root(read.merging.merge ?? NO_RULES);
    if (bytes !== undefined && rules.maySum && isLater) {
      const part = await deadline.within("codec", Promise.resolve(run(tried(() => schema.partOf(bytes)))));
      if (part !== undefined && hidesSum(part, rules)) throw new ConditionFailedError(HIDDEN_SUM);
    }
    // Cache the stored value that was just read (`source`), because a retry with the same idempotency key must send the
    // same bytes, and so must be encoded against the same value. The cache entry's name includes the key, so that a put
    // which wrongly uses this context for another key does not find it.
    remember(ownName, () => source, read.body.length);
    return encode(value, source);
  });
}

/**
 * Reads the key before a put, which needs the stored value to keep the fields that the schema hides. This read should
 * not fail where the put would succeed. So if it misses its quorum, it is repeated with R = 1, and if the client's
 * token may not read, the result is undefined.
 */
function readIfAllowed(read: EarlierRead["read"]): Promise<ReadResult | undefined> {
  return read().catch((error: unknown) => {
    if (error instanceof QuorumNotMetError) return read(1);
    if (error instanceof KvorumError && error.code === "forbidden") return undefined;
    throw error;
  });
}

function hasSeen(context: string, { versions }: ReadResult): boolean {
  const seen = peekContext(MERGING.text, contextBytes(context));
  // An invalid context counts as covering everything, because the cluster will reject the write anyway.
  return seen === undefined || versions.every(({ dot }) => seen.vector.covers(dot));
}

const HIDDEN_SUM =
  "the key was written after that read, and has a sum that the schema hides or converts: read it again, or use update";

/**
 * Whether the value contains a counter (merge rule `sum`) that the schema hides or converts. A put copies such a
 * counter from the stored value. If that is newer than the program's read, the merge would take the increments in
 * between for the put's own, and count them twice.
 */
function hidesSum(part: Part, rules: RulesAt): boolean {
  const { stored, shown } = part;
  if (!rules.maySum || stored === undefined) return false;
  if (rules.rule === "sum" || shown === undefined) return printOf(stored) !== printOf(shown);
  const steps = isList(shown) ? [...shown.keys()] : namesIn(stored);
  return steps.some((step) => hidesSum(part.below(step), rules.below(String(step))));
}
