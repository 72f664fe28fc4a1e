/** One gossiped setting of a bucket. */
import type { Stamp } from "../../../base/hlc.js";

export interface Setting {
  readonly stamp: Stamp;
  /**
   * The instance id of the member that gave this setting of a bucket its value. It breaks ties between equal
   * timestamps.
   */
  readonly by: number;
  /**
   * The setting's value. It is kept as JSON, so that a member can pass on a setting that only a later release knows.
   */
  readonly json: string;
}
