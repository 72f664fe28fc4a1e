/** The settings of a bucket that say how its values are merged, and what their change records keep. */
import type { ChangesSetting, MergeRules } from "./rules.js";

export interface MergeSettings {
  /** The rules for merging concurrent changes, by path; absent without rules. */
  readonly merge?: MergeRules | undefined;
  /** What a version keeps of the values that it replaced; absent for the default, `digests`. */
  readonly changes?: ChangesSetting | undefined;
}

const DEFAULTS: MergeSettings = Object.freeze({});
let last = { json: "{}", settings: DEFAULTS };

/** Reads the settings of an answer (`Got.merging`). Do not modify them: successive reads of a bucket share the object. */
export function mergeSettingsOf(json: string | undefined): MergeSettings {
  if (json === undefined) return DEFAULTS;
  if (json !== last.json) last = { json, settings: JSON.parse(json) as MergeSettings };
  return last.settings;
}
