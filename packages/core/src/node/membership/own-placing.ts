/**
 * Changes this member's zone and weight, if the operator has explicitly asked for that. Both are recorded when a member
 * joins, and a different setting at a later start does not change them by itself. A change moves replicas, and a
 * mistyped flag or a rescheduled pod must not cause that.
 */
import { sleep, wait, type Task } from "../../base/task.js";
import type { Member } from "../../ring/members.js";
import { unmetWeights } from "../../ring/unmet-weights.js";
import { defaultSettings } from "../api/settings.js";
import type { Environment } from "../environment.js";
import type { Membership } from "./membership.js";

const AGAIN_MS = 500;

/** The log messages for a `--zone` or `--weight` that differs from the recorded value. */
const TOLD = {
  zone: {
    ignored: "--zone is ignored: this member stays in its zone; to move it, start it with --zone and --change-zone",
    changed: "zone changed; replicas move so that they are spread again",
  },
  weight: {
    ignored:
      "--weight is ignored: this member keeps its weight; to change it, start it with --weight and --change-weight",
    changed: "weight changed; replicas move so that the shares follow the weights",
  },
} as const;
const SETTINGS = ["zone", "weight"] as const;

interface OwnPlacingOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly boot: { readonly isInQuestion: boolean };
}

/**
 * Writes a membership event that changes this member's zone or weight, if the operator has explicitly asked for that
 * change. Otherwise a `--zone` or `--weight` that differs from the recorded value has no effect, and causes a warning.
 */
export function* settleOwnPlacing({ environment, membership, boot }: OwnPlacingOptions): Task {
  const { self: name, identity, settings, clock, log } = environment;
  const { memberTable } = membership;
  for (; ; yield* sleep(clock, AGAIN_MS, "the next attempt to record the zone and the weight")) {
    const own = memberTable.member(name);
    if (own?.instance !== identity.instance) return;
    const wanted = {
      zone: settings.changesZone === true ? settings.zone : own.zone,
      weight: settings.changesWeight === true ? (settings.weight ?? own.weight) : own.weight,
    };
    const changed = SETTINGS.filter((setting) => wanted[setting] !== own[setting]);
    if (changed.length > 0) {
      // Publish the new zone or weight only once this node's data directory is no longer suspected of being an old
      // copy. A node that runs on an old copy must not change the cluster's membership.
      if (boot.isInQuestion) continue;
      const stamp = membership.stamp(memberTable.newestStamp);
      const event = { kind: "changed", stamp, by: identity.instance, name, ...wanted } as const;
      if (!(yield* wait<boolean>((done) => memberTable.record(event, done)))) continue;
    }
    for (const setting of changed) log("info", TOLD[setting].changed, { from: own[setting], to: wanted[setting] });
    warnOfIgnored(environment, wanted);
    const unmet = settings.weight === undefined ? undefined : unmetWeights(memberTable.ring);
    if (unmet !== undefined) log("warn", "the shares cannot follow the weights", { why: unmet });
    return;
  }
}

/**
 * Warns of a `--zone` or `--weight` that differs from the recorded value, and so has no effect. A restart need not
 * repeat these flags, so only those that were given are compared.
 */
function warnOfIgnored({ settings, log }: Environment, recorded: Pick<Member, "zone" | "weight">): void {
  const given = { zone: settings.zone === defaultSettings.zone ? undefined : settings.zone, weight: settings.weight };
  for (const setting of SETTINGS) {
    if (given[setting] === undefined || given[setting] === recorded[setting]) continue;
    log("warn", TOLD[setting].ignored, { [setting]: recorded[setting], given: given[setting] });
  }
}
