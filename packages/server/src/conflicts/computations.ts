/**
 * The computations of the conflict inbox (where people inspect and resolve conflicts) whose time grows with the size of
 * the values, and which therefore run in a worker process if they are large. Large results, such as the comparison of
 * the versions, are returned as bytes where possible, so that the node's own process need not parse them.
 */
import {
  areCarried,
  historiesOf,
  limits,
  ok,
  PARTIES,
  RECORD_CHANGES,
  RESTORE_DISCARD,
  WAITING_SINCE,
  weightOfVersions,
} from "@kvorum/core";
import type { Computation, MergeRules, Sibling } from "@kvorum/core";
import type { WriteBack } from "@kvorum/core/checks";
import type { Table } from "../dynamodb/model/table.js";
import { jsonBytes } from "../values/json-pieces.js";
import { NodeFailure } from "../base/node-failure.js";
import { mergeView } from "./merge-view.js";
import { mergerWith } from "./merging.js";
import type { KeyWrite, Name } from "./node-keys.js";
import { racedEdits } from "./raced-edits.js";
import { readingOf, type ShownValue, type ReadVersions } from "./reading.js";
import { decide, type Undecided, type Way } from "./rules.js";
import { asItemWrite } from "./table-items.js";

interface Versions {
  /** The key's versions, oldest first. */
  readonly versions: readonly Sibling[];
}

interface Conflict extends Versions {
  readonly rules: MergeRules;
}

const weightOf = ({ versions }: Versions): number => weightOfVersions(versions);

/**
 * Estimates the cost of building the row-by-row comparison of a key's versions that a person sees (`MergeView`), or of
 * similar work. The unit is the bytes of JSON that would take as long to process, and costly work goes to a worker
 * process. The result is three times the estimate for merely merging the versions, because each row carries its field's
 * whole path, so the comparison can be far larger than the values.
 */
export const weightOfView = (conflict: Versions): number => 3 * weightOf(conflict);

/**
 * Builds the row-by-row comparison of a key's versions that a person sees when resolving their conflict (`MergeView`),
 * as JSON. Undefined if that JSON is too large, or if there is nothing to compare: there are fewer than two versions,
 * or one is a delete or is not text.
 */
export const VIEW: Computation<Conflict, Uint8Array | undefined> = {
  name: "view",
  weightOf: weightOfView,
  run({ versions, rules }, primitives) {
    const view = mergeView(mergerWith(rules, primitives), versions);
    return ok(view && jsonBytes(view, limits.mergeViewBytesMax));
  },
};

export const QUESTIONS: Computation<Conflict, number | null> = {
  name: "count of questions",
  weightOf: weightOfView,
  run: ({ versions, rules }, primitives) => ok(mergeView(mergerWith(rules, primitives), versions)?.questions ?? null),
};

/**
 * For a key that was deleted and edited concurrently: the changes of each version that the delete had not seen, as
 * JSON, to show to a person. An element is undefined for a delete, and for a version whose changes exceed its equal
 * share of the size limit.
 */
export const RACED_EDITS: Computation<Conflict, readonly (Uint8Array | undefined)[]> = {
  name: "changes beside a delete",
  weightOf: weightOfView,
  run({ versions, rules }, primitives) {
    const bytesMax = limits.mergeViewBytesMax / versions.length;
    return ok(racedEdits(mergerWith(rules, primitives), versions).map((each) => each && jsonBytes(each, bytesMax)));
  },
};

export const READING: Computation<ReadVersions, ShownValue> = {
  name: "reading",
  weightOf: (input) => 2 * weightOf(input),
  run: (input, primitives) => ok(readingOf(input, primitives)),
};

export const CARRIED: Computation<Versions, boolean> = {
  name: "search for carried candidates",
  weightOf: ({ versions }) => versions.reduce((bytes, { changes }) => bytes + (changes?.length ?? 0), 0),
  run: ({ versions }, { text }) => ok(areCarried(versions, text)),
};

export const DECIDE: Computation<Conflict & { readonly way: Way }, WriteBack | Undecided> = {
  name: "decision",
  weightOf: weightOfView,
  run: ({ versions, rules, way }, primitives) => ok(decide(mergerWith(rules, primitives), way, versions)),
};

/**
 * Computes the change record for the value that resolves a conflict. It is `RECORD_CHANGES` under another name. That
 * computation is among those of applications' writes (`writeComputations`), which can get a worker process of their
 * own. This copy is not, so that a large resolution does not occupy that process and delay those writes.
 */
export const RECORD: typeof RECORD_CHANGES = { ...RECORD_CHANGES, name: "decision's record" };

export const ITEM_WRITE: Computation<
  Versions & { readonly table: Table; readonly name: Name; readonly write: KeyWrite },
  KeyWrite
> = {
  name: "check of the item",
  weightOf: (input) => weightOf(input) + (input.write.value?.length ?? 0),
  run({ table, name, write, versions }) {
    try {
      return ok(asItemWrite(table, name, write, versions));
    } catch (error) {
      if (error instanceof NodeFailure) return { ok: false, failure: error.problem };
      throw error;
    }
  },
};

export const HISTORIES: Computation<Versions, readonly Uint8Array[]> = {
  name: "history of the versions",
  weightOf: (input) => input.versions.reduce((bytes, { changes }) => bytes + (changes?.length ?? 0), weightOf(input)),
  run: ({ versions }, primitives) => ok(historiesOf(versions, primitives)),
};

export const inboxComputations: readonly Computation<never, unknown>[] = [
  VIEW,
  QUESTIONS,
  RACED_EDITS,
  WAITING_SINCE,
  READING,
  CARRIED,
  PARTIES,
  DECIDE,
  RECORD,
  ITEM_WRITE,
  HISTORIES,
  RESTORE_DISCARD,
];
