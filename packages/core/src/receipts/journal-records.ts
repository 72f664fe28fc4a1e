/** The journal's records in the store, in a partition that the ring doesn't have (docs/formats/journal.md). */
import { CopyPool, joined, low32, MalformedError, Reader, u32At, Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import type { Primitives } from "../base/primitives.js";
import { HASH_MAX, type RecordWrite, type Storage, type StoredRecord } from "../ports/storage.js";
import { readOneOf, writeOneOf } from "../wire/codec-parts.js";
import { receiptKinds, type ReceiptKind } from "../wire/receipt-messages.js";
import { writeEntry, type JournalEntry } from "./entries.js";

/** A `slot` has the receipts of one batch until a `page` takes them over. A `horizon` has only a time. An `archived` page is the result of a merge. */
const forms = ["slot", "page", "horizon", "archived"] as const;

/** `isFull`: the disk had no space for the last value. */
export type JournalStorage = Storage & { readonly isFull?: boolean };

export interface JournalRecord<Entries = Uint8Array> {
  readonly number: number;
  readonly form: (typeof forms)[number];
  readonly kind: ReceiptKind;
  readonly partition: number;
  /** Its receipts were made by then, in milliseconds since the epoch. */
  readonly atMs: number;
  readonly entries: Entries;
}

const VERSION = 1;
const CHECKED_FROM = 5;
const PAGE_BYTES_USUAL = 32 * 1024;
/** All records have this key, so that a damaged one can be removed by its hash. */
const KEY = Uint8Array.of(0);

export class JournalRecords {
  readonly #writer = new Writer(noText);
  readonly #copies = new CopyPool();
  /** The first numbers are those of the horizons. */
  #next: number = receiptKinds.length;

  constructor(
    readonly primitives: Primitives,
    readonly storage: JournalStorage,
    readonly partition: number,
  ) {}

  /** Whether the disk would take a page without using its reserve. */
  get hasRoom(): boolean {
    return this.storage.hasRoom?.(PAGE_BYTES_USUAL) ?? this.storage.isFull !== true;
  }

  /** Higher than that of every record. */
  newNumber(): number {
    return this.#next++;
  }

  /** Deletes leave receipts too, so these may use the reserve of a full disk. */
  write({
    number,
    form,
    kind,
    partition,
    atMs,
    entries,
  }: JournalRecord<Uint8Array | readonly JournalEntry[]>): RecordWrite {
    const hash = hashOf(number);
    const writer = this.#writer;
    writer.reset();
    writer.u8(VERSION);
    writer.u32(0);
    writer.uvarint(number);
    writeOneOf(writer, forms, form);
    writeOneOf(writer, receiptKinds, kind);
    writer.u16(partition);
    writer.u48(Math.floor(atMs));
    if (entries instanceof Uint8Array) writer.raw(entries);
    else for (const entry of entries) writeEntry(writer, entry);
    writer.patchU32(1, low32(this.primitives.hash64(writer.view(CHECKED_FROM), hash)));
    const value = this.#copies.copy(writer.view());
    const reserve = form === "horizon" ? "fact" : "tombstone";
    return { partition: this.partition, hash, key: KEY, value, isCold: true, reserve };
  }

  removal(number: number): RecordWrite {
    return this.#removalAt(hashOf(number));
  }

  /** Undefined if it is damaged or gone. */
  read(number: number, done: (record: JournalRecord | undefined) => void): void {
    const hash = hashOf(number);
    this.storage.get({ partition: this.partition, hash, key: KEY }, (outcome) =>
      done(outcome.kind === "found" ? this.#decode(hash, new Uint8Array(outcome.value)) : undefined),
    );
  }

  /** Visits all records, in no order; their bytes are valid during the call. If some are damaged, `done` gets their removals. */
  load(visit: (record: JournalRecord) => void, done: (damaged: readonly RecordWrite[] | undefined) => void): void {
    const unreadable: bigint[] = [];
    const take = ({ hash, value }: StoredRecord): boolean => {
      const record = this.#decode(hash, value);
      if (record === undefined) unreadable.push(hash);
      else visit(record);
      this.#next = Math.max(this.#next, (record?.number ?? 0) + 1);
      return true;
    };
    // Damage raises the horizons, which overwrites their records. A removal would take the new one.
    const isSpare = (hash: bigint): boolean => receiptKinds.every((_, number) => hashOf(number) !== hash);
    this.storage.scan(this.partition, 0n, HASH_MAX, take, ({ damaged, hashes = [] }) =>
      done(
        damaged + unreadable.length === 0
          ? undefined
          : [...unreadable, ...hashes].filter(isSpare).map((at) => this.#removalAt(at)),
      ),
    );
  }

  #removalAt(hash: bigint): RecordWrite {
    return { partition: this.partition, hash, key: KEY, value: undefined };
  }

  #decode(hash: bigint, value: Uint8Array): JournalRecord | undefined {
    const checked = value.subarray(CHECKED_FROM);
    if (value[0] !== VERSION || u32At(value, 1) !== low32(this.primitives.hash64(checked, hash))) return undefined;
    try {
      const reader = new Reader(noText, checked);
      return {
        number: reader.uvarint(),
        form: readOneOf(reader, forms),
        kind: readOneOf(reader, receiptKinds),
        partition: reader.u16(),
        atMs: reader.u48(),
        entries: reader.raw(reader.remaining),
      };
    } catch (error) {
      if (error instanceof MalformedError) return undefined;
      throw error;
    }
  }
}

/** The store's index needs hashes that are spread evenly. No two numbers get the same. */
function hashOf(number: number): bigint {
  return joined(
    Math.imul(number, 0x9e3779b1) >>> 0,
    (Math.imul(number, 0x85ebca6b) + Math.floor(number / 2 ** 32)) >>> 0,
  );
}
