/** Finds the stored value that a put through a schema has edited, by its context or version (SPEC, I631). */
import { compareAge, mergeVersions, peekContext, printJson, RulesAt } from "@kvorum/core/client";
import { utf8 } from "#platform";
import type { Codec } from "../codecs/codec.js";
import { copyWithOrigins } from "../codecs/edits/origins.js";
import type { Part } from "../codecs/edits/rebuild.js";
import { earlierThan, type Source } from "../codecs/edits/source.js";
import { run, tried } from "../codecs/edits/steps.js";
import { isList, namesIn, printOf } from "../codecs/edits/trees.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { contextBytes } from "../results/context-text.js";
import { ConditionFailedError, KvorumError, QuorumNotMetError } from "../errors.js";
import { MERGING } from "../merging/conflicted.js";
import { ofReads, recall } from "../merging/memory.js";
import { recentRead } from "../merging/recent-reads.js";
import { NO_RULES } from "../merging/rules.js";
import type { ReadResult } from "../results/read-result.js";
import type { Deadline } from "../waits/deadline.js";
import { encodedEdit, refuseValue, type Place } from "./values.js";

/** A source also holds the decoded value and a copy of it. */
function remember(name: string, source: () => Source, bytes: number): void {
  ofReads.remember(name, "source", source, 4 * bytes);
}

/** `name`: a context, or a version, a space and its {@link EarlierRead.key}. Only codecs with a schema pay for this. */
export function rememberSource<T>(codec: Codec<T>, name: string, bytes: Uint8Array, value: T): void {
  if (schemaOf(codec) === undefined) return;
  const earlier = earlierThan(value, recall(name, "source")?.());
  const source = { bytes: new Uint8Array(bytes), value, earlier };
  remember(name, () => source, bytes.length * (1 + (earlier?.length ?? 0)));
}

/** The same for a read whose siblings the program or its resolver gets. */
export function rememberSiblings<T>(codec: Codec<T>, read: ReadResult, chosen?: Uint8Array, value?: T): void {
  if (schemaOf(codec) === undefined) return;
  const copy = read.copy();
  const bytes = chosen && new Uint8Array(chosen);
  remember(read.contextText, () => sourceOf(copy, bytes, value), read.body.length);
}

/** `chosen`: the bytes that a resolver has picked or merged. Without them, what the program cannot see is merged by the bucket's rules. */
export function sourceOf({ versions, merging }: ReadResult, chosen?: Uint8Array, value?: unknown): Source {
  if (versions.length < 2) return { bytes: versions[0]?.value, value };
  const siblings = versions.toSorted((a, b) => compareAge(b, a)).map((each) => each.value);
  if (chosen !== undefined) return { bytes: chosen, value, siblings };
  const { kind, draft } = mergeVersions(versions, merging.merge ?? NO_RULES, MERGING);
  return { bytes: kind === "json" && draft !== undefined ? utf8(printJson(draft)) : undefined, value, siblings };
}

export interface EarlierRead {
  /** Its context or version. */
  readonly context: string;
  /** As `clusterKeyOf` names it. */
  readonly key: string;
  /** Reads the key now. */
  readonly read: (r?: number) => Promise<ReadResult | undefined>;
  /** The value that the program is shown for such a read. */
  readonly shown?: (read: ReadResult) => Uint8Array | undefined | Promise<Uint8Array | undefined>;
}

/** Encodes the value of a put. If this process does not remember the read, as when a form comes back to another server, the current value stands in. */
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
  // After a write of a document, what is kept may include versions that its context does not cover.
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
    // A retry under an idempotency key must send the same bytes. Other keys' contexts, which the cluster refuses, must not find them.
    remember(ownName, () => source, read.body.length);
    return encode(value, source);
  });
}

/** A write must not need more members or rights for this read than for itself. Undefined if the token may only write. */
function readIfAllowed(read: EarlierRead["read"]): Promise<ReadResult | undefined> {
  return read().catch((error: unknown) => {
    if (error instanceof QuorumNotMetError) return read(1);
    if (error instanceof KvorumError && error.code === "forbidden") return undefined;
    throw error;
  });
}

function hasSeen(context: string, { versions }: ReadResult): boolean {
  const seen = peekContext(MERGING.text, contextBytes(context));
  // The cluster refuses a context that is not valid.
  return seen === undefined || versions.every(({ dot }) => seen.vector.covers(dot));
}

const HIDDEN_SUM =
  "the key was written after that read, and has a sum that the schema hides or converts: read it again, or use update";

/** The current number of such a sum would count the increments since the read a second time. */
function hidesSum(part: Part, rules: RulesAt): boolean {
  const { stored, shown } = part;
  if (!rules.maySum || stored === undefined) return false;
  if (rules.rule === "sum" || shown === undefined) return printOf(stored) !== printOf(shown);
  const steps = isList(shown) ? [...shown.keys()] : namesIn(stored);
  return steps.some((step) => hidesSum(part.below(step), rules.below(String(step))));
}
