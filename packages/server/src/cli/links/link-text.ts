/** Formats the status of links for the terminal. */
import type { LinkState, LinkStatus } from "@kvorum/core";
import { durationText, narrowingText, shownNames } from "@kvorum/core/checks";
import type { Cli } from "../cli.js";
import { asTyped } from "../parsing/examples.js";
import { plural, printable, type Colours } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";

/**
 * Formats links to other clusters as a table, one per row. The details of their states, such as the keys that fail to
 * replicate, are too long for a column, so they follow the table.
 */
export function linkTable({ colours, invocation }: Cli, links: readonly LinkStatus[]): string {
  const rows = links.map((link) => [
    printable(link.name),
    stateCell(link.state, colours),
    durationText(link.lagSeconds * 1_000) + (link.syncedAt === null ? ", never synced" : ""),
    ...[bucketsCell(link), link.via ?? "-", link.to ?? "(connects to this site)"].map(printable),
  ]);
  const notes = links.flatMap(notesOn).map((note) => `${asTyped(printable(note), invocation)}\n`);
  const table = columns(colours, ["link", "state", "lag", "buckets", "via", "to"], rows);
  return notes.length === 0 ? table : `${table}\n${notes.join("")}`;
}

/**
 * A link's state with its details, such as `syncing: about 1,200 keys to compare`. It may contain text from the other
 * cluster, with control characters, so the caller must escape it with `printable`.
 */
export function stateText(link: LinkStatus): string {
  const [first] = link.failedKeys;
  const details = detailsOf(
    link,
    first === undefined ? "" : ` (${shownNames(first)}${link.failedCount > 1 ? ", …" : ""})`,
  );
  return details === "" ? link.state : `${link.state}: ${details}`;
}

function detailsOf({ state, reason, via, keysLeft, failedCount }: LinkStatus, names = ""): string {
  const keys = plural(keysLeft, "key");
  const left =
    state !== "live" && keysLeft > failedCount && (via === null ? `${keys} to send` : `about ${keys} to compare`);
  const failed = failedCount > 0 && `${plural(failedCount, "key does", "keys do")} not replicate${names}`;
  return [left, failed, reason].filter(Boolean).join("; ");
}

function notesOn(link: LinkStatus): string[] {
  const isRepeated = link.reason === link.failedKeys[0]?.reason;
  const details = detailsOf(isRepeated ? { ...link, reason: null } : link);
  const keys = link.failedKeys.map((failed) => `  ${shownNames(failed)}: ${failed.reason}`);
  return details === "" ? [] : [`${link.name}: ${details}`, ...keys];
}

function bucketsCell(link: LinkStatus): string {
  const narrowing = narrowingText(link);
  return link.buckets.join(" ") + (narrowing && ` (${narrowing})`);
}

function stateCell(state: LinkState, colours: Colours): string {
  if (state === "live") return colours.green(state);
  return state === "blocked" || state === "diverged" ? colours.red(state) : colours.yellow(printable(state));
}
