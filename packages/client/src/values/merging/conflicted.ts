/**
 * The stored form of a read that found siblings. A resolver gets only the decoded siblings, but the built-in merge
 * needs their bytes and change records. It looks them up here, which also works if a program's own resolver passes some
 * of its siblings on to a built-in one.
 */
import {
  mergeVersions,
  printJson,
  type MergeRules,
  type Sibling as StoredSibling,
  type OpenPath,
} from "@kvorum/core/client";
import { base64url, utf8 } from "#platform";
import type { Codec } from "../codecs/codec.js";
import type { KeyTrouble, Unmerged } from "../../base/errors.js";
import { keyedHash, nodeText } from "../../base/primitives.js";
import type { History } from "../resolvers/resolver.js";
import type { Sibling } from "../../base/results/sibling.js";
import { mergeText } from "./text.js";

export const MERGING = { text: nodeText, keyedHash, mergeText } as const;

/**
 * The read that each decoded sibling came from, so that a built-in resolver can find the sibling's stored bytes and
 * change record. The key is the sibling's `clock` object, which survives a shallow copy of the sibling.
 */
const reads = new WeakMap<object, Conflicted<unknown>>();

export class Conflicted<T> {
  /**
   * Set by the resolver `fields()` when it leaves a conflict to a person: the paths that it could not merge, and the
   * rest of the value. They are passed on in the program's ConflictError.
   */
  unmerged: Unmerged | undefined;
  /**
   * The encoded result of the latest merge of the siblings' stored bytes that left no conflict and could be decoded. A
   * write of the merged value can start from these bytes, and so keep the stored fields that the codec drops when it
   * decodes.
   */
  merged: Pick<StoredSibling, "value" | "contentType"> | undefined;
  #isResolving = false;
  #pending: Promise<unknown> | undefined;
  /**
   * The results that an asynchronous codec has returned so far, by their input in base64. A resolver cannot wait for
   * the codec, so it is run again once the result is here. Each entry is a function that returns the value, or throws
   * the codec's error.
   */
  readonly #answers = new Map<string, () => T>();
  /**
   * The siblings as they were read, by which a sibling is matched to its version in `stored`. If there are several,
   * this is a copy, because the program gets `trouble.siblings`, and may reorder or modify that array and its entries.
   */
  readonly #asRead: readonly Sibling<T>[];

  /**
   * `trouble` has the bucket, the key, the context and the decoded siblings of the read, as errors report them.
   * `stored` has the stored version of each of those siblings, in the same order.
   */
  constructor(
    readonly trouble: KeyTrouble<T>,
    readonly stored: readonly StoredSibling[],
    readonly rules: MergeRules,
    readonly codec: Codec<T>,
    readonly isAsync: boolean,
  ) {
    this.#asRead = stored.length === 1 ? trouble.siblings : trouble.siblings.map((sibling) => ({ ...sibling }));
    if (stored.length === 1) return;
    for (const { clock } of trouble.siblings) reads.set(clock, this as Conflicted<unknown>);
  }

  /**
   * Finds the read that all these siblings came from. Undefined if there is no such read, or if the program has changed
   * the siblings' timestamps. It is also undefined if the read's codec is asynchronous and this call is not inside
   * {@link run}, since only that method can wait for the codec.
   */
  static of<T>(siblings: readonly Sibling<T>[]): Conflicted<T> | undefined {
    const read = reads.get(siblings[0]?.clock ?? siblings) as Conflicted<T> | undefined;
    if (read === undefined || (read.isAsync && !read.#isResolving)) return undefined;
    const isOwn = ({ clock, timestamp }: Sibling<T>): boolean =>
      read.#asRead.some((own) => own.clock === clock && own.timestamp === timestamp);
    return siblings.every(isOwn) ? read : undefined;
  }

  /**
   * The stored versions of these siblings. `isAsRead` is false if the program has replaced the `value` of any of them
   * since the read, so that the stored bytes no longer stand for it.
   */
  versionsOf(siblings: readonly Sibling<T>[]): { readonly versions: StoredSibling[]; readonly isAsRead: boolean } {
    const own = this.#asRead;
    const places = siblings.map(({ clock }) => own.findIndex((sibling) => sibling.clock === clock));
    return {
      versions: places.map((place) => this.stored[place] as StoredSibling),
      isAsRead: places.every((place, at) => Object.is(own[place]?.value, siblings[at]?.value)),
    };
  }

  /**
   * The decoded common ancestor of the siblings. Undefined if it is unknown, if the writers started from a missing key,
   * or if the codec rejects it.
   */
  ancestor(siblings: readonly Sibling<T>[]): { readonly value: T } | undefined {
    const merge = mergeVersions(this.versionsOf(siblings).versions, this.rules, MERGING);
    const value = merge.ancestor()?.value;
    if (value === undefined) return undefined;
    try {
      return {
        value: this.decode(utf8(merge.kind === "text" ? (value as string) : printJson(value)), merge.contentType),
      };
    } catch {
      return undefined;
    }
  }

  decode(bytes: Uint8Array, contentType: string): T {
    return this.now(bytes, () => this.codec.decode(bytes.slice(), { contentType, context: this.trouble.context }));
  }

  /**
   * Runs `call`, a call of the codec, for a resolver, which cannot wait for a promise. If the call returns one, this
   * throws to abort the resolver. {@link run} then waits for the promise and runs the resolver again, and this time the
   * result is found in a cache, under the bytes `input`.
   */
  now(input: Uint8Array, call: () => T | Promise<T>): T {
    const name = (): string => base64url(input);
    const known = this.#answers.size > 0 ? this.#answers.get(name()) : undefined;
    if (known !== undefined) return known();
    const given = call();
    if (!(given instanceof Promise)) return given;
    this.#pending = given.then(
      (value: T) => this.#answers.set(name(), () => value),
      (error: unknown) =>
        this.#answers.set(name(), () => {
          throw error;
        }),
    );
    throw new Error("the codec has not returned yet");
  }

  /**
   * Runs a resolver, which merges this read's siblings. Resolvers are synchronous, but a codec with a schema may not
   * be. If the resolver needs a value that the codec has not finished decoding, the resolver's result or error is
   * discarded, and it is called again once that value is there.
   */
  run(resolve: () => T): T | Promise<T> {
    this.#isResolving = true;
    try {
      const value = resolve();
      if (this.#pending === undefined) return value;
    } catch (error) {
      if (this.#pending === undefined) throw error;
    } finally {
      this.#isResolving = false;
    }
    const pending = this.#pending;
    this.#pending = undefined;
    return pending.then(() => this.run(resolve));
  }
}

/**
 * Builds `{ ancestor }`, which a resolver gets as its second argument, after the `siblings` that it must merge.
 * Computing the siblings' common ancestor costs a merge, so that is done only if the resolver reads `ancestor`.
 */
export function historyOf<T>(siblings: readonly Sibling<T>[]): History<T> {
  let known: History<T> | undefined;
  return {
    get ancestor() {
      return (known ??= { ancestor: Conflicted.of(siblings)?.ancestor(siblings) }).ancestor;
    },
  };
}

const LISTED_MAX = 5;

export function listed(open: readonly OpenPath[]): string {
  const paths = open.slice(0, LISTED_MAX).map(({ path }) => path || "the value");
  return paths.join(", ") + (open.length > LISTED_MAX ? ` and ${open.length - LISTED_MAX} more` : "");
}
