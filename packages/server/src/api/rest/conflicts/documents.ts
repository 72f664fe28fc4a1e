/** Builds the JSON responses of the conflict inbox, the console's page on which people see and resolve conflicts. */
import { contentKindOf, namesAmong, stampMs, type Primitives } from "@kvorum/core";
import type { BulkPage } from "../../../conflicts/bulk.js";
import type { HistoryLine } from "../../../conflicts/history.js";
import type { InboxPage, ShownConflict } from "../../../conflicts/inbox.js";
import type { Name } from "../../../conflicts/node-keys.js";
import type { Note } from "../../../conflicts/notes.js";
import { reasonText } from "../../../conflicts/reason-text.js";
import type { Resolved } from "../../../conflicts/resolve.js";
import { RawJson } from "../../../values/json-pieces.js";
import { valueDocument } from "../../../values/value-document.js";
import { contextText, siblingDocument } from "../keys/envelope.js";

type Json = Readonly<Record<string, unknown>>;

export function inboxDocument({ conflicts, cursor, total, postponed, others, unchecked, partial }: InboxPage): Json {
  return {
    conflicts: conflicts.map(({ note, ...view }) => ({ ...view, ...noteDocument(note) })),
    cursor,
    total,
    postponed,
    others,
    unchecked,
    ...(partial && { partial }),
  };
}

export function noteDocument(note: Note | undefined): Json {
  if (note === undefined) return { postponed: null, assigned: null };
  const { postponed, assigned, by, at } = note;
  return { postponed, assigned: assigned && { ...assigned, by, at } };
}

export function conflictDocument(primitives: Primitives, name: Name, shown: ShownConflict): Json {
  const { story, context, kind, note, resolutions, restored, merge, state, carried, parties, reading, edits } = shown;
  const { versions, bases, reason } = story;
  const second = versions[1];
  return {
    ...name,
    context: contextText(context) ?? null,
    siblings: versions.map((version, at) => ({
      ...siblingDocument(version),
      deleted: version.deleted,
      kind: contentKindOf([version], primitives.text),
      bytes: version.value.length,
      base: bases.findIndex((base) => base.versions.includes(at)),
      setBy: parties && namesAmong(parties[at] ?? []),
      edits: edits?.[at] && new RawJson(edits[at]),
    })),
    since: second === undefined ? null : stampMs(second.stamp),
    kind,
    reason: { code: reason, ...reasonText(story, parties, carried) },
    carried,
    state: state && Buffer.from(state).toString("base64"),
    reading: reading && { ...reading, ...(reading.value && valueDocument(reading.value)) },
    bases,
    merge: merge === undefined ? null : new RawJson(merge),
    restored,
    ...noteDocument(note),
    history: resolutions.map(resolutionDocument),
  };
}

export function resolvedDocument({ resolution, context, ...counts }: Resolved): Json {
  return {
    resolution: resolutionDocument({ ...resolution, undoable: !resolution.wasConcurrent }),
    context: contextText(context),
    ...counts,
  };
}

export function resolutionDocument({
  pages: _pages,
  wasConcurrent: _concurrent,
  laterRule,
  ...line
}: HistoryLine): Json {
  return { ...line, rule: laterRule ?? line.rule };
}

export function bulkDocument({ batch, results, cursor }: BulkPage): Json {
  const count = (outcome: string): number => results.filter((each) => each.outcome === outcome).length;
  return {
    batch,
    results: results.map(({ decided, ...result }) => ({
      ...result,
      ...decided,
    })),
    resolved: count("resolved"),
    skipped: count("skipped"),
    failed: count("failed"),
    cursor,
  };
}
