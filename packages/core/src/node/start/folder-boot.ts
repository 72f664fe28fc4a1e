/** Counts a start in the data folder, and then reads everything that a node keeps in memory. */
import { assert } from "../../base/assert.js";
import type { Faults } from "../../ports/faults.js";
import type { Batch, MetaWrite, StorageError } from "../../ports/storage.js";
import { Journal } from "../../receipts/journal.js";
import type { Identity } from "../api/identity.js";
import { NO_INJECTED_BUGS } from "../api/injected-bugs.js";
import { startsToReport } from "../boot/boot.js";
import type { NodeOptions } from "../compose/node-options.js";
import { Promises } from "../consensus/promises.js";
import { loadHints } from "../handoff/load-hints.js";
import { FORGET_FEED_HISTORY } from "../links/feed-service.js";
import { UNCOUNTED_LOSS } from "../links/link-losses.js";
import { AssignmentTable } from "../membership/assignment-table.js";
import { wallMsOf } from "../membership/cluster-clock.js";
import { FactStore } from "../membership/fact-store.js";
import { StartProof } from "../membership/start-proof.js";
import { Checkpoints } from "../rebalancing/checkpoints.js";
import { syncedMetaName, SyncedPartitions } from "../rebalancing/synced-partitions.js";
import {
  bootMetaName,
  decodeBoot,
  encodeBoot,
  FOLDER_KEY_BYTES,
  nextBoot,
  type BootRecord,
} from "../replica/actors.js";
import { loadMarks } from "../order/build-marks.js";
import { BucketTags } from "../replica/bucket-tags.js";
import { loadNotes } from "../tombstones/note-blocks.js";
import { reportUnusable } from "./fact-report.js";
import type { StartOptions } from "./start-options.js";

export interface FolderBootOptions extends Pick<
  StartOptions,
  "primitives" | "storage" | "clock" | "rng" | "entropy" | "log" | "settings" | "injectedBugs"
> {
  readonly faults: Faults;
  readonly identity: Identity;
  /** Identifies this process, also among earlier starts of the same node. */
  readonly process: number;
  /** Whether the store has lost records whose keys are unknown. */
  readonly hasLosses: boolean;
  /** The folder cannot tell `untold`, because the record `damaged` is. */
  readonly onUnusable: (untold: string, damaged: string) => void;
  readonly onDiskFailed: (error: StorageError) => void;
}

type OfOwners = Pick<NodeOptions, "assignments" | "checkpoints" | "promises">;
type OfData = Pick<NodeOptions, "synced" | "tags" | "hints" | "marks">;

/** Everything that was read from the data folder. */
export type Known = Pick<NodeOptions, "boot" | "start" | "facts" | "notes" | "journal"> & OfData & OfOwners;

export class FolderBoot {
  readonly #options: FolderBootOptions;

  constructor(options: FolderBootOptions) {
    this.#options = options;
  }

  /**
   * Increases the number of starts on disk, in one batch with `news`, the first records of a new folder. Then reads
   * the folder.
   *
   * The number is flushed twice before any other member hears of this start. If the last flush before a crash is
   * damaged, it looks like an incomplete write and is removed. With a single copy, the next start would have the same
   * number as this one, and the others would take the folder for a copy.
   */
  run(news: readonly MetaWrite[], done: (known: Known) => void): void {
    const { storage, primitives, rng, entropy, hasLosses, onUnusable, onDiskFailed } = this.#options;
    const { settings, identity, injectedBugs = NO_INJECTED_BUGS, clock: machine } = this.#options;
    const clock = {
      wallMs: () => wallMsOf(machine),
      monotonicMs: () => machine.monotonicMs(),
      after: machine.after.bind(machine),
    };
    const journal = new Journal({
      primitives,
      storage,
      clock,
      settings,
      injectedBugs,
      partitions: identity.partitions,
    });
    storage.getMeta(bootMetaName, (outcome) => {
      const last = decodeBoot(primitives, outcome);
      if (last === "damaged") return onUnusable("how often it was started", "its boot record");
      const start = Math.floor(rng.fork("start").float() * 2 ** 48);
      const key = last?.key ?? entropy(FOLDER_KEY_BYTES);
      const boot = nextBoot(last && { ...last, clean: last.clean && !hasLosses }, start, key);
      const counted = encodeBoot(primitives, boot);
      const meta = [counted, ...news];
      const write = (batch: Batch, then: () => void): void =>
        storage.apply(batch, (error) => (error === undefined ? then() : onDiskFailed(error)));
      const keep = (batch: Batch): void =>
        write(batch, () => write({ meta: [counted] }, () => this.#load(boot, start, journal, done)));
      // The journal must note the losses before the store forgets them.
      journal.load({ hasLosses, isFirstStart: last === undefined }, () => {
        if (hasLosses)
          this.#removeSynced((more) =>
            keep({ meta: [...meta, ...more, FORGET_FEED_HISTORY, UNCOUNTED_LOSS], heard: true }),
          );
        else keep({ meta });
      });
    });
  }

  /**
   * Forgets which partitions are complete, and the progress of all transfers, because data that was received from
   * others may be lost too.
   */
  #removeSynced(done: (meta: readonly MetaWrite[]) => void): void {
    const { primitives, storage, identity } = this.#options;
    const nothing = new SyncedPartitions().encode(primitives, identity.partitions);
    Checkpoints.removals(storage, (removals) => done([nothing, ...removals]));
  }

  #load(boot: BootRecord, start: number, journal: Journal, done: (known: Known) => void): void {
    this.#loadFacts(boot, start, (facts) =>
      this.#loadOfData((ofData) =>
        this.#loadOfOwners((ofOwners) =>
          this.#loadNotes(boot, (notes) => done({ boot, start, facts, notes, journal, ...ofData, ...ofOwners })),
        ),
      ),
    );
  }

  #loadFacts(boot: BootRecord, start: number, done: (facts: Known["facts"]) => void): void {
    const { storage, primitives, rng, log, clock, faults, identity, process, onUnusable } = this.#options;
    const { key } = boot;
    assert(key !== undefined, "each start has the folder's key");
    const proof = new StartProof({ primitives, key, process, starts: startsToReport(boot, start) });
    const wallMs = (): number => wallMsOf(clock);
    FactStore.load(
      { primitives, storage, rng, instance: identity.instance, boot: boot.boot, proof, wallMs, clock },
      (facts) => {
        if (facts.ownDamaged.length > 0)
          return onUnusable("what this member has told the cluster", facts.ownDamaged.join(", "));
        reportUnusable(facts, faults, log);
        done(facts);
      },
    );
  }

  #loadOfData(done: (loaded: OfData) => void): void {
    const { storage, primitives, log } = this.#options;
    storage.getMeta(syncedMetaName, (outcome) => {
      const synced = SyncedPartitions.decode(primitives, outcome);
      BucketTags.load(primitives, storage, (tags) => {
        loadHints({ primitives, storage }, (hints, damaged) => {
          if (damaged > 0) log("error", "damaged hints; rebuilt from their records", { count: damaged });
          loadMarks(primitives.text, storage, (marks) => done({ synced, tags, hints, marks }));
        });
      });
    });
  }

  #loadOfOwners(done: (loaded: OfOwners) => void): void {
    const { storage, primitives, log, identity } = this.#options;
    AssignmentTable.load({ primitives, storage, partitions: identity.partitions }, (assignments, damaged) => {
      if (damaged > 0) log("error", "damaged assignments; the other members send them again", { count: damaged });
      Checkpoints.load(primitives, storage, (checkpoints) =>
        Promises.load(primitives, storage, (promises) => done({ assignments, checkpoints, promises })),
      );
    });
  }

  /** If records were lost, later notes may be among them. */
  #loadNotes({ boot }: BootRecord, done: (notes: Known["notes"]) => void): void {
    const { storage, primitives, hasLosses } = this.#options;
    if (hasLosses) done(new Map());
    else loadNotes(primitives, storage, boot, done);
  }
}
