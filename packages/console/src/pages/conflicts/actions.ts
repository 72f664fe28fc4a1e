/** The requests behind a person's actions on a conflict. If the node can undo one, the foot of the page offers that. */
import { letterOf, writeBack, type Choice } from "@kvorum/core/checks";
import { pausingUndo, tell, tellDecided } from "../../app/undo.js";
import { ApiError, get } from "../../data/api.js";
import { conflictPath, decide, isSameValue, post, valuesNow } from "../../data/decisions.js";
import { SAVED_BEFORE } from "../../data/for-people.js";
import { titleOf, type KeyName } from "../../data/names.js";
import { count } from "../../parts/text.js";
import type { Assigned, Conflict } from "./types.js";

/**
 * Writes the choice in the place of the shown versions. Returns how many versions were written in the meantime, unless
 * they merge with it. `how`: for the history, unless the choice is one of the versions.
 */
export function save(shown: Conflict, choice: Choice, how = ""): Promise<number> {
  return pausingUndo(async () => {
    const words = choice.kind === "take" ? `took version ${letterOf(choice.from)}` : how;
    const values = await valuesNow(shown);
    const result = writeBack(shown.siblings, choice);
    // After a save whose answer was lost, a second one would conflict with the first.
    const isDecided = values.every(({ dot }) => !shown.siblings.some((each) => each.dot === dot));
    if (isDecided && values.length === 1 && "value" in result && values.some((each) => isSameValue(each, result)))
      throw new ApiError({ code: "context-used", status: 409, detail: SAVED_BEFORE, effect: "none" });
    const { resolution, newer, questions } = await decide(shown, result, words);
    tellDecided(`Saved ${titleOf(shown)}.`, resolution);
    return questions === 0 ? 0 : newer;
  });
}

type Note = Pick<Conflict, "postponed"> & { readonly assigned: Assigned | null };

/** Undo puts the note back that `conflict` had, unless another person has changed it since. */
export function setNote(conflict: Conflict, note: Note, done: string): Promise<void> {
  return pausingUndo(async () => {
    const to = conflictPath(conflict, "note");
    await post(to, note, "PUT");
    const textOf = ({ postponed, assigned }: Note): string => JSON.stringify([postponed, assigned?.to, assigned?.note]);
    const undo = async (): Promise<void> => {
      if (textOf(await get<Conflict>(conflictPath(conflict))) !== textOf(note))
        throw new Error("its note was changed since");
      await post(to, { postponed: conflict.postponed, assigned: conflict.assigned }, "PUT");
    };
    tell({ done, undo });
  });
}

/** What a rule does with one key, or would do. */
export interface Ruling extends KeyName {
  readonly outcome: "resolved" | "skipped" | "failed";
  readonly why?: string;
  readonly value?: string;
  readonly encoding?: "utf8" | "base64";
  readonly omitted?: true;
  /** Names the versions and the result that a trial has shown. */
  readonly seen?: string;
}

export interface RulePage {
  readonly batch: string | null;
  readonly results: readonly Ruling[];
  readonly cursor: string | null;
}

export interface RuleOrder {
  readonly rule: string;
  /** Empty for all. */
  readonly bucket: string;
  /** Seconds. */
  readonly age: number;
}

const KEYS_AT_ONCE = 100;

function orderOf({ rule, bucket }: RuleOrder): object {
  return { rule, ...(bucket !== "" && { bucket }) };
}

/** What the rule would write for one page of conflicts. */
export function tryRule(order: RuleOrder, cursor: string | null = null): Promise<RulePage> {
  // To take one version of a key that merges would drop changes for no reason.
  const only = order.rule === "newest" && { merges: false };
  return post("v1/resolutions", {
    ...orderOf(order),
    ...only,
    age: order.age,
    cursor,
    limit: KEYS_AT_ONCE,
    dryRun: true,
  });
}

/** Decides the keys that a trial has shown, and no others. Returns those that it left, as they have changed since. */
export function applyRule(order: RuleOrder, shown: readonly Ruling[]): Promise<readonly Ruling[]> {
  return pausingUndo(async () => {
    const left: Ruling[] = [];
    let batch: string | null = null;
    for (let from = 0; from < shown.length; from += KEYS_AT_ONCE) {
      const keys = shown
        .slice(from, from + KEYS_AT_ONCE)
        .map(({ bucket, key, sort, seen }) => ({ bucket, key, sort, seen }));
      const page: RulePage = await post("v1/resolutions", { ...orderOf(order), keys, batch });
      batch = page.batch;
      left.push(...page.results.filter(({ outcome }) => outcome !== "resolved"));
      const decided = from + keys.length - left.length;
      // After each request, so that there is an undo even if the next one fails.
      if (batch !== null && decided > 0)
        tellDecided(`The rule resolved ${count(decided, "key")}.`, { id: batch, bucket: null, key: null });
    }
    return left;
  });
}
