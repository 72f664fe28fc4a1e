/**
 * What a node receives from outside: its identity, settings, clock, random numbers and log. All parts of the node use
 * it, so it refers to none of them.
 */
import type { AccessControl } from "../access/access-control.js";
import type { Primitives } from "../base/primitives.js";
import type { Rng } from "../base/rng.js";
import type { Clock } from "../ports/clock.js";
import type { Faults } from "../ports/faults.js";
import type { Log } from "../ports/log.js";
import type { Identity } from "./api/identity.js";
import type { NodeSettings } from "./api/settings.js";

export type { Log } from "../ports/log.js";

/**
 * What every class of a node may use. Storage and network are deliberately left out: a class that needs either gets it
 * as a constructor option.
 */
export interface Environment {
  /** This member's name. */
  readonly self: string;
  readonly identity: Identity;
  readonly settings: NodeSettings;
  readonly primitives: Primitives;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly faults: Faults;
  /** Decides who may use the cluster, and with which permissions. */
  readonly access: AccessControl;
}
