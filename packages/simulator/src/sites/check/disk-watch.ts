/** Judges every record as it is written, because a later write may hide a mistake before the run ends (I666). */
import { equalBytes, formatDot, valued, type Sibling, type VersionVector } from "@kvorum/core";
import type { Story } from "../../story.js";
import { tagIn, type Ledger } from "../ledger.js";
import type { Copy, Site } from "../site.js";

interface Reaping {
  readonly site: Site;
  readonly atMs: number;
  readonly vector: VersionVector;
  /** Its site has gone back to a backup since. */
  isUndone: boolean;
}

export class DiskWatch {
  /** By key, and then by dot. */
  readonly #versions = new Map<string, Map<string, Sibling>>();
  readonly #reapings = new Map<string, Reaping[]>();

  constructor(
    readonly ledger: Ledger,
    readonly story: Story | undefined,
  ) {}

  follow(site: Site, member: string): void {
    const { disk } = site.member(member);
    disk.onWrite = ({ records = [] }) => {
      for (const record of records) {
        const before = site.decode(record, disk.visible.get(record));
        const copy = site.decode(record, record.value);
        const key = (copy ?? before)?.key;
        if (key !== undefined && this.story?.options.isDetailed === true)
          this.story.tellAttempt(site.nowMs, `${site.name}: ${member} has of ${key} ${copyText(copy)}`);
        if (copy !== undefined) this.#judge(site, `${site.name}.${member}`, before, copy);
      }
    };
  }

  /** All versions of the key that were ever on a disk. */
  versionsOf(key: string): Sibling[] {
    return [...(this.#versions.get(key)?.values() ?? [])];
  }

  versionOf(key: string, tag: string): Sibling | undefined {
    return this.versionsOf(key).find((version) => tagIn(version) === tag);
  }

  /** The reapings of states that knew this version, the earliest first. */
  reapingsOf(key: string, { dot }: Sibling): Reaping[] {
    return this.#reapings.get(key)?.filter(({ vector }) => vector.covers(dot)) ?? [];
  }

  wentBack(site: Site): void {
    for (const reaping of [...this.#reapings.values()].flat()) reaping.isUndone ||= reaping.site === site;
  }

  #judge(site: Site, where: string, before: Copy | undefined, { key, state, digest, number, reaped }: Copy): void {
    const { ledger } = this;
    // Such a record is offered again to a site that has sent an older state. The end of a run checks that this stops.
    const mayBeMissed = reaped !== true && valued(state).every(({ expiresAtMs }) => expiresAtMs !== undefined);
    if (!mayBeMissed && before?.digest === digest && (before.number ?? number) !== number)
      ledger.report("links-fall-silent", `${where} will offer ${key} again, which has not changed`);
    for (const version of state.siblings) this.#note(where, key, version);
    // An expired value is reaped itself, and may come back as an echo.
    for (const version of valued(state).filter(({ expiresAtMs }) => expiresAtMs === undefined)) {
      const all = this.reapingsOf(key, version);
      const own = all.filter((each) => each.site === site);
      if (own.length > 0)
        ledger.report(
          "nothing-replaced-comes-back",
          `${where} stores ${tagIn(version)} of ${key} at ${Math.round(site.nowMs)} ms, after its site has reaped the tombstone`,
          own.every(({ isUndone }) => isUndone) ? "site-went-back" : ledger.ifMerged(all[0]?.atMs),
        );
    }
    if (reaped !== true || before?.reaped === true) return;
    const reaping = { site, atMs: site.nowMs, vector: state.vector, isUndone: false };
    this.#reapings.set(key, [...(this.#reapings.get(key) ?? []), reaping]);
    if (number !== undefined) ledger.mark(valued(state).length > 0 ? "an expired value was reaped" : REAPED);
  }

  #note(where: string, key: string, version: Sibling): void {
    const versions = this.#versions.get(key) ?? new Map<string, Sibling>();
    const dot = formatDot(version.dot);
    const known = versions.get(dot) ?? version;
    this.#versions.set(key, versions.set(dot, known));
    if (known.stamp !== version.stamp || !equalBytes(known.value, version.value))
      this.ledger.report(
        "a-dot-names-one-write",
        `${where} has ${versionText(version)} of ${key}, and there was ${versionText(known)}`,
      );
  }
}

export const REAPED = "a linked tombstone was reaped";

export function copyText(copy: Copy | undefined): string {
  if (copy === undefined) return "nothing";
  const marks = `${copy.reaped === true ? ", reaped" : ""}${copy.incomplete ? ", incomplete" : ""}`;
  return `[${copy.state.siblings.map(versionText).join(", ")}] number ${copy.number?.toString(16)}${marks}`;
}

function versionText(version: Sibling): string {
  return `${version.deleted ? "a tombstone" : tagIn(version)} as ${formatDot(version.dot)}`;
}
