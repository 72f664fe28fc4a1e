/** The calls that read a key and write it again. Those of one key take turns (turns.ts). */
import type { Source } from "../codecs/edits/source.js";
import { mayReadOtherwise } from "../codecs/merge-aids.js";
import { contextText } from "../context-text.js";
import { ValidationError } from "../errors.js";
import { clusterKeyOf, hasSort, type Key } from "../key.js";
import type { Basis } from "../merging/recent-reads.js";
import { Undecided } from "../resolvers/resolver.js";
import type { Deadline } from "../waits/deadline.js";
import { writingOf } from "./asked.js";
import { accepted } from "./checked-patch.js";
import { secondsOf } from "./durations.js";
import { foundValue, tell, writtenOf, type Resolved, type Written } from "./found.js";
import { contentTypeOf, keeping } from "./kept.js";
import { checkOptions } from "./option-check.js";
import type { UpdateOptions } from "./options.js";
import type { Draft, Send } from "./shared-write.js";
import { Turns, type Sharing, type Turn } from "./turns.js";
import { decoded, encoded, isThenable } from "./values.js";
import type { Current, Versions } from "./versions.js";

/** What an update goes on from: a read, or the value of the update before it. */
interface Base<T> extends Omit<Draft, "bytes"> {
  readonly value: T | undefined;
  readonly source: Source | undefined;
  readonly siblings: number;
  readonly guessed?: readonly string[] | undefined;
}

/**
 * One queue for the whole process, not one for each client: a {@link Counter} counts under the name of the process, so two clients must
 * not update the same key at once.
 */
const turns = new Turns();

export class Updates<T> {
  readonly #versions: Versions<T>;

  constructor(versions: Versions<T>) {
    this.#versions = versions;
  }

  update(
    key: Key,
    change: (current: T | undefined) => T | Promise<T>,
    options: UpdateOptions<T>,
    deadline: Deadline,
  ): Promise<Resolved<T>> {
    const update = (turn: Turn): Promise<Resolved<T>> => this.#updateNow(key, change, options, deadline, turn);
    return turns.take(clusterKeyOf(this.#versions, key), deadline, this.#sharing(key, options), update);
  }

  touch(key: Key, ttl: number, options: UpdateOptions<T>, deadline: Deadline): Promise<Written | undefined> {
    return turns.take(clusterKeyOf(this.#versions, key), deadline, undefined, () =>
      this.#touchNow(key, ttl, options, deadline),
    );
  }

  async #updateNow(
    key: Key,
    change: (current: T | undefined) => T | Promise<T>,
    options: UpdateOptions<T>,
    deadline: Deadline,
    turn: Turn,
  ): Promise<Resolved<T>> {
    const base = await (turn.draft ? this.#baseOf(turn.draft, deadline) : this.#readBase(key, options, deadline));
    const changed = change(base.value);
    const value = isThenable(changed) ? await deadline.within("change", changed) : changed;
    if (value === undefined) {
      throw new ValidationError("bad-value", "the update gave undefined: return the new value, or use delete");
    }
    // Throws if the change has used up the time.
    deadline.left("change");
    const { w, sloppy, explain } = options;
    const ttl = secondsOf(options.ttl);
    const { basis, context, contentType, guessed } = base;
    const given = encoded(this.#versions.codec, value, context, base.source);
    const bytes = given instanceof Promise ? await deadline.within("codec", given) : given;
    this.#versions.transport.checkSize(bytes);
    const { codec } = this.#versions;
    const output = mayReadOtherwise(codec, value, bytes)
      ? await accepted(codec, { bytes, contentType }, deadline)
      : value;
    const expiry = ttl === undefined ? base.expiry : { ttl };
    const send: Send = async (draft, replaced, { timeoutMs: timeout, signal }) => {
      const text = replaced instanceof Uint8Array ? contextText(replaced) : replaced;
      const each = {
        context: text,
        timeout,
        signal,
        w,
        sloppy,
        explain,
        ttl: draft.expiry.ttl,
        expires: draft.expiry.expires,
      };
      const writing = { ...writingOf(each, this.#versions.options, draft.contentType), isNextStep: true };
      // A change record tells what differs from a read, so it does not fit the context of an earlier update's write.
      return this.#versions.send(key, draft.bytes, writing, replaced instanceof Uint8Array ? undefined : draft.basis);
    };
    const { written, isLast } = await turn.write({ bytes, contentType, basis, context, expiry }, deadline, send);
    tell(options, written.trace);
    // The write's context would let a later put of this caller replace updates that it has not seen.
    const seen = isLast || context === null ? contextText(written.context) : context;
    if (!isLast) {
      this.#versions.remember(basis);
      this.#versions.saves?.share(seen);
    }
    const expires = ttl === undefined ? base.expiry.expires : undefined;
    const found = foundValue({ value: output, context: seen, siblings: base.siblings }, expires, written.trace);
    return guessed === undefined ? found : { ...found, guessed };
  }

  async #readBase(key: Key, options: UpdateOptions<T>, deadline: Deadline): Promise<Base<T>> {
    const { basis, current } = await this.#readNow(key, options, deadline);
    const { read } = basis;
    return {
      value: current?.found.value,
      source: current && this.#versions.sourceOf(read, current),
      siblings: Math.max(1, read.siblings.length),
      contentType: contentTypeOf(this.#versions.codec, current?.sources ?? []),
      guessed: current?.found.guessed,
      basis,
      context: read.contextText || null,
      expiry: current === undefined ? {} : keeping(current.found.expires),
    };
  }

  /** Decodes the draft, so that a `change` that modifies its argument and then throws spoils no other update. */
  async #baseOf({ bytes, contentType, basis, context, expiry }: Draft, deadline: Deadline): Promise<Base<T>> {
    const copy = new Uint8Array(bytes);
    const version = { value: copy, received: copy, contentType, dot: "of the update before" };
    const given = decoded(this.#versions.codec, version, context ?? "");
    const value = given instanceof Promise ? await deadline.within("codec", given) : given;
    return {
      value,
      source: { bytes, value },
      siblings: 1,
      contentType: contentTypeOf(this.#versions.codec, [version]),
      basis,
      context,
      expiry,
    };
  }

  /** A traced update shows its own requests, so it shares none. */
  #sharing(key: Key, { r, w, sloppy, explain = false }: UpdateOptions<T>): Sharing | undefined {
    const own = this.#versions.options;
    const quorums = `${r ?? own.r} ${w ?? own.w} ${sloppy ?? own.sloppy}`;
    return explain === false ? { transport: this.#versions.transport, quorums, hasSort: hasSort(key) } : undefined;
  }

  async #touchNow(key: Key, ttl: number, options: UpdateOptions<T>, deadline: Deadline): Promise<Written | undefined> {
    const { basis, current } = await this.#readNow(key, options, deadline);
    if (current === undefined) return undefined;
    const { w, sloppy, signal, explain } = options;
    const writing = { signal, w, sloppy, explain, ttl };
    const written = writtenOf(options, await this.#versions.writeBack(key, basis, current, writing, deadline));
    // None is left if a delete came between the read and the write.
    return written.siblings === 0 ? undefined : written;
  }

  /** The read of an update. `current` is undefined if the key has no value. */
  async #readNow(
    key: Key,
    options: UpdateOptions<T>,
    deadline: Deadline,
  ): Promise<{ readonly basis: Basis; readonly current: Current<T> | undefined }> {
    // Also the options of the write, so that a wrong one is refused before `change` runs.
    checkOptions(options);
    const { signal, r, sloppy, hedge } = options;
    const read = await this.#versions.read(key, { signal, r, sloppy, hedge, timeout: deadline.left("turn") });
    const resolve = options.resolve ?? this.#versions.options.resolve ?? unresolvable;
    const basis = this.#versions.basisOf(read, resolve);
    // A ConflictError would give the program this context.
    if (read.siblings.length > 1) this.#versions.remember(basis);
    const given = this.#versions.resolvedOf(key, read, resolve);
    return { basis, current: given instanceof Promise ? await deadline.within("codec", given) : given };
  }
}

/** The resolver of an update in a bucket that has none: it fails, because `change` needs a single value. */
function unresolvable<T>(): T {
  throw new Undecided("several versions stand and there is no resolver: give the bucket or this update a `resolve`");
}
