/**
 * A member's zone is recorded when it joins, and a later setting alone does not change it: that moves replicas, and a
 * mistyped flag or a rescheduled pod must not begin a move.
 */
import { sleep, wait, type Task } from "../../base/task.js";
import { defaultSettings } from "../api/settings.js";
import type { Environment } from "../environment.js";
import type { Membership } from "./membership.js";

const AGAIN_MS = 500;

interface OwnZoneOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly boot: { readonly isInQuestion: boolean };
}

/** If the setting differs from the recorded zone: warns, or records the new zone if the operator has asked for that. */
export function* settleOwnZone({ environment, membership, boot }: OwnZoneOptions): Task {
  const { self: name, identity, settings, clock, log } = environment;
  const { zone, changesZone = false } = settings;
  const { memberTable } = membership;
  for (; ; yield* sleep(clock, AGAIN_MS, "the next attempt to record the zone")) {
    const own = memberTable.member(name);
    if (own?.instance !== identity.instance || own.zone === zone) return;
    if (!changesZone) {
      // A restart needs no settings that the folder knows.
      if (zone === defaultSettings.zone) return;
      const advice =
        "--zone is ignored: this member stays in its zone; to move it, start it with --zone and --change-zone";
      return log("warn", advice, { zone: own.zone, given: zone });
    }
    // An old copy of a data folder must change nothing.
    if (boot.isInQuestion) continue;
    const stamp = membership.stamp(memberTable.newestStamp);
    const change = { kind: "changed", stamp, by: identity.instance, name, zone, weight: own.weight } as const;
    if (yield* wait<boolean>((done) => memberTable.record(change, done)))
      return log("info", "zone changed; replicas move so that they are spread again", { from: own.zone, to: zone });
  }
}
