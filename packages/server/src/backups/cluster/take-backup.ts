/**
 * One backup of a running cluster. All members take their snapshots at one moment, and send only the bytes that the place
 * does not hold. The catalog is written last, so an interrupted backup does not count as a backup.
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

/** A member of the cluster, as the backup sees it. */
export interface BackupSource {
  readonly name: string;
  /** Why it can't be asked; undefined if it can. */
  readonly away: string | undefined;
  /** Sends the snapshot of `cut`, or a new one, without the bytes that are `held`. */
  snapshot(held: Held, cut?: number): Promise<AsyncIterable<Uint8Array>>;
}

export interface BackupOptions {
  readonly store: BackupStore;
  readonly cluster: string;
  /** The member that answered at `--url`. */
  readonly via?: string;
  readonly members: readonly BackupSource[];
  /** Lets the members take snapshots of one moment. If that fails, each takes its own, and the backup is torn. */
  readonly cut: () => Promise<CutView>;
  /** The public keys for which files are encrypted; none to store them as they are. */
  readonly recipients: readonly string[];
  readonly partitions: readonly PartitionGroup[];
  /** Read all files of earlier backups before counting on them. */
  readonly verify?: boolean;
  /** The place after this process's last backup, whose catalogs need not be fetched again. */
  readonly earlier?: Place | undefined;
  /** Keep nothing, and throw {@link MissedMomentError}, if another attempt may give snapshots that fit better. */
  readonly canRepeat?: boolean;
}

export interface TakenBackup {
  /** The place after the backup, and the backup as it is found there. */
  readonly place: Place;
  readonly taken: Judged;
  /** What is wrong with the files of earlier backups that this one could not use. */
  readonly faults: readonly string[];
  /** The size of the pieces that this backup has stored. */
  readonly newBytes: number;
}

/**
 * Members keep the tombstone of a deleted key for `operationMemoryMs` at least. If one member's snapshot were from before
 * the deletion, and the others' from after the tombstone was removed, the key would come back.
 */
const SPREAD_MS_MAX = limits.operationMemoryMs / 2;

/** No member could be backed up. Nothing was kept. */
export class NoBackupError extends Error {
  override readonly name = "NoBackupError";
}

/** The members' snapshots do not fit together. Nothing was kept. */
export class MissedMomentError extends Error {
  override readonly name = "MissedMomentError";
}

export async function takeBackup(options: BackupOptions): Promise<TakenBackup> {
  const { store, cluster, via, recipients, partitions, verify = false, earlier } = options;
  const before = await Place.read(store, { verify, earlier });
  // So that pruning, too, knows which backups are damaged.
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
  // Read back, because what counts is what a restore will find.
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

/** Finds a name that no other backup has, and keeps other processes from pruning the files that are `usable`. */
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
      // Files with a later name, left by a wrong clock, are not used: pruning relies on it.
      const isEarlier = ({ stored }: Piece): boolean => storedBy(stored) < note.name;
      const listed = [...held].filter(([, { from }]) => names.includes(from));
      const usable = new Map(listed.map(([member, files]) => [member, files.while(isEarlier)]));
      return { at, note, usable };
    }
    await removeNote(store, note);
    await sleep(randomInt(1, 20));
  }
}

/** The members that the cut has left out, beside those that were known to be away. */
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
        // Repeated attempts would fill the place. What can't be removed now is pruned after a day.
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
