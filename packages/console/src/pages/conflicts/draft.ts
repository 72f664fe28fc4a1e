/**
 * What a person has chosen and written for a conflict, and has not saved yet. The versions may change meanwhile, so a
 * choice names the values that it was made among. It lapses when another value joins them: no change is dropped unseen.
 */
import { isQuestion, jsonProblem, laidOut, type Part, type PartPick, type Picks } from "@kvorum/core/checks";

export interface Draft {
  /** The version that was taken as a whole, by its dot. `parts` overrule it. */
  readonly taken?: Based<string> | undefined;
  readonly parts?: readonly PartDraft[] | undefined;
  /** The whole result, once the person has written in it. */
  readonly text?: Based<string> | undefined;
}

/** `dots`: of the versions that were shown. */
interface Based<T> {
  readonly value: T;
  readonly dots: readonly string[];
}

type PartDraft = { readonly id: string; readonly among: number } & (
  | { readonly at: number; readonly picked: number }
  | { readonly typed: string }
);

type Versions = readonly { readonly dot: string }[];

export function based<T>(value: T, versions: Versions): Based<T> {
  return { value, dots: versions.map(({ dot }) => dot) };
}

/** The places of the versions that have arrived since. */
export function unseenBy({ dots }: Based<unknown>, versions: Versions): readonly number[] {
  return versions.flatMap(({ dot }, at) => (dots.includes(dot) ? [] : [at]));
}

/** The place of the version that was taken as a whole. */
export function takenOf({ taken }: Draft, versions: Versions): number | undefined {
  if (taken === undefined || unseenBy(taken, versions).length > 0) return undefined;
  const at = versions.findIndex(({ dot }) => dot === taken.value);
  return at < 0 ? undefined : at;
}

/** `choice`: the place of a version, or what the person has typed. Undefined takes the choice back. */
export function withChoice(draft: Draft, part: Part, choice: number | string | undefined): Draft {
  const others = draft.parts?.filter(({ id }) => id !== part.id) ?? [];
  if (choice === undefined) return { ...draft, parts: others.length > 0 ? others : undefined };
  const made = typeof choice === "string" ? { typed: choice } : { at: choice, picked: hashOf(part.values[choice]) };
  return { ...draft, parts: [...others, { id: part.id, among: candidatesOf(part), ...made }] };
}

/** All that the person has typed: the whole result, and the values of parts, except for those with the IDs in `shown`. */
export function typedIn({ text, parts = [] }: Draft, shown?: ReadonlyMap<string, string>): readonly string[] {
  const values = parts.flatMap((part) => ("typed" in part && !shown?.has(part.id) ? [part.typed] : []));
  return text === undefined ? values : [text.value, ...values];
}

export interface Choices {
  readonly picks: Picks;
  /** What the person has typed, by the id of its part. If that is not JSON, the part has no pick. */
  readonly typed: ReadonlyMap<string, string>;
}

/**
 * The choices that hold for the merge as it is now. `parts`: those in which the versions differ. A carried version may
 * lack the last write, and a woven one the edits of others, so only its answers are taken.
 */
export function choicesOf(draft: Draft, parts: readonly Part[], versions: Versions, takesAnswers = false): Choices {
  const taken = takenOf(draft, versions);
  const drafts = new Map(draft.parts?.map((each) => [each.id, each]));
  const picks = new Map<string, PartPick>();
  const typed = new Map<string, string>();
  for (const part of parts) {
    const own = drafts.get(part.id);
    if (own === undefined || own.among !== candidatesOf(part)) {
      if (taken !== undefined && (!takesAnswers || isQuestion(part))) picks.set(part.id, taken);
    } else if ("typed" in own) {
      typed.set(part.id, own.typed);
      // An empty field removes the part. The whole value cannot be removed so.
      if (own.typed.trim() === "" && part.id !== "") picks.set(part.id, { value: null });
      else if (jsonProblem(own.typed) === undefined) picks.set(part.id, { value: laidOut(own.typed, "") });
    } else {
      const at = [own.at, ...part.values.keys()].find((each) => hashOf(part.values[each]) === own.picked);
      if (at !== undefined) picks.set(part.id, at);
    }
  }
  return { picks, typed };
}

/** Stays the same when a version arrives that has left the part alone, or that agrees with another one. */
function candidatesOf({ values, ancestor }: Part): number {
  const changed = new Set(values.filter((value) => value !== ancestor).map(hashOf));
  return hashOf([...changed].sort((a, b) => a - b).join());
}

/** FNV-1a. A draft holds hashes, because a value may be large, and is not to stay in the browser. */
function hashOf(text: string | null | undefined): number {
  if (typeof text !== "string") return text === null ? -1 : -2;
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
