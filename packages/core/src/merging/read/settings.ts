/** The settings of a bucket that say how its values are merged, and what their change records keep. */
import type { Sibling } from "../../versions/sibling.js";
import { withReleases, type TimeOfRelease02 } from "../record/release-0.2.js";
import type { ChangesSetting, MergeRules } from "../values/rules.js";
import type { MergeVersion } from "../types.js";

export interface MergeSettings {
  /** The rules for merging concurrent changes, by path; absent without rules. */
  readonly merge?: MergeRules | undefined;
  /**
   * How much a version's change record keeps of the values that it replaced. It is absent for the default, `digests`.
   */
  readonly changes?: ChangesSetting | undefined;
  /**
   * The bucket's conflict mode. A response includes it only if the bucket has merge rules and uses last-write-wins
   * (`lww`), so that those rules never apply.
   */
  readonly conflicts?: "siblings" | "lww" | undefined;
}

const DEFAULTS: MergeSettings = Object.freeze({});
let last = { json: "{}", settings: DEFAULTS };

/**
 * Parses a bucket's merge settings, such as its merge rules, from the JSON in a read's response (`Got.merging`). Do not
 * modify the result: successive reads of a bucket share the object.
 */
export function mergeSettingsOf(json: string | undefined): MergeSettings {
  if (json === undefined) return DEFAULTS;
  if (json !== last.json) last = { json, settings: JSON.parse(json) as MergeSettings };
  return last.settings;
}

/**
 * The additional fields in a read response's merge settings (`Got.merging`), which tell at which site and by which
 * release the versions were written.
 */
interface Writers extends Pick<MergeVersion, "sites"> {
  readonly release02?: TimeOfRelease02 | undefined;
}

/**
 * Annotates the versions of a read response with what its merge settings (`json`) say about their origin: the names of
 * their sites, and whether release 0.2 wrote them, which matters for counters.
 */
export function withWriters(given: readonly Sibling[], json: string | undefined): readonly Sibling[] {
  const { sites, release02 } = mergeSettingsOf(json) as Writers;
  const versions = withReleases(given, release02);
  if (sites === undefined) return versions;
  return versions.map((each) => ({
    ...each,
    sites,
    origin: { ...each.origin, ...siteField(sites[each.dot.actor.instance]) },
  }));
}

/**
 * An object to spread into a result, which adds `site` only if it is defined. A bucket without cross-cluster
 * replication has no sites.
 */
export function siteField(site: string | undefined): { readonly site: string } | undefined {
  return site === undefined ? undefined : { site };
}
