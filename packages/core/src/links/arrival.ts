/**
 * Decides which states a site accepts from another site (I664). The other site has already acknowledged these writes,
 * so this site's limits for clients do not apply, and the bounds here are much wider.
 *
 * A client or a restore can leave some flaws in a state. These are accepted, because they are harmless. An unreadable
 * change record is treated as missing. The APIs replace a content type that is not valid in an HTTP header. And a
 * member that finds dots of its own which it does not know just stops using that actor.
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
/**
 * Measuring a state stops at this count of siblings or clock entries. It is higher than all limits on them, so a state
 * that reaches it is refused anyway.
 */
const COUNTED_MAX = 2 ** 19;
/**
 * The space allowed for receipts, for each sibling that a state may have. A write keeps a receipt of every sibling that
 * it replaces.
 */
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

  /**
   * `siblingsMax` is this site's limit on siblings. Each owner of a key may reach it independently, and a key has three
   * owners by default. So a state from another site may have three times as many.
   */
  constructor(
    readonly text: TextCodec,
    siblingsMax: number,
  ) {
    const { stateMax } = linkLimits;
    const siblings = Math.max(stateMax.siblings, 3 * siblingsMax);
    this.#most = { ...stateMax, siblings, receiptBytes: Math.max(stateMax.receiptBytes, RECEIPT_BYTES * siblings) };
  }

  /** Returns why an encoded state from the other site is refused, or undefined if it is acceptable. */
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

  /**
   * Returns why an owner must not replace its state `held` with `merged`, the merge of `held` and a state from another
   * site. Returns undefined if it may. The merge is refused if it makes the state grow beyond a limit on its size, such
   * as the number of siblings or of clock entries.
   *
   * If the merge reduces the number of siblings, those limits are doubled, except the one on bytes. A write that
   * resolves siblings adds its own dot to the clocks, and must not be refused for that growth.
   */
  growthProblem(held: Uint8Array, merged: Uint8Array): string | undefined {
    const before = sizeOfState(held);
    const after = sizeOfState(merged);
    const factor = after.siblings < before.siblings && after.bytes <= this.#most.bytes ? 2 : 1;
    const over = MEASURES.find(([name]) => after[name] > Math.max(before[name], factor * this.#most[name]));
    return over && excessText("with the other versions it would have", this.#most[over[0]], over[1]);
  }
}

/**
 * Returns why a state of this size is too large to replicate, or undefined. The sending site checks this without even
 * reading the state.
 */
export function sizeProblem(bytes: number): string | undefined {
  return bytes > linkLimits.stateMax.bytes ? excessText("it has", linkLimits.stateMax.bytes, "bytes") : undefined;
}

/**
 * Whether the text `problem` says that the state itself was refused, so that sending the same state again would fail
 * again.
 */
export function isRefusal(problem: string): boolean {
  return problem.includes(REFUSED);
}

function siblingProblem(
  { stamp, touch, expiresAtMs = 0, value, changes, origin }: Sibling,
  wallMs: number,
): string | undefined {
  // Refuse a timestamp so far in the future that no later write could win against it. The bound rises with the wall
  // clock, so a write that follows an accepted one is accepted too.
  if (stamp > factStampMax(wallMs) || (touch?.stamp ?? 0) > stamp) return "it has a timestamp that no clock gives";
  if (expiresAtMs > limits.expiresAtMsMax) return "it has an expiry that no write can set";
  if (value.length > limits.valueBytesCeiling) return `a value has more than ${limits.valueBytesCeiling} bytes`;
  // A change record may be four times as large as an ordinary write allows, because imported versions can have larger
  // ones.
  if ((changes?.length ?? 0) > 4 * (value.length + limits.changesBytesBeyondValue))
    return "a change record is too large for its value";
  return memberProblem(origin.node) ?? (origin.writer === undefined ? undefined : writerProblem(origin.writer));
}

function excessText(subject: string, most: number, unit: string): string {
  return `${REFUSED}${subject} more than ${most} ${unit}; ${ADVICE}`;
}
