/**
 * The building blocks of an eventually consistent bucket's calls. They turn a key's versions into one value with the
 * codec and the resolver, and write a value as a new version.
 */
import { isJsonOrText, touchOf, valueStamp, type RecordOptions } from "@kvorum/core/client";
import { lastExpiry } from "@kvorum/core/checks";
import type { Codec } from "../../values/codecs/codec.js";
import type { Source } from "../../values/codecs/edits/source.js";
import { schemaOf } from "../../values/codecs/merge-aids.js";
import { contextText } from "../../base/results/context-text.js";
import { clusterKeyOf, itemKeyOf, type Key } from "../../base/key.js";
import { Conflicted } from "../../values/merging/conflicted.js";
import { recentRead, recordOf, rememberRead, rememberWritten, type Basis } from "../../values/merging/recent-reads.js";
import { NO_RULES, resolverRules } from "../../values/merging/rules.js";
import type { RawSibling, ReadResult } from "../../base/results/read-result.js";
import type {
  GetOptions as RawGetOptions,
  PutOptions as RawPutOptions,
  WriteResult,
} from "../../port/request-options.js";
import { deleteWins, lastWriteWins, placeOfNewest, type LwwAdvice } from "../../values/resolvers/lww.js";
import type { Resolver } from "../../values/resolvers/resolver.js";
import type { Transport } from "../../port/transport.js";
import { after } from "../../base/waits/after.js";
import type { Deadline } from "../../base/waits/deadline.js";
import { NO_OPTIONS, readingOf, writingOf } from "../../options/asked.js";
import { foundSiblings, foundValue, type Resolved, type Siblings } from "../../calls/found.js";
import { contentTypeOf, isStoredForm, ownTypeOf, sourcesOf, type Stored } from "../../options/kept.js";
import type { BucketOptions, PutOptions, ReadOptions } from "../../options/buckets.js";
import { encodedAfter, rememberSiblings, rememberSource, sourceOf } from "../../calls/sources.js";
import { decoded, decodedSiblings, encoded, encodedEdit, resolved } from "../../calls/values.js";

/**
 * The value that results from decoding a read's siblings and merging them with the resolver. `found` is what the
 * program gets, and the other fields say which stored data that came from.
 */
export interface Current<T> {
  readonly found: Resolved<T>;
  /** The siblings from which the resolver has made the value. They determine its content type and its expiry. */
  readonly sources: readonly RawSibling[];
  /**
   * The stored bytes that the value came from, which let a later write keep the fields that decoding drops. They are
   * those of the one sibling that the resolver has chosen, or else the result of its latest merge of the siblings'
   * bytes. Undefined if there is neither. The bytes may not match the value, because a resolver can modify the value,
   * or build another from it.
   */
  readonly stored: Stored | undefined;
}

export class Versions<T> {
  readonly codec: Codec<T>;
  /**
   * The options that are passed to the transport for each read whose call has no options, built once for all of them.
   */
  readonly #readingDefault: RawGetOptions;
  /**
   * Whether the bucket's values get change records, which only JSON and text do. A change record is computed from a
   * cached read, so for other values the client skips the work of caching reads.
   */
  readonly #isRecorded: boolean;
  readonly hasSchema: boolean;

  constructor(
    readonly name: string,
    readonly transport: Transport,
    readonly options: BucketOptions<T>,
    readonly lwwAdvice: LwwAdvice,
  ) {
    this.codec = options.codec;
    this.hasSchema = schemaOf(this.codec) !== undefined;
    this.#readingDefault = readingOf(NO_OPTIONS, options);
    this.#isRecorded = isJsonOrText(ownTypeOf(this.codec));
  }

  read(key: Key, each: ReadOptions): Promise<ReadResult> {
    return this.transport.get(
      this.name,
      key,
      each === NO_OPTIONS ? this.#readingDefault : readingOf(each, this.options),
    );
  }

  basisOf(read: ReadResult, resolve: object | undefined = this.options.resolve): Basis {
    return { read, rules: resolve && resolverRules.get(resolve) };
  }

  /**
   * Caches a read whose context is given to the program, if the values are JSON or text, and the bucket has change
   * records turned on. If the program writes with that context while the read is still cached, the client computes the
   * change record from that read.
   */
  remember(basis: Basis): void {
    if (this.#isRecorded) rememberRead(basis);
  }

  /** Converts a read that came from a list or a watch into the result that `get` would return. */
  foundOf(
    key: Key,
    read: ReadResult,
    resolve: Resolver<T> | undefined,
    deadline: Deadline,
  ): Resolved<T> | undefined | Promise<Resolved<T> | Siblings<T> | undefined> {
    this.remember(this.basisOf(read, resolve));
    if (resolve === undefined) return this.siblingsOf(key, read, deadline);
    const given = this.resolvedOf(key, read, resolve);
    return given instanceof Promise
      ? Promise.resolve(deadline.within("codec", given)).then(({ found }) => found)
      : given?.found;
  }

  /**
   * Decodes a read and resolves its siblings into one value. Returns undefined if the key has no value, or if the
   * resolver lets a concurrent delete or an expired version win. It returns no promise unless the codec is
   * asynchronous, which few are.
   */
  resolvedOf(key: Key, read: ReadResult, resolve: Resolver<T>): Current<T> | Promise<Current<T>> | undefined {
    const { siblings } = read;
    if (siblings.length === 0) return undefined;
    if (resolve === deleteWins && read.deletes.length > 0) return undefined;
    if (resolve === lastWriteWins || resolve === deleteWins) {
      this.lwwAdvice.check(this.name);
      const newest = siblings[placeOfNewest(read.versions)] as RawSibling;
      // With last write wins, the key has no value if its newest version has expired. An older sibling, which had lost
      // to that version, must not reappear.
      return (read.expiredStamp ?? 0) > valueStamp(newest.stored) ? undefined : this.#chosen(read, newest);
    }
    return siblings.length === 1 ? this.#chosen(read, siblings[0] as RawSibling) : this.#merged(key, read, resolve);
  }

  async siblingsOf(key: Key, read: ReadResult, deadline: Deadline): Promise<Siblings<T> | undefined> {
    if (read.siblings.length === 0) return undefined;
    const given = this.#conflicted(key, read);
    const { siblings, context } = (given instanceof Promise ? await deadline.within("codec", given) : given).trouble;
    return foundSiblings(siblings, context, read.trace);
  }

  /**
   * Encodes a value and writes it. This is not an `async` function, because that would create one more promise for each
   * write.
   */
  write(key: Key, value: T, options: PutOptions, deadline: Deadline): Promise<WriteResult> {
    const basis = this.#isRecorded ? recentRead(options.context) : undefined;
    const writing = this.writing(options);
    const given = this.#encoded(key, value, options, deadline);
    if (!(given instanceof Promise)) return this.send(key, given, writing, basis);
    return given.then((bytes) => {
      // The write's change record is computed from the cached read that returned `options.context`. If the cache had
      // none before encoding (`basis`), look in it again. Encoding with a schema may have read the key meanwhile, and
      // found exactly the state that this context stands for.
      const read = basis ?? (this.#isRecorded ? recentRead(options.context) : undefined);
      return this.send(key, bytes, { ...writing, timeoutMs: deadline.left("codec") }, read);
    });
  }

  /**
   * Writes the resolved value of a read again: to change its expiry (`touch`), or to replace the siblings with it (the
   * option `writeBack`). The write is marked as one that changes nothing, so that it loses to a concurrent delete. It
   * reuses the stored bytes, which may contain fields that the codec drops, unless the resolver has produced a
   * different value.
   */
  async writeBack(
    key: Key,
    basis: Basis,
    current: Current<T>,
    options: PutOptions,
    deadline: Deadline,
  ): Promise<WriteResult> {
    const { found, sources, stored } = current;
    const { context } = found;
    const isKept =
      stored !== undefined &&
      (found.siblings === 1 || (await deadline.within("codec", isStoredForm(this.codec, found, stored))));
    const bytes = isKept
      ? stored.value
      : await encodedEdit(this, found.value, context, deadline, this.sourceOf(basis.read, current));
    const contentType = isKept ? stored.contentType : contentTypeOf(this.codec, sources);
    const writing = writingOf({ ...options, context, timeout: deadline.left("codec") }, this.options, contentType);
    return this.send(
      key,
      bytes,
      { ...writing, isNextStep: true, touch: touchOf(basis.read.versions) },
      basis,
      "assign",
    );
  }

  /**
   * Sends a put of encoded bytes. `basis` is the read whose context is in `writing`, and is used to compute the change
   * record of a JSON or text value. Without `basis`, the coordinator computes the record if it can.
   */
  send(
    key: Key,
    value: Uint8Array,
    writing: RawPutOptions,
    basis: Basis | undefined,
    purpose?: RecordOptions["purpose"],
  ): Promise<WriteResult> {
    const { contentType = "" } = writing;
    const changes =
      basis !== undefined && isJsonOrText(contentType)
        ? recordOf(basis, { value, contentType }, purpose, writing.idempotencyKey)
        : undefined;
    const sent = this.transport.put(this.name, key, value, changes === undefined ? writing : { ...writing, changes });
    if (!this.hasSchema) return sent;
    return sent.then((done) => {
      rememberWritten(contextText(done.context), value);
      return done;
    });
  }

  writing(each: PutOptions): RawPutOptions {
    return writingOf(each, this.options, ownTypeOf(this.codec));
  }

  sourceOf(read: ReadResult, { stored, found }: Current<T>): Source | undefined {
    return this.hasSchema ? sourceOf(read, stored?.value, found.value) : undefined;
  }

  #encoded(
    key: Key,
    value: T,
    { context, signal, sloppy }: PutOptions,
    deadline: Deadline,
  ): Uint8Array | Promise<Uint8Array> {
    if (!this.hasSchema || !context) {
      const given = encoded(this.codec, value, context);
      return given instanceof Promise ? deadline.within("codec", given) : given;
    }
    const read = (r?: number): Promise<ReadResult> =>
      this.read(key, { r, signal, sloppy, timeout: deadline.left("read") });
    return encodedAfter(this, value, { context, key: clusterKeyOf(this, key), read }, deadline);
  }

  #chosen(read: ReadResult, chosen: RawSibling): Current<T> | Promise<Current<T>> {
    const context = read.contextText;
    return after(decoded(this.codec, chosen, context), (value) => {
      if (this.hasSchema) rememberSource(this.codec, context, chosen.received, value);
      const found = foundValue({ value, context, siblings: read.siblings.length }, chosen.expires, read.trace);
      return { found, sources: [chosen], stored: chosen.stored };
    });
  }

  #merged(key: Key, read: ReadResult, resolve: Resolver<T>): Current<T> | Promise<Current<T>> {
    return after(this.#conflicted(key, read), (conflicted) =>
      after(
        conflicted.run(() => resolved(resolve, conflicted)),
        (value) => {
          const { siblings, context } = conflicted.trouble;
          const sources = sourcesOf(value, siblings).map((place) => read.siblings[place] as RawSibling);
          const found = foundValue({ value, context, siblings: siblings.length }, lastExpiry(sources), read.trace);
          const stored = sources.length === 1 ? sources[0]?.stored : conflicted.merged;
          rememberSiblings(this.codec, read, stored?.value, value);
          return { found, sources, stored };
        },
      ),
    );
  }

  #conflicted(key: Key, read: ReadResult): Conflicted<T> | Promise<Conflicted<T>> {
    const context = read.contextText;
    const given = decodedSiblings(this.codec, read.siblings, context);
    const { merge = NO_RULES } = read.merging;
    return after(given, (siblings) => {
      rememberSiblings(this.codec, read, undefined, siblings[0]?.value);
      return new Conflicted(
        { bucket: this.name, ...itemKeyOf(key), siblings, context },
        read.versions,
        merge,
        this.codec,
        given instanceof Promise,
      );
    });
  }
}
