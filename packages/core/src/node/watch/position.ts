/**
 * A watcher's position, and its encoding as the text that the client passes back (design/formats/frame.md). Each member
 * numbers its change notifications independently, so a position has one cursor for each member. Any node can continue
 * from it.
 */
import { decodeBase64url, encodeBase64url } from "../../base/base64url.js";
import { MalformedError, Reader, startsWith, Writer } from "../../base/bytes.js";
import { readList, writeList } from "../../wire/codec-parts.js";
import type { WatchScope } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";

export interface Cursor {
  readonly boot: number;
  number: number;
  /**
   * The numbers above `number` of the notifications that the watcher has dealt with too. Members report concurrent
   * writes in different orders, so a position in the middle of a page may have some.
   */
  ahead?: readonly number[] | undefined;
}

/** How far a watcher has read each member's change notifications. Members are identified by their instance IDs. */
export interface Position {
  /**
   * A random number that identifies the watcher. The serving node finds a watcher by its encoded position, so two
   * watchers that have read equally far must still have different positions.
   */
  readonly watcher: number;
  /** The watcher's cursor for each member. A member that has not responded since the watch began has none. */
  readonly cursors: Map<number, Cursor>;
  /**
   * The members whose change notifications the watcher has read with a gap, for example because the member restarted.
   * The set is cleared when the watcher has caught up with all members, because the others have then reported the same
   * writes.
   */
  readonly broken: Set<number>;
  /**
   * If a changed key cannot be read from a majority of its owners, the watcher may miss the key's latest value. These
   * are the owners that were down at such a time. One of them may have that value, and would not report it again. So
   * when one is back, the watcher is reset: its client must list the keys again.
   */
  readonly awaited: Set<number>;
}

const FORMAT = 1;
/** The format of a position in which a cursor has numbers `ahead`. These follow the rest. */
const FORMAT_WITH_AHEAD = 2;
const SEAL_BYTES = 8;

export class PositionTexts {
  readonly #writer: Writer;
  readonly #hashed: Writer;

  constructor(readonly environment: Pick<Environment, "primitives" | "identity">) {
    this.#writer = new Writer(environment.primitives.text);
    this.#hashed = new Writer(environment.primitives.text);
  }

  format(scope: WatchScope, { watcher, cursors, broken, awaited }: Position): string {
    const writer = this.#writer;
    const hasAhead = cursors.values().some((cursor) => aheadOf(cursor).length > 0);
    writer.reset();
    writer.u8(hasAhead ? FORMAT_WITH_AHEAD : FORMAT);
    writer.u32(watcher);
    writer.uvarint(cursors.size);
    for (const [instance, { boot, number }] of cursors) {
      writer.u48(instance);
      writer.uvarint(boot);
      writer.uvarint(number);
    }
    for (const members of [broken, awaited]) writeList(writer, [...members], (instance) => writer.u48(instance));
    for (const cursor of hasAhead ? cursors.values() : [])
      writeList(writer, aheadOf(cursor), (number) => writer.uvarint(number - cursor.number));
    writer.part(this.#hash(scope, writer.view()), 0, SEAL_BYTES);
    return encodeBase64url(writer.view());
  }

  /**
   * Decodes a position from a client. Returns `foreign` if it is well-formed, but was issued by another cluster or for
   * other keys, and undefined if the text is not a position at all.
   */
  parse(scope: WatchScope, text: string): Position | "foreign" | undefined {
    const bytes = decodeBase64url(text);
    if (bytes?.[0] !== FORMAT && bytes?.[0] !== FORMAT_WITH_AHEAD) return undefined;
    try {
      const reader = new Reader(this.environment.primitives.text, bytes);
      reader.u8();
      const position: Position = {
        watcher: reader.u32(),
        cursors: new Map(readList(reader, () => [reader.u48(), { boot: reader.uvarint(), number: reader.uvarint() }])),
        broken: new Set(readList(reader, () => reader.u48())),
        awaited: new Set(readList(reader, () => reader.u48())),
      };
      for (const cursor of bytes[0] === FORMAT_WITH_AHEAD ? position.cursors.values() : [])
        cursor.ahead = readList(reader, () => cursor.number + reader.uvarint());
      const seal = reader.raw(SEAL_BYTES);
      reader.finish();
      return startsWith(this.#hash(scope, bytes.subarray(0, -SEAL_BYTES)), seal) ? position : "foreign";
    } catch (error) {
      if (error instanceof MalformedError) return undefined;
      throw error;
    }
  }

  /**
   * A watcher's *position*, its cursors for all members, is given to the client as a text, which the client passes back
   * to continue. This computes a keyed hash over the encoded position (`body`), the cluster's ID and the watched keys.
   * The text ends with the first bytes of this hash, so that a position from another cluster or watch is recognized.
   */
  #hash({ bucket, key, prefix }: WatchScope, body: Uint8Array): Uint8Array {
    const { primitives, identity } = this.environment;
    const writer = this.#hashed;
    writer.reset();
    writer.string("watch");
    writer.u64(identity.clusterId);
    for (const text of [bucket, key, prefix]) writer.string(text);
    writer.raw(body);
    return primitives.keyedHash(identity.secret, writer.view());
  }
}

function aheadOf({ number, ahead = [] }: Cursor): readonly number[] {
  return ahead.filter((each) => each > number);
}
