/** The requests behind a person's actions on a conflict. If the node can undo one, the foot of the page offers that. */
import { writeBack, type Choice, type WriteBack } from "@kvorum/core/checks";
import { get, path } from "../../data/api.js";
import { conflictPath, decide, post, undoDecision, type Resolved } from "../../data/decisions.js";
import { tell } from "../../app/undo.js";
import { count } from "../../parts/text.js";
import { letter, type Assigned, type Conflict } from "./types.js";

/**
 * Writes the choice in the place of the shown versions. Returns how many versions were written in the meantime; these
 * remain.
 */
export async function save(shown: Conflict, choice: Choice, changed: (now?: Conflict) => void): Promise<number> {
  const result = writeBack(shown.siblings, choice);
  const resolved = await decide(shown, result, howOf(choice));
  const undo = async (): Promise<void> => {
    await undoDecision(resolved.resolution);
    changed();
  };
  tell({ done: `Saved ${shown.bucket}/${shown.key}.`, undo });
  changed(resolved.newer === 0 ? decided(shown, result, resolved) : undefined);
  return resolved.newer;
}

function howOf(choice: Choice): string {
  if (choice.kind === "take") return `took version ${letter(choice.from)}`;
  return choice.kind === "merge" ? "picked field by field" : "wrote a new text";
}

/** The key as the node's answer describes it, so that the page need not ask for it before it shows the result. */
function decided(shown: Conflict, result: WriteBack, { resolution, context }: Resolved): Conflict {
  const [first] = shown.siblings;
  const { at: timestamp, by } = resolution;
  const origin = { node: "", fallback: false, ...(by !== null && { writer: by }) };
  const siblings =
    "delete" in result || first === undefined
      ? []
      : [{ ...first, ...result, expires: result.expires ?? undefined, timestamp, origin, deleted: false }];
  return { ...shown, context, siblings, assigned: null, postponed: null, history: [resolution, ...shown.history] };
}

type Note = Pick<Conflict, "postponed"> & { readonly assigned: Assigned | null };

/** Undo puts the note back that `conflict` had, unless another person has changed it since. */
export async function setNote(conflict: Conflict, note: Note, done: string, changed: () => void): Promise<void> {
  const to = conflictPath(conflict, "note");
  await post(to, note, "PUT");
  const textOf = ({ postponed, assigned }: Note): string => JSON.stringify([postponed, assigned?.to, assigned?.note]);
  const undo = async (): Promise<void> => {
    if (textOf(await get<Conflict>(conflictPath(conflict))) !== textOf(note))
      throw new Error("its note was changed since");
    await post(to, { postponed: conflict.postponed, assigned: conflict.assigned }, "PUT");
    changed();
  };
  tell({ done, undo });
  changed();
}

export interface RuleResult {
  readonly batch: string | null;
  readonly results: readonly {
    readonly bucket: string;
    readonly key: string;
    readonly outcome: "resolved" | "skipped" | "failed";
    readonly why?: string;
    readonly value?: string;
  }[];
  readonly resolved: number;
  readonly skipped: number;
  readonly failed: number;
  readonly cursor: string | null;
}

export interface RuleOrder {
  readonly rule: string;
  readonly bucket: string;
  /** Seconds. */
  readonly age: number;
}

function orderOf({ rule, bucket, age }: RuleOrder): object {
  return { rule, age, ...(bucket !== "" && { bucket }) };
}

export function tryRule(order: RuleOrder): Promise<RuleResult> {
  return post("v1/resolutions", { ...orderOf(order), dryRun: true });
}

/** Decides all conflicts that the order is about, a page at a time. */
export async function applyRule(order: RuleOrder, changed: () => void): Promise<number> {
  let [batch, cursor, resolved] = [null as string | null, null as string | null, 0];
  do {
    const page = await post<RuleResult>("v1/resolutions", { ...orderOf(order), batch, cursor });
    [batch, cursor] = [page.batch, page.cursor];
    resolved += page.resolved;
  } while (cursor !== null);
  const undo = async (): Promise<string | undefined> => {
    let next: string | null = null;
    let left = 0;
    do {
      const to = path("v1", "resolutions", batch ?? "", "undo");
      const page: { readonly changed: number; readonly cursor: string | null } = await post(to, { cursor: next });
      next = page.cursor;
      left += page.changed;
    } while (next !== null);
    changed();
    return left === 0 ? undefined : `the rule, except for ${count(left, "key")} that changed since.`;
  };
  tell({ done: `The rule decided ${resolved} keys.`, undo: resolved === 0 ? undefined : undo });
  changed();
  return resolved;
}
