/** The schemas of a node's report on its own memory and disk, which is part of its status and of `GET /v1/usage`. */
import { z } from "zod";
import { count } from "../openapi/schema-parts.js";

export const ownResources = {
  memory: z
    .object({
      budgetBytes: count.meta({ description: "For all caches and buffers: `--memory`" }),
      shares: z.record(z.string(), z.object({ usedBytes: count, limitBytes: count })),
      keyIndexBytes: count.meta({ description: "Comes on top of the budget" }),
      hashTreeBytes: count.meta({ description: "Comes on top of the budget" }),
      residentBytes: count.meta({ description: "Of the node's process, without its workers" }),
      availableBytes: count.meta({ description: "The container's memory limit, or the machine's memory" }),
      totalBytes: count.optional().meta({ description: "The resident memory of the node and its workers" }),
      isShort: z
        .boolean()
        .optional()
        .meta({ description: "Whether that is near the limit, or has caused a refusal in the last minute" }),
      refusals: count.optional().meta({ description: "How many large requests that has refused since the start" }),
    })
    .optional()
    .meta({ description: "Where this node's memory goes" }),
  store: z
    .object({
      diskBytes: count.meta({ description: "The log and the sorted index together" }),
      order: z.object({
        runs: count,
        diskBytes: count,
        losses: count.meta({ description: "How often since the start it had to be built again" }),
      }),
    })
    .optional()
    .meta({ description: "This node's store, unless its engine is lmdb" }),
};
