/**
 * Takes one backup of a running cluster. The members are asked to take their snapshots at one moment, and leave out the
 * bytes that can be reused from an earlier backup. A member that is down or fails is recorded as missing. The catalog
 * is written last, so an interrupted backup does not count as a backup.
 */
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { limits, type CutView } from "@kvorum/core";
import { UnwritableError } from "../../storage/data-folder/unwritable.js";
import type { Held } from "../node/snapshot-port.js";
import { version } from "../../base/version.js";
import { readBackup } from "../node/read-backup.js";
import { encrypted } from "./age/age-file.js";
import {
  backupName,
  CATALOG_FORMAT,
  FILES_FOLDER,
  listBackups,
  storedBy,
  writeBackup,
  type Backup,
  type PartitionGroup,
  type Piece,
  type StoredFile,
} from "./catalog.js";
import { HeldFiles } from "./held-files.js";
import { Meter } from "./meter.js";
import { orderOf, Place, type Judged, type Trouble } from "./place.js";
import { listNotes, removeNote, writeNote, type Note } from "./running.js";
import type { BackupStore } from "./store.js";

/** A member of the cluster, from which the backup downloads a snapshot. */
export interface BackupSource {
  readonly name: string;
  /** Why the member cannot be backed up, for example because it is down. Undefined if it can. */
  readonly away: string | undefined;
  /**
   * Downloads the snapshot that the member took for the cut with this id, or a new snapshot if there is no cut. The
   * member leaves out the bytes that the destination already has, which `held` describes.
   */
  snapshot(held: Held, cut?: number): Promise<AsyncIterable<Uint8Array>>;
}

export interface BackupOptions {
  readonly store: BackupStore;
  readonly cluster: string;
  /**
   * The name of the member that the backup command reached at its `--url`. Given the destination's directory,
   * `kvorum restore DIR` and `kvorum check --data DIR` work on that member by default.
   */
  readonly via?: string;
  readonly members: readonly BackupSource[];
  /**
   * Has the members take snapshots that together show one moment (a cut). If that fails and `canRepeat` is not set,
   * each member takes a snapshot independently. The backup is then rated `torn` at best, since it may hold half of a
   * transaction.
   */
  readonly cut: () => Promise<CutView>;
  /** The public keys for which files are encrypted; none to store them as they are. */
  readonly recipients: readonly string[];
  readonly partitions: readonly PartitionGroup[];
  /** Download the files of the cluster's earlier backups and compare their checksums, before any of them is reused. */
  readonly verify?: boolean;
  /** The destination as this process last read it, so that unchanged catalogs need not be downloaded again. */
  readonly earlier?: Place | undefined;
  /**
   * Set if the caller can try the backup again. If the members then fail to take their snapshots at one moment, a
   * reachable member takes none, or a member has joined that `members` lacks, the backup stores nothing and throws
   * {@link MissedMomentError}. Without it, such a flawed backup is stored.
   */
  readonly canRepeat?: boolean;
}

export interface TakenBackup {
  /**
   * The destination's catalogs and files, as they were listed after the backup. `taken` is the new backup among them.
   */
  readonly place: Place;
  readonly taken: Judged;
  /**
   * One message for each file whose stored bytes this backup wanted to reuse from an earlier one, but found gone,
   * damaged, unreadable or archived.
   */
  readonly faults: readonly string[];
  /** How many bytes this backup has uploaded, before encryption. What it reuses from earlier ones does not count. */
  readonly newBytes: number;
}

/**
 * A member is left out of a backup if its snapshot begins to arrive more than this long after the members were asked
 * for theirs. That bounds the time between snapshots that the members take independently. If one member's were from
 * before a delete, and the others' from after its tombstone was removed, a restore would bring the key back. The limit
 * is half of the minimum time for which members keep the tombstone of a delete that has an idempotency key.
 */
const SPREAD_MS_MAX = limits.operationMemoryMs / 2;

/**
 * A run of `kvorum backup` has left no usable backup: no member could be backed up, or what was written to the
 * destination cannot be read back.
 */
export class NoBackupError extends Error {
  override readonly name = "NoBackupError";
}

/**
 * The members could not all take their snapshots for a backup at one moment. Nothing was stored, and the caller may try
 * again.
 */
export class MissedMomentError extends Error {
  override readonly name = "MissedMomentError";
}

export async function takeBackup(options: BackupOptions): Promise<TakenBackup> {
  const { store, cluster, via, recipients, partitions, verify = false, earlier } = options;
  const before = await Place.read(store, { verify, earlier });
  // With `verify`, read and check the files of every backup of the cluster now. The results are cached, so that the
  // pruning after this backup does not count a damaged backup as a replacement for an older one.
  if (verify) for (const each of before.backups) if (each.backup.cluster === cluster) await before.judge(each);
  const { held, faults } = await heldFiles(before, options);
  const { at, note, usable } = await begin(store, held);
  let newBytes = 0;
  try {
    const { members, missing, paused } = await receiveAll(options, note.name, usable);
    const stamps = new Map((await store.list(`${FILES_FOLDER}${note.name}/`)).map(({ name, stamp }) => [name, stamp]));
    for (const piece of members.flatMap(({ files }) => files).flatMap(({ pieces }) => pieces)) {
      if (storedBy(piece.stored) !== note.name) continue;
      piece.stamp = stamps.get(piece.stored);
      newBytes += piece.bytes;
    }
    const order = before.backups.reduce((most, { backup }) => Math.max(most, orderOf(backup) + 1), at);
    await writeBackup(store, {
      format: CATALOG_FORMAT,
      createdBy: `kvorum ${version}`,
      at,
      order,
      cluster,
      via,
      recipients: [...recipients],
      members,
      missing,
      partitions: [...partitions],
      paused,
    });
  } finally {
    await removeNote(store, note);
  }
  // Read the new catalog back, list the destination's files again, and rate the backup by what is really there.
  const place = await before.again();
  const written = place.backups.find(({ name }) => name === note.name);
  if (written === undefined) {
    const why = place.unreadable.find(({ name }) => name === note.name)?.why ?? "its catalogue is not listed";
    throw new NoBackupError(`the backup was written, but can't be read back from ${store.place}: ${why}`);
  }
  return { place, taken: await place.judge(written), faults, newBytes };
}

type HeldByMember = ReadonlyMap<string, HeldFiles>;

async function heldFiles(
  place: Place,
  { cluster, recipients, members }: BackupOptions,
): Promise<{ readonly held: HeldByMember; readonly faults: readonly string[] }> {
  const alike = place.backups.filter(
    ({ backup }) => backup.cluster === cluster && backup.recipients.join() === recipients.join(),
  );
  const held = new Map<string, HeldFiles>();
  const faults: string[] = [];
  for (const { name } of members) held.set(name, await HeldFiles.of(place, alike, name, faults));
  return { held, faults };
}

/**
 * Starts a backup: chooses a start time, and so a name, that no other backup has, and writes a note in `running/` that
 * keeps other processes from pruning the stored byte ranges (pieces) that it wants to reuse (`held`). `usable` has
 * those that are safe to reuse: the backup that lists them still exists after the note was written, and the one that
 * uploaded them has an earlier name than this one.
 */
async function begin(
  store: BackupStore,
  held: HeldByMember,
): Promise<{ readonly at: number; readonly note: Note; readonly usable: HeldByMember }> {
  const needs = [...held.values()].flatMap(({ pieces }) => pieces).map(({ stored }) => stored);
  for (;;) {
    const at = Date.now();
    const note = await writeNote(store, backupName(at), needs);
    const notes = await listNotes(store);
    const names = await listBackups(store);
    if (!names.includes(note.name) && !notes.some(({ name, path }) => name === note.name && path !== note.path)) {
      // A backup's name is its start time, so after a wrong clock an existing backup may have a later name than this
      // one. Its pieces are not reused, because pruning assumes that a backup needs only pieces of its own or of
      // earlier names.
      const isEarlier = ({ stored }: Piece): boolean => storedBy(stored) < note.name;
      const listed = [...held].filter(([, { from }]) => names.includes(from));
      const usable = new Map(listed.map(([member, files]) => [member, files.while(isEarlier)]));
      return { at, note, usable };
    }
    await removeNote(store, note);
    await sleep(randomInt(1, 20));
  }
}

/**
 * The members that this backup lacks because of the cut: those that were reachable but took no snapshot, and those that
 * joined after we listed the members.
 */
function leftOutOf(cut: CutView, members: readonly BackupSource[]): Trouble[] {
  const late = members.filter(({ name, away }) => away === undefined && !cut.members.includes(name));
  const added = [...cut.members, ...cut.missing].filter((name) => !members.some((each) => each.name === name));
  return [
    ...late.map(({ name }) => ({ name, why: "it took no snapshot with the others" })),
    ...added.map((name) => ({ name, why: "it has just joined" })),
  ];
}

async function receiveAll(
  { store, members, recipients, cut: takeCut, canRepeat = false }: BackupOptions,
  backup: string,
  usable: HeldByMember,
): Promise<Pick<Backup, "members" | "missing" | "paused">> {
  const cut = await takeCut().catch((error: unknown) => {
    if (canRepeat) throw new MissedMomentError(`the members took no snapshots together: ${(error as Error).message}`);
    return undefined;
  });
  const missing = cut === undefined ? [] : leftOutOf(cut, members);
  if (canRepeat && missing[0] !== undefined) throw new MissedMomentError(`${missing[0].name}: ${missing[0].why}`);
  if (canRepeat && cut?.consistent === false)
    throw new MissedMomentError("a running member took no part in the snapshots");
  const startedMs = performance.now();
  let unwritable: UnwritableError | undefined;
  const received = await Promise.all(
    members.map(async (member, place) => {
      const { name, away } = member;
      if (away !== undefined) return void missing.push({ name, why: away });
      if (cut?.members.includes(name) === false) return undefined;
      const held = usable.get(name) ?? HeldFiles.none;
      const folder = `${FILES_FOLDER}${backup}/${place + 1}-${name.replaceAll(/[^A-Za-z0-9._-]/g, "_")}/`;
      try {
        const stream = await member.snapshot(held.told, cut?.id);
        if (performance.now() - startedMs > SPREAD_MS_MAX) throw new Error("its snapshot came too late");
        return { name, files: await receive(stream, { store, folder, held, recipients }) };
      } catch (error) {
        if (error instanceof UnwritableError) unwritable = error;
        missing.push({ name, why: (error as Error).message });
        // Remove the failed member's files, since repeated attempts would fill the destination. What cannot be removed
        // now is removed by a pruning a day or more later.
        await removeFolder(store, folder).catch(() => undefined);
        return undefined;
      }
    }),
  );
  const complete = received.filter((member) => member !== undefined);
  if (complete.length > 0) return { members: complete, missing, paused: cut?.consistent === true };
  if (unwritable !== undefined) throw unwritable;
  throw new NoBackupError(
    `no member could be backed up: ${missing.map(({ name, why }) => `${name}: ${why}`).join("; ")}`,
  );
}

async function removeFolder(store: BackupStore, folder: string): Promise<void> {
  for (const { name } of await store.list(folder)) await store.remove(name);
}

interface Receiving {
  readonly store: BackupStore;
  readonly folder: string;
  readonly held: HeldFiles;
  readonly recipients: readonly string[];
}

async function receive(
  stream: AsyncIterable<Uint8Array>,
  { store, folder, held, recipients }: Receiving,
): Promise<StoredFile[]> {
  const files: StoredFile[] = [];
  await readBackup(stream, async (file) => {
    const { name, bytes, id, heldBytes, contents } = file;
    const pieces = held.leftOutOf(file);
    if (heldBytes < bytes) {
      const stored = folder + name.replace(/^log\//, "");
      const plain = new Meter();
      const sealed = recipients.length === 0 ? undefined : new Meter();
      const read = plain.through(contents);
      // Each piece is encrypted with a random key of its own, so no nonce is used twice with one key.
      await store.put(stored, sealed?.through(encrypted(read, recipients)) ?? read);
      pieces.push({ ...plain.end(), stored, encrypted: sealed?.end() });
    }
    files.push({ name, bytes, id, pieces });
  });
  return files;
}
