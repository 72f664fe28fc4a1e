/** Creates the parts by which the members take their snapshots at a common moment. */
import type { Jobs } from "../jobs.js";
import { BackupPauses } from "./backup-pauses.js";
import { Cuts, type CutsOptions } from "./cuts.js";

export interface BackupParts {
  readonly cuts: Cuts;
  readonly pauses: BackupPauses;
}

export function composeBackups(parts: CutsOptions & { readonly jobs: Jobs }): BackupParts {
  const scope = parts.jobs.scope("backup snapshots");
  return { cuts: new Cuts(parts, scope), pauses: new BackupPauses(parts.environment.clock, scope) };
}
