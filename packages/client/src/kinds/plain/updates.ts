/**
 * Implements `update` and `touch` of eventually consistent buckets, which read a key and write it again. They wait in a
 * per-key queue (calls/updating/), like the updates of registers and documents, but their write is unconditional.
 */
import type { Codec } from "../../values/codecs/codec.js";
import type { Source } from "../../values/codecs/edits/source.js";
import { contextText } from "../../base/results/context-text.js";
import { noValueError } from "../../base/errors.js";
import { clusterKeyOf, type Key } from "../../base/key.js";
import type { Basis } from "../../values/merging/recent-reads.js";
import { Undecided, type Resolver } from "../../values/resolvers/resolver.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { Transport } from "../../port/transport.js";
import type { Base, Committed, Held, Leader, Requests, Target } from "../../calls/updating/target.js";
import { uncheckedAfter } from "../../calls/updating/repair.js";
import { UpdateLines } from "../../calls/updating/update-line.js";
import { Update } from "../../calls/updating/update.js";
import { inTime, type Deadline } from "../../base/waits/deadline.js";
import { writingOf } from "../../options/asked.js";
import { foundValue, writtenOf, type Resolved } from "../../calls/found.js";
import { contentTypeOf } from "../../options/kept.js";
import type { BucketOptions, UpdateOptions } from "../../options/buckets.js";
import { decoded, encoded, encodedEdit, isThenable } from "../../calls/values.js";
import { Versions, type Current } from "./versions.js";

/**
 * The per-key queues of updates. All clients of the process share them, so that the process's updates of a key run one
 * after the other. A {@link Counter} relies on that. Each process counts in an entry of its own, and a merge keeps the
 * higher value of each entry, so two concurrent updates from one process would lose an increment.
 */
const lines = new UpdateLines();
const NO_BYTES = new Uint8Array(0);

/**
 * One call of `update` on an eventually consistent bucket: its read, its write, and the decoding and encoding of its
 * value.
 */
export class BucketUpdate<T> implements Target<T>, Requests {
  readonly name: string;
  readonly transport: Transport;
  readonly codec: Codec<T>;
  readonly options: BucketOptions<T>;
  readonly sharing: readonly unknown[];
  readonly runsOnce = true;
  readonly needsOutput: boolean = true;
  /**
   * The key's value with its siblings resolved, if this update has read the key itself. It is passed to `change`
   * without being decoded again. It is undefined if the key had no value, if the schema has rejected the value, or if
   * the update continues from the result of the previous update in the key's queue.
   */
  protected current: Current<T> | undefined;
  #source: Source | undefined;
  /**
   * The expiry of the value that was passed to this update's `change` function. The update's result reports it, unless
   * the update sets a `ttl`.
   */
  #expires: number | undefined;

  constructor(
    readonly versions: Versions<T>,
    readonly asked: UpdateOptions<T>,
  ) {
    ({ name: this.name, transport: this.transport, codec: this.codec, options: this.options } = versions);
    const {
      r = this.options.r,
      w = this.options.w,
      sloppy = this.options.sloppy,
      explain = false,
      ifExists = false,
    } = asked;
    // Queued updates of a key share one read and one write only if their `sharing` lists have equal elements. An update
    // with `explain` must trace its own requests, so it puts itself in its list, which then equals no other.
    this.sharing = [this.transport, r, w, sloppy, ifExists, explain && this];
  }

  run<Result>(key: Key, change: (current: T | undefined) => T | Promise<T>, deadline: Deadline): Promise<Result> {
    const guarded = (current: T | undefined): T | Promise<T> => {
      const changed = change(current);
      return isThenable(changed) ? this.#ifStillThere(key, changed, deadline) : changed;
    };
    const update = new Update<T, Result>(this, this, key, this.asked.ifExists ? guarded : change, this.asked, deadline);
    return lines.update(update, clusterKeyOf(this, key));
  }

  /**
   * Implements `ifExists` for an asynchronous `change`: awaits the new value, and then reads the key again, because it
   * may have been deleted meanwhile. The write itself cannot check that, because it is unconditional.
   */
  async #ifStillThere(key: Key, changed: PromiseLike<T>, deadline: Deadline): Promise<T> {
    const value = await changed;
    const { signal, r, sloppy } = this.asked;
    const now = await this.versions.read(key, { signal, r, sloppy, timeout: deadline.left("read") });
    if (now.siblings.length === 0) throw noValueError();
    return value;
  }

  async read({ key }: Leader, _: number, deadline: Deadline): Promise<Base> {
    const { versions } = this;
    const { signal, r, sloppy, hedge } = this.asked;
    const read = await versions.read(key, { signal, r, sloppy, hedge, timeout: deadline.left("turn") });
    const resolve = this.asked.resolve ?? this.options.resolve ?? unresolvable;
    const basis = versions.basisOf(read, resolve);
    // If the siblings cannot be resolved, a ConflictError gives this read's context to the program, which may then
    // write with it. Cache the read, because that write's change record is computed from it.
    if (read.siblings.length > 1) versions.remember(basis);
    let current: Current<T> | undefined;
    try {
      const given = inTime(versions.resolvedOf(key, read, resolve), deadline);
      current = this.current = given instanceof Promise ? await given : given;
      this.#source = current && versions.sourceOf(read, current);
    } catch (refusal) {
      current = await this.unchecked(refusal, key, read, resolve);
    }
    const version = read.contextText;
    return {
      held: current && {
        bytes: current.stored?.value ?? NO_BYTES,
        contentType: contentTypeOf(this.codec, current.sources),
        version,
        expires: current.found.expires,
      },
      // Decides which queued updates may use this read and share its write. The first must be the update that has made
      // the read, because its resolver has produced the value, and another's might differ. Further updates may join
      // only if the read has a context (`version`), which it lacks if the key was never written. That is because all
      // but the last update of a shared write must return the read's context to their callers.
      admits: ({ requests }, isFirst) => (isFirst ? requests === this : version !== ""),
      write: (held, options, within) => this.write(key, basis, held, options, within),
    };
  }

  /**
   * Lets an update repair a value that the schema rejects. It is called if decoding or resolving the read has failed
   * with the error `refusal`, and resolves the versions again without the schema. If the schema rejects that result
   * too, the update's function gets it unvalidated, and must return a valid value (calls/updating/repair.ts). This
   * rethrows `refusal` if the schema cannot have caused it, or if resolving fails again.
   */
  protected async unchecked(
    refusal: unknown,
    key: Key,
    read: ReadResult,
    resolve: Resolver<T>,
  ): Promise<Current<T> | undefined> {
    const codec = uncheckedAfter(refusal, this.codec);
    try {
      const versions = new Versions(this.name, this.transport, { codec }, this.versions.lwwAdvice);
      const current = await versions.resolvedOf(key, read, resolve);
      if (current === undefined || read.siblings.length === 1) return current;
      // Encode the resolver's result instead of using `current.stored`. A resolver may have returned one sibling's
      // value after merging the others into it in place, and that sibling's stored bytes would lack those changes.
      const value = await encoded(codec, current.found.value, read.contextText);
      return { ...current, stored: { value, contentType: codec.contentType } };
    } catch {
      throw refusal;
    }
  }

  decoded({ bytes, contentType, version, expires }: Held, deadline: Deadline): T | Promise<T> {
    this.#expires = expires;
    if (this.current !== undefined) return this.current.found.value;
    const value = new Uint8Array(bytes);
    const draft = { value, received: value, contentType, dot: "" };
    return inTime(decoded(this.codec, draft, version), deadline);
  }

  encoded(value: T, version: string | undefined, deadline: Deadline, from?: Source): Uint8Array | Promise<Uint8Array> {
    return encodedEdit(this, value, version, deadline, this.#source ?? from);
  }

  /**
   * Writes `held`, the result of one or more queued updates, with the context of the read in `basis`. If a `change`
   * function waits for I/O, the updates before it are written first, so one read can be followed by several writes.
   * `after` is then the context of the previous write, and is used instead of the read's.
   */
  protected async write(
    key: Key,
    basis: Basis,
    held: Held,
    { ttl, expires, explain }: Parameters<Base["write"]>[1],
    deadline: Deadline,
    after?: string,
  ): Promise<Committed> {
    const { w, sloppy } = this.asked;
    const { read } = basis;
    const context = after ?? (read.contextText || null);
    const { signal } = deadline.ends;
    const each = { context, timeout: deadline.left("codec"), signal, w, sloppy, explain, ttl, expires };
    const writing = writingOf(each, this.options, held.contentType);
    writing.isNextStep = true;
    // The write's change record is computed as the difference from the read in `basis`. So pass that read only if the
    // write has the read's context, and not the context of an earlier write (`after`).
    const done = await this.versions.send(key, held.bytes, writing, after === undefined ? basis : undefined, "compute");
    const written = { bytes: held.bytes, contentType: held.contentType, version: contextText(done.context), expires };
    return {
      written,
      trace: done.trace,
      next: {
        held: written,
        expiry: { ttl, expires },
        admits: () => false,
        write: (next, options, within) => this.write(key, basis, next, options, within, written.version),
      },
      resultOf: (value, own, trace, { requests }): Resolved<unknown> => {
        const call = requests as BucketUpdate<unknown>;
        // Builds the result of one of the queued updates that share this write. Only the last of them
        // (`own === written`) returns the write's context, and the earlier ones return that of the read. Otherwise
        // their callers could make a put that replaces the later updates, which they have not seen.
        const seen = own === written ? written.version : read.contextText;
        if (own !== written) call.versions.remember(basis);
        const siblings = call === this ? Math.max(1, read.siblings.length) : 1;
        const kept = call.asked.ttl === undefined ? call.#expires : undefined;
        return foundValue({ value, context: seen, siblings }, kept, trace);
      },
    };
  }
}

/**
 * One call of `touch`. It runs as an update that shares no request with others, and writes back the value that it has
 * read, with a new expiry.
 */
export class BucketTouch<T> extends BucketUpdate<T> {
  override readonly sharing: readonly unknown[] = [this];
  override readonly needsOutput = false;
  readonly isOfClient = true;

  protected override unchecked(refusal: unknown): never {
    throw refusal;
  }

  override encoded(): Uint8Array {
    return NO_BYTES;
  }

  protected override async write(key: Key, basis: Basis, held: Held, _: unknown, within: Deadline): Promise<Committed> {
    const { current, versions } = this;
    const { w, sloppy, signal, explain, ttl } = this.asked;
    const done =
      current && (await versions.writeBack(key, basis, current, { signal, w, sloppy, explain, ttl }, within));
    // `touch` returns undefined if the read found no value, or if the key has none after the write (`siblings` is 0).
    // The latter happens if a delete came in between, because a touch loses to a concurrent delete.
    return { written: held, trace: done?.trace, resultOf: () => (done?.siblings ? writtenOf({}, done) : undefined) };
  }
}

/** The resolver of an update in a bucket that has none: it fails, because `change` needs a single value. */
function unresolvable<T>(): T {
  throw new Undecided(
    "the key has concurrent versions (siblings) and there is no resolver: pass a `resolve` option to the bucket " +
      "or to this update",
  );
}
