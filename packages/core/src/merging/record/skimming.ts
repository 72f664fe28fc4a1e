/**
 * A lazy decoder for change records in the ordinary (not compact) format, used by writes. It scans the record once,
 * validates it as the full decoder would, and notes where each child node is. It decodes only the nodes that the write
 * asks for (stored-children.ts).
 */
import type { Reader } from "../../base/bytes.js";
import { sharedLimits } from "../../base/limits.js";
import { compareActors, type Actor } from "../../versions/actor.js";
import type { MergeVersion } from "../types.js";
import { check, Decoder } from "./decoder.js";
import { CHILDREN, EARLIER, ENTRY, KINDS, OTHER_REMOVALS, PLACEHOLDERS, TALLY } from "./layout.js";
import { MARKS_MAX } from "./marks.js";
import type { ChangeNode } from "./record.js";
import { DIGEST_BYTES } from "./sealing.js";
import { StoredChildren, type Spot, type StoredChild, type StoredRecord } from "./stored-children.js";

/** The byte of "#". In a record, the child with that name stands for the order of a list. */
const ORDER = 0x23;

export class Skimmer extends Decoder implements StoredRecord {
  readonly spots: Spot[] = [];
  readonly bytes: Uint8Array;
  /**
   * Counts the fields scanned so far, such as tallies and conflicts, that a write must decode and cannot just copy into
   * its new record. If this count does not rise while a child node is scanned, that child can stay undecoded
   * ({@link StoredChild.isPlain}).
   */
  #unusual = 0;
  /**
   * An encoded change record spells out an actor in full only the first time, which gives the actor a number. After
   * that it uses the number. This maps the byte offset of each spelled-out actor to its number.
   */
  readonly #introduced = new Map<number, number>();

  constructor(reader: Reader, version: MergeVersion, receipts: Uint8Array) {
    super(reader, version, receipts);
    this.bytes = reader.bytes;
  }

  root(): ChangeNode {
    const { offset } = this.reader;
    const below = this.#skipNode(0);
    this.reader.finish();
    this.reader.offset = offset;
    return this.#node(below);
  }

  tokenOf({ from }: StoredChild): string {
    this.reader.offset = from;
    return this.reader.string();
  }

  nodeOf({ from, below }: StoredChild): ChangeNode {
    this.reader.offset = from;
    this.reader.skipBlob();
    return this.#node(below);
  }

  /**
   * Assigns the next number to an actor that the record defines. The skimmer reads some bytes twice, so a definition
   * that it has read before keeps its number.
   */
  protected override introduce(actor: Actor): number {
    const { offset } = this.reader;
    if (!this.#introduced.has(offset)) this.#introduced.set(offset, super.introduce(actor));
    return this.#introduced.get(offset) as number;
  }

  #node(below: readonly StoredChild[] | undefined): ChangeNode {
    const flags = this.reader.u8();
    const entry = flags & ENTRY ? this.entry(flags) : undefined;
    return { entry, shape: below && this.shape(), children: below && new StoredChildren(this, below) };
  }

  #skipNode(depth: number): StoredChild[] | undefined {
    const { reader, spots } = this;
    check(depth <= sharedLimits.jsonDepthMax + 1);
    const flags = reader.u8();
    if (flags & ENTRY) this.#skipEntry(flags);
    if (!(flags & CHILDREN)) return undefined;
    this.shape();
    const children: StoredChild[] = [];
    for (let left = reader.count(2); left > 0; left--) {
      const from = reader.offset;
      const spotsFrom = spots.length;
      const unusual = this.#unusual;
      this.#skipText();
      if (reader.offset === from + 2 && this.bytes[from + 1] === ORDER) this.#unusual++;
      const below = this.#skipNode(depth + 1);
      const isPlain = unusual === this.#unusual;
      children.push({ from, end: reader.offset, spotsFrom, spotsEnd: spots.length, isPlain, below });
    }
    return children;
  }

  #skipEntry(flags: number): void {
    const { reader } = this;
    this.#skipMarks();
    if (flags & OTHER_REMOVALS) this.#skipMarks();
    const from = reader.offset;
    const stamp = this.stamp();
    this.#note(from, this.bytes[from] === 0 ? "own stamp" : "stamp", stamp);
    if (flags & TALLY) this.#skipTally();
    for (let left = flags & EARLIER ? reader.count(1, 2) : 0; left > 0; left--) {
      this.#skipMarks();
      reader.uvarint();
      const kind = KINDS[reader.u8()];
      if (kind === "open") this.#unusual++;
      else if (kind === "lines") for (let lines = reader.count(); lines > 0; lines--) this.#skipLine();
      else if (kind !== "absent") this.#skipValue(kind);
    }
  }

  #skipMarks(): void {
    const { reader } = this;
    const start = reader.offset;
    const count = reader.uvarint() - PLACEHOLDERS;
    if (count === -PLACEHOLDERS) return this.#note(start, "own", 0);
    if (count < 0 || count > MARKS_MAX) this.#unusual++;
    for (let at = 0, previous: Actor | undefined; at < count; at++) {
      const from = reader.offset;
      const number = this.actorNumber();
      const actor = this.actors[number - 1] as Actor;
      check(previous === undefined || compareActors(previous, actor) < 0);
      this.#note(from, this.bytes[from] === 0 ? "new actor" : "actor", number);
      if (!this.covers(number, reader.uvarint())) this.#unusual++;
      previous = actor;
    }
  }

  /**
   * Skips a counter's tally without validating it. A node with a tally is always decoded in full afterwards, which
   * validates it.
   */
  #skipTally(): void {
    const { reader } = this;
    this.#unusual++;
    this.#skipMarks();
    for (let left = reader.count(); left > 0; left--) {
      this.actorNumber();
      for (const isText of [false, false, true, false, false]) void (isText ? reader.skipBlob() : reader.uvarint());
    }
    reader.skipBlob();
    reader.uvarint();
  }

  #skipLine(): void {
    const kind = KINDS[this.reader.u8()];
    if (kind !== "copy") return this.#skipValue(kind);
    this.reader.uvarint();
    this.reader.uvarint();
  }

  #skipValue(kind: string | undefined): void {
    const { reader } = this;
    if (kind === "plain") return this.#skipText();
    reader.offset += DIGEST_BYTES;
    check(kind === "sealed" && reader.remaining > 0);
    const from = reader.skipBlob();
    check((reader.offset - from) % 4 === 0);
  }

  /** Skips a string. It is decoded only if it has bytes outside ASCII, to check that they are valid UTF-8. */
  #skipText(): void {
    const { reader, bytes } = this;
    const from = reader.offset;
    let bits = 0;
    for (let at = reader.skipBlob(); at < reader.offset; at++) bits |= bytes[at] as number;
    if (bits < 0x80) return;
    reader.offset = from;
    reader.string();
  }

  #note(from: number, kind: Spot["kind"], value: number): void {
    this.spots.push({ from, end: this.reader.offset, kind, value });
  }
}
