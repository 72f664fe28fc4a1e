/**
 * Tells which versions the deletion of a bucket covers (I233): those of its keys with a stamp up to the deletion's, and
 * documents about them in the system's bucket. A replica neither shows nor stores these, from whichever member they come.
 */
import { NO_STAMP, type Stamp } from "../../base/hlc.js";
import { BucketNames, isRegister, type KeyId } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { LocalRecord } from "../../replication/record.js";
import { valueStamp, type Sibling } from "../../versions/sibling.js";
import { recordOf, type Held } from "./held.js";
import type { Copy, States } from "./states.js";

export interface Deletions {
  /** Versions of the bucket with a stamp up to this one are deleted. */
  deletedAt(bucket: string): Stamp;
  /** No deletion covers a version of this key with a higher stamp. */
  floorOf(id: Uint8Array): Stamp;
  /** Then all versions of the key are deleted, also those that a member has written before it heard of that. */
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

  /** Whether this node's record of the key may contain deleted versions. */
  isUnswept(id: Uint8Array): boolean {
    if (this.unswept.size === 0) return false;
    const bucket = this.#names.of(id);
    return bucket === SYSTEM_BUCKET || this.unswept.has(bucket);
  }

  /** Whether a register with this stamp went with its bucket. A transaction's record never does: it may also decide about keys of other buckets. */
  covers(id: Uint8Array, stamp: Stamp): boolean {
    const floor = this.deletions.floorOf(id);
    if (stamp <= floor && this.#names.of(id) !== SYSTEM_BUCKET) return true;
    return floor !== NO_STAMP && this.deletions.isDropped(id);
  }

  /** The state without deleted versions: the same bytes if it has none, and undefined if it has no others. */
  remainsOf(id: Uint8Array, body: Uint8Array): Uint8Array | undefined {
    const floor = this.deletions.floorOf(id);
    if (floor === NO_STAMP) return body;
    if (this.deletions.isDropped(id)) return undefined;
    const isSystem = this.#names.of(id) === SYSTEM_BUCKET;
    // The record of a transaction may also decide about keys of other buckets.
    if (isSystem && isRegister(id)) return body;
    const { siblings, vector } = this.states.decode(body);
    const left = siblings.filter((each) => valueStamp(each) > floor || (isSystem && !this.#isAboutDeleted(each)));
    if (left.length === siblings.length) return body;
    return left.length === 0 ? undefined : this.states.encode({ siblings: left, vector });
  }

  /** {@link remainsOf} for a state with its digest. */
  copyLeft<T extends Copy>(key: KeyId, copy: T | undefined): T | undefined {
    const body = copy && this.remainsOf(key.id, copy.body);
    if (copy === undefined || body === undefined) return undefined;
    return body === copy.body ? copy : { ...copy, ...this.states.copyOf(key, body) };
  }

  /** What a replica holds, as if the deleted versions were removed already. */
  heldLeft(key: KeyId, held: Held): Held {
    const stored = recordOf(held);
    const record = this.isUnswept(key.id) ? this.copyLeft<LocalRecord>(key, stored) : stored;
    if (record === stored) return held;
    if (held.kind === "unknown") return { ...held, record };
    return record === undefined ? { kind: "absent" } : { kind: "state", record };
  }

  /** A document belongs to a bucket if its first line is a JSON object that names it as `bucket`. */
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
