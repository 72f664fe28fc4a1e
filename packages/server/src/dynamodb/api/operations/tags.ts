/**
 * The operations on tags. Tags are stored only in the table's register (catalog/registry.ts), and not in each node's
 * catalog, so even reading them needs a majority of that register's owners.
 */
import { DynamoError, invalid, invalidParameter } from "../../model/errors.js";
import { list, readRequest, required, structure, text } from "../../model/shapes.js";
import { tagList } from "../../model/tables/members.js";
import { checkTagKey, keepingWrites, tagsOf, withTags, type Tags } from "../../model/tables/tags.js";
import type { Named } from "../../catalog/entry.js";
import type { Context, Operation } from "../operation.js";
import { change, visible } from "./tables.js";

const ResourceArn = required(text({ min: 1, max: 1283 }));
const TAG = structure({ ResourceArn, Tags: required(tagList) });
const UNTAG = structure({ ResourceArn, TagKeys: required(list(text())) });
const LIST_TAGS = structure({ ResourceArn, NextToken: text() });

export const tagResource: Operation = async (json, context) => {
  const { ResourceArn: arn, Tags: members } = readRequest(TAG, json);
  if (members.length === 0) throw invalid("Atleast one Tag needs to be provided as Input.");
  const added = tagsOf(members);
  return await retag(context, arn, (tags) => withTags(tags, added));
};

export const untagResource: Operation = async (json, context) => {
  const { ResourceArn: arn, TagKeys: keys } = readRequest(UNTAG, json);
  if (keys.length === 0) throw invalid("Atleast one Tag Key needs to be provided as Input.");
  const removed = new Set(keys);
  for (const key of removed) checkTagKey(key);
  return await retag(context, arn, (tags) => tags.filter(([key]) => !removed.has(key)));
};

export const listTagsOfResource: Operation = async (json, context) => {
  const { ResourceArn: arn } = readRequest(LIST_TAGS, json);
  const entry = await context.registry.read(visible(context, onlyArn(arn)), context);
  return { Tags: tagsIn(entry, arn).map(([Key, Value]) => ({ Key, Value })) };
};

async function retag(context: Context, arn: string, edit: (tags: Tags) => Tags): Promise<object> {
  await change(context, context.allowed(onlyArn(arn), "configure"), (before) => {
    const tags = tagsIn(before, arn);
    return { table: before.table, tags: keepingWrites(tags, edit(tags)) };
  });
  // The response has an empty body, like Amazon's.
  return new Uint8Array();
}

/**
 * Returns `arn`, but throws unless it begins like an ARN. Unlike other operations, those on tags do not accept a
 * table's plain name.
 */
function onlyArn(arn: string): string {
  if (arn.startsWith("arn:")) return arn;
  throw invalidParameter(`ARNs must start with 'arn:': ${arn}`);
}

function tagsIn({ table, tags }: Named, arn: string): Tags {
  if (table !== undefined) return tags;
  throw new DynamoError("ResourceNotFoundException", `Requested resource not found: ResourceArn: ${arn} not found`);
}
