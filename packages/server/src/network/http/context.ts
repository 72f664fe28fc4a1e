/** The limits, memory budgets and services that the requests of all APIs over HTTP share. */
import type { Clock, Faults, Log, MemoryGauge } from "@kvorum/core";
import type { NodeMetrics } from "../../observability/metrics/node-metrics.js";
import type { Connections } from "./connections.js";
import type { Origins } from "./origins.js";
import type { ReadRoom } from "./reading.js";
import type { RequestGroups } from "./request-groups.js";
import type { Room } from "./room.js";
import type { HttpLimits } from "./limits.js";

export type { HttpLimits };

export interface HttpContext {
  readonly clock: Clock;
  readonly metrics: Pick<NodeMetrics, "observe"> & Partial<Pick<NodeMetrics, "hotKeys">>;
  readonly limits: HttpLimits;
  readonly connections: Connections;
  readonly reads: ReadRoom;
  readonly bodies: Room;
  readonly memoryGauge?: MemoryGauge | undefined;
  readonly groups: RequestGroups;
  readonly origins: Origins;
  readonly log: Log;
  readonly faults: Faults;
  /** Whether each request gets a line in the log, at the level `debug`. */
  readonly logsRequests: boolean;
}
