/**
 * What a place really holds. A catalogue only says what was stored once: since then a lifecycle rule, a disk or a person
 * may have removed, archived or changed its files. Listing, pruning, restoring and the next backup all ask this class.
 */
import { encryptedBytes } from "./age/age-file.js";
import { FILES_FOLDER, filesOf, listBackups, readBackupOf, type Backup, type StoredFile } from "./catalogue.js";
import { coverageOf, type Coverage } from "./coverage.js";
import { Meter } from "./meter.js";
import type { BackupStore, ListedFile } from "./store.js";

export interface Catalogued {
  readonly name: string;
  readonly backup: Backup;
}

export interface Trouble {
  readonly name: string;
  readonly why: string;
}

/** A backup as it is now. */
export interface Judged extends Catalogued, Coverage {
  /** The members whose files are all there. */
  readonly members: readonly string[];
  /** The members that were not backed up, and those whose files are no longer all there. */
  readonly missing: readonly Trouble[];
  /** Whether it has lost members since it was taken. */
  readonly isDamaged: boolean;
}

export interface Catalogues {
  /** Oldest first. */
  readonly backups: readonly Catalogued[];
  /** The backups whose catalogues are damaged, of a later format, or can't be fetched. */
  readonly unreadable: readonly Trouble[];
}

export function orderOf({ order, at }: Backup): number {
  return order ?? at;
}

export async function readCatalogues(store: BackupStore, names?: readonly string[]): Promise<Catalogues> {
  const backups: Catalogued[] = [];
  const unreadable: Trouble[] = [];
  for (const name of names ?? (await listBackups(store))) {
    try {
      backups.push({ name, backup: await readBackupOf(store, name) });
    } catch (error) {
      unreadable.push({ name, why: (error as Error).message });
    }
  }
  // Another process may have pruned some since they were listed.
  const still = unreadable.length === 0 ? [] : await listBackups(store);
  return {
    backups: backups.toSorted((a, b) => orderOf(a.backup) - orderOf(b.backup)),
    unreadable: unreadable.filter(({ name }) => still.includes(name)),
  };
}

export class Place implements Catalogues {
  /** The checksums of the files that need not be read, or were read already. */
  readonly #checksums = new Map<string, Promise<string>>();

  private constructor(
    readonly store: BackupStore,
    readonly backups: Catalogues["backups"],
    readonly unreadable: Catalogues["unreadable"],
    readonly files: ReadonlyMap<string, ListedFile>,
  ) {}

  /**
   * A file is only read if no catalogue has its present stamp, which means that it was written again or copied. With
   * `verify`, all files are read: a disk can change a file without changing its stamp.
   */
  static async read(store: BackupStore, { verify = false } = {}): Promise<Place> {
    const { backups, unreadable } = await readCatalogues(store);
    // After the catalogues, because their files were stored before them.
    const files = new Map((await store.list(FILES_FOLDER)).map((file) => [file.name, file]));
    const place = new Place(store, backups, unreadable, files);
    for (const file of verify ? [] : backups.flatMap(({ backup }) => filesOf(backup))) {
      if (file.stamp === undefined || file.stamp !== files.get(file.stored)?.stamp) continue;
      place.#checksums.set(file.stored, Promise.resolve((file.encrypted ?? file).sha256));
    }
    return place;
  }

  /** Looks at the place again, without reading the unchanged files a second time. */
  async again(): Promise<Place> {
    const place = await Place.read(this.store);
    for (const [stored, checksum] of this.#checksums) {
      if (place.files.get(stored)?.stamp === this.files.get(stored)?.stamp) place.#checksums.set(stored, checksum);
    }
    return place;
  }

  async judge({ name, backup }: Catalogued): Promise<Judged> {
    const members: string[] = [];
    const damaged: Trouble[] = [];
    for (const member of backup.members) {
      let why: string | undefined;
      for (const file of member.files) why ??= await this.faultOf(file, backup);
      if (why === undefined) members.push(member.name);
      else damaged.push({ name: member.name, why });
    }
    const missing = [...backup.missing, ...damaged];
    return { name, backup, members, missing, isDamaged: damaged.length > 0, ...coverageOf(backup, members) };
  }

  /** Why a file of `backup` can't be restored; undefined if it can. */
  async faultOf(file: StoredFile, backup: Backup): Promise<string | undefined> {
    const { stored } = file;
    const listed = this.files.get(stored);
    if (listed === undefined) return `${stored} is gone`;
    if (listed.isArchived) return `${stored} is archived`;
    const known = backup.recipients.length === 0 ? file : file.encrypted;
    const bytes = known?.bytes ?? encryptedBytes(file.bytes, backup.recipients.length);
    if (listed.bytes !== bytes) return `${stored} is damaged: it has ${listed.bytes} bytes instead of ${bytes}`;
    // Format 1 has no checksum of an encrypted file.
    if (known === undefined) return undefined;
    const checksum = this.#checksums.get(stored) ?? this.#checksumOf(stored);
    this.#checksums.set(stored, checksum);
    try {
      return (await checksum) === known.sha256 ? undefined : `${stored} is damaged`;
    } catch (error) {
      return `${stored} can't be read: ${(error as Error).message}`;
    }
  }

  async #checksumOf(stored: string): Promise<string> {
    const meter = new Meter();
    for await (const chunk of await this.store.get(stored)) meter.add(chunk);
    return meter.end().sha256;
  }
}
