/** What any member says about a link is true: `syncedAt` (I651), and `diverged` (I649). */
import type { Sibling } from "@kvorum/core";
import { sleep, type Routine } from "../../workload/routines.js";
import { described, tagIn, type Ledger, type SiteWrite } from "../ledger.js";
import type { Line } from "../line.js";
import type { Site } from "../site.js";
import type { DiskWatch } from "./disk-watch.js";
import { carries } from "./narrowing.js";

const LOOK_MS = 500;
/** Members agree on the time only so closely. */
const TOLERANCE_MS = 20;

export function* watchStatus(line: Line, ledger: Ledger, disks: DiskWatch): Routine {
  const { caller, host } = line;
  const otherOf = (site: Site): Site => (site === caller ? host : caller);
  let checkedMs = 0;
  for (; !ledger.upset.has(line); yield* sleep(LOOK_MS)) {
    let syncedMs = checkedMs;
    for (const site of [caller, host])
      for (const { node, state, reason, syncedAtMs } of site.viewsOf(otherOf(site))) {
        if (state === "diverged")
          return ledger.report("no-link-diverges-needlessly", `${line.name} at ${site.name}.${node.self}: ${reason}`);
        if (site.chronicle.hasBegun("skew")) ledger.skip("synced-at-by-wrong-clock");
        else syncedMs = Math.max(syncedMs, site.nowMs - (node.links.nowMs() - syncedAtMs) - TOLERANCE_MS);
      }
    for (const write of ledger.writes) {
      const { site, outcome, endMs } = write;
      if (outcome !== "done" || endMs < checkedMs || endMs >= syncedMs || (site !== caller && site !== host)) continue;
      if (!carries(line, site, write.key)) continue;
      write.isSynced = true;
      ledger.mark("syncedAt was checked");
      if (!hasArrived(write, otherOf(site), disks))
        ledger.report(
          "synced-at-is-true",
          `at ${Math.round(site.nowMs)} ms, ${line.name} is synced until ${Math.round(syncedMs)} ms without ${described(write)}`,
          write.isUndone === true && "site-went-back",
        );
    }
    checkedMs = syncedMs;
  }
  ledger.skip("link-may-diverge");
}

function hasArrived({ kind, key, tag, replaces }: SiteWrite, site: Site, disks: DiskWatch): boolean {
  const states = site.copiesOf(key).map(({ state }) => state);
  if (kind === "edit") {
    const names = ({ value }: Sibling): boolean =>
      site.primitives.text.decode(value, 0, value.length).includes(`"${tag}"`);
    return states.some(({ siblings }) => siblings.some(names));
  }
  return (kind === "put" ? [tag] : replaces).every((each) => {
    const version = disks.versionOf(key, each);
    if (version === undefined || disks.reapingsOf(key, version).length > 0) return true;
    return states.some(
      ({ vector, siblings }) => vector.covers(version.dot) && (kind === "put" || !siblings.map(tagIn).includes(each)),
    );
  });
}
