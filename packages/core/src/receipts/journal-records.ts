/**
 * Reads and writes the journal's records. They are ordinary records of the storage engine, in an extra partition that
 * is not part of the ring (design/formats/journal.md).
 */
import { CopyPool, joined, low32, MalformedError, Reader, u32At, Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import type { Primitives } from "../base/primitives.js";
import { HASH_MAX, type RecordWrite, type Storage, type StoredRecord } from "../ports/storage.js";
import { readOneOf, writeOneOf } from "../wire/codec-parts.js";
import { receiptKinds, type ReceiptKind } from "../wire/receipt-messages.js";
import { writeEntry, type JournalEntry } from "./entries.js";

/**
 * The types of records in the journal:
 * - `slot`: a small record with the receipts of one batch of writes, until enough of them are combined into a page.
 * - `page`: many receipts of one partition. A page never changes.
 * - `horizon`: only a time, up to which receipts may have been lost.
 * - `archived`: a page that a compaction has made from older pages.
 */
const forms = ["slot", "page", "horizon", "archived"] as const;

/**
 * The storage engine in which the journal keeps its records. `isFull` is true if the engine's last write of a value has
 * failed because the disk is full.
 */
export type JournalStorage = Storage & { readonly isFull?: boolean };

export interface JournalRecord<Entries = Uint8Array> {
  readonly number: number;
  readonly form: (typeof forms)[number];
  readonly kind: ReceiptKind;
  readonly partition: number;
  /** A time by which all receipts in this record had been made, in milliseconds since the epoch. */
  readonly atMs: number;
  readonly entries: Entries;
}

const VERSION = 1;
const CHECKED_FROM = 5;
const PAGE_BYTES_USUAL = 32 * 1024;
/**
 * The key of every journal record. The records are told apart by their hashes alone, so one can be deleted even if it
 * is too damaged to read its key.
 */
const KEY = Uint8Array.of(0);

export class JournalRecords {
  readonly #writer = new Writer(noText);
  readonly #copies = new CopyPool();
  /**
   * The number for the next new record. The lowest numbers are reserved for the `horizon` records, one for each kind of
   * receipt.
   */
  #next: number = receiptKinds.length;

  constructor(
    readonly primitives: Primitives,
    readonly storage: JournalStorage,
    readonly partition: number,
  ) {}

  /** Whether the disk has space for another page of receipts, without using the space that is reserved for deletes. */
  get hasRoom(): boolean {
    return this.storage.hasRoom?.(PAGE_BYTES_USUAL) ?? this.storage.isFull !== true;
  }

  /** Allocates the number for a new record. It is higher than that of every existing record. */
  newNumber(): number {
    return this.#next++;
  }

  /**
   * Encodes a journal record as a write for the storage engine. The write may use the space that a full disk reserves
   * for deletes, because a delete leaves a receipt too.
   */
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

  /** Reads the journal record with this number. `done` gets undefined if the record is damaged or deleted. */
  read(number: number, done: (record: JournalRecord | undefined) => void): void {
    const hash = hashOf(number);
    this.storage.get({ partition: this.partition, hash, key: KEY }, (outcome) =>
      done(outcome.kind === "found" ? this.#decode(hash, new Uint8Array(outcome.value)) : undefined),
    );
  }

  /**
   * Calls `visit` for all records of the journal, in no particular order. A record's bytes are valid only during that
   * call. If some records are damaged, `done` gets the writes that delete them, and otherwise undefined.
   */
  load(visit: (record: JournalRecord) => void, done: (damaged: readonly RecordWrite[] | undefined) => void): void {
    const unreadable: bigint[] = [];
    const take = ({ hash, value }: StoredRecord): boolean => {
      const record = this.#decode(hash, value);
      if (record === undefined) unreadable.push(hash);
      else visit(record);
      this.#next = Math.max(this.#next, (record?.number ?? 0) + 1);
      return true;
    };
    // The journal's records are identified by numbers. The lowest numbers are reserved for the `horizon` records, which
    // store the time up to which receipts may have been lost.
    //
    // This method gives `done` a delete for each damaged record, but must give none for a `horizon` record. After any
    // damage, the caller first writes new `horizon` records under those same numbers, and then applies the deletes. A
    // delete of a damaged `horizon` record would therefore remove the new one.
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

/**
 * The hash under which the record with this number is stored. The storage engine's index needs evenly spread hashes.
 * Different numbers always get different hashes.
 */
function hashOf(number: number): bigint {
  return joined(
    Math.imul(number, 0x9e3779b1) >>> 0,
    (Math.imul(number, 0x85ebca6b) + Math.floor(number / 2 ** 32)) >>> 0,
  );
}
