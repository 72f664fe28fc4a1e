/** Removes the old backups of a cluster, and the pieces that only they needed. */
import { piecesOf, removeBackup, storedBy, timeOf } from "./catalog.js";
import { coverageOf, isAtLeast, type State } from "./coverage.js";
import { readCatalogs, type Cataloged, type Place } from "./place.js";
import { listNotes, needsOf, removeNote } from "./running.js";

const HOUR_MS = 3_600_000;
/** After this time, the note and the files of a backup without a catalog count as left by a killed process. */
const ABANDONED_MS = 24 * HOUR_MS;

/** How many backups stay: the newest ones, and the last one of each of the newest hours and days that have one. */
export interface Retention {
  readonly keep?: number | undefined;
  readonly keepHourly?: number | undefined;
  readonly keepDaily?: number | undefined;
}

/** The period of a backup under each rule. Hours and days are those of UTC, so that all processes agree on them. */
const periods: Readonly<Record<keyof Retention, (at: number) => number>> = {
  keep: (at) => at,
  keepHourly: (at) => Math.floor(at / HOUR_MS),
  keepDaily: (at) => Math.floor(at / (24 * HOUR_MS)),
};
const rules = Object.keys(periods) as readonly (keyof Retention)[];

/** Whether any rule is given. Without one, all backups stay. */
export function prunes(retention: Retention): boolean {
  return rules.some((rule) => retention[rule] !== undefined);
}

/** `newer`: the times of the newer backups that stay, and are at least as good. */
function isKept(at: number, newer: readonly number[], retention: Retention): boolean {
  return rules.some((rule) => {
    const covered = new Set(newer.map(periods[rule]));
    return covered.size < (retention[rule] ?? 0) && !covered.has(periods[rule](at));
  });
}

/**
 * Removes each backup of `cluster` that no rule keeps. Only a newer backup that is at least as good takes the place of
 * another (I962). Backups of other clusters stay, and so do those whose catalogs can't be read. Returns how many were
 * removed.
 */
export async function pruneBackups(place: Place, cluster: string, retention: Retention): Promise<number> {
  if (!prunes(retention)) return 0;
  const kept: { readonly at: number; readonly state: State }[] = [];
  const removed: Cataloged[] = [];
  for (const each of place.backups.filter(({ backup }) => backup.cluster === cluster).toReversed()) {
    // As it was taken: its files may only be archived, or out of reach for the moment.
    const names = each.backup.members.map(({ name }) => name);
    const taken = coverageOf(each.backup, names).state;
    const newer = kept.filter(({ state }) => isAtLeast(state, taken)).map(({ at }) => at);
    const { at } = each.backup;
    if (isKept(at, newer, retention)) kept.push({ at, state: (await place.judge(each)).state });
    else removed.push(each);
  }
  // First the catalogs, so that no backup names files that are gone.
  for (const { name } of removed) await removeBackup(place.store, name);
  await removeFiles(place, removed);
  return removed.length;
}

async function removeFiles(place: Place, removed: readonly Cataloged[]): Promise<void> {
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
  // After the notes: a backup that has removed its note has written its catalog.
  const { backups, unreadable } = await readCatalogs(store, place.backups);
  unknown.push(...unreadable.map(({ name }) => name));
  // A backup that another process has just pruned still counts: one that began after we read the notes may count on it.
  const kept = new Set([...place.backups.filter((each) => !removed.includes(each)), ...backups]);
  for (const { backup } of kept) for (const { stored } of piecesOf(backup)) needed.add(stored);
  const freed = new Set(removed.flatMap(({ backup }) => piecesOf(backup).map(({ stored }) => stored)));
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
