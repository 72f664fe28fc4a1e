/**
 * Decides which versions were deleted along with a bucket. These are the versions of its keys with a timestamp up to
 * that of the deletion, and the data about that bucket that nodes keep in their internal system bucket. A replica
 * neither returns nor stores such versions, whichever member sends them (I233).
 */
import { NO_STAMP, type Stamp } from "../../base/hlc.js";
import { BucketNames, isRegister, type KeyId } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { LocalRecord } from "../../replication/record.js";
import { valueStamp, type Sibling } from "../../versions/sibling.js";
import { recordOf, type Held } from "./held.js";
import type { Copy, States } from "./states.js";

export interface Deletions {
  /** The timestamp of the bucket's last deletion. Its versions with a timestamp up to this one are deleted. */
  deletedAt(bucket: string): Stamp;
  /**
   * An upper bound on the timestamps of this key's versions that were deleted along with a bucket. Later versions are
   * not affected. The deleted bucket is normally the key's own, but a key of the system bucket can also hold data about
   * another bucket, and lose it when that one is deleted.
   */
  floorOf(id: Uint8Array): Stamp;
  /**
   * Whether the key belongs to a deleted DynamoDB table, whose bucket is never used again. All versions of such a key
   * are deleted, even later ones from a member that had not yet learned of the deletion.
   */
  isDropped(id: Uint8Array): boolean;
}

const LINE_BREAK = 0x0a;

export class DeletedBuckets {
  readonly #names: BucketNames;
  /** The buckets of which this node may still store deleted versions. */
  readonly unswept = new Set<string>();

  constructor(
    readonly states: States,
    readonly deletions: Deletions,
  ) {
    this.#names = new BucketNames(states.primitives);
  }

  /**
   * Whether this node's record of the key may still contain versions that were deleted along with a bucket, because the
   * background removal of that bucket's data has not finished.
   */
  isUnswept(id: Uint8Array): boolean {
    if (this.unswept.size === 0) return false;
    const bucket = this.#names.of(id);
    return bucket === SYSTEM_BUCKET || this.unswept.has(bucket);
  }

  /**
   * Whether a register whose state has this timestamp was deleted along with its bucket. That is never true for a
   * transaction's record, because the transaction may also have written keys of other buckets.
   */
  covers(id: Uint8Array, stamp: Stamp): boolean {
    const floor = this.deletions.floorOf(id);
    if (stamp <= floor && this.#names.of(id) !== SYSTEM_BUCKET) return true;
    return floor !== NO_STAMP && this.deletions.isDropped(id);
  }

  /**
   * Returns the state without the versions that a bucket's deletion covers. That is `body` itself if there are none,
   * and undefined if no version remains.
   */
  remainsOf(id: Uint8Array, body: Uint8Array): Uint8Array | undefined {
    const floor = this.deletions.floorOf(id);
    if (floor === NO_STAMP) return body;
    if (this.deletions.isDropped(id)) return undefined;
    const isSystem = this.#names.of(id) === SYSTEM_BUCKET;
    // The deletion of a bucket also deletes the system bucket's data about it, but not a transaction's record, because
    // the transaction may also have written keys of other buckets.
    if (isSystem && isRegister(id)) return body;
    const { siblings, vector } = this.states.decode(body);
    const left = siblings.filter((each) => valueStamp(each) > floor || (isSystem && !this.#isAboutDeleted(each)));
    if (left.length === siblings.length) return body;
    return left.length === 0 ? undefined : this.states.encode({ siblings: left, vector });
  }

  /**
   * Removes the versions that a bucket's deletion covers from a state, like {@link remainsOf}, and updates the state's
   * digest.
   */
  copyLeft<T extends Copy>(key: KeyId, copy: T | undefined): T | undefined {
    const body = copy && this.remainsOf(key.id, copy.body);
    if (copy === undefined || body === undefined) return undefined;
    return body === copy.body ? copy : { ...copy, ...this.states.copyOf(key, body) };
  }

  /** Returns the result of a read as it would be if the versions of deleted buckets had already been removed. */
  heldLeft(key: KeyId, held: Held): Held {
    const stored = recordOf(held);
    const record = this.isUnswept(key.id) ? this.copyLeft<LocalRecord>(key, stored) : stored;
    if (record === stored) return held;
    if (held.kind === "unknown") return { ...held, record };
    return record === undefined ? { kind: "absent" } : { kind: "state", record };
  }

  /**
   * Whether a version in the system bucket is about a bucket that was deleted after the version was written. A version
   * is about a bucket if its first line is a JSON object that names the bucket in the field `bucket`.
   */
  #isAboutDeleted({ value, stamp }: Sibling): boolean {
    const end = value.indexOf(LINE_BREAK);
    try {
      const line = this.states.primitives.text.decode(value, 0, end < 0 ? value.length : end);
      const { bucket } = JSON.parse(line) as { readonly bucket?: unknown };
      return typeof bucket === "string" && stamp <= this.deletions.deletedAt(bucket);
    } catch {
      return false;
    }
  }
}
