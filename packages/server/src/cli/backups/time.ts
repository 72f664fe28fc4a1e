/**
 * Parses the time in `restore --at`. Any timestamp that a command prints can be pasted there, and means the same in any
 * time zone (I964).
 */
import { ConfigError } from "../../config/config-error.js";
import { timeOf } from "../../backups/cluster/catalog.js";
import type { Wish } from "../../backups/cluster/choose.js";
import type { Cli } from "../cli.js";
import { printable } from "../../terminal/output.js";

/** Matches a text that ends with a time of day, without a time zone. */
const WITHOUT_ZONE = /(?:^|[T\s])\d\d?:\d\d(?::\d\d(?:\.\d+)?)?\s*(?:[AP]M)?$/i;

/** Matches a backup's time or name as commands print it, with or without the `Z`. */
const PRINTED = /^(\d{4}-\d\d-\d\d)[T ](\d\d)[:-](\d\d)[:-](\d\d\.\d{3})Z?$/;

/**
 * Turns `--at` into the time of the wanted backup, in ms since the epoch. `listed` has the names of the backups at the
 * destination. `isExact` is set if the text has the form of a backup's name, or is the printed time of a listed backup,
 * so that no older one is used in its place.
 * @throws ConfigError if `given` is neither a time nor the name of a backup
 */
export function timeWished(
  cli: Pick<Cli, "say">,
  given: string,
  listed: readonly string[],
): Pick<Wish, "at" | "isExact"> {
  // Remove the punctuation that follows a time in the commands' output, and may have been copied with it.
  const text = given.trim().replace(/(?<=Z)[:,;]$/, "");
  // A time without the final `Z` would be read as local time. But if, read as UTC, it matches an existing backup to the
  // millisecond, it was copied from a command's output and has lost its `Z`. A local time would hardly match by chance.
  const copied = text.replace(PRINTED, "$1T$2-$3-$4Z");
  const named = timeOf(listed.includes(copied) ? copied : text.replace(/\.json$/, ""));
  if (named !== undefined) return { at: named, isExact: true };
  // Thirteen digits are milliseconds since the epoch, as `backup --json` prints them.
  const at = /^\d{13}$/.test(text) ? Number(text) : Date.parse(text);
  if (Number.isNaN(at)) {
    throw new ConfigError(
      `--at ${JSON.stringify(given)} is neither a time such as 2026-12-24T10:00:00Z nor the name of a backup`,
    );
  }
  if (WITHOUT_ZONE.test(text) && new Date(at).getTimezoneOffset() !== 0) {
    const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
    const future = at > Date.now() ? ", which is in the future, so it chooses the newest backup" : "";
    cli.say(
      `--at ${printable(text)} has no time zone, so it is local time (${timeZone}) and means ${new Date(at).toISOString()}${future}. Kvorum prints times in UTC: for one of those, add Z`,
    );
  }
  return { at };
}
