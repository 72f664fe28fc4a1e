/**
 * Shows the versions of a key in the dialog of `resolve`: who wrote each, and, if they cannot be merged, each whole
 * value with its type and size.
 */
import { letterOf, nameOfVersion } from "@kvorum/core/checks";
import type { Change } from "../../conflicts/raced-edits.js";
import { Differences } from "./differences.js";
import { shortened } from "./documents.js";
import { formatTime, plural, printable, type Colours } from "../../terminal/output.js";
import { memberOf, valuePreview } from "./sibling-view.js";
import type { Conflict, Version } from "./inbox-api.js";

const VALUE_CHARS_MAX = 2_000;
const CHANGES_MAX = 20;

export function dialogView(colours: Colours, width: number): Differences {
  return new Differences({ colours, width, label: letterOf, advice: "e opens all of them" });
}

/**
 * Formats one line for each version in the dialog of `kvorum resolve`: its letter, who set its conflicting values (or
 * else who wrote it), and when and on which member it was written.
 */
export function writersOf({ siblings, carried }: Conflict, differences: Differences): string {
  const names = siblings.map((version) =>
    printable(nameOfVersion(version, carried === true && !version.deleted) ?? "no name given"),
  );
  const width = Math.max(...names.map(({ length }) => length));
  return siblings
    .map((version, at) => {
      const { origin, deleted, timestamp, expires } = version;
      const end = expires === undefined ? "" : `, expires ${formatTime(expires)}`;
      const more = `${origin.fallback ? ", as a fallback" : ""}${deleted ? ", deletes the key" : ""}`;
      const about = differences.view.colours.dim(`${formatTime(timestamp)} on ${memberOf(origin)}${more}${end}`);
      return `  ${differences.marked(at)}  ${(names[at] as string).padEnd(width)}  ${about}`;
    })
    .join("\n");
}

export function wholeVersions({ siblings }: Conflict, view: Differences): string {
  return siblings.map((version, at) => whole(version, at, view)).join("\n");
}

function whole(version: Version, at: number, view: Differences): string {
  const { deleted, contentType, value, bytes } = version;
  const about = deleted ? "deletes the key" : `${printable(contentType)}, ${plural(bytes, "byte")}`;
  const head = `  ${view.marked(at)}  ${about}`;
  if (deleted) return head;
  const preview = valuePreview({ ...version, value: value.slice(0, VALUE_CHARS_MAX) });
  const changes = (version.edits ?? []).filter(({ path }) => path !== "");
  const lines = [preview, ...changes.slice(0, CHANGES_MAX).map(changeLine)];
  if (changes.length > CHANGES_MAX) lines.push(`and ${changes.length - CHANGES_MAX} more`);
  return `${head}\n${lines.join("\n").replace(/^/gm, "     ")}`;
}

function changeLine({ path, before, value }: Change): string {
  const from = before === null ? "added" : before === undefined ? "changed to" : `${shortened(before, 60)} →`;
  return printable(`${path}: ${value === null ? "removed" : `${from} ${shortened(value, 60)}`}`);
}
