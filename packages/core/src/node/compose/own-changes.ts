/** Creates the part of a member that records the changes to watched buckets. */
import type { Upkeep } from "../consensus/upkeep.js";
import type { Jobs } from "../jobs.js";
import { Expiries, type ExpiriesOptions } from "../watch/expiries.js";
import { OwnChanges, type OwnChangesOptions } from "../watch/own-changes.js";

type Parts = Omit<ExpiriesOptions, "deleteExpired" | "scope"> &
  Pick<OwnChangesOptions, "storage" | "states" | "peers"> & { readonly upkeep: Upkeep; readonly jobs: Jobs };

export function composeOwnChanges(parts: Parts, boot: number): OwnChanges {
  const { environment, storage, states, peers, order, entries } = parts;
  const deleteExpired = (id: Uint8Array): void => parts.upkeep.visit(id);
  const scope = parts.jobs.scope("watched buckets");
  const expiring = { environment, order, entries, deleteExpired, scope };
  const expiriesOf: OwnChangesOptions["expiriesOf"] = (bucket, onExpired) => new Expiries(expiring, bucket, onExpired);
  return new OwnChanges({ environment, scope, storage, states, peers, boot, expiriesOf });
}
