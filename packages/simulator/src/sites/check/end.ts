/** After the healing, the sites become equal, reap their tombstones, fall silent, and hold what the clients were told (I666). */
import { formatDot, limits, valued, type LinkMessage, type Sibling } from "@kvorum/core";
import type { Excuse } from "../../excuses.js";
import { waitingJobs } from "../../world/waiting-jobs.js";
import { EPOCH_MS } from "../../world/wall-clock.js";
import { described, tagIn, type SiteWrite } from "../ledger.js";
import type { LinkedWorld } from "../linked-world.js";
import { editsIn, paperOf } from "../papers.js";
import type { Copy, Site } from "../site.js";
import { copyText } from "./disk-watch.js";
import { isReadOnly, sharersOf, STAYS_OUTSIDE } from "./narrowing.js";

const REST_MS = 120_000;
const LOOK_MS = 1_000;
/** Longer than the pause between two heartbeats. */
const SILENCE_MS = 2_500;

export function healSites({ sites, lines }: LinkedWorld): void {
  for (const line of lines) line.heal();
  for (const site of sites) {
    site.healAll();
    for (const member of site.standing) site.start(member);
  }
}

export function judgeSites(world: LinkedWorld, limitMs = REST_MS): void {
  const { timeline, ledger, lines, sites } = world;
  let spokeAtMs = timeline.nowMs;
  for (const line of lines) line.listeners.add((message) => isHeartbeat(message) || (spokeAtMs = timeline.nowMs));
  const demands: [string, () => string | undefined][] = [
    ["settles", () => sites.find(({ settled }) => !settled)?.name],
    ["links-become-live", () => linkProblems(world)[0]],
    ["sites-become-equal", () => firstKey(world, (key) => !isEqual(world, key))],
    ["tombstones-are-reaped", () => firstKey(world, (key) => sites.some((site) => hasDead(site, key, hasLeapt(site))))],
    ["links-fall-silent", () => (timeline.nowMs - spokeAtMs < SILENCE_MS ? "more than heartbeats cross" : undefined)],
  ];
  // The cheapest first.
  timeline.until(() => demands.toReversed().every(([, unmet]) => unmet() === undefined), limitMs, LOOK_MS);
  const unmet = demands
    .map(([invariant, find]) => ({ invariant, what: find() }))
    .filter(({ what }) => what !== undefined);
  const jobs = (): string => sites.map((site) => waitingJobs(site, `${site.name} `)).join("");
  for (const [at, { invariant, what }] of unmet.entries()) ledger.report(invariant, `${what}${at === 0 ? jobs() : ""}`);
  for (const key of ledger.keys) {
    for (const site of sites.filter(hasLeapt))
      if (hasDead(site, key, false) && !hasDead(site, key, true))
        ledger.report("tombstones-are-reaped", `${site.name} keeps the expired ${key}`, "expired-by-leap");
    judgeKey(world, key);
  }
}

export function linkProblems({ lines }: LinkedWorld): string[] {
  return lines.flatMap(({ name, caller, host }) =>
    [...caller.viewsOf(host), ...host.viewsOf(caller)].flatMap(({ state, reason, failedKeys }) =>
      state === "live" ? [] : `${name} is ${state}: ${reason} ${failedKeys.map(({ key }) => key).join(", ")}`,
    ),
  );
}

function isHeartbeat(message: LinkMessage): boolean {
  return message.kind === "saved" || (message.kind === "checkpoint" && message.cursors.length === 0);
}

function firstKey({ ledger, sites }: LinkedWorld, isWrong: (key: string) => boolean): string | undefined {
  const key = ledger.keys.find(isWrong);
  if (key === undefined) return undefined;
  const held = sites.flatMap((site) =>
    site.ownersOf(key).map((owner) => `${site.name}.${owner} has ${copyText(site.copiesOf(key, [owner])[0])}`),
  );
  return `${key}: ${held.join("; ")}`;
}

/**
 * Each site reaps an expired value at its own time. A read-only caller may remember versions that the inviting site has
 * reaped, so it must have the same values, but not the same vector.
 */
function isEqual(world: LinkedWorld, key: string): boolean {
  const hasExpired = ({ expiresAtMs = Infinity }: Sibling): boolean => expiresAtMs < EPOCH_MS + world.timeline.nowMs;
  const stateOf = (copy: Copy | undefined): unknown =>
    copy?.state.siblings.every(hasExpired) ? undefined : copy?.digest;
  const valuesOf = (copy: Copy | undefined): string =>
    (copy ? valued(copy.state) : []).flatMap((each) => (hasExpired(each) ? [] : formatDot(each.dot))).join();
  const copies = new Map(
    world.sites.map((site) => [site, site.ownersOf(key).map((owner) => site.copiesOf(key, [owner])[0])]),
  );
  const agree = (some: readonly Site[], shown: typeof stateOf): boolean =>
    new Set(some.flatMap((site) => copies.get(site)).map(shown)).size === 1;
  return world.sites.every((site) => {
    const sharers = sharersOf(world, site, key);
    if (isReadOnly(world, site)) return agree([site], stateOf) && agree(sharers, valuesOf);
    return agree(
      sharers.filter((each) => !isReadOnly(world, each)),
      stateOf,
    );
  });
}

/** After its time has leapt, a site keeps expired values for a day (decision 29). */
function hasLeapt(site: Site): boolean {
  return site.chronicle.hasBegun("skew");
}

/** Tombstones of unnamed writes are due from 0. */
function hasDead(site: Site, key: string, onlyTombstones: boolean): boolean {
  const dueMs = onlyTombstones ? 1 : EPOCH_MS + site.nowMs - limits.clockSkewMaxMs / 2;
  return site.copiesOf(key).some(({ body }) => (site.nodes[0]?.states.reapableFromMs(body) ?? 0) < dueMs);
}

function judgeKey(world: LinkedWorld, key: string): void {
  const { ledger, disks, sites } = world;
  const all = ledger.writes.filter((write) => write.key === key);
  for (const site of sites) {
    const sharers = sharersOf(world, site, key);
    const writes = all.filter((write) => sharers.includes(write.site));
    const [copy] = site.copiesOf(key, site.ownersOf(key));
    const values = copy === undefined ? [] : valued(copy.state);
    const tags = key.startsWith("papers/") ? editsIn(paperOf(ledger, site, key, values)) : values.map(tagIn);
    // A twin has the foreign keys of the site from whose backup it was made.
    for (const write of site.name === "twin" ? [] : all)
      if (!writes.includes(write) && (tags.includes(write.tag) || (writes.length === 0 && values.length > 0)))
        ledger.report(STAYS_OUTSIDE, `${site.name} has ${described(write)}`);
    for (const write of writes.filter(({ kind }) => kind !== "delete")) {
      const later = writes.filter(({ replaces, outcome }) => outcome !== "not-done" && replaces.includes(write.tag));
      const version = disks.versionOf(key, write.tag);
      const by = later.find(({ outcome }) => outcome === "done") ?? later.find(wasAcknowledged);
      if (!tags.includes(write.tag)) {
        // No other site's clock protects a key that no link covers.
        const mayHaveExpired = sharers.length === 1 && hasLeapt(site) && version?.expiresAtMs !== undefined;
        if (wasAcknowledged(write) && later.length === 0 && !mayHaveExpired && !mayHaveEnded(world, write, version))
          ledger.report("no-acknowledged-write-lost", `${site.name} lacks ${described(write)}`, ifUndone(write));
      } else if (by !== undefined) {
        const what = `${site.name} has ${described(write)} after ${described(by)}`;
        const excuse = ifUndone(by) || ledger.ifMerged(version && disks.reapingsOf(key, version)[0]?.atMs);
        ledger.report("nothing-replaced-comes-back", what, excuse);
      }
    }
  }
}

function wasAcknowledged({ outcome, isUndone }: SiteWrite): boolean {
  return outcome === "done" || isUndone === true;
}

/** For an acknowledged write. One that was synced stays `done` when its site goes back. */
function ifUndone({ outcome }: SiteWrite): Excuse {
  return outcome !== "done" && "site-went-back";
}

/** It has expired by the true time, or lost under last-write-wins. */
function mayHaveEnded({ disks, timeline }: LinkedWorld, { key }: SiteWrite, version: Sibling | undefined): boolean {
  if (key.startsWith("latest/"))
    if (
      version === undefined ||
      disks.versionsOf(key).some((other) => other !== version && other.stamp >= version.stamp)
    )
      return true;
  return (version?.expiresAtMs ?? Infinity) < EPOCH_MS + timeline.nowMs + limits.clockSkewMaxMs;
}
