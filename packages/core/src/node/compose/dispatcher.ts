/** Creates the dispatcher, and gives it all the parts of the node that handle messages. */
import type { AdminParts } from "../admin/compose.js";
import type { NodeApi } from "../api/api.js";
import { Dispatcher, type DispatcherOptions } from "../dispatch.js";
import { LateFrames } from "../requests/late-frames.js";
import type { NodeParts } from "./parts.js";
import type { RangeParts } from "./ranges.js";
import type { RequestParts } from "./requests.js";

export function composeDispatcher(
  parts: NodeParts,
  served: RequestParts &
    RangeParts &
    AdminParts &
    Pick<DispatcherOptions, "functions" | "memberCalls" | "ownCopies" | "shares" | "watches" | "subscriptions">,
  api: NodeApi,
): Dispatcher {
  const { environment, storage, calls, membership, placements, assignments, fence, buckets, states } = parts;
  const { outbidding, registers, changes, streams, rebalancing } = parts;
  const { service: reapService, notes } = parts.tombstones;
  return new Dispatcher({
    boot: parts.boot,
    witness: parts.witness,
    slowMembers: parts.slowMembers,
    ...served,
    ...parts.receipts,
    environment,
    storage,
    calls,
    membership,
    placements,
    assignments,
    fence,
    buckets,
    states,
    outbidding,
    registers,
    changes,
    streams,
    reapService,
    notes,
    rebalancing,
    api,
    antiEntropy: parts.repair.antiEntropy,
    cuts: parts.cuts,
    lateFrames: new LateFrames(parts),
    refusal: () => served.intake.refusal(),
  });
}
