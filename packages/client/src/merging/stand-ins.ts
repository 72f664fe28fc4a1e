/**
 * Lets the merge compare values that are not stored as JSON: those of MessagePack, of a program's own codec, or of a test. They have no change
 * records, so it can only keep what is equal, and what writers created without knowing of each other.
 */
import {
  isJsonList,
  isJsonObject,
  printJson,
  stampAt,
  VersionVector,
  type Json,
  type MergeVersion,
} from "@kvorum/core/client";
import { utf8 } from "#platform";
import { canonical, checkDepth } from "../resolvers/canonical.js";
import type { Sibling } from "../results/sibling.js";

export class StandIns {
  /** Each part that is no list and no plain object stands in the JSON as its canonical text. */
  readonly #parts = new Map<string, unknown>();

  /** `stored`: the version from which the sibling was decoded. */
  versionOf(sibling: Sibling<unknown>, place: number, stored: MergeVersion | undefined): MergeVersion {
    const { dot, clock, stamp, origin = sibling.origin } = stored ?? madeUp(sibling, place);
    const value = utf8(printJson(this.#jsonOf(sibling.value, 0)));
    const { sites, release02 } = stored ?? {};
    return { dot, clock, stamp, origin, sites, release02, contentType: "application/json", value };
  }

  valueOf(json: Json): unknown {
    if (isJsonList(json)) return json.map((element) => this.valueOf(element));
    if (!isJsonObject(json)) return this.#parts.get(json as string);
    return Object.fromEntries(Object.entries(json).map(([name, member]) => [name, this.valueOf(member)]));
  }

  #jsonOf(value: unknown, depth: number): Json {
    checkDepth(value, depth);
    if (Array.isArray(value)) return value.map((element) => this.#jsonOf(element, depth + 1));
    if (depth === 0 ? isRecord(value) : isPlain(value)) {
      const members = Object.entries(value as object).filter(([, member]) => member !== undefined);
      return Object.fromEntries(members.map(([name, member]) => [name, this.#jsonOf(member, depth + 1)]));
    }
    const text = canonical(value, depth);
    this.#parts.set(text, value);
    return text;
  }
}

/** Also an object of the program's own class. */
function isRecord(value: unknown): boolean {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function isPlain(value: unknown): boolean {
  return isRecord(value) && [null, Object.prototype].includes(Object.getPrototypeOf(value) as object | null);
}

/** Concurrent with all others. Those that were written after a read share an earlier write, of which nothing is known. */
function madeUp(
  { timestamp, origin }: Sibling<unknown>,
  place: number,
): Pick<MergeVersion, "dot" | "clock" | "stamp" | "origin"> {
  const dotOf = (instance: number) => ({ actor: { instance, boot: 0, birth: 0, chain: 0 }, n: 1 });
  const dot = dotOf(place + 1);
  const clock = VersionVector.of(dot);
  return {
    dot,
    clock: origin?.context === false ? clock : clock.union(VersionVector.of(dotOf(0))),
    stamp: stampAt(timestamp),
  };
}
