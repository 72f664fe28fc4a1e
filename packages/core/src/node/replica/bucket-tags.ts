/**
 * Short numbers for the buckets that this node has keys of. The store's index has them beside each key, so that keys
 * are counted by bucket without being read. Each kind of key has a number of its own (`countedAs`).
 */
import { BucketNames, SLASH } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import { TAG_MAX, type MetaWrite, type ScanFilter, type Storage } from "../../ports/storage.js";

const PREFIX = "bucket-tag/";
/**
 * For buckets without a number, because all numbers are used or the record of the number is damaged. Their keys must be
 * read to be counted.
 */
export const NO_TAG = 0;

export class BucketTags {
  readonly #tags = new Map<string, number>();
  readonly #names = new Map<number, string>();
  /** Numbers that may not be on disk yet. Each record that uses one writes it again. */
  readonly #unproven = new Set<number>();
  /**
   * The highest number that was ever used. It is not used again even if its record is damaged, because keys may have
   * it.
   */
  #last = NO_TAG;
  /** The numbers of deleted buckets. Their records on disk have an empty name. */
  readonly #free: number[] = [];

  readonly #buckets: BucketNames;

  constructor(readonly primitives: Primitives) {
    this.#buckets = new BucketNames(primitives);
  }

  static load(primitives: Primitives, storage: Storage, done: (tags: BucketTags) => void): void {
    const tags = new BucketTags(primitives);
    storage.scanMeta(
      PREFIX,
      (name, value) => {
        const tag = Number(name.slice(PREFIX.length));
        tags.#last = Math.max(tags.#last, tag);
        const bytes = unseal(primitives, name, value);
        if (bytes?.length === 0) tags.#free.push(tag);
        else if (bytes !== undefined) tags.#know(primitives.text.decode(bytes, 0, bytes.length), tag);
      },
      () => done(tags),
    );
  }

  /** Returns undefined if it is unknown which bucket the number belongs to. */
  bucketOf(tag: number): string | undefined {
    return this.#names.get(tag);
  }

  /**
   * The number of the bucket that a key's id names. It may be given here and now: {@link factFor} then goes with the
   * record.
   */
  tagFor(id: Uint8Array): number {
    const bucket = this.#buckets.countedAs(id);
    const known = this.#tags.get(bucket);
    if (known !== undefined) return known;
    const tag = this.#free.pop() ?? (this.#last < TAG_MAX ? ++this.#last : NO_TAG);
    if (tag === NO_TAG) return tag;
    this.#know(bucket, tag);
    this.#unproven.add(tag);
    return tag;
  }

  /** Lets another bucket have this one's number, if no record has it now, nor when that is on disk. */
  release(bucket: string, storage: Storage, isUnused: () => boolean): void {
    const tag = this.#tags.get(bucket);
    // With a record of the number that is not on disk yet, a key may be on its way there too.
    if (tag === undefined || this.#unproven.has(tag) || !isUnused()) return;
    this.#unproven.add(tag);
    const name = PREFIX + tag;
    storage.apply({ meta: [{ name, value: seal(this.primitives, name, new Uint8Array()) }] }, (error) => {
      if (error !== undefined || !isUnused()) return;
      this.#tags.delete(bucket);
      this.#names.delete(tag);
      this.#free.push(tag);
    });
  }

  /** Which records a scan of these buckets needs. The caller must check their names, as with {@link filterFor}. */
  filterOf(buckets: ReadonlySet<string>): ScanFilter {
    return { tag: (tag) => !this.#names.has(tag) || buckets.has(this.#names.get(tag) as string) };
  }

  /**
   * Which records a scan for keys that begin with `prefix` needs. If it contains a slash, it names a bucket. If the record of a bucket's number was damaged, only
   * a key's name can tell, and the caller must look at it.
   */
  filterFor(prefix: Uint8Array): ScanFilter {
    const slash = prefix.indexOf(SLASH);
    if (slash < 0) return { tag: () => true };
    const own = this.#tags.get(this.#buckets.countedAs(prefix));
    return { tag: (tag) => tag === own || !this.#names.has(tag) };
  }

  /** What must be written in one batch with a record that carries the number; undefined where that is on disk. */
  factFor(tag: number): MetaWrite | undefined {
    if (!this.#unproven.has(tag)) return undefined;
    const bucket = this.#names.get(tag);
    if (bucket === undefined) return undefined;
    const name = PREFIX + tag;
    const room = new Uint8Array(bucket.length * 3);
    const size = this.primitives.text.encodeInto(bucket, room, 0);
    return { name, value: seal(this.primitives, name, room.slice(0, size)) };
  }

  /** The number's fact is on disk. */
  proven(tag: number): void {
    this.#unproven.delete(tag);
  }

  #know(bucket: string, tag: number): void {
    this.#tags.set(bucket, tag);
    this.#names.set(tag, bucket);
  }
}
