/** The calls of a bucket that read a key and write it again. They wait in the queue of `updating/`, but their write has no condition. */
import type { Codec } from "../codecs/codec.js";
import type { Source } from "../codecs/edits/source.js";
import { contextText } from "../results/context-text.js";
import { noValueError } from "../errors.js";
import { clusterKeyOf, type Key } from "../base/key.js";
import type { Basis } from "../merging/recent-reads.js";
import { Undecided, type Resolver } from "../resolvers/resolver.js";
import type { ReadResult } from "../results/read-result.js";
import type { Transport } from "../transports/transport.js";
import type { Base, Committed, Held, Leader, Requests, Target } from "../updating/target.js";
import { uncheckedAfter } from "../updating/repair.js";
import { UpdateLines } from "../updating/update-line.js";
import { Update } from "../updating/update.js";
import { inTime, type Deadline } from "../waits/deadline.js";
import { writingOf } from "./asked.js";
import { foundValue, writtenOf, type Resolved } from "./found.js";
import { contentTypeOf } from "./kept.js";
import type { BucketOptions, UpdateOptions } from "./options.js";
import { decoded, encoded, encodedEdit, isThenable } from "./values.js";
import { Versions, type Current } from "./versions.js";

/**
 * For the whole process, not for each client: a {@link Counter} counts under the name of the process, so two clients must
 * not update the same key at once.
 */
const lines = new UpdateLines();
const NO_BYTES = new Uint8Array(0);

/** One call of `update`. */
export class BucketUpdate<T> implements Target<T>, Requests {
  readonly name: string;
  readonly transport: Transport;
  readonly codec: Codec<T>;
  readonly options: BucketOptions<T>;
  readonly sharing: readonly unknown[];
  readonly runsOnce = true;
  readonly needsOutput: boolean = true;
  /** Set if this call has read a value, and does not go on from that of the update before it. */
  protected current: Current<T> | undefined;
  #source: Source | undefined;
  /** Of the value that the change was given. */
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
    // A traced update shows its own requests, so it shares none.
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

  /** The write can have no condition, so this reads again: the key may have been deleted while the change was waiting. */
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
    // A ConflictError would give the program this context.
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
      // Another update may have another resolver. And the first write of a key goes alone: there is no context for earlier updates to return.
      admits: ({ requests }, isFirst) => (isFirst ? requests === this : version !== ""),
      write: (held, options, within) => this.write(key, basis, held, options, within),
    };
  }

  /** Resolves the versions without the schema. If that rejects the result too, the update becomes a repair. */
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
      // A resolver may have merged into one of its arguments.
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

  /** `after`: the context of an earlier write of the round, which did not wait for a slow change. */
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
    // A change record tells what differs from a read, so it does not fit the context of a write.
    const done = await this.versions.send(key, held.bytes, writing, after === undefined ? basis : undefined);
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
        // The write's context would let a later put of this caller replace updates that it has not seen.
        const seen = own === written ? written.version : read.contextText;
        if (own !== written) {
          call.versions.remember(basis);
          call.versions.saves?.share(seen);
        }
        const siblings = call === this ? Math.max(1, read.siblings.length) : 1;
        const kept = call.asked.ttl === undefined ? call.#expires : undefined;
        const found = foundValue({ value, context: seen, siblings }, kept, trace);
        const guessed = call.current?.found.guessed;
        return guessed === undefined ? found : { ...found, guessed };
      },
    };
  }
}

/** One call of `touch`: an update that shares no request, and writes back what it has read instead of a new value. */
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
    // No version is left if a delete came between the read and the write.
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
