/**
 * A lossy set of the keys that a program has recently read, by which the client warns of a put that follows a read
 * without passing its context. Every `get` of a `kv.bucket` adds to it, so it must be very cheap: each key is hashed to
 * one of a fixed number of slots, and replaces the key in that slot. A key that is lost in this way costs only a
 * missed warning.
 */
import { nameOf, type Key } from "../base/key.js";

const PLACES = 1_024;

export class LastReads {
  readonly #buckets = new Array<string>(PLACES);
  readonly #keys = new Array<string | undefined>(PLACES);

  add(bucket: string, named: Key): void {
    const key = textOf(named);
    const place = placeOf(key);
    this.#buckets[place] = bucket;
    this.#keys[place] = key;
  }

  /** Removes a key from the recently read ones, because it is being written. Returns whether it was among them. */
  delete(bucket: string, named: Key): boolean {
    const key = textOf(named);
    const place = placeOf(key);
    const isHere = this.#keys[place] === key && this.#buckets[place] === bucket;
    if (isHere) this.#keys[place] = undefined;
    return isHere;
  }
}

function textOf(key: Key): string {
  return typeof key === "string" ? key : nameOf("", key);
}

function placeOf(key: string): number {
  let place = 0;
  for (let at = 0; at < key.length; at++) place = (place * 31 + key.charCodeAt(at)) & (PLACES - 1);
  return place;
}
