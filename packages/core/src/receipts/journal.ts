/**
 * The journal: the receipts that have left the states of this node's keys (decision 81). It is on disk and in backups, but
 * in no hash tree, because receipts need no agreement. Each kind has a volume with its own budget and horizon, so that a
 * flood of one kind does not push the others out.
 */
import { limits } from "../base/limits.js";
import type { Primitives } from "../base/primitives.js";
import { sleep, type Task } from "../base/task.js";
import type { Clock } from "../ports/clock.js";
import { MemoryStorage } from "../ports/memory-storage.js";
import type { Storage } from "../ports/storage.js";
import { receiptKinds, type ReceiptKind } from "../wire/receipt-messages.js";
import { JournalRecords, type JournalRecord } from "./journal-records.js";
import { Volume } from "./volume.js";

export interface JournalOptions {
  readonly primitives: Primitives;
  readonly storage: Storage;
  readonly clock: Pick<Clock, "wallMs" | "monotonicMs" | "after">;
  readonly partitions: number;
  readonly settings: { readonly journalBytesMax: number; readonly journalMemoryBytes: number };
  readonly injectedBugs: ReadonlySet<string>;
}

/**
 * Shares of the budgets on disk and in memory. Receipts of dots outlast their retries, because an owner that was away for
 * hours may bring a second dot. The others contain users' values, and go.
 */
const SHARES = {
  dot: { disk: 4 / 6, lasting: 1 / 12, index: 0.44, cache: 0.05 },
  ballot: { disk: 1 / 6, lasting: 0, index: 0.27, cache: 0.03 },
  answer: { disk: 1 / 6, lasting: 0, index: 0.1, cache: 0.05 },
} as const;
const PAGE_BYTES = 4_096;
const TIDY_EVERY_MS = 60_000;

export class Journal {
  readonly dot: Volume;
  readonly ballot: Volume;
  readonly answer: Volume;
  readonly volumes: readonly Volume[];
  readonly records: JournalRecords;
  /** The machine's, until the node has the cluster's. */
  clock: JournalOptions["clock"];
  /** Whether {@link load} has found damaged records. */
  wasDamaged = false;
  readonly #options: JournalOptions;

  constructor(options: JournalOptions) {
    const { primitives, storage, partitions, settings } = options;
    this.#options = options;
    this.clock = options.clock;
    // Partitions have 16 bits in the store, so the largest possible ring leaves no number for the journal.
    const isOnDisk = partitions < limits.partitionsMax;
    const records = new JournalRecords(
      primitives,
      isOnDisk ? storage : new MemoryStorage((run) => void this.clock.after(0, run)),
      isOnDisk ? partitions + 1 : 0,
    );
    const memory = settings.journalMemoryBytes;
    const disk = isOnDisk ? settings.journalBytesMax : memory / 4;
    const clock = { wallMs: () => this.clock.wallMs(), monotonicMs: () => this.clock.monotonicMs() };
    const volumeOf = (kind: ReceiptKind): Volume => {
      const share = SHARES[kind];
      const budget = {
        diskBytes: disk * share.disk,
        lastingBytes: disk * share.lasting,
        indexBytes: memory * share.index,
        cacheBytes: memory * share.cache,
      };
      // Each partition has an open page, and together these must stay small beside the budget.
      const pageBytes = Math.min(PAGE_BYTES, Math.min(budget.diskBytes / 8, budget.cacheBytes) / partitions);
      return new Volume({ kind, records, clock, budget, pageBytes });
    };
    this.records = records;
    [this.dot, this.ballot, this.answer] = [volumeOf("dot"), volumeOf("ballot"), volumeOf("answer")];
    this.volumes = receiptKinds.map((kind) => this[kind]);
  }

  get isOnDisk(): boolean {
    return this.records.storage === this.#options.storage;
  }

  get memoryBytes(): number {
    return this.volumes.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  }

  get diskBytes(): number {
    return this.volumes.reduce((sum, { pages }) => sum + pages.diskBytes, 0);
  }

  /** Reads all records, and builds the index. `hasLosses`: the store has lost records, and does not know which. */
  load(past: { readonly hasLosses: boolean; readonly isFirstStart: boolean }, done: () => void): void {
    const { injectedBugs } = this.#options;
    const take = (record: JournalRecord): void =>
      injectedBugs.has("journal-lost-at-restart") ? undefined : this[record.kind].load(record);
    this.records.load(take, (damaged) => {
      for (const volume of this.volumes) volume.endLoad();
      this.wasDamaged = damaged !== undefined;
      const isDamaged = (past.hasLosses || damaged !== undefined) && !injectedBugs.has("damage-leaves-horizon");
      const isForgotten = !past.isFirstStart && (!this.isOnDisk || injectedBugs.has("start-raises-horizon"));
      if (isDamaged || isForgotten) for (const volume of this.volumes) volume.lose();
      if (damaged === undefined) done();
      else this.records.storage.apply({ records: damaged }, () => done());
    });
  }

  /** A state is damaged, and with it receipts that have not reached the journal. `kind`: theirs, if it is known. */
  loseStates(kind?: ReceiptKind): void {
    if (this.#options.injectedBugs.has("damage-leaves-horizon")) return;
    for (const volume of kind === undefined ? [this.dot, this.ballot] : [this[kind]]) volume.lose();
  }

  *run(): Task {
    for (;;) {
      for (const volume of this.volumes) volume.tidy();
      yield* sleep(this.clock, TIDY_EVERY_MS, "the next removal of old records");
    }
  }
}
