/** All families of faults by name. To add one: write a file beside this one and add a line here. Plans, injectors and reports then use it. */
import { addresses, type AddressFault } from "./addresses.js";
import { clock, type SkewFault } from "./clock.js";
import { copy, type CopyFault } from "./copy.js";
import { crash, type CrashFault } from "./crash.js";
import { disk, type DiskFault } from "./disk.js";
import type { Family } from "./family.js";
import { loss, type LossFault } from "./loss.js";
import { network, type NetworkFault } from "./network.js";
import { order, type OrderFault } from "./order.js";
import { partition, type PartitionFault } from "./partition.js";
import { pause, type PauseFault } from "./pause.js";
import { power, type PowerFault } from "./power.js";
import { removals, type RemovalsFault } from "./removals.js";
import { ring, type RingFault } from "./ring.js";
import { slow, type SlowFault } from "./slow.js";
import { zone, type ZoneFault } from "./zone.js";

/** Each family is off in half of the runs, so that every combination occurs. */
export const families = {
  crash,
  power,
  pause,
  partition,
  network,
  clock,
  disk,
  loss,
  copy,
  zone,
  ring,
  addresses,
  removals,
  order,
  slow,
} as const;

export type FaultFamily = keyof typeof families;
export type Fault =
  | CrashFault
  | PowerFault
  | PauseFault
  | PartitionFault
  | NetworkFault
  | SkewFault
  | DiskFault
  | LossFault
  | CopyFault
  | ZoneFault
  | RingFault
  | AddressFault
  | RemovalsFault
  | OrderFault
  | SlowFault;

export const faultFamilies = Object.keys(families) as readonly FaultFamily[];

/** The family with this name, typed to accept any fault. A plan always stores a fault with its own family. */
export function familyOf(name: FaultFamily): Family<Fault> {
  return families[name] as Family<Fault>;
}
