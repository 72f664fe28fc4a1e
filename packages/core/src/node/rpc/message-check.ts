/**
 * Validates messages from other members before any part of this node acts on them (I160). The codecs only guarantee the
 * types of the fields. The descriptor of each kind of message says which checks its values need, for example against
 * impossible key ids, partitions that the ring does not have, and lists that are too long. A message that fails closes
 * the connection, because a correct member never sends one.
 */
import { isUtf8, Reader } from "../../base/bytes.js";
import { hashOfId, isItem, keyStartOf, partitionOf, SLASH, slashOf, sortStartOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { bucketProblem, memberProblem } from "../../base/names.js";
import type { Primitives } from "../../base/primitives.js";
import { QUESTIONS_AT_ONCE } from "../../merkle/descent.js";
import { decodeState } from "../../versions/state-codec.js";
import type { ValueChecks } from "../../wire/descriptor.js";
import { descriptors, type Message } from "../../wire/messages.js";

export interface MessageCheckOptions {
  readonly primitives: Primitives;
  readonly partitions: number;
  /**
   * Validates the encoded assignments of partitions in another member's message. Returns what is wrong with them, or
   * undefined if they are acceptable.
   */
  readonly assignmentsProblem: (records: Uint8Array) => string | undefined;
}

/**
 * Returns what is wrong with a key's id (`bucket/key` in UTF-8), or undefined if it is valid. This runs for each
 * request between replicas. `isOrdered` says that the bucket has sort keys: an id without one will then be given the
 * empty sort key, so the length limit for keys of such buckets applies.
 */
export function idProblem(primitives: Primitives, id: Uint8Array, isOrdered = false): string | undefined {
  const slash = slashOf(id);
  const keyStart = keyStartOf(id, slash);
  const sortStart = sortStartOf(id);
  const keyEnd = sortStart === 0 ? id.length : sortStart - 1;
  const isKeySized =
    sortStart === 0
      ? keyEnd - keyStart <= (isOrdered ? limits.orderedKeyBytesMax : limits.keyBytesMax) && !isItem(id)
      : keyEnd - keyStart <= limits.orderedKeyBytesMax && id.length - sortStart <= limits.sortKeyBytesMax;
  const isSized = slash > 0 && slash <= limits.bucketBytesMax && keyEnd > keyStart && isKeySized;
  if (!isSized) return `an id of ${id.length} bytes that is not bucket/key`;
  for (let at = 0; at < slash; at++) if (!isBucketByte(id[at] as number)) return "an id whose bucket can't exist";
  const isText =
    isTextBetween(primitives, id, keyStart, keyEnd) && isTextBetween(primitives, id, keyEnd + 1, id.length);
  return isText ? undefined : "an id that is not UTF-8";
}

function isTextBetween({ text }: Primitives, id: Uint8Array, from: number, end: number): boolean {
  for (let at = from; at < end; at++) if ((id[at] as number) >= 0x80) return isUtf8(text, id.subarray(at, end));
  return true;
}

/** Whether the byte may occur in a bucket's name: A-Z, a-z, 0-9, ".", "_" or "-". */
function isBucketByte(byte: number): boolean {
  const isLetter = (byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a;
  return isLetter || (byte >= 0x30 && byte <= 0x39) || byte === 0x2d || byte === 0x2e || byte === 0x5f;
}

export class MessageCheck implements ValueChecks {
  readonly #options: MessageCheckOptions;

  constructor(options: MessageCheckOptions) {
    this.#options = options;
  }

  /**
   * What is wrong with a message of a member, for the log; undefined if this node may act on it.
   * @throws MalformedError
   */
  problemOf(message: Message): string | undefined {
    return descriptors[message.kind].check(message, this);
  }

  bucket(name: string): string | undefined {
    return bucketProblem(name);
  }

  member(name: string): string | undefined {
    return memberProblem(name);
  }

  assignments(records: Uint8Array): string | undefined {
    return this.#options.assignmentsProblem(records);
  }

  treeNodes(count: number): string | undefined {
    return count > QUESTIONS_AT_ONCE ? "too many nodes of a hash tree at once" : undefined;
  }

  state(body: Uint8Array): undefined {
    if (body.length === 0) return;
    const reader = new Reader(this.#options.primitives.text, body);
    decodeState(reader);
    reader.finish();
  }

  id(id: Uint8Array): string | undefined {
    return idProblem(this.#options.primitives, id);
  }

  ids(items: readonly { readonly id: Uint8Array }[]): string | undefined {
    return this.each(items, ({ id }) => this.id(id));
  }

  idPrefix(prefix: Uint8Array): string | undefined {
    const slash = prefix.indexOf(SLASH);
    const isBucket = slash > 0 && slash <= limits.bucketBytesMax && prefix.subarray(0, slash).every(isBucketByte);
    return isBucket ? undefined : "a prefix that names no bucket";
  }

  idIn(partition: number, id: Uint8Array): string | undefined {
    const { primitives, partitions } = this.#options;
    const problem = this.id(id);
    if (problem !== undefined) return problem;
    return partitionOf(hashOfId(primitives, id), partitions) === partition ? undefined : "a key of another partition";
  }

  partition(partition: number): string | undefined {
    const { partitions } = this.#options;
    return partition < partitions ? undefined : `partition ${partition} of ${partitions}`;
  }

  count(count: number, limit: Parameters<ValueChecks["count"]>[1]): string | undefined {
    const most = limits[limit];
    return count >= 1 && count <= most ? undefined : `${count} at once, from 1 to ${most} can be asked for`;
  }

  hashes(hashes: readonly bigint[]): string | undefined {
    return hashes.length > limits.hashesAtOnce ? `${hashes.length} hashes at once` : undefined;
  }

  hashesIn(partition: number, hashes: readonly bigint[]): string | undefined {
    const isOther = hashes.some((hash) => partitionOf(hash, this.#options.partitions) !== partition);
    return isOther ? "a hash of another partition" : this.hashes(hashes);
  }

  each<T>(items: readonly T[], problemOf: (item: T) => string | undefined): string | undefined {
    for (const item of items) {
      const problem = problemOf(item);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }
}
