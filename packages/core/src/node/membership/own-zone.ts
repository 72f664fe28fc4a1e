/**
 * A member's zone is recorded when it joins, and a later setting alone does not change it: that moves replicas, and a
 * mistyped flag or a rescheduled pod must not begin a move.
 */
import { defaultSettings } from "../api/settings.js";
import type { Environment } from "../environment.js";
import type { Membership } from "./membership.js";

const AGAIN_MS = 500;

interface OwnZoneOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly boot: { readonly isInQuestion: boolean };
  readonly ended: boolean;
}

/** If the setting differs from the recorded zone: warns, or records the new zone if the operator has asked for that. */
export function settleOwnZone(options: OwnZoneOptions): void {
  const { environment, membership, boot } = options;
  const { self: name, identity, settings, clock, log } = environment;
  const { zone, changesZone = false } = settings;
  const own = membership.memberTable.member(name);
  if (options.ended || own?.instance !== identity.instance || own.zone === zone) return;
  if (!changesZone) {
    // A restart needs no settings that the folder knows.
    if (zone === defaultSettings.zone) return;
    const advice =
      "--zone is ignored: this member stays in its zone; to move it, start it with --zone and --change-zone";
    return log("warn", advice, { zone: own.zone, given: zone });
  }
  const again = (): void => void clock.after(AGAIN_MS, () => settleOwnZone(options));
  // An old copy of a data folder must change nothing.
  if (boot.isInQuestion) return again();
  const stamp = membership.stamp(membership.memberTable.newestStamp);
  membership.memberTable.record(
    { kind: "changed", stamp, by: identity.instance, name, zone, weight: own.weight },
    (kept) => {
      if (kept) log("info", "zone changed; replicas move so that they are spread again", { from: own.zone, to: zone });
      else again();
    },
  );
}
