/** The steps of which a bucket's calls consist: versions become a value through codec and resolver, and a value becomes a version. */
import { lastExpiry } from "@kvorum/core/checks";
import type { Codec } from "../codecs/codec.js";
import type { RawSibling, ReadResult } from "../read-result.js";
import type { GetOptions as RawGetOptions, PutOptions as RawPutOptions, WriteResult } from "../request-options.js";
import { lastWriteWins, type LwwAdvice } from "../resolvers/lww.js";
import type { Resolver } from "../resolvers/resolver.js";
import type { Transport } from "../transports/transport.js";
import { after } from "../waits/after.js";
import type { Deadline } from "../waits/deadline.js";
import { NO_OPTIONS, readingOf, writingOf } from "./asked.js";
import { foundSiblings, foundValue, type Resolved, type Siblings } from "./found.js";
import { chosenOf, contentTypeOf, sourcesOf } from "./kept.js";
import type { BucketOptions, PutOptions, ReadOptions } from "./options.js";
import { decoded, decodedSiblings, encoded, resolved } from "./values.js";

/** A read after its resolver. */
export interface Current<T> {
  readonly found: Resolved<T>;
  /** The versions that the value stems from. */
  readonly sources: readonly RawSibling[];
}

export class Versions<T> {
  readonly codec: Codec<T>;
  /** Used by all reads without options of their own. */
  readonly #readingDefault: RawGetOptions;

  constructor(
    readonly name: string,
    readonly transport: Transport,
    readonly options: BucketOptions<T>,
    readonly lwwAdvice: LwwAdvice,
  ) {
    this.codec = options.codec;
    this.#readingDefault = readingOf(NO_OPTIONS, options);
  }

  read(key: string, each: ReadOptions): Promise<ReadResult> {
    return this.transport.get(
      this.name,
      key,
      each === NO_OPTIONS ? this.#readingDefault : readingOf(each, this.options),
    );
  }

  /** Not `async`, because that would create one more promise for each write. */
  write(
    key: string,
    value: T,
    options: PutOptions,
    deadline: Deadline,
    contentType = this.codec.contentType,
  ): Promise<WriteResult> {
    const given = encoded(this.codec, value, options.context);
    const writing = writingOf(options, this.options, contentType);
    if (!(given instanceof Promise)) return this.transport.put(this.name, key, given, writing);
    return deadline.within("codec", given).then((bytes) => {
      return this.transport.put(this.name, key, bytes, { ...writing, timeoutMs: deadline.left("codec") });
    });
  }

  /** Synchronous if the codec decodes synchronously, as nearly all do. */
  resolvedOf(key: string, read: ReadResult, resolve: Resolver<T>): Current<T> | Promise<Current<T>> {
    const [first] = read.siblings;
    const context = read.contextText;
    if (resolve === lastWriteWins) this.lwwAdvice.check(this.name);
    if (first !== undefined && read.siblings.length === 1) {
      return after(decoded(this.codec, first, context), (value) => ({
        found: foundValue({ value, context, siblings: 1 }, first.expires, read.trace),
        sources: read.siblings,
      }));
    }
    return after(decodedSiblings(this.codec, read.siblings, context), (siblings) => {
      const value = resolved(resolve, { bucket: this.name, key, siblings, context });
      const dots = new Set(sourcesOf(value, siblings, resolve).map(({ dot }) => dot));
      const sources = read.siblings.filter(({ dot }) => dots.has(dot));
      return {
        found: foundValue({ value, context, siblings: siblings.length }, lastExpiry(sources), read.trace),
        sources,
      };
    });
  }

  async siblingsOf(read: ReadResult, deadline: Deadline): Promise<Siblings<T>> {
    const given = decodedSiblings(this.codec, read.siblings, read.contextText);
    const siblings = given instanceof Promise ? await deadline.within("codec", given) : given;
    return foundSiblings(siblings, read.contextText, read.trace);
  }

  /** Writes the value of a read again. The only version, or one that the resolver chose, keeps its bytes. */
  async writeBack(
    key: string,
    { found, sources }: Current<T>,
    options: PutOptions,
    deadline: Deadline,
  ): Promise<WriteResult> {
    const kept =
      found.siblings === 1 ? sources[0] : await deadline.within("codec", chosenOf(this.codec, found, sources));
    if (kept === undefined) return this.write(key, found.value, options, deadline, contentTypeOf(this.codec, sources));
    return this.transport.put(this.name, key, kept.value, {
      ...this.writing(options),
      contentType: kept.contentType,
    });
  }

  writing(each: PutOptions): RawPutOptions {
    return writingOf(each, this.options, this.codec.contentType);
  }
}
