/** What the envelope says of a merge, for `?siblings=merge`. Values stand in it as JSON, with the digits that they were written with. */
import {
  fail,
  ok,
  printJsonWithin,
  limits,
  type Computation,
  type Held,
  type Json,
  type MergeRules,
  type OpenPath,
  type Sibling,
} from "@kvorum/core";
import { weightOfView } from "../../../inbox/computations.js";
import { mergerWith } from "../../../inbox/merging.js";
import { RawJson } from "../../../json-pieces.js";
import type { EnvelopeDocument } from "./envelope.js";

export interface MergedRead {
  /** Undefined while a path is open. */
  readonly bytes: Uint8Array | undefined;
  readonly contentType: string;
  /** Fields of the envelope as JSON, if the answer is one: `merged`, `paths`, `ancestor`, and each sibling's `changed`. */
  readonly fields: readonly (Uint8Array | undefined)[];
}

const VIEW_TOO_LARGE = fail(
  "too-large",
  `the description of this merge is above ${limits.mergeViewBytesMax} bytes; read the siblings instead`,
);

export const MERGE_READ: Computation<
  { readonly versions: readonly Sibling[]; readonly rules: MergeRules; readonly asEnvelope: boolean },
  MergedRead
> = {
  name: "merge",
  weightOf: weightOfView,
  run({ versions, rules, asEnvelope }, primitives) {
    const merge = mergerWith(rules, primitives).merge(versions);
    const { bytes, contentType } = merge;
    const fields: (Uint8Array | undefined)[] = [];
    if (bytes !== undefined && !asEnvelope) return ok({ bytes, contentType, fields });
    const changed = merge.changed().map((each) => each.map(({ path }) => path));
    const ancestor = merge.ancestor();
    let room = limits.mergeViewBytesMax;
    for (const value of [
      merge.value ?? null,
      merge.open.map(pathDocument),
      ancestor && heldDocument(ancestor),
      ...changed,
    ]) {
      const json = value === undefined ? "" : printJsonWithin(room, value);
      if (json === undefined) return VIEW_TOO_LARGE;
      room -= json.length;
      fields.push(json === "" ? undefined : Buffer.from(json));
    }
    return ok({ bytes, contentType, fields });
  },
};

/** The merge must be that of the envelope's siblings, in their order. */
export function mergedEnvelope(envelope: EnvelopeDocument, { fields }: MergedRead): object {
  const [merged, paths, ancestor, ...changed] = fields.map((json) => json && new RawJson(json));
  const siblings = envelope.siblings.map((sibling, at) => ({ ...sibling, changed: changed[at] }));
  return { ...envelope, siblings, merged, paths, ancestor };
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
