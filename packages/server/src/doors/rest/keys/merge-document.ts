/** What the envelope says of a merge, for `?siblings=merge`. Values stand in it as JSON, with the digits that they were written with. */
import { printJson, type Held, type Json, type Merge, type OpenPath } from "@kvorum/core";
import type { EnvelopeDocument } from "./envelope.js";

/** The envelope as text. The merge must be that of its siblings, in their order. */
export function mergedEnvelope(envelope: EnvelopeDocument, merge: Merge): string {
  const changed = merge.changed();
  const ancestor = merge.ancestor();
  const siblings = envelope.siblings.map((sibling, at) => ({
    ...sibling,
    changed: (changed[at] ?? []).map(({ path }) => path),
  }));
  // `printJson` has no place for the fields that are undefined.
  const plain = JSON.parse(JSON.stringify({ ...envelope, siblings })) as Record<string, Json>;
  return printJson({
    ...plain,
    merged: merge.value ?? null,
    paths: merge.open.map(pathDocument),
    ...(ancestor !== undefined && { ancestor: heldDocument(ancestor) }),
  });
}

function pathDocument({ path, kind, ancestor, candidates }: OpenPath): Json {
  return {
    path,
    kind,
    ...(ancestor !== undefined && { ancestor: heldDocument(ancestor) }),
    candidates: candidates.map((candidate) => ({ ...heldDocument(candidate), siblings: candidate.versions })),
  };
}

function heldDocument({ value }: Held): Record<string, Json> {
  return value === undefined ? {} : { value };
}
