/** The work on the versions of an available table's item. A worker process does it if they are large. */
import { ok, type Computation, type Sibling } from "@kvorum/core";
import { besideConflicts } from "./beside-conflicts.js";
import { buildsOnConflict, changesOf, merged } from "./merging.js";
import { weightOf } from "./outline.js";
import { decodeWrite, refusalOf, type EncodedWrite } from "./write-function.js";
import { applyWrite, type Applied, type Written } from "./write.js";

interface Versions {
  readonly versions: readonly Sibling[];
}

/** A value that replaces some of the versions. */
export interface Replacement {
  /** Their places. */
  readonly replaced: readonly number[];
  readonly value: Uint8Array | undefined;
}

export interface WritePlan extends Replacement {
  /** Absent if the write must wait until `value` has decided a conflict. */
  readonly written?: Written;
  readonly changes?: Uint8Array | undefined;
  /** Only if conflicts stay open beside the write. */
  readonly touches?: readonly Replacement[] | undefined;
}

const NO_RECEIPT = new Uint8Array();

/** A merge compares each version with each other one. */
const weightOfAll = ({ versions }: Versions): number =>
  versions.reduce((sum, { value }) => sum + weightOf(value), 0) * Math.max(1, versions.length / 4);

export const MERGE_ITEM: Computation<Versions, { readonly bytes: Uint8Array | undefined; readonly isOpen: boolean }> = {
  name: "merge of the item",
  weightOf: (input) => (input.versions.length < 2 ? 0 : weightOfAll(input)),
  run({ versions }, hashing) {
    const { bytes, open } = merged(hashing, versions);
    return ok({ bytes, isOpen: open.length > 0 });
  },
};

export const RECORD_TOUCH: Computation<Versions & { readonly value: Uint8Array }, Uint8Array | undefined> = {
  name: "change record of the item",
  weightOf: weightOfAll,
  run: ({ versions, value }, hashing) => ok(changesOf(hashing, versions, value, [], NO_RECEIPT)),
};

export const PLAN_WRITE: Computation<
  Versions & EncodedWrite & { readonly receipt: Uint8Array; readonly mayDecide: boolean },
  WritePlan
> = {
  name: "write of the available item",
  weightOf: (input) => weightOfAll(input) + weightOf(input.rules) + weightOf(input.given),
  run(input, hashing) {
    const { versions, receipt, mayDecide } = input;
    const write = decodeWrite(input);
    const { action, update = [] } = write.rules;
    const placesOf = (some: readonly Sibling[]): number[] => some.map((each) => versions.indexOf(each));
    const shown = merged(hashing, versions);
    let applied: Applied;
    try {
      applied = applyWrite(write, shown.bytes);
    } catch (error) {
      return refusalOf(error);
    }
    // A write that decides a conflict replaces the whole value, and can't be merged with others. So the decision goes first.
    if (mayDecide && buildsOnConflict(update, shown)) return ok({ replaced: placesOf(versions), value: shown.bytes });
    const { stored, written } = applied;
    const part = stored && action === "update" ? besideConflicts(hashing, versions, shown, update, stored) : undefined;
    const { value = stored, replaced = versions } = part ?? {};
    const changes = value && changesOf(hashing, replaced, value, update, receipt);
    const touches = part?.touches.map((touch) => ({ replaced: placesOf(touch.replaced), value: touch.value }));
    return ok({ replaced: placesOf(replaced), value, written, changes, touches });
  },
};
