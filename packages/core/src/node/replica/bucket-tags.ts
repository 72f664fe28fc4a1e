/**
 * Assigns a small number, a *tag*, to each bucket of which this node has keys. The store's index has the tag next to
 * each key, so that keys can be counted by bucket without being read. A bucket has a separate tag for each kind of key
 * (`countedAs`).
 */
import { BucketNames, SLASH } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import { TAG_MAX, type MetaWrite, type ScanFilter, type Storage } from "../../ports/storage.js";

const PREFIX = "bucket-tag/";
/**
 * The store's index has a small number next to each key, its *tag*, which says which bucket the key is in. `NO_TAG` is
 * stored instead if all numbers are in use. The index then does not tell the key's bucket, so counting keys by bucket
 * has to read the record.
 */
export const NO_TAG = 0;

export class BucketTags {
  readonly #tags = new Map<string, number>();
  readonly #names = new Map<number, string>();
  /**
   * A tag is the small number that stands for a bucket in the store's index. These are the tags whose mapping to their
   * bucket may not be on disk yet. Every record that is written with such a tag also writes the mapping.
   */
  readonly #unproven = new Set<number>();
  /**
   * The highest tag that was ever assigned. A *tag* is the small number that stands for a bucket in the store's index.
   * If the stored record of which bucket a tag stands for is damaged, that tag is not assigned again, because keys may
   * still have it.
   */
  #last = NO_TAG;
  /**
   * The tags (the small numbers that stand for buckets in the store's index) whose buckets were deleted, and which can
   * be given to other buckets. On disk, such a tag is stored with an empty bucket name.
   */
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

  /**
   * Returns the bucket for which the small number `tag` stands in the store's index, or undefined if that is not known.
   */
  bucketOf(tag: number): string | undefined {
    return this.#names.get(tag);
  }

  /**
   * Returns the tag of the key's bucket, the small number that stands for it in the store's index. Assigns one if the
   * bucket has none. The caller must write the mapping from tag to bucket ({@link factFor}) in the same batch as the
   * key's record.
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

  /**
   * Frees a deleted bucket's *tag*, the small number that the store's index keeps next to each of the bucket's records,
   * so that another bucket can get it. `isUnused` must confirm that the store has no record with that number, both now
   * and when the release has reached the disk.
   */
  release(bucket: string, storage: Storage, isUnused: () => boolean): void {
    const tag = this.#tags.get(bucket);
    // `tag` is the number that stands for the bucket in the store's index. Do not free it while it is `#unproven`,
    // which means that the metadata that names its bucket is not on disk yet. That metadata is written together with a
    // record of the bucket, so such a record may be on its way to the disk, and would then seem to belong to another
    // bucket.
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

  /**
   * Returns a filter with which a scan skips the records that are not in one of these buckets. It judges by a record's
   * tag, the number that stands for its bucket in the store's index. Records with an unknown tag pass it, so the caller
   * must still check each key's bucket.
   */
  filterOf(buckets: ReadonlySet<string>): ScanFilter {
    return { tag: (tag) => !this.#names.has(tag) || buckets.has(this.#names.get(tag) as string) };
  }

  /**
   * Returns a filter for a scan of the keys that begin with `prefix`. If the prefix contains a whole bucket name and
   * its slash, the filter skips the records of other buckets. It judges by a record's *tag*, the small number that
   * stands for its bucket in the store's index. A record passes if its tag stands for no known bucket, for example
   * because all numbers were in use, so the caller must still check each key.
   */
  filterFor(prefix: Uint8Array): ScanFilter {
    const slash = prefix.indexOf(SLASH);
    if (slash < 0) return { tag: () => true };
    const own = this.#tags.get(this.#buckets.countedAs(prefix));
    return { tag: (tag) => tag === own || !this.#names.has(tag) };
  }

  /**
   * Returns the metadata write that says which bucket the number `tag` stands for in the store's index. It must be in
   * the same batch as a record with that tag. Returns undefined if this mapping is already on disk.
   */
  factFor(tag: number): MetaWrite | undefined {
    if (!this.#unproven.has(tag)) return undefined;
    const bucket = this.#names.get(tag);
    if (bucket === undefined) return undefined;
    const name = PREFIX + tag;
    const room = new Uint8Array(bucket.length * 3);
    const size = this.primitives.text.encodeInto(bucket, room, 0);
    return { name, value: seal(this.primitives, name, room.slice(0, size)) };
  }

  /**
   * Called when the metadata that says which bucket the number `tag` stands for in the store's index has reached the
   * disk. Later writes to that bucket need not include this metadata any more.
   */
  proven(tag: number): void {
    this.#unproven.delete(tag);
  }

  #know(bucket: string, tag: number): void {
    this.#tags.set(bucket, tag);
    this.#names.set(tag, bucket);
  }
}
