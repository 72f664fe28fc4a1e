/**
 * A read that found several versions. Resolvers get only decoded siblings, and the merge needs their bytes and records. It finds them here, also
 * if a program's own resolver passes some of its siblings on to one of ours.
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
import type { KeyTrouble, Unmerged } from "../errors.js";
import { keyedHash, nodeText } from "../base/primitives.js";
import type { History } from "../resolvers/resolver.js";
import type { Sibling } from "../results/sibling.js";
import { mergeText } from "./text.js";

export const MERGING = { text: nodeText, keyedHash, mergeText } as const;

/** By the clock of each sibling, which a shallow copy keeps. */
const reads = new WeakMap<object, Conflicted<unknown>>();

export class Conflicted<T> {
  /** Set by `fields()`: the paths at which it could not know who changed what. */
  guessed: readonly OpenPath[] = [];
  /** Set by `fields()` when it refuses. */
  unmerged: Unmerged | undefined;
  /** The result of the last complete merge of the stored bytes. */
  merged: Pick<StoredSibling, "value" | "contentType"> | undefined;
  #isResolving = false;
  #pending: Promise<unknown> | undefined;
  /** What an asynchronous codec has answered, by its input. */
  readonly #answers = new Map<string, () => T>();
  /** The siblings as they were read. The program gets those of `trouble`, and may rearrange them. */
  readonly #asRead: readonly Sibling<T>[];

  /** `stored` has the order of `trouble.siblings`. */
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

  /** The read from which all these siblings stem, if its codec can be used now and the program has not given them timestamps of its own. */
  static of<T>(siblings: readonly Sibling<T>[]): Conflicted<T> | undefined {
    const read = reads.get(siblings[0]?.clock ?? siblings) as Conflicted<T> | undefined;
    if (read === undefined || (read.isAsync && !read.#isResolving)) return undefined;
    const isOwn = ({ clock, timestamp }: Sibling<T>): boolean =>
      read.#asRead.some((own) => own.clock === clock && own.timestamp === timestamp);
    return siblings.every(isOwn) ? read : undefined;
  }

  /** The versions of these siblings, and whether the program has left their values in place. */
  versionsOf(siblings: readonly Sibling<T>[]): { readonly versions: StoredSibling[]; readonly isAsRead: boolean } {
    const own = this.#asRead;
    const places = siblings.map(({ clock }) => own.findIndex((sibling) => sibling.clock === clock));
    return {
      versions: places.map((place) => this.stored[place] as StoredSibling),
      isAsRead: places.every((place, at) => Object.is(own[place]?.value, siblings[at]?.value)),
    };
  }

  /** Undefined if it is not known, if the writers began without a value, or if the codec refuses it. */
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

  /** The result of a call of the codec, whose `input` names it. Throws if the result is not there yet: see {@link run}. */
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
   * Resolvers are synchronous, and a schema may not be. If a resolver needs an answer that the codec has not given yet, this method
   * discards its result or error, and calls it again with that answer.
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

/** The ancestor costs a merge, so it is found only if the resolver asks for it. */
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
