/** The bytes of a change record (docs/formats/changes.md). */
import { CopyPool, MalformedError, Reader, Writer, u32At, type TextCodec } from "../../base/bytes.js";
import { sharedLimits } from "../../base/limits.js";
import { compareActors, type Actor, type Dot } from "../../versions/actor.js";
import { decimalIn, type Decimal } from "../decimal.js";
import type { Shape } from "../shapes.js";
import type { MergeVersion } from "../types.js";
import { assignedTally, storedTotals, tallyOfStored } from "./assignments.js";
import { NO_MARKS, OWN, OWN_PAST, OWN_STAMP, sameMarks, type Marks } from "./marks.js";
import {
  ABSENT,
  NO_EARLIER,
  eachEntry,
  type ChangeNode,
  type Copy,
  type Earlier,
  type Entry,
  type Kept,
} from "./record.js";
import type { KeptValue, Tally, Total } from "./record.js";
import { hasName, NO_RECEIPTS, joined, nameIn, withReceipt } from "./receipts.js";
import { DIGEST_BYTES } from "./sealing.js";
import { withOwnCounted } from "./tally.js";

const FORMAT = 1;
/** Receipts stand in front of the record, and outside its checksum, so that they can be searched and copied without being decoded. */
const WITH_RECEIPTS = 2;
const RECEIPTS_AT = 5;
const CHECK_BYTES = 4;

const ENTRY = 1;
const EXACT = 2;
const REMOVED = 4;
/** The entry has removals: its marks, or with `OTHER_REMOVALS` a list of their own. */
const REMOVALS = 8;
const OTHER_REMOVALS = 16;
const EARLIER = 32;
const TALLY = 64;
const CHILDREN = 128;

const KINDS = ["absent", "open", "plain", "sealed", "lines", "copy"] as const;
/** Lists of marks begin with their length, after the numbers of the two placeholders. */
const PLACEHOLDERS = 2;
const PAST_MARKS_MAX = 256;

/** FNV-1a. */
export function checksumOf(bytes: Uint8Array, end: number, seed: number): number {
  let hash = 0x811c9dc5 ^ seed;
  for (let at = 0; at < end; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  return hash >>> 0;
}

const writers = /* @__PURE__ */ new WeakMap<TextCodec, Writer>();
const copies = /* @__PURE__ */ new CopyPool();

/** What the encoder has seen on its way, which spares others a walk through the record. */
export interface Measures {
  /** Two numbers for each node, parents first: the bytes that it takes without its children, and how many of them are earlier values. */
  readonly sizes: number[];
  /** The length of the longest list of marks. */
  marksMax: number;
}

/** `newest`: the largest stamp of the versions that were read. `valueBytes`: the length of the value that is written. */
export function encodeRecord(
  root: ChangeNode,
  { newest, valueBytes, text }: { readonly newest: number; readonly valueBytes: number; readonly text: TextCodec },
  measures: Measures = { sizes: [], marksMax: 0 },
): Uint8Array {
  const writer = writers.get(text) ?? new Writer(text);
  writer.reset();
  writer.u8(FORMAT);
  writer.uvarint(newest);
  new Encoder(writer, newest, measures).node(root, writer.length);
  writer.u32(checksumOf(writer.view(), writer.length, valueBytes));
  // Allocating a buffer costs as much as writing a small record, so a small one is used again.
  if (writer.capacity <= 4096) writers.set(text, writer);
  else writers.delete(text);
  return copies.copy(writer.view());
}

/** Puts the receipts of `root` in front of its encoded record, in the order of their totals. */
export function withReceipts(root: ChangeNode, record: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [];
  eachEntry(root, ({ tally }) => {
    if (tally !== undefined) parts.push(...tally.totals.map(({ receipts }) => receipts), ownReceiptOf(tally));
  });
  const size = parts.reduce((bytes, { length }) => bytes + length, 0);
  if (size === 0) return record;
  return joined([Uint8Array.of(WITH_RECEIPTS, size >>> 24, size >>> 16, size >>> 8, size), ...parts, record]);
}

/** All receipts of an encoded record. */
export function receiptsIn(changes: Uint8Array | undefined): Uint8Array {
  if (changes?.[0] !== WITH_RECEIPTS || changes.length < RECEIPTS_AT) return NO_RECEIPTS;
  return changes.subarray(RECEIPTS_AT, RECEIPTS_AT + u32At(changes, 1));
}

/** Whether one of these versions contains the increment with this name. */
export function hasReceipt(versions: readonly Pick<MergeVersion, "changes">[], name: Uint8Array): boolean {
  return versions.some(({ changes }) => hasName(receiptsIn(changes), name));
}

/** Its dot and amount are filled in by the reader. */
function ownReceiptOf({ receipt }: Tally): Uint8Array {
  return receipt === undefined ? NO_RECEIPTS : withReceipt(NO_RECEIPTS, receipt, 0, 0);
}

class Encoder {
  readonly #actors: Actor[] = [];
  readonly #instances: number[] = [];

  constructor(
    private readonly writer: Writer,
    private readonly newest: number,
    private readonly measures: Measures,
  ) {}

  node(node: ChangeNode, start: number): void {
    const { writer } = this;
    const { entry, shape, children } = node;
    const hasChildren = shape !== undefined && children !== undefined && children.size > 0;
    const flags = (entry === undefined ? 0 : flagsOf(entry)) | (hasChildren ? CHILDREN : 0);
    writer.u8(flags);
    let earlier = 0;
    if (entry !== undefined) {
      this.#marks(entry.marks);
      if (flags & OTHER_REMOVALS) this.#marks(entry.removals);
      this.#stamp(entry.stamp);
      if (entry.tally !== undefined) this.#tally(entry.tally);
      earlier = writer.length;
      if (flags & EARLIER) this.#earlier(entry.earlier);
      earlier = writer.length - earlier;
    }
    if (hasChildren) {
      writer.string(shape);
      writer.uvarint(children.size);
    }
    this.measures.sizes.push(writer.length - start, earlier);
    if (hasChildren) children.forEach(this.#child);
  }

  readonly #child = (child: ChangeNode, token: string): void => {
    const start = this.writer.length;
    this.writer.string(token);
    this.node(child, start);
  };

  #list<T>(items: readonly T[], write: (item: T) => void): void {
    this.writer.uvarint(items.length);
    for (const item of items) write(item);
  }

  #marks(marks: Marks): void {
    if (marks === OWN || marks === OWN_PAST) return this.writer.uvarint(marks === OWN ? 0 : 1);
    this.writer.uvarint(marks.length + PLACEHOLDERS);
    this.measures.marksMax = Math.max(this.measures.marksMax, marks.length);
    for (const dot of marks) this.#dot(dot);
  }

  /** Actors and instances are numbered as they appear, and written in full only the first time. */
  #dot({ actor, n }: Dot): void {
    const { writer } = this;
    const actors = this.#actors;
    let known = actors.length - 1;
    while (known >= 0 && actors[known] !== actor && compareActors(actors[known] as Actor, actor) !== 0) known--;
    writer.uvarint(known + 1);
    if (known < 0) {
      actors.push(actor);
      const instance = this.#instances.indexOf(actor.instance);
      writer.uvarint(instance + 1);
      if (instance < 0) {
        this.#instances.push(actor.instance);
        writer.u48(actor.instance);
      }
      writer.uvarint(actor.boot);
      writer.uvarint(actor.birth);
      writer.uvarint(actor.chain);
    }
    writer.uvarint(n);
  }

  #stamp(stamp: number): void {
    this.writer.uvarint(stamp === OWN_STAMP ? 0 : 1 + Math.max(0, this.newest - stamp));
  }

  #tally(tally: Tally): void {
    const { base, own } = tally;
    this.#marks(base);
    this.#list(storedTotals(tally), ({ dot, from, sum, stamp, receipts }) => {
      this.#dot(dot);
      this.writer.uvarint(from);
      this.writer.string(String(sum));
      this.#stamp(stamp);
      this.writer.uvarint(receipts.length);
    });
    this.writer.string(String(own ?? ""));
    this.writer.uvarint(ownReceiptOf(tally).length);
  }

  #earlier(all: readonly Earlier[]): void {
    this.writer.uvarint(all.length);
    for (const { since, at, kept } of all) {
      this.#marks(since);
      this.writer.uvarint(at === undefined ? 0 : at + 1);
      this.#kept(kept);
    }
  }

  #kept(kept: Kept | Copy): void {
    const { writer } = this;
    writer.u8(KINDS.indexOf(kept.kind));
    if (kept.kind === "plain") writer.string(kept.json);
    else if (kept.kind === "lines") this.#list(kept.lines, (line) => this.#kept(line));
    else if (kept.kind === "sealed") {
      writer.raw(kept.digest);
      if (kept.share === undefined) writer.uvarint(0);
      else writer.blob(kept.share);
    } else if (kept.kind === "copy") {
      writer.uvarint(kept.from);
      writer.uvarint(kept.count);
    }
  }
}

function flagsOf({ marks, removals, isExact, isAbsent, earlier, tally }: Entry): number {
  return (
    ENTRY |
    (isExact ? EXACT : 0) |
    (isAbsent ? REMOVED : 0) |
    (removals.length === 0 ? 0 : sameMarks(removals, marks) ? REMOVALS : REMOVALS | OTHER_REMOVALS) |
    (earlier.length > 0 ? EARLIER : 0) |
    (tally === undefined ? 0 : TALLY)
  );
}

/** The version's record with its placeholders filled in; undefined if it has none, or one that can't be read. */
export function decodeRecord(version: MergeVersion, text: TextCodec): ChangeNode | undefined {
  const { value } = version;
  const receipts = receiptsIn(version.changes);
  const changes = receipts.length === 0 ? version.changes : version.changes?.subarray(RECEIPTS_AT + receipts.length);
  const end = (changes?.length ?? 0) - CHECK_BYTES;
  if (changes?.[0] !== FORMAT || end < 0 || u32At(changes, end) !== checksumOf(changes, end, value.length)) {
    return undefined;
  }
  try {
    const reader = new Reader(text, changes, 1, end);
    const root = new Decoder(reader, version, receipts).node(0);
    reader.finish();
    return root.entry === undefined ? undefined : root;
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}

class Decoder {
  readonly #actors: Actor[] = [];
  /** For each actor, its last event in the version's clock. */
  readonly #seen: number[] = [];
  #isCovered = true;
  readonly #instances: number[] = [];
  readonly #own: Marks;
  readonly #newest: number;
  #past: Marks | undefined;
  /** How often a list named a dot that the version's clock does not cover. */
  #forgotten = 0;

  constructor(
    private readonly reader: Reader,
    private readonly version: MergeVersion,
    /** Those that no total has taken yet. */
    private receipts: Uint8Array,
  ) {
    this.#own = [version.dot];
    this.#newest = reader.uvarint();
  }

  node(depth: number): ChangeNode {
    const { reader } = this;
    check(depth <= sharedLimits.jsonDepthMax + 1);
    const flags = reader.u8();
    const entry = flags & ENTRY ? this.#entry(flags) : undefined;
    if (!(flags & CHILDREN)) return { entry, shape: undefined, children: undefined };
    const shape = reader.string();
    check(shape === "{}" || shape === "[]" || shape.startsWith("="));
    const children = new Map<string, ChangeNode>();
    for (let left = reader.count(2); left > 0; left--) children.set(reader.string(), this.node(depth + 1));
    return { entry, shape: shape as Shape, children };
  }

  #entry(flags: number): Entry {
    const forgotten = this.#forgotten;
    const marks = this.#marks();
    const isExact = (flags & EXACT) !== 0 && forgotten === this.#forgotten;
    const removals = flags & OTHER_REMOVALS ? this.#marks() : flags & REMOVALS ? marks : NO_MARKS;
    const stamp = this.#stamp();
    const tally = flags & TALLY ? this.#tally() : undefined;
    const read = flags & EARLIER ? this.#allEarlier() : NO_EARLIER;
    const earlier = forgotten === this.#forgotten ? read : NO_EARLIER;
    return { marks, removals, isExact, isAbsent: (flags & REMOVED) !== 0, stamp, earlier, tally };
  }

  #list<T>(read: () => T): T[] {
    const items: T[] = [];
    for (let left = this.reader.count(); left > 0; left--) items.push(read());
    return items;
  }

  #marks(): Marks {
    const count = this.reader.uvarint() - PLACEHOLDERS;
    if (count < 0) return count === -PLACEHOLDERS ? this.#own : (this.#past ??= this.#ownPast());
    if (count === 0) return NO_MARKS;
    this.#isCovered = true;
    const marks = [this.#dot(undefined)];
    while (marks.length < count) marks.push(this.#dot(marks.at(-1)));
    if (this.#isCovered) return marks;
    // The clock was shortened, so no later clock would cover these marks. The version's own dot is an upper bound.
    this.#forgotten++;
    return this.#own;
  }

  #ownPast(): Marks {
    const marks: Dot[] = [];
    for (const [actor, n] of this.version.clock.before(this.version.dot).entries()) {
      if (marks.push({ actor, n }) > PAST_MARKS_MAX) return this.#own;
    }
    return marks;
  }

  #dot(previous: Dot | undefined): Dot {
    const { reader } = this;
    let known = reader.uvarint();
    if (known === 0) {
      const instance = this.#instances[(reader.uvarint() || this.#instances.push(reader.u48())) - 1];
      check(instance !== undefined);
      known = this.#actors.push({ instance, boot: reader.uvarint(), birth: reader.uvarint(), chain: reader.uvarint() });
    }
    const actor = this.#actors[known - 1];
    check(actor !== undefined && (previous === undefined || compareActors(previous.actor, actor) < 0));
    const n = reader.uvarint();
    this.#isCovered &&= n <= (this.#seen[known - 1] ??= this.version.clock.get(actor));
    return { actor, n };
  }

  #stamp(): number {
    const age = this.reader.uvarint();
    return age === 0 ? this.version.stamp : Math.max(0, this.#newest + 1 - age);
  }

  #tally(): Tally {
    const { reader } = this;
    const forgotten = this.#forgotten;
    const base = this.#marks();
    let last: Dot | undefined;
    const totals = this.#list((): Total => {
      const dot = (last = this.#dot(last));
      return {
        dot,
        from: reader.uvarint(),
        sum: decimalOf(reader.string()),
        stamp: this.#stamp(),
        receipts: this.#receipts(),
      };
    });
    const own = reader.string();
    const receipt = nameIn(this.#receipts());
    const tally = tallyOfStored(base, totals, this.version.clock);
    if (own !== "") return withOwnCounted(tally, decimalOf(own), receipt, this.version);
    const isAssigned = base === this.#own && forgotten === this.#forgotten && totals.length === 0;
    return isAssigned ? assignedTally(base, this.version.stamp) : tally;
  }

  #receipts(): Uint8Array {
    const size = this.reader.uvarint();
    if (size === 0) return NO_RECEIPTS;
    check(size <= this.receipts.length);
    const taken = this.receipts.subarray(0, size);
    this.receipts = this.receipts.subarray(size);
    return taken;
  }

  #allEarlier(): readonly Earlier[] {
    const count = this.reader.count(1, 2);
    return count === 0 ? NO_EARLIER : count === 1 ? [this.#earlier()] : [this.#earlier(), this.#earlier()];
  }

  #earlier(): Earlier {
    const since = this.#marks();
    const at = this.reader.uvarint();
    return { since, at: at === 0 ? undefined : at - 1, kept: this.#kept() };
  }

  #kept(): Kept {
    const kind = KINDS[this.reader.u8()];
    if (kind === "absent") return ABSENT;
    if (kind === "open") return { kind };
    return kind === "lines" ? { kind, lines: this.#list(() => this.#line()) } : this.#value(kind);
  }

  #line(): KeptValue | Copy {
    const kind = KINDS[this.reader.u8()];
    return kind === "copy" ? { kind, from: this.reader.uvarint(), count: this.reader.uvarint() } : this.#value(kind);
  }

  #value(kind: string | undefined): KeptValue {
    if (kind === "plain") return { kind, json: this.reader.string() };
    check(kind === "sealed");
    const [digest, share] = [this.reader.raw(DIGEST_BYTES), this.reader.blob()];
    check(share.length % 4 === 0);
    return { kind, digest, share: share.length === 0 ? undefined : share };
  }
}

function decimalOf(text: string): Decimal {
  const number = decimalIn(text);
  check(number !== undefined);
  return number;
}

function check(isRight: boolean): asserts isRight {
  if (!isRight) throw new MalformedError("a change record that no writer makes");
}
