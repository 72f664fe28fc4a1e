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
const words = z.array(z.string()).meta({ description: "JSON Pointers to the texts that search looks in" });
const unique = z.boolean().meta({ description: "In a consistent bucket: no two items may have the same values" });
const share = z.number().min(0).max(1);

export const indexSetting = z.strictObject({ paths, words, local, unique }).partial();

export const indexSettings = z
  .record(z.string(), indexSetting)
  .meta({ description: "The indexes that find searches, by their names" });

export const indexPatch = z
  .strictObject({
    paths: paths.nullable(),
    words: words.nullable(),
    local: local.nullable(),
    unique: unique.nullable(),
  })
  .partial();

export const indexList = z.object({
  indexes: z.array(
    z.object({
      name: z.string(),
      paths,
      words: words.optional(),
      local,
      unique: unique.optional(),
      duplicates: z
        .array(z.object({ key: z.string(), sort: z.string().optional() }))
        .optional()
        .meta({
          description:
            "Two items that have had the same values since before the unique index. It is not ready until they differ",
        }),
      ready: z.boolean().meta({ description: "Enough members have built it, and are up, to serve every query" }),
      progress: share.meta({ description: "The share that is built: the mean over the members that responded" }),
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
