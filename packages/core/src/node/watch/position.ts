/**
 * Where a watcher stands, and that as the text which it carries (docs/formats/frame.md). It has a cursor for each member,
 * so that any node can continue from it: one member's numbers mean nothing to another.
 */
import { decodeBase64url, encodeBase64url } from "../../base/base64url.js";
import { MalformedError, Reader, startsWith, Writer } from "../../base/bytes.js";
import { readList, writeList } from "../../wire/codec-parts.js";
import type { WatchScope } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";

export interface Cursor {
  readonly boot: number;
  number: number;
}

/** Members are named by their instances. */
export interface Position {
  /** Tells watchers apart that stand at the same place. */
  readonly watcher: number;
  /** A member has none if it has not answered since the watch began. */
  readonly cursors: Map<number, Cursor>;
  /** The members of which notices were lost since the watcher last heard all members. */
  readonly broken: Set<number>;
  /** Members that were down while a changed key could not be read without them. When one is back, the watcher must list again. */
  readonly awaited: Set<number>;
}

const FORMAT = 1;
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
    writer.reset();
    writer.u8(FORMAT);
    writer.u32(watcher);
    writer.uvarint(cursors.size);
    for (const [instance, { boot, number }] of cursors) {
      writer.u48(instance);
      writer.uvarint(boot);
      writer.uvarint(number);
    }
    for (const members of [broken, awaited]) writeList(writer, [...members], (instance) => writer.u48(instance));
    writer.part(this.#hash(scope, writer.view()), 0, SEAL_BYTES);
    return encodeBase64url(writer.view());
  }

  /** `foreign`: a position, but in another cluster or for other keys. Undefined: no position at all. */
  parse(scope: WatchScope, text: string): Position | "foreign" | undefined {
    const bytes = decodeBase64url(text);
    if (bytes?.[0] !== FORMAT) return undefined;
    try {
      const reader = new Reader(this.environment.primitives.text, bytes);
      reader.u8();
      const position = {
        watcher: reader.u32(),
        cursors: new Map(readList(reader, () => [reader.u48(), { boot: reader.uvarint(), number: reader.uvarint() }])),
        broken: new Set(readList(reader, () => reader.u48())),
        awaited: new Set(readList(reader, () => reader.u48())),
      };
      const seal = reader.raw(SEAL_BYTES);
      reader.finish();
      return startsWith(this.#hash(scope, bytes.subarray(0, -SEAL_BYTES)), seal) ? position : "foreign";
    } catch (error) {
      if (error instanceof MalformedError) return undefined;
      throw error;
    }
  }

  /** The seal is its start. */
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
