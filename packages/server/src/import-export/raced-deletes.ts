/**
 * Finds the keys at which a delete is in conflict with an edit. Exports and restores copy only values, so the copy
 * loses that delete. A restore into a running cluster, and an export with `--siblings all`, warn about those keys.
 */
import type { ConflictView } from "@kvorum/core";
import type { KvorumApi } from "../rest-client/api.js";
import type { Terminal } from "../terminal/io.js";
import { keyLine, plural } from "../terminal/output.js";
import { readableName } from "../rest-client/table-names.js";
import { shownItem } from "./entry.js";

const PAGE_KEYS = 1_000;
const KEYS_SHOWN = 20;

/**
 * Lists the keys of a bucket at which a delete is concurrent with a value, so that an export or restore can warn that
 * it copies only the value. `isCopied` selects the keys that the command copies.
 */
export async function racedDeletesIn(
  api: KvorumApi,
  bucket: string,
  isCopied: (key: ConflictView) => boolean,
): Promise<ConflictView[]> {
  const raced: ConflictView[] = [];
  let cursor: string | null = null;
  do {
    const page = await api.conflicts({ bucket, deletes: true, limit: PAGE_KEYS, cursor });
    raced.push(...page.conflicts.filter((each) => each.deleted && isCopied(each)));
    cursor = page.cursor;
  } while (cursor !== null);
  return raced;
}

/**
 * Warns that at the keys in `raced` a delete was in conflict with an edit, and that only the edit was copied. `copy`
 * names what holds the copied values, such as "The export".
 */
export function tellRacedDeletes(terminal: Pick<Terminal, "say">, raced: readonly ConflictView[], copy: string): void {
  if (raced.length === 0) return;
  const names = raced.slice(0, KEYS_SHOWN).map((each) => keyLine(shownItem(readableName(each))));
  const more = raced.length > KEYS_SHOWN ? ` and ${raced.length - KEYS_SHOWN} more` : "";
  terminal.say(
    `warning: a delete was in conflict with an edit at ${plural(raced.length, "key")}: ${names.join(", ")}${more}. ${copy} has the edit, without the delete and without the conflict`,
  );
}
