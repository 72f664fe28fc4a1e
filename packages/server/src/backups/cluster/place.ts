/**
 * What a backup destination (a `Place`) really holds. A catalog only says what was stored once: since then a lifecycle
 * rule, a disk or a person may have removed, archived or changed its files. So listing, pruning, restoring and the next
 * backup all ask this class which of those files can still be restored.
 */
import { encryptedBytes } from "./age/age-file.js";
import {
  FILES_FOLDER,
  filesOf,
  listBackups,
  listCatalogs,
  readBackupOf,
  type Backup,
  type Piece,
  type StoredFile,
} from "./catalog.js";
import { coverageOf, type Coverage } from "./coverage.js";
import { Meter } from "./meter.js";
import { UNARCHIVE } from "./place-errors.js";
import type { BackupStore, ListedFile } from "./store.js";

export interface Cataloged {
  readonly name: string;
  readonly backup: Backup;
  /**
   * A text that changes whenever the backup's catalog file is written again, such as its ETag and modification time.
   * While it stays the same, the catalog need not be downloaded again.
   */
  readonly stamp?: string | undefined;
}

export interface Trouble {
  readonly name: string;
  readonly why: string;
}

/** A backup, with how complete it is (`state`) if only the members whose files are intact now are counted. */
export interface Judged extends Cataloged, Coverage {
  /**
   * The members that can be restored now: none of their files was found to be gone, damaged, unreadable or archived.
   */
  readonly members: readonly string[];
  /**
   * The members that were not backed up, and those with a file that is now gone, damaged, unreadable or archived, each
   * with the reason.
   */
  readonly missing: readonly Trouble[];
  /**
   * Whether some member that was backed up cannot be restored now, because one of its files is gone, damaged,
   * unreadable, or in an archive tier of S3.
   */
  readonly isDamaged: boolean;
}

export interface Catalogs {
  /** The backups whose catalogs could be read, oldest first. */
  readonly backups: readonly Cataloged[];
  /** The backups whose catalogs are damaged, have a newer format, or cannot be downloaded. */
  readonly unreadable: readonly Trouble[];
}

export function orderOf({ order, at }: Backup): number {
  return order ?? at;
}

/** How many catalogs are downloaded concurrently. */
const READS_MAX = 8;

/** Reads the catalogs of all backups. A catalog in `known` whose file has not changed is reused without a download. */
export async function readCatalogs(store: BackupStore, known: readonly Cataloged[] = []): Promise<Catalogs> {
  const backups: Cataloged[] = [];
  const unreadable: Trouble[] = [];
  const byName = new Map(known.map((each) => [each.name, each]));
  let last = known.at(-1)?.backup;
  const listed = (await listCatalogs(store)).values();
  const reader = async (): Promise<void> => {
    for (const { name, stamp, isArchived } of listed) {
      const earlier = byName.get(name);
      if (earlier !== undefined && stamp !== undefined && earlier.stamp === stamp && !isArchived) {
        backups.push(earlier);
        continue;
      }
      try {
        last = sharing(await readBackupOf(store, name), last);
        backups.push({ name, backup: last, stamp });
      } catch (error) {
        unreadable.push({ name, why: (error as Error).message });
      }
    }
  };
  await Promise.all(Array.from({ length: READS_MAX }, reader));
  const byTime = (a: { name: string }, b: { name: string }): number => (a.name < b.name ? -1 : 1);
  return {
    backups: backups.toSorted((a, b) => orderOf(a.backup) - orderOf(b.backup) || byTime(a, b)),
    unreadable: unreadable.toSorted(byTime),
  };
}

/**
 * Returns a copy of the catalog `backup` in which each file's entry is the very object from the catalog `other`, if
 * that has an equal one. That saves memory, because successive backups list mostly the same files.
 */
function sharing(backup: Backup, other: Backup | undefined): Backup {
  const entries = new Map((other === undefined ? [] : filesOf(other)).map((file) => [JSON.stringify(file), file]));
  const shared = (file: StoredFile): StoredFile => entries.get(JSON.stringify(file)) ?? file;
  return { ...backup, members: backup.members.map(({ name, files }) => ({ name, files: files.map(shared) })) };
}

export interface ReadOptions {
  /**
   * Check a stored file by reading and hashing it, even if its ETag or modification time (its `stamp`) is unchanged. A
   * failing disk can corrupt a file without changing those.
   */
  readonly verify?: boolean | undefined;
  /**
   * The destination as this process last saw it. A file that was read then, and whose ETag or modification time shows
   * no change, is not read again, unless `verify` is set.
   */
  readonly earlier?: Place | undefined;
}

export class Place implements Catalogs {
  /**
   * The SHA-256 of the destination's files by path, which `faultOf` compares with the catalogs' to find damage. They
   * are cached, so that a file which many backups share is not read for each. Each was computed by reading the file, or
   * taken from a catalog because the file's ETag or modification time is still the one that the catalog has recorded.
   */
  readonly #checksums = new Map<string, Promise<string>>();
  /**
   * The paths of the stored files that could not be read. The next backup of this process takes over the cached
   * checksums, except for these files, so that it tries to read them again.
   */
  readonly #unread = new Set<string>();
  /**
   * Caches, by path, whether S3 has moved a file to an archive tier, for files whose listing does not tell. The cache
   * lasts only for one backup, because S3 may archive a file at any time, and a new backup must not reuse a file that a
   * restore cannot read (I1176).
   */
  #archived = new Map<string, Promise<boolean>>();

  private constructor(
    readonly store: BackupStore,
    readonly backups: Catalogs["backups"],
    readonly unreadable: Catalogs["unreadable"],
    readonly files: ReadonlyMap<string, ListedFile>,
  ) {}

  /**
   * Reads the destination's catalogs, and lists its files. Unless `verify` is set, a stored piece is taken to have the
   * right checksum if its ETag or modification time (its `stamp`) is one that a catalog has recorded. Otherwise it may
   * have been written again or copied, and `faultOf` will read it, unless `earlier` has its checksum already.
   */
  static async read(store: BackupStore, { verify = false, earlier }: ReadOptions = {}): Promise<Place> {
    const { backups, unreadable } = await readCatalogs(store, verify ? [] : earlier?.backups);
    // The files are listed after the catalogs. A backup stores its files before its catalog, so this listing includes
    // the files of every catalog that was just read.
    const files = new Map((await store.list(FILES_FOLDER)).map((file) => [file.name, file]));
    // List the catalogs again: a backup that another process has pruned meanwhile lacks its files, and would seem
    // damaged.
    const still = new Set(await listBackups(store));
    const isThere = ({ name }: { readonly name: string }): boolean => still.has(name);
    // Another process may have taken a new backup meanwhile, and pruned all those that we have read, as `--keep 1`
    // does. Then start again, so that the destination does not seem empty.
    if (still.size > 0 && ![...backups, ...unreadable].some(isThere))
      return await Place.read(store, { verify, earlier });
    const place = new Place(store, backups.filter(isThere), unreadable.filter(isThere), files);
    if (verify) return place;
    for (const { pieces } of new Set(backups.flatMap(({ backup }) => filesOf(backup)))) {
      for (const piece of pieces) {
        if (piece.stamp === undefined || piece.stamp !== files.get(piece.stored)?.stamp) continue;
        place.#checksums.set(piece.stored, Promise.resolve((piece.encrypted ?? piece).sha256));
      }
    }
    // Reuse the checksums that this process computed at its last look at the destination, for files that are unchanged.
    // Files that could not be read then are tried again, and so are files without an ETag or modification time
    // (`stamp`), which may have changed unnoticed.
    if (earlier !== undefined)
      place.#learn(earlier, (stored) => !earlier.#unread.has(stored) && files.get(stored)?.stamp !== undefined);
    return place;
  }

  /**
   * Returns a new view of the destination, for use later in the same backup run. It keeps what this view has learned
   * about unchanged files, so that they are not read a second time.
   */
  async again(): Promise<Place> {
    const place = await Place.read(this.store, { earlier: this });
    place.#learn(this, () => true);
    place.#archived = this.#archived;
    for (const stored of this.#unread) place.#unread.add(stored);
    return place;
  }

  #learn(earlier: Place, isValid: (stored: string) => boolean): void {
    for (const [stored, checksum] of earlier.#checksums) {
      const isSame = this.files.has(stored) && this.files.get(stored)?.stamp === earlier.files.get(stored)?.stamp;
      if (isSame && isValid(stored)) this.#checksums.set(stored, checksum);
    }
  }

  async judge({ name, backup }: Cataloged): Promise<Judged> {
    const members: string[] = [];
    const damaged: Trouble[] = [];
    for (const member of backup.members) {
      let why: string | undefined;
      for (const piece of member.files.flatMap(({ pieces }) => pieces)) why ??= await this.faultOf(piece, backup);
      if (why === undefined) members.push(member.name);
      else damaged.push({ name: member.name, why });
    }
    const missing = [...backup.missing, ...damaged];
    return { name, backup, members, missing, isDamaged: damaged.length > 0, ...coverageOf(backup, members) };
  }

  /**
   * Checks one stored byte range (piece) of `backup`, and returns a message if it cannot be restored: its file is gone,
   * archived, unreadable or damaged. Undefined if no problem is found. The file is downloaded only if its checksum is
   * not known yet.
   */
  async faultOf(piece: Piece, backup: Backup): Promise<string | undefined> {
    const { stored } = piece;
    const listed = this.files.get(stored);
    if (listed === undefined) return `${stored} is gone`;
    try {
      if (listed.isArchived || (await this.#askIfArchived(listed))) return `${stored} is archived: ${UNARCHIVE}`;
    } catch (error) {
      return `${stored} can't be read: ${(error as Error).message}`;
    }
    const known = backup.recipients.length === 0 ? piece : piece.encrypted;
    const bytes = known?.bytes ?? encryptedBytes(piece.bytes, backup.recipients.length);
    if (listed.bytes !== bytes) return `${stored} is damaged: it has ${listed.bytes} bytes instead of ${bytes}`;
    // The oldest catalog format has no checksum of a file after encryption, so only its size can be checked.
    if (known === undefined) return undefined;
    const checksum = this.#checksums.getOrInsertComputed(stored, () => this.#checksumOf(stored));
    try {
      return (await checksum) === known.sha256 ? undefined : `${stored} is damaged`;
    } catch (error) {
      this.#unread.add(stored);
      return `${stored} can't be read: ${(error as Error).message}`;
    }
  }

  #askIfArchived({ name, askIfArchived }: ListedFile): Promise<boolean> | undefined {
    if (askIfArchived !== undefined && !this.#archived.has(name)) this.#archived.set(name, askIfArchived());
    return this.#archived.get(name);
  }

  async #checksumOf(stored: string): Promise<string> {
    const meter = new Meter();
    for await (const chunk of await this.store.get(stored)) meter.add(chunk);
    return meter.end().sha256;
  }
}
