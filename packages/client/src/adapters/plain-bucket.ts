/**
 * Reads and writes a bucket for the adapters (for libraries such as Keyv), once it is known whether the bucket is
 * strongly or eventually consistent. In both cases a read returns at most one value, and a write replaces it. Of
 * several siblings, a read returns the newest. With `isDeleteFinal`, it returns nothing if a concurrent delete
 * conflicts with them.
 */
import { touchOf } from "@kvorum/core/client";
import { NO_OPTIONS, writingOf } from "../options/asked.js";
import { Bucket } from "../handles/bucket.js";
import { keeping } from "../options/kept.js";
import { Versions } from "../kinds/plain/versions.js";
import type { Codec } from "../values/codecs/codec.js";
import { DEFAULT_CONTENT_TYPE } from "../port/commands.js";
import { ConsistentBucket } from "../handles/consistent-bucket.js";
import { Registers } from "../kinds/registers/registers.js";
import { UpdateLines } from "../calls/updating/update-line.js";
import { ConditionFailedError } from "../base/errors.js";
import type { Kvorum } from "../handles/kvorum.js";
import { deleteWins, lastWriteWins, LwwAdvice } from "../values/resolvers/lww.js";
import { PacedTransport } from "../transports/paced.js";
import type { Change, Draft, Stored } from "./changes.js";
import { makeConsistentIfNew } from "./new-bucket.js";

const codec: Codec<Stored> = {
  contentType: DEFAULT_CONTENT_TYPE,
  encode: ({ value }) => value,
  decode: (value, { contentType }) => ({ value, contentType }),
};

/** The part of a result of `get` or `entries` that adapters use, in either kind of bucket. */
interface Found {
  readonly value: Stored;
  readonly expires?: number | undefined;
}

/** The combined result of applying several queued changes of one key. */
interface Applied {
  readonly draft: Draft | undefined;
  readonly isChanged: boolean;
  /** The errors of the changes that failed and were skipped, by their index in the list of changes. */
  readonly errors: ReadonlyMap<number, unknown>;
}

export class PlainBucket {
  /**
   * The bucket object of the client's public API, through which the adapters read, list and watch. Their writes go
   * through this class's `write` instead, which combines several changes of a key.
   */
  readonly bucket: Bucket<Stored> | ConsistentBucket<Stored>;
  readonly #registers: Registers<Stored>;
  readonly #versions: Versions<Stored>;

  static async open(
    client: Kvorum<boolean>,
    name: string,
    consistent: boolean | undefined,
    isDeleteFinal: boolean,
  ): Promise<PlainBucket> {
    const { registers } = client.consistentBucket(name, { codec });
    const config = consistent === true ? undefined : await client.configuration(name);
    const isConsistent =
      config === undefined ||
      config.consistency === "consistent" ||
      (consistent === undefined && (await makeConsistentIfNew(registers.transport, name, config)));
    return new PlainBucket(registers, isConsistent, isDeleteFinal ? deleteWins : lastWriteWins);
  }

  /**
   * `registers` sends the reads and writes of a strongly consistent bucket. It is needed for an eventually consistent
   * bucket too, because the constructor takes the bucket's name, the transport and the default options from it.
   */
  private constructor(
    registers: Registers<Stored>,
    readonly isConsistent: boolean,
    private readonly resolve: typeof lastWriteWins,
  ) {
    const { name, transport } = registers;
    const options = { ...registers.options, resolve };
    // Suppress the warning that a client prints when it resolves by last write wins in a bucket that keeps siblings. An
    // adapter reads before each put, and replaces the siblings that it has found, so they do not accumulate.
    const advice = new LwwAdvice(transport);
    advice.waive(name);
    this.#registers = registers;
    this.#versions = new Versions(name, transport, options, advice);
    this.bucket = isConsistent
      ? new ConsistentBucket(registers, new UpdateLines())
      : new Bucket(name, transport, options, advice);
  }

  /** Returns the same bucket over a transport that limits the bytes in flight, for many concurrent calls. */
  paced(): PlainBucket {
    const { name, transport, options, kinds } = this.#registers;
    return new PlainBucket(
      new Registers(name, new PacedTransport(transport), options, kinds),
      this.isConsistent,
      this.resolve,
    );
  }

  async get(key: string): Promise<Stored | undefined> {
    const found = await this.bucket.get(key);
    return found && storedOf(found);
  }

  /**
   * Applies several queued writes of one key (`changes`) in their order, and stores only the final result. A change
   * that throws or is too large is skipped, and its error is returned. Nothing is written if each change is skipped, or
   * is a function that returns the old value itself.
   */
  write(key: string, changes: readonly Change[]): Promise<Applied> {
    return this.isConsistent ? this.#writeRegister(key, changes) : this.#writeVersion(key, changes);
  }

  async #writeRegister(key: string, changes: readonly Change[]): Promise<Applied> {
    const registers = this.#registers;
    const reads = changes.some((change) => typeof change === "function");
    const begunMs = performance.now();
    for (let lostForMs: number | undefined; ;) {
      const deadline = registers.deadline(NO_OPTIONS);
      const read = reads ? await registers.read(key, NO_OPTIONS, deadline, lostForMs) : undefined;
      const found = read && (await registers.foundOf(read, deadline));
      const applied = this.#apply(changes, found);
      if (!applied.isChanged) return applied;
      const { value, contentType = "", ttl, expires } = applied.draft ?? {};
      const ifAbsent = reads && found === undefined && value !== undefined;
      const options = { ttl, expires, ifVersion: found?.version, ifAbsent, isNextStep: reads };
      try {
        await registers.write(key, value, contentType, options, registers.deadline(NO_OPTIONS));
        return applied;
      } catch (error) {
        if (!(error instanceof ConditionFailedError)) throw error;
        lostForMs = Math.ceil(performance.now() - begunMs);
        if (lostForMs > deadline.timeoutMs) throw deadline.over("turn");
      }
    }
  }

  async #writeVersion(key: string, changes: readonly Change[]): Promise<Applied> {
    const versions = this.#versions;
    // Read first, because a put without the context of a read would become a sibling of the stored values instead of
    // replacing them. If all changes are deletes (undefined), skip that: a delete without a context removes all
    // versions that the cluster finds.
    const read = changes.some(Boolean) ? await versions.read(key, NO_OPTIONS) : undefined;
    const applied = this.#apply(changes, read && (await versions.resolvedOf(key, read, this.resolve))?.found);
    const { draft, isChanged } = applied;
    if (read !== undefined && draft !== undefined && isChanged) {
      const { value, contentType, ttl, expires, isTouch } = draft;
      const writing = writingOf({ context: read.contextText || null, ttl, expires }, versions.options, contentType);
      const touch = isTouch ? touchOf(read.versions) : undefined;
      await versions.send(key, value, { ...writing, isNextStep: true, touch }, versions.basisOf(read));
    } else if (isChanged) {
      const writing = { ...versions.writing(NO_OPTIONS), isNextStep: read !== undefined };
      await versions.transport.delete(versions.name, key, writing);
    }
    return applied;
  }

  #apply(changes: readonly Change[], found: Found | undefined): Applied {
    let draft: Draft | undefined = found && { ...found.value, ...keeping(found.expires) };
    let isChanged = false;
    let isTouch = true;
    const errors = new Map<number, unknown>();
    for (const [at, change] of changes.entries()) {
      try {
        const next = typeof change === "function" ? change(draft) : change;
        if (next === draft && typeof change === "function") continue;
        if (next !== undefined) this.#registers.transport.checkSize(next.value);
        isTouch &&= next?.isTouch === true;
        isChanged = true;
        draft = next;
      } catch (error) {
        errors.set(at, error);
      }
    }
    return { draft: draft && { ...draft, isTouch }, isChanged, errors };
  }
}

export function storedOf({ value: { value, contentType }, expires }: Found): Stored {
  return { value, contentType, expires };
}
