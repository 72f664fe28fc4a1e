/**
 * The cursors of key lists up to release 0.2, which were sorted by key hash, and then by ID. This folder serves only
 * members and cursors of that release.
 *
 * To fit the code for newer lists, a position here consists of the hash's upper 16 bits (its *group*), a zero byte that
 * keeps the position inside its partition's span, the whole hash, and the ID.
 */
import { decodeBase64url, encodeBase64url } from "../../../base/base64url.js";
import { MalformedError, Reader, u64At, Writer } from "../../../base/bytes.js";
import { noText } from "../../../base/no-text.js";
import { groupAt, groupOfHash, partitionOfGroup, spanOfPart } from "../../../ordering/item-positions.js";
import { cutBehind, restAt, restOf, type Span } from "../../../ordering/span.js";
import type { ListKeys } from "../../../wire/messages.js";
import type { Environment } from "../../environment.js";
import { NamedKeys } from "./named-keys.js";

const HASH_AT = 3;
export const ID_AT = 11;
const ALL = spanOfPart(0, 1);
const NOTHING = new Uint8Array();

export function positionByHash(hash: bigint, id: Uint8Array): Uint8Array {
  const writer = new Writer(noText, ID_AT + id.length);
  writer.u16(groupOfHash(hash));
  writer.u8(0);
  writer.u64(hash);
  writer.raw(id);
  return writer.take();
}

/**
 * Release 0.2 lists keys in the order of their hashes, and a request to a member of that release says where to continue
 * by a hash and a key's ID. This extracts the two from `cut`, the byte string up to which the list has been read. It
 * handles only two forms of `cut`: the start of a partition, and a result of {@link positionByHash} with one more byte,
 * which stands for the place directly after that key.
 */
export function placeAt(cut: Uint8Array): Pick<ListKeys, "fromHash" | "afterId"> {
  if (cut.length <= ID_AT) return { fromHash: 0n, afterId: NOTHING };
  return { fromHash: u64At(cut, HASH_AT), afterId: cut.subarray(ID_AT, -1) };
}

export class HashCursor {
  /**
   * The keys that this listing of a bucket has already returned, so that they are not returned again for further items
   * of theirs. Set only when the keys of an ordered bucket are listed, rather than its items.
   */
  readonly named: NamedKeys | undefined;

  constructor(
    readonly environment: Pick<Environment, "primitives" | "identity">,
    isOfKeys: boolean,
  ) {
    this.named = isOfKeys ? new NamedKeys(environment.primitives) : undefined;
  }

  /**
   * Decodes the paging cursor of a list of keys, in the format of release 0.2, into the span of positions that is left
   * to list. Undefined if the text is not such a cursor.
   */
  open(cursor: string): Span | undefined {
    const { partitions } = this.environment.identity;
    try {
      const reader = new Reader(noText, decodeBase64url(cursor) ?? NOTHING);
      const partition = reader.u16();
      const fromHash = reader.u64();
      this.named?.read(reader);
      if (partition >= partitions) return undefined;
      const rest = restOf(ALL, spanOfPart(partition, partitions).from);
      return restOf(rest, cutBehind(rest, positionByHash(fromHash, reader.raw(reader.remaining))));
    } catch (error) {
      if (error instanceof MalformedError) return undefined;
      throw error;
    }
  }

  /** Converts the internal cursor with which a page has ended into the format of release 0.2. */
  from(cursor: string): string {
    const { from } = restAt(ALL, NOTHING, cursor) as Span;
    const { fromHash, afterId } = placeAt(from);
    const writer = new Writer(noText);
    writer.u16(partitionOfGroup(groupAt(from), this.environment.identity.partitions));
    writer.u64(fromHash);
    this.named?.write(writer, fromHash);
    writer.raw(afterId);
    return encodeBase64url(writer.take());
  }
}
