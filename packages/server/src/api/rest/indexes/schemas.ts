/**
 * Zod schemas of the JSON about secondary indexes: the bucket setting that defines them, and the response that lists
 * them.
 */
import { z } from "zod";

const paths = z.array(z.string()).meta({
  description:
    "JSON Pointers. The index is sorted by their values. One path may have one *, for each element of a list or field of an object",
});
const local = z.boolean().meta({ description: "Each key of an ordered bucket has an index of its own items" });
const share = z.number().min(0).max(1);

export const indexSettings = z
  .record(z.string(), z.strictObject({ paths, local: local.optional() }))
  .meta({ description: "The indexes that find searches, by their names" });

export const indexPatch = z.strictObject({ paths, local: local.nullable() }).partial();

export const indexList = z.object({
  indexes: z.array(
    z.object({
      name: z.string(),
      paths,
      local,
      ready: z.boolean().meta({ description: "Enough members have built it, and are up, to serve every query" }),
      progress: share.optional().meta({ description: "With progress=true: the mean over the members that responded" }),
      members: z
        .array(z.object({ node: z.string(), progress: share.nullable() }))
        .optional()
        .meta({ description: "With progress=true: all members, with null for any that did not respond" }),
      sample: z
        .object({
          documents: z.int().meta({ description: "How many documents were read" }),
          isWhole: z.boolean().meta({ description: "These are all that the bucket has" }),
          withPath: z.array(z.int()).meta({
            description: "For each path: how many of them have a string, a number or a boolean there",
          }),
        })
        .optional()
        .meta({ description: "With progress=true, unless the documents could not be read in time" }),
    }),
  ),
});
