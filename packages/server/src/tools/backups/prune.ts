/** Removes old backups, and the files that only they needed. */
import { FILES_FOLDER, listBackups, readBackupOf, removeBackup, timeOf, type Backup } from "./catalogue.js";
import type { BackupStore } from "./store.js";

/**
 * Files without a backup are left by one that was interrupted. Younger ones may belong to a backup that another process
 * is taking now.
 */
const ABANDONED_MS = 24 * 3_600_000;

/** Keeps the newest `keep` backups, and the newest one with all members. Returns how many were removed. */
export async function pruneBackups(store: BackupStore, keep: number): Promise<number> {
  const names = await listBackups(store);
  const kept: Backup[] = [];
  const removed: { readonly name: string; readonly backup: Backup }[] = [];
  for (const [age, name] of names.toReversed().entries()) {
    const backup = await readBackupOf(store, name);
    const isWhole = backup.missing.length === 0;
    const isNeeded = age < keep || (isWhole && kept.every(({ missing }) => missing.length > 0));
    if (isNeeded) kept.push(backup);
    else removed.push({ name, backup });
  }
  const needed = new Set(kept.flatMap(filesOf));
  // First the catalogues, so that no backup names files that are gone.
  for (const { name } of removed) await removeBackup(store, name);
  const unneeded = new Set(removed.flatMap(({ backup }) => filesOf(backup)));
  for (const { name: file } of await store.list(FILES_FOLDER)) {
    if (!needed.has(file) && (unneeded.has(file) || isAbandoned(file))) await store.remove(file);
  }
  return removed.length;
}

function filesOf({ members }: Backup): string[] {
  return members.flatMap(({ files }) => files.map(({ stored }) => stored));
}

function isAbandoned(file: string): boolean {
  const at = timeOf(file.slice(FILES_FOLDER.length).split("/")[0] ?? "");
  return at !== undefined && at < Date.now() - ABANDONED_MS;
}
