/**
 * Builds JSON stand-ins for decoded values, so that the merge can compare them if it cannot use the stored bytes. Such
 * values come from MessagePack, a program's own codec or a test, or a resolver has replaced them. The stand-ins have no
 * change records, so every difference between them is a conflict. The exception is that writers who created the key
 * independently may each have set different fields, which are then all kept.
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
import type { Sibling } from "../../base/results/sibling.js";

export class StandIns {
  /**
   * Maps the canonical text of each leaf of the siblings' values back to that leaf. In the JSON that is merged, each
   * leaf is replaced by its canonical text, so that even a date or bytes can be compared, and this map restores the
   * leaves after the merge. A leaf is anything but a list or a plain object. An instance of a program's class is a leaf
   * too, unless it is the whole value.
   */
  readonly #parts = new Map<string, unknown>();

  /**
   * Builds a version with a JSON value that the merge uses in place of a sibling whose stored bytes it cannot use.
   * `place` is the sibling's index. `stored` is the version that the sibling was decoded from, if it came from a read.
   */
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

/**
 * Whether a value is a plain object or an instance of a program's own class, but not of a built-in one such as Date.
 */
function isRecord(value: unknown): boolean {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function isPlain(value: unknown): boolean {
  return isRecord(value) && [null, Object.prototype].includes(Object.getPrototypeOf(value) as object | null);
}

/**
 * Makes up a dot and a vector clock for a sibling that has no stored version, so that it is concurrent with all others.
 * Unless the sibling's `origin` says that it was written without a context, the clock also covers a made-up earlier
 * write that is the same for all siblings. The merge then treats them as edits of one unknown value, and not as
 * independent creations.
 */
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
