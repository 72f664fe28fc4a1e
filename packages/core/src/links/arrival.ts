/**
 * Which states a site takes from another (I664). That site has acknowledged them, so this one's limits for clients do not apply.
 * Neither is anything refused that a client can store, or that a restore leaves: a change record that can't be read counts
 * as no record, APIs replace a content type that suits no header, and unknown dots of a member only end its actor.
 */
import { MalformedError, Reader, type TextCodec } from "../base/bytes.js";
import { factStampMax } from "../base/hlc.js";
import { limits } from "../base/limits.js";
import { memberProblem, writerProblem } from "../base/names.js";
import type { Sibling } from "../versions/sibling.js";
import { decodeState } from "../versions/state-codec.js";
import { sizeOfState, type StateSize } from "../versions/state-size.js";
import { linkLimits } from "./limits.js";

const REFUSED = "the state is refused: ";
const ADVICE = "resolve or delete the key";
/** Above all bounds of siblings and runs. */
const COUNTED_MAX = 2 ** 19;
/** A write keeps a receipt of each sibling that it replaces. */
const RECEIPT_BYTES = 64;

const MEASURES = Object.entries({
  bytes: "bytes",
  siblings: "siblings",
  vectorRuns: "entries in its version vector",
  clockRuns: "entries in its clocks",
  clockActors: "actors in its clocks",
  sharedClocks: "siblings that have seen each other",
  receiptBytes: "bytes of receipts",
  textBytes: "bytes in a content type or name",
} satisfies Record<keyof StateSize, string>) as [keyof StateSize, string][];

export class ArrivalRules {
  readonly #most: StateSize;

  /** `siblingsMax`: this site's limit, which each owner of a key may reach by itself. */
  constructor(
    readonly text: TextCodec,
    siblingsMax: number,
  ) {
    const { stateMax } = linkLimits;
    const siblings = Math.max(stateMax.siblings, 3 * siblingsMax);
    this.#most = { ...stateMax, siblings, receiptBytes: Math.max(stateMax.receiptBytes, RECEIPT_BYTES * siblings) };
  }

  /** Why the state is refused. */
  problemOf(body: Uint8Array, wallMs: number): string | undefined {
    try {
      const size = sizeOfState(body, COUNTED_MAX);
      const over = MEASURES.find(([name]) => size[name] > this.#most[name]);
      if (over !== undefined) return excessText("it has", this.#most[over[0]], over[1]);
      const reader = new Reader(this.text, body);
      const { siblings, vector } = decodeState(reader);
      reader.finish();
      const problem = vector.isEmpty
        ? "it is empty"
        : siblings.map((each) => siblingProblem(each, wallMs)).find(Boolean);
      return problem && REFUSED + problem;
    } catch (error) {
      if (error instanceof MalformedError) return `${REFUSED}it can't be read (${error.message})`;
      throw error;
    }
  }

  /** Why an owner does not replace its state by the merge. A write that resolves siblings adds its own dot, so it gets more room. */
  growthProblem(held: Uint8Array, merged: Uint8Array): string | undefined {
    const before = sizeOfState(held);
    const after = sizeOfState(merged);
    const factor = after.siblings < before.siblings && after.bytes <= this.#most.bytes ? 2 : 1;
    const over = MEASURES.find(([name]) => after[name] > Math.max(before[name], factor * this.#most[name]));
    return over && excessText("with the other versions it would have", this.#most[over[0]], over[1]);
  }
}

/** The sender does not even read such a state. */
export function sizeProblem(bytes: number): string | undefined {
  return bytes > linkLimits.stateMax.bytes ? excessText("it has", linkLimits.stateMax.bytes, "bytes") : undefined;
}

/** Whether the same state would fail again. */
export function isRefusal(problem: string): boolean {
  return problem.includes(REFUSED);
}

function siblingProblem(
  { stamp, touch, expiresAtMs = 0, value, changes, origin }: Sibling,
  wallMs: number,
): string | undefined {
  // A later write must be able to win. The bound rises with the time, so that write crosses too.
  if (stamp > factStampMax(wallMs) || (touch?.stamp ?? 0) > stamp) return "it has a timestamp that no clock gives";
  if (expiresAtMs > limits.expiresAtMsMax) return "it has an expiry that no write can set";
  if (value.length > limits.valueBytesCeiling) return `a value has more than ${limits.valueBytesCeiling} bytes`;
  // The record of an imported version may be larger than that of a write.
  if ((changes?.length ?? 0) > 4 * (value.length + limits.changesBytesBeyondValue))
    return "a change record is too large for its value";
  return memberProblem(origin.node) ?? (origin.writer === undefined ? undefined : writerProblem(origin.writer));
}

function excessText(subject: string, most: number, unit: string): string {
  return `${REFUSED}${subject} more than ${most} ${unit}; ${ADVICE}`;
}
