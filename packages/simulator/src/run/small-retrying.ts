/** Short runs without random faults, in which clients retry late and all members restart. */
import { calmShape } from "../world/shape.js";
import type { Retried, RunConfig } from "./config.js";
import { drawScript, type Script } from "./script.js";

const SMALL: Partial<RunConfig> = {
  ...calmShape,
  engine: "image",
  gossipIntervalMs: 500,
  families: [],
  longOutages: false,
  lateJoin: false,
  operations: 24,
  activeMs: 2_000,
  editors: 0,
  watchers: 0,
  administrators: 0,
  ordered: false,
};

export function smallRetrying(seed: number, retrying: Retried): Script {
  return drawScript(seed, { ...SMALL, retrying });
}
