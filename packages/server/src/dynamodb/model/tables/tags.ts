/** The tags of a table. The tag `kvorum:writes` selects the table's consistency, and cannot change. */
import { echo, invalid, invalidParameter } from "../errors.js";
import { WRITES_TAG } from "../table.js";
import type { TagMembers } from "./members.js";
import { repeated } from "./schema.js";

export type Tags = readonly (readonly [key: string, value: string])[];

const TAGS_MAX = 50;
const KEY_LENGTH_MAX = 128;
const VALUE_LENGTH_MAX = 256;
const PLAIN = /^[\p{L}\p{Z}\p{N}_.:/=+\-@]*$/u;

export function checkTagKey(key: string): void {
  if (key === "" || key.length > KEY_LENGTH_MAX || !PLAIN.test(key))
    throw invalid(`The Tag Key provided is invalid, Key: ${echo(key)}`);
  if (/^aws:/i.test(key)) throw invalid(`Tag Key cannot be prefixed with aws:, Key: ${key}`);
}

export function tagsOf(members: TagMembers): Tags {
  for (const { Key: key, Value: value } of members) {
    checkTagKey(key);
    if (value.length > VALUE_LENGTH_MAX || !PLAIN.test(value))
      throw invalid(`The Tag Value provided is invalid, Value: ${echo(value)}`);
    if (key === WRITES_TAG && value !== "available" && value !== "consistent")
      throw invalid(`The tag ${WRITES_TAG} is available or consistent, not ${value}`);
  }
  const twice = repeated(members.map(({ Key }) => Key));
  if (twice !== undefined) throw invalid(`Duplicate Tag Keys provided as input: Duplicate Tag Key found ${twice}`);
  return withTags(
    [],
    members.map(({ Key, Value }) => [Key, Value]),
  );
}

/** Adds tags. A key that is there already gets the new value. */
export function withTags(before: Tags, added: Tags): Tags {
  const tags = [...new Map([...before, ...added])];
  if (tags.length > TAGS_MAX)
    throw invalidParameter(`Number of Tags exceed the current limit of ${TAGS_MAX} for the table`);
  return tags;
}

export function saysAvailable(tags: Tags): boolean {
  return tags.some(([key, value]) => key === WRITES_TAG && value === "available");
}

/** Returns the tags `after`, but throws if they would change the table's consistency (`kvorum:writes`). */
export function keepingWrites(before: Tags, after: Tags): Tags {
  if (saysAvailable(before) === saysAvailable(after)) return after;
  throw invalid(`The tag ${WRITES_TAG} is set when a table is created, and can't change: create another table`);
}
