/** Removes the old backups of a cluster, and the files that only they needed. */
import { filesOf, listBackups, removeBackup, storedBy, timeOf } from "./catalogue.js";
import { coverageOf, isAtLeast, type State } from "./coverage.js";
import { readCatalogues, type Catalogued, type Place } from "./place.js";
import { listNotes, needsOf, removeNote } from "./running.js";

/** After this time, the note and the files of a backup without a catalogue count as left by a killed process. */
const ABANDONED_MS = 24 * 3_600_000;

/**
 * Removes each backup of `cluster` for which there are `keep` newer ones that are at least as good. Backups of other
 * clusters stay, and so do those whose catalogues can't be read. Returns how many were removed.
 */
export async function pruneBackups(place: Place, cluster: string, keep: number): Promise<number> {
  const newer: State[] = [];
  const removed: Catalogued[] = [];
  for (const each of place.backups.filter(({ backup }) => backup.cluster === cluster).toReversed()) {
    // As it was taken: its files may only be archived, or out of reach for the moment.
    const names = each.backup.members.map(({ name }) => name);
    const taken = coverageOf(each.backup, names).state;
    if (newer.filter((state) => isAtLeast(state, taken)).length >= keep) removed.push(each);
    else newer.push((await place.judge(each)).state);
  }
  // First the catalogues, so that no backup names files that are gone.
  for (const { name } of removed) await removeBackup(place.store, name);
  await removeFiles(place, removed);
  return removed.length;
}

async function removeFiles(place: Place, removed: readonly Catalogued[]): Promise<void> {
  const { store } = place;
  const needed = new Set<string>();
  /** The backups of which we can't tell which files they need. */
  const unknown: string[] = [];
  for (const note of await listNotes(store)) {
    if (isAbandoned(note.name)) {
      await removeNote(store, note);
      continue;
    }
    const needs = await needsOf(store, note);
    if (needs === undefined) unknown.push(note.name);
    for (const stored of needs ?? []) needed.add(stored);
  }
  // After the notes: a backup that has removed its note has written its catalogue.
  const known = new Set(place.backups.map(({ name }) => name));
  const added = (await listBackups(store)).filter((name) => !known.has(name));
  const others = await readCatalogues(store, added);
  unknown.push(...others.unreadable.map(({ name }) => name));
  const kept = [...place.backups.filter((each) => !removed.includes(each)), ...others.backups];
  for (const { backup } of kept) for (const { stored } of filesOf(backup)) needed.add(stored);
  const freed = new Set(removed.flatMap(({ backup }) => filesOf(backup).map(({ stored }) => stored)));
  for (const stored of place.files.keys()) {
    const by = storedBy(stored);
    // A backup needs no files of backups with a later name.
    if (needed.has(stored) || unknown.some((name) => by <= name)) continue;
    if (freed.has(stored) || isAbandoned(by)) await store.remove(stored);
  }
}

function isAbandoned(name: string): boolean {
  return (timeOf(name) ?? Infinity) < Date.now() - ABANDONED_MS;
}
