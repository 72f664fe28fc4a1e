/**
 * Records a new start of the node in its data directory, and then loads all the metadata that the node keeps in memory.
 */
import { assert } from "../../base/assert.js";
import { wait, type Task } from "../../base/task.js";
import type { Faults } from "../../ports/faults.js";
import type { MetaWrite } from "../../ports/storage.js";
import { Journal } from "../../receipts/journal.js";
import type { StartMark } from "../../wire/start-messages.js";
import type { Identity } from "../api/identity.js";
import { startsToReport } from "../boot/boot.js";
import { decodeStartHistory, encodeStartHistory, startHistoryMetaName } from "../boot/start-history.js";
import { decodeOwnTicks, encodeOwnTicks, loadWitnessed, ownTicksMetaName } from "../boot/tick-records.js";
import type { NodeOptions } from "../compose/node-options.js";
import { Promises } from "../consensus/promises.js";
import { loadHints } from "../handoff/load-hints.js";
import { FORGET_FEED_HISTORY } from "../links/feed-service.js";
import { UNCOUNTED_LOSS } from "../feeds/feed-losses.js";
import { AssignmentTable } from "../membership/placement/assignment-table.js";
import { wallMsOf } from "../membership/clock/cluster-clock.js";
import { FactStore } from "../membership/facts/fact-store.js";
import { addressesMetaName, decodeAddresses } from "../membership/members/original-addresses.js";
import { StartProof } from "../membership/facts/start-proof.js";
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
import type { WatchedStorage } from "../replica/watched-storage.js";
import { loadNotes } from "../tombstones/note-blocks.js";
import { checkpointRemovals, readMeta, write } from "./folder.js";
import { diskFailed, StartFailure, unusable } from "./start-failure.js";
import type { StartOptions } from "./start-options.js";

export interface FolderBootOptions extends Pick<
  StartOptions,
  "primitives" | "clock" | "rng" | "entropy" | "log" | "settings"
> {
  readonly storage: WatchedStorage;
  readonly faults: Faults;
  readonly identity: Identity;
  /** A random number that identifies this process, and distinguishes it from earlier runs of the same node. */
  readonly process: number;
  /** Whether the store has lost records whose keys are unknown. */
  readonly hasLosses: boolean;
}

type Counted = Pick<NodeOptions, "boot" | "start" | "journal" | "ticks"> & { readonly history: readonly StartMark[] };
type Loaded = Pick<
  NodeOptions,
  | "synced"
  | "tags"
  | "hints"
  | "marks"
  | "assignments"
  | "checkpoints"
  | "promises"
  | "notes"
  | "witnessed"
  | "addresses"
>;

/** Everything that was read from the data directory at startup. */
export type Known = Counted & Loaded & Pick<NodeOptions, "facts">;

/** Stored facts that are invalid are skipped at startup. The log message about that names at most this many of them. */
const SKIPPED_SHOWN = 10;

/**
 * Records this start in the data directory, and loads its metadata. For a new directory, `firstRecords` are its initial
 * records, which are written in the same batch as the first start.
 */
export function* bootFolder(
  options: FolderBootOptions,
  firstRecords: readonly MetaWrite[],
): Task<Known | StartFailure> {
  const counted = yield* countStart(options, firstRecords);
  if (counted instanceof StartFailure) return counted;
  const facts = yield* loadFacts(options, counted);
  if (facts instanceof StartFailure) return facts;
  return { ...counted, facts, ...(yield* loadRest(options, counted.boot)) };
}

function* countStart(options: FolderBootOptions, firstRecords: readonly MetaWrite[]): Task<Counted | StartFailure> {
  const { primitives, rng, entropy, log, identity, hasLosses } = options;
  const journal = newJournal(options);
  const last = yield* readMeta(options, bootMetaName, decodeBoot);
  if (last === "damaged") return unusable("how often it was started", "its boot record");
  const start = Math.floor(rng.fork("start").float() * 2 ** 48);
  const key = last?.key ?? entropy(FOLDER_KEY_BYTES);
  const boot = nextBoot(last && { ...last, clean: last.clean && !hasLosses }, start, key);
  const ticks = yield* readMeta(options, ownTicksMetaName, decodeOwnTicks);
  const records = [encodeBoot(primitives, boot), encodeOwnTicks(primitives, [...ticks, { boot: boot.boot, tick: 0 }])];
  const earlier = yield* readMeta(options, startHistoryMetaName, (_, outcome) =>
    decodeStartHistory(primitives, outcome, boot.boot - 1),
  );
  const history = [...earlier, { boot: boot.boot, start }];
  // A data directory keeps a history of its starts, with a random number for each, by which two copies of it can be
  // told apart. The first start is not written to that history, because all copies have the same first start.
  if (last !== undefined) records.push(encodeStartHistory(primitives, history));
  const meta = [...records, ...firstRecords];

  // Load the journal of receipts first. If the store has lost records (`hasLosses`), the journal must record that it
  // may lack receipts, before the write below acknowledges the loss and the store stops reporting it.
  yield* wait<void>((done) => journal.load({ hasLosses, isFirstStart: last === undefined }, done));
  if (journal.wasDamaged)
    log("warn", "deduplication records are damaged; the retry of an earlier write may fail with outcome-unknown", {});
  if (hasLosses) {
    // The store has lost records, and they may have been in any partition, including data that was transferred from
    // other members. So no partition counts as complete, and this node does not report any key as absent, until it has
    // merged all partitions from their other owners again (I63).
    const nothing = new SyncedPartitions().encode(primitives, identity.partitions);
    meta.push(nothing, ...(yield* checkpointRemovals(options)), FORGET_FEED_HISTORY, UNCOUNTED_LOSS);
  }

  // The number of this start is written twice, with an fsync each, before any other member learns of the start. If the
  // last write before a crash is damaged, recovery takes it for an incomplete write and removes it. Had the number been
  // written only once, it could be lost that way. The next start would then reuse it, and the other members would take
  // the data directory for an old copy.
  const error =
    (yield* write(options, hasLosses ? { meta, heard: true } : { meta })) ?? (yield* write(options, { meta: records }));
  if (error === undefined) return { boot, start, journal, ticks, history };
  if (error !== "full" || meta.length > records.length) return diskFailed(error);
  options.storage.recordStartLater({ meta, reserve: "start" });
  log(
    "warn",
    "the disk has no room to record this start: until it has, this member serves reads from its own copy only",
    {},
  );
  return { boot, start, journal, ticks, history };
}

/**
 * Creates the journal of receipts, with the machine's clock. Once the node has been created, it gives the journal the
 * cluster's clock instead, which is checked against those of the other members.
 */
function newJournal(options: FolderBootOptions): Journal {
  const { primitives, storage, settings, identity, clock: machine } = options;
  const clock = {
    wallMs: () => wallMsOf(machine),
    monotonicMs: () => machine.monotonicMs(),
    after: machine.after.bind(machine),
  };
  return new Journal({ primitives, storage, clock, settings, partitions: identity.partitions });
}

function* loadFacts(options: FolderBootOptions, { boot, start, history }: Counted): Task<FactStore | StartFailure> {
  const { storage, primitives, rng, log, clock, faults, identity, process } = options;
  const { key } = boot;
  assert(key !== undefined, "each start has the folder's key");
  const proof = new StartProof({ primitives, key, process, starts: startsToReport(boot, start), history });
  const wallMs = (): number => wallMsOf(clock);
  const given = { primitives, storage, rng, instance: identity.instance, boot: boot.boot, proof, wallMs, clock };
  const facts = yield* wait<FactStore>((done) => FactStore.load(given, done));
  const { ownDamaged, skipped, damaged } = facts;
  if (ownDamaged.length > 0) return unusable("what this member has told the cluster", ownDamaged.join(", "));
  if (skipped.length > 0) {
    const about = { facts: skipped.slice(0, SKIPPED_SHOWN) };
    faults.report("fact-skipped", "invalid facts were skipped; they have no effect", about);
    faults.lasts("fact-skipped", true);
  }
  if (damaged > 0) log("error", "damaged facts; gossip brings them again", { count: damaged });
  return facts;
}

/**
 * Loads the node's metadata other than its record of starts and its facts: hints, assignments, consensus promises and
 * the like. The node can run without any of these records, so damage to them does not stop it from starting.
 */
function* loadRest(options: FolderBootOptions, { boot }: BootRecord): Task<Loaded> {
  const { storage, primitives, log, identity, hasLosses } = options;
  const synced = yield* readMeta(options, syncedMetaName, (_, outcome) => SyncedPartitions.decode(primitives, outcome));
  const tags = yield* wait<BucketTags>((done) => BucketTags.load(primitives, storage, done));
  const hints = yield* loadHints(options);
  const marks = yield* loadMarks(primitives.text, storage);
  const [assignments, damaged] = yield* wait<[AssignmentTable, number]>((done) =>
    AssignmentTable.load({ primitives, storage, partitions: identity.partitions }, (...loaded) => done(loaded)),
  );
  if (damaged > 0) log("error", "damaged assignments; the other members send them again", { count: damaged });
  const checkpoints = yield* wait<Checkpoints>((done) => Checkpoints.load(primitives, storage, done));
  const promises = yield* wait<Promises>((done) => Promises.load(primitives, storage, done));
  // A node notes on disk to which members it has sent copies of keys, because those must be asked before a tombstone is
  // removed. If the store has lost records, the notes that are left may be incomplete, and trusting them could overlook
  // such a member. So none are loaded. Without notes, the node makes the safe assumption that any member may have
  // copies.
  const notes = hasLosses
    ? new Map()
    : yield* wait<Loaded["notes"]>((done) => loadNotes(primitives, storage, boot, done));
  const witnessed = yield* loadWitnessed(primitives, storage);
  const addresses = yield* readMeta(options, addressesMetaName, decodeAddresses);
  return { synced, tags, hints, marks, assignments, checkpoints, promises, notes, witnessed, addresses };
}
