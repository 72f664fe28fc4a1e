/** Removes the old backups of a cluster, and the files in the destination that only they needed. */
import { piecesOf, removeBackup, storedBy, timeOf } from "./catalog.js";
import { coverageOf, isAtLeast, type State } from "./coverage.js";
import { readCatalogs, type Cataloged, type Place } from "./place.js";
import { listNotes, needsOf, removeNote } from "./running.js";

const HOUR_MS = 3_600_000;
/**
 * A backup that has not written its catalog this long after it began is taken to have been killed, and pruning removes
 * the files that it uploaded. After the same time, pruning removes the note in `running/` with which a backup or
 * restore protects the older files that it needs.
 */
const ABANDONED_MS = 24 * HOUR_MS;

/**
 * How many backups to keep. `keep` counts the newest backups. `keepHourly` and `keepDaily` count the most recent hours
 * and days that have a backup, and keep the last backup of each. More may be kept, because a less complete backup never
 * displaces a more complete one.
 */
export interface Retention {
  readonly keep?: number | undefined;
  readonly keepHourly?: number | undefined;
  readonly keepDaily?: number | undefined;
}

/**
 * For each retention rule, maps a backup's time to a period, of which the rule keeps one backup. For `keep`, each
 * backup is a period of its own. Hours and days are in UTC, so that all processes agree on them.
 */
const periods: Readonly<Record<keyof Retention, (at: number) => number>> = {
  keep: (at) => at,
  keepHourly: (at) => Math.floor(at / HOUR_MS),
  keepDaily: (at) => Math.floor(at / (24 * HOUR_MS)),
};
const rules = Object.keys(periods) as readonly (keyof Retention)[];

/** Whether any retention rule is given. Without one, all backups are kept. */
export function prunes(retention: Retention): boolean {
  return rules.some((rule) => retention[rule] !== undefined);
}

/**
 * Whether any retention rule keeps the backup that began at `at`, in ms since the epoch. `newer` has the times of the
 * newer backups that are kept and are at least as complete. Each rule keeps one backup for each of a number of periods:
 * hours, days, or, for `keep`, single backups. It keeps this one if `newer` covers fewer periods than that number, and
 * not this backup's period.
 */
function isKept(at: number, newer: readonly number[], retention: Retention): boolean {
  return rules.some((rule) => {
    const covered = new Set(newer.map(periods[rule]));
    return covered.size < (retention[rule] ?? 0) && !covered.has(periods[rule](at));
  });
}

/**
 * Removes each backup of `cluster` that no retention rule keeps, with the files that only it needs, and returns how
 * many backups it has removed. Without any rule, it removes nothing. A backup is only displaced by newer ones that are
 * at least as complete (`State` in coverage.ts), so that incomplete backups do not push out complete ones (I962).
 * Backups of other clusters stay, and so do those whose catalogs cannot be read.
 */
export async function pruneBackups(place: Place, cluster: string, retention: Retention): Promise<number> {
  if (!prunes(retention)) return 0;
  const kept: { readonly at: number; readonly state: State }[] = [];
  const removed: Cataloged[] = [];
  for (const each of place.backups.filter(({ backup }) => backup.cluster === cluster).toReversed()) {
    // Rate this backup by the members that it had when it was taken, not by what can be read now. Its files may only be
    // archived, or unreachable for the moment, and that must not let a less complete backup displace it.
    const names = each.backup.members.map(({ name }) => name);
    const taken = coverageOf(each.backup, names).state;
    const newer = kept.filter(({ state }) => isAtLeast(state, taken)).map(({ at }) => at);
    const { at } = each.backup;
    if (isKept(at, newer, retention)) kept.push({ at, state: (await place.judge(each)).state });
    else removed.push(each);
  }
  // The catalogs are removed first, so that an interrupted pruning leaves no catalog whose files it has removed.
  for (const { name } of removed) await removeBackup(place.store, name);
  await removeFiles(place, removed);
  return removed.length;
}

async function removeFiles(place: Place, removed: readonly Cataloged[]): Promise<void> {
  const { store } = place;
  const needed = new Set<string>();
  /**
   * The names of the backups whose needed files are unknown, because their catalog cannot be read, or, for one that is
   * still running, its note in `running/`. No file that they might use is removed.
   */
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
  // A running backup lists the files that it needs in a note, and a finished one in its catalog. It writes the catalog
  // before it removes the note. So by reading the catalogs after the notes, we see at least one of the two.
  const { backups, unreadable } = await readCatalogs(store, place.backups);
  unknown.push(...unreadable.map(({ name }) => name));
  // Also keep the files of backups that `place` still lists, but that another process has pruned since. A backup that
  // began after we read the notes of the running backups may be reusing those files.
  const kept = new Set([...place.backups.filter((each) => !removed.includes(each)), ...backups]);
  for (const { backup } of kept) for (const { stored } of piecesOf(backup)) needed.add(stored);
  const freed = new Set(removed.flatMap(({ backup }) => piecesOf(backup).map(({ stored }) => stored)));
  for (const stored of place.files.keys()) {
    const by = storedBy(stored);
    // A backup only uses files that it or an earlier backup has stored. So for a backup whose list of files cannot be
    // read (`unknown`), we keep all files that were stored by it or before it, and no later ones.
    if (needed.has(stored) || unknown.some((name) => by <= name)) continue;
    if (freed.has(stored) || isAbandoned(by)) await store.remove(stored);
  }
}

function isAbandoned(name: string): boolean {
  return (timeOf(name) ?? Infinity) < Date.now() - ABANDONED_MS;
}
