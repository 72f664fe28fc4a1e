/**
 * Parses the JSON of a request. A large body is first checked against limits on its depth and its number of elements
 * (`ITEMS_EXTENT`), because parsing a body beyond them could take too much time and memory.
 */
import { guardedJson, withoutPause, type Extent, type JsonGuard, type Steps } from "@kvorum/core";
import { invalid } from "./errors.js";
import { unreadable } from "./json.js";
import { ITEM_BYTES_MAX, NESTING_LEVELS_MAX } from "./limits.js";
import { itemTooLarge, nestedTooDeeply } from "./values/read.js";

export const ITEMS_EXTENT: Extent = {
  // The limit for the JSON's nesting depth. Each level of an item takes two levels of JSON, as in `{"M":{…}}`, and the
  // request's own fields add a few more. So four for each level leaves ample room for any valid request.
  levels: 4 * NESTING_LEVELS_MAX,
  // The limit for the number of fields in one object. Neither an item within DynamoDB's limit of 400 KB nor a map
  // inside it can have more attributes than this, because each needs a distinct name.
  members: 150_000,
  elements: ITEM_BYTES_MAX,
  // The limit for the number of all object fields and array elements together. A request has at most 16 MiB, and the
  // shortest attribute value, {"L":[]}, needs eight bytes for two of them: its field `L`, and its own place in a map or
  // list. So valid items can exceed this only with very many maps that have numeric names, which count extra.
  parts: 4 * 1024 * 1024,
};

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

const GUARD: JsonGuard = {
  most: ITEMS_EXTENT,
  decode: (bytes) => utf8.decode(bytes),
  refusal(why) {
    // The message is empty, because Amazon gives only the type of this error.
    if (why === "syntax") return unreadable("");
    if (why === "parts") return invalid("The request has too many values: send fewer items at once");
    return why === "levels" ? nestedTooDeeply() : itemTooLarge();
  },
};

export const parsingBody = (body: Uint8Array): Steps<unknown> => guardedJson(body, GUARD);

export const parseBody = (body: Uint8Array): unknown => withoutPause(parsingBody(body));
