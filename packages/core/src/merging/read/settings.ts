/** The settings of a bucket that say how its values are merged, and what their change records keep. */
import type { Sibling } from "../../versions/sibling.js";
import { withReleases, type TimeOfRelease02 } from "../record/release-0.2.js";
import type { ChangesSetting, MergeRules } from "../values/rules.js";
import type { MergeVersion } from "../types.js";

export interface MergeSettings {
  /** The rules for merging concurrent changes, by path; absent without rules. */
  readonly merge?: MergeRules | undefined;
  /** What a version keeps of the values that it replaced; absent for the default, `digests`. */
  readonly changes?: ChangesSetting | undefined;
  /** A response has it only for a bucket that has rules, and never applies them because it keeps only the last write. */
  readonly conflicts?: "siblings" | "lww" | undefined;
}

const DEFAULTS: MergeSettings = Object.freeze({});
let last = { json: "{}", settings: DEFAULTS };

/**
 * Parses the settings in a response (`Got.merging`). Do not modify them: successive reads of a bucket share the object.
 */
export function mergeSettingsOf(json: string | undefined): MergeSettings {
  if (json === undefined) return DEFAULTS;
  if (json !== last.json) last = { json, settings: JSON.parse(json) as MergeSettings };
  return last.settings;
}

/** What `Got.merging` says about the writers of the versions, beside the bucket's settings. */
interface Writers extends Pick<MergeVersion, "sites"> {
  readonly release02?: TimeOfRelease02 | undefined;
}

/**
 * Adds to the versions of a response what it says about their writers: the names of the sites, and whether release 0.2
 * wrote them, which matters for counters.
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

/** For spreading into a result, so that the field is left out in a bucket that is not linked. */
export function siteField(site: string | undefined): { readonly site: string } | undefined {
  return site === undefined ? undefined : { site };
}
