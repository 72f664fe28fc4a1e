/** What a proposer and a coordinator tell each other about a write that changes unique values (see tickets.ts). */
import type { Failure } from "../base/failure.js";
import type { Ballot } from "./ballot.js";

/** The values that an item has at the paths of one unique index. */
export interface UniqueValue {
  readonly index: string;
  /** A hash that is the same for the values that must not repeat. */
  readonly name: string;
  /** The parts of the index key under which items with these values are listed. */
  readonly parts: readonly string[];
  /** False if the write drops the value. */
  readonly isAdded: boolean;
}

export interface NeedsPermit {
  readonly kind: "needs-permit";
  readonly ticket: Ballot;
  readonly values: readonly UniqueValue[];
  /** As in `UniqueRule`. */
  readonly guard: number;
  readonly seen?: undefined;
}

export interface Permit {
  readonly ticket: Ballot;
  /** Set if a value is taken. The proposer then refuses the write, with a receipt, so that all its attempts fail. */
  readonly refusal?: Failure | undefined;
}
