/**
 * Converts the records of a data directory of format 2 (decision 47). In that format, a state ends with a list of past
 * operations: a count, and 60 bytes for each. Everything before that list is the same as in the current format. So a
 * record still has to be converted exactly if bytes are left over after its state has been decoded in the current
 * format.
 */
import { MalformedError, Reader } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import type { RecordWrite, Storage, StoredRecord } from "../../ports/storage.js";
import { decodeRecord, digestOf, RecordEncoder } from "../../replication/record.js";
import { decodeState } from "../../versions/state-codec.js";
import { decodeIdentity, identityMetaName } from "../api/identity.js";
import { BucketTags, NO_TAG } from "../replica/bucket-tags.js";
import { markOf, treeDigest } from "../replica/index-entry.js";
import { States } from "../replica/states.js";

const PAST_OPERATION_BYTES = 60;

export class Format2Records {
  readonly #encoder: RecordEncoder;
  readonly #states: States;

  private constructor(
    readonly primitives: Primitives,
    readonly tags: BucketTags,
    /**
     * An upper bound on the partition numbers of the data directory's records. It is the cluster's number of
     * partitions, or the largest possible number if the directory's identity cannot be read.
     */
    readonly partitions: number,
  ) {
    this.#encoder = new RecordEncoder(primitives);
    // `States` takes the cluster's secret only to authenticate causal contexts. Converting records creates none, so an
    // empty secret will do.
    this.#states = new States(primitives, new Uint8Array());
  }

  static load(primitives: Primitives, storage: Storage, done: (records: Format2Records) => void): void {
    storage.getMeta(identityMetaName, (outcome) => {
      const identity = decodeIdentity(primitives, outcome);
      const partitions = typeof identity === "object" ? identity.partitions : limits.partitionsMax;
      BucketTags.load(primitives, storage, (tags) => done(new Format2Records(primitives, tags, partitions)));
    });
  }

  /**
   * Returns the write that replaces a record with its converted form. Undefined for a record that is already converted,
   * and for a damaged one, which the node later repairs like any other.
   */
  convert({ partition, hash, key, value }: StoredRecord): RecordWrite | undefined {
    const { primitives, tags } = this;
    const old = decodeRecord(primitives, hash, value);
    const body = old && withoutPastOperations(primitives, old.body);
    if (old === undefined || body === undefined) return undefined;
    const record = { ...old, body, digest: digestOf(primitives, hash, body) };
    const tag = tags.tagFor(key);
    return {
      partition,
      hash,
      key: new Uint8Array(key),
      value: this.#encoder.encode(hash, record).slice(),
      digest: treeDigest(record),
      // The store's index keeps a one-byte summary of each record (its `mark`). Compute that again, because in format 2
      // it did not flag a value that is concurrent with a delete.
      mark: markOf(this.#states.summary(key, body)),
      // A record's `tag` is a small number that stands for its bucket. Use it only if the assignment of that number to
      // this bucket is already on disk. Otherwise the same number might later be given to another bucket.
      tag: tags.factFor(tag) === undefined ? tag : NO_TAG,
      isCold: true,
    };
  }
}

/**
 * In data directories of format 2, a key's state ends with a list of earlier writes (*past operations*). Returns the
 * state `body` without that list, or undefined if it has no such list or is malformed.
 *
 * The current format keeps such deduplication records inside a version, but the list is not moved there. Two replicas
 * may have different lists for the same version. After the move, they would have different bytes under the same dot,
 * which must identify exactly one version (I5).
 */
function withoutPastOperations(primitives: Primitives, body: Uint8Array): Uint8Array | undefined {
  try {
    const reader = new Reader(primitives.text, body);
    decodeState(reader);
    if (reader.remaining === 0) return undefined;
    const end = body.length - reader.remaining;
    reader.raw(reader.count(PAST_OPERATION_BYTES) * PAST_OPERATION_BYTES);
    reader.finish();
    return body.subarray(0, end);
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
