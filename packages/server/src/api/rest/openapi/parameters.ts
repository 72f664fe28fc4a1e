/** The parameters and headers of the API in the OpenAPI document. */
import { limits } from "@kvorum/core";
import { WEIGHT_DEFAULT, WEIGHT_MAX } from "@kvorum/core/checks";
import { LIFETIME } from "../../../config/duration.js";
import { itemAnswers, siblingsAnswers } from "../parameters.js";
import { READ_NAME_CHARS } from "@kvorum/client/internal";

/**
 * One parameter of an operation. For a header, `schema` must have a single plain type: with a union, client generators
 * drop the operation, or fail to send the header.
 */
export interface Parameter {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly description: string;
  readonly required?: boolean;
  readonly schema: Readonly<Record<string, unknown>>;
}

export interface Header {
  readonly description: string;
  readonly required?: boolean;
  readonly schema: Readonly<Record<string, unknown>>;
}

const text = { type: "string" } as const;

export const bucketInPath: Parameter = {
  name: "bucket",
  in: "path",
  required: true,
  description: "The bucket's name",
  schema: { ...text, pattern: `^[A-Za-z0-9._-]{1,${limits.bucketBytesMax}}$` },
};

export const keyInPath: Parameter = {
  name: "key",
  in: "path",
  required: true,
  description: `1-${limits.keyBytesMax} bytes of UTF-8, in an ordered bucket up to ${limits.orderedKeyBytesMax}; percent-encoded, and a / inside a key is %2F`,
  schema: { ...text, minLength: 1, maxLength: limits.orderedKeyBytesMax },
};

export const sentPath: Parameter = {
  name: "Kvorum-Path",
  in: "header",
  description:
    "The path as the client sent it. If a proxy has changed the path, the request fails with 400 instead of " +
    "reading or writing the wrong key",
  schema: text,
};

export const fileInPath: Parameter = {
  name: "file",
  in: "path",
  required: true,
  description: "The file name, as referenced by the page at /",
  schema: text,
};

const member = { ...text, pattern: "^[A-Za-z0-9._-]{1,64}$" } as const;

export const memberInPath: Parameter = {
  name: "name",
  in: "path",
  required: true,
  description: "The member's name",
  schema: member,
};

export const memberInQuery: Parameter = {
  name: "name",
  in: "query",
  required: true,
  description: "The member's name",
  schema: member,
};

export const change: Parameter = {
  name: "change",
  in: "query",
  required: true,
  description: "The membership change to preview",
  schema: { enum: ["join", "leave", "remove"] },
};

export const zone = query("zone", "The zone of the joining node", { ...text, default: "default" });

export const weight = query("weight", "The weight of the joining node", {
  type: "integer",
  minimum: 1,
  maximum: WEIGHT_MAX,
  default: WEIGHT_DEFAULT,
});

export const force = query(
  "force",
  "Remove the node even if it appears to be up; data that only this node has is lost",
  {
    type: "boolean",
    default: false,
  },
);

export const loseWrites = query(
  "loseWrites",
  "Remove the node even if a partition loses the majority of its replicas; strongly consistent buckets may " +
    "lose acknowledged writes",
  { type: "boolean", default: false },
);

const quorum = { oneOf: [{ type: "integer", minimum: 1, maximum: 99 }, { enum: ["one", "quorum", "all"] }] } as const;

/**
 * Describes a query parameter. Its default is moved from the schema into the description, because generated clients
 * would send a schema's default with every request, and some requests reject the parameter.
 */
export function query(
  name: string,
  description: string,
  { default: usual, ...schema }: Parameter["schema"],
): Parameter {
  const ending = usual === undefined ? "" : `. Default: ${JSON.stringify(usual)}`;
  return { name, in: "query", description: description + ending, schema };
}

export const timeout = query("timeout", "The request timeout, in milliseconds or as a duration such as 2s", {
  type: "integer",
  minimum: 1,
  maximum: limits.requestTimeoutMaxMs,
  default: limits.requestTimeoutMs,
});

export const quorumParameters: readonly Parameter[] = [
  query(
    "r",
    "How many replicas must respond to the read: 1 to n, one, quorum or all. Defaults to the bucket's setting",
    quorum,
  ),
  query(
    "w",
    "How many replicas must have the write on disk before it is acknowledged: 1 to n, one, quorum or all. " +
      "Defaults to the bucket's setting",
    quorum,
  ),
  query(
    "sloppy",
    "true: use a sloppy quorum, in which a fallback replica can stand in for a primary that is down. false: " +
      "count only primary replicas, so that R + W > N guarantees that reads and writes overlap",
    { type: "boolean", default: true },
  ),
  timeout,
  query(
    "explain",
    "Also return a trace of the request: which nodes were contacted, when and how each responded, which " +
      "responses counted toward the quorum, and what was repaired or hinted. The response waits until all of " +
      "that is finished, up to the request timeout",
    { type: "boolean", default: false },
  ),
];

export const local = query("local", "Read only this node's copy, without a quorum or read repair", {
  type: "boolean",
  default: false,
});

export const siblings = query(
  "siblings",
  "What to return if the key has concurrent versions. all: every version, with 300. merge: their three-way " +
    "merge with 200, or 300 if they conflict. document: the merge with the newest value for each conflict, with " +
    "200. newest: only the newest version, with 200. refuse: the error `siblings`, with 409",
  { enum: siblingsAnswers, default: "all" },
);

export const siblingsOfItems = query(
  "siblings",
  "With merge or document, each item that is read also has `merged` and `paths`, as in the envelope. With " +
    "document, the puts in a batch write documents",
  { enum: itemAnswers, default: "all" },
);

export const siblingsOfWrite = query(
  "siblings",
  "Write a document, which is a JSON value in an eventually consistent (available) bucket. The write resolves " +
    "only the conflicts at paths that it changes, and also requires the read permission. A PUT without a context " +
    "replaces the value. This parameter has no effect on a DELETE",
  { enum: ["document"] },
);

export const purge = query(
  "purge",
  "true also erases the key's history, on every node and at linked sites. prefix erases the history of all keys " +
    "that begin with this key, and deletes only this one",
  { enum: ["false", "true", "prefix"], default: "false" },
);

export const rebase = query(
  "rebase",
  "With siblings=document: if the key's coordinator has a version that the context does not cover, write " +
    "nothing and return 412 with the current document and its context. Repeat a failed request unchanged, with " +
    "its Idempotency-Key. It is merged instead of refused only if an earlier attempt may have taken effect",
  { type: "boolean", default: false },
);

export const lostFor = query(
  "lostFor",
  "For the read and the write of an update: the milliseconds for which it has been losing races, or 0 in its first " +
    "attempt. The read then waits for its turn among the updates of the key. It needs the write permission",
  { type: "integer", minimum: 0 },
);
export const only = query(
  "only",
  "With siblings=document: the dot of the one sibling that the write edits, instead of the merged value. The other " +
    "siblings stay. Use it if your own validation rejects the merged value",
  { type: "string" },
);
export const touch = query(
  "touch",
  "Change only the expiry of a document or of a consistent value, to that in Kvorum-TTL or Kvorum-Expires. With the Kvorum-Context of a read instead, store the merge of its versions as one. The body is ignored",
  { type: "boolean", default: false },
);
export const restore = query(
  "restore",
  "The value comes from a backup, so the bucket's schema does not refuse it. It has an effect only with the configure permission",
  { type: "boolean", default: false },
);
export const cursors = query("cursors", "Give each item the cursor that continues the list after it", {
  type: "boolean",
  default: false,
});
export const count = query(
  "count",
  "Return only the number of results, up to limit. If time runs short, the response has a cursor from which to count on",
  { type: "boolean", default: false },
);
export const sizes = query(
  "sizes",
  "List each key or item with its stored size. This also requires the read permission",
  {
    type: "boolean",
    default: false,
  },
);
export const reserve = query(
  "reserve",
  "For a transaction that has lost a race. `make` reads keys and reserves them for a moment, and `use` commits with the " +
    "same Idempotency-Key. `remake` is `make` after a loss despite a reservation",
  { type: "string", enum: ["make", "use", "remake"] },
);

export const prefix = query("prefix", "Return only keys that begin with this prefix", {
  ...text,
  maxLength: limits.keyBytesMax,
});
const sortKey = { ...text, maxLength: limits.sortKeyBytesMax } as const;
export const sort = query(
  "sort",
  "In an ordered bucket: the item's sort key, which defaults to the empty string. As in HTML forms, + means a " +
    "space. Other buckets reject this parameter",
  sortKey,
);
export const bounds: readonly Parameter[] = [
  query("prefix", "Return only sort keys that begin with this prefix", sortKey),
  query("start", "Start at this sort key (inclusive)", sortKey),
  query("end", "Stop before this sort key (exclusive)", sortKey),
  query("reverse", "Return the items in descending order", { type: "boolean", default: false }),
];
export const r = quorumParameters[0] as Parameter;
export const values = query("values", "Also return the values. This requires the read permission as well", {
  type: "boolean",
  default: false,
});
export const items = query("items", "In an ordered bucket: list every item instead of each key once", {
  type: "boolean",
  default: false,
});
export const within = query(
  "within",
  "End the page after this time with the keys found so far, in milliseconds or as a duration such as 2s. A " +
    "rare prefix can take long, because all partitions are searched",
  { type: "integer", minimum: 1, maximum: limits.requestTimeoutMaxMs },
);
export const cursor = query(
  "cursor",
  "The pagination cursor from the previous page; omit it or leave it empty for the first page",
  text,
);
export const limit = query("limit", "The maximum number of results", {
  type: "integer",
  minimum: 1,
  maximum: limits.listLimitMax,
  default: limits.listLimitDefault,
});

export const bucketInQuery = query("bucket", "A bucket's name", text);
export const keyInQuery = query("key", "A key in that bucket. As in HTML forms, + means a space", text);

const contextSchema = { ...text, maxLength: limits.contextCharsMax + READ_NAME_CHARS } as const;

export const accept: Parameter = {
  name: "Accept",
  in: "header",
  description: "application/vnd.kvorum+json always returns the envelope: 200, or 404 with an empty list",
  schema: text,
};

export const writeHeaders: readonly Parameter[] = [
  {
    name: "Kvorum-Context",
    in: "header",
    description:
      "The causal context from the read that this write is based on, or current to replace whatever a quorum " +
      "read finds now. An empty header says that the read found nothing. Without this header, a PUT replaces " +
      "nothing (with siblings=document, it replaces the document), and a DELETE removes whatever a quorum read finds now. " +
      "With siblings=document, each read has a context of its own, which is good for one PUT: the same PUT again is " +
      "applied once, and a different one fails with 409, unless it has an Idempotency-Key",
    schema: contextSchema,
  },
  {
    name: "Idempotency-Key",
    in: "header",
    description:
      "Makes the write safe to retry: if you send it again within 10 minutes, it is applied only once. Reusing " +
      "the idempotency key with a different key, body or context fails with 422",
    schema: { ...text, minLength: 1, maxLength: limits.idempotencyKeyBytesMax },
  },
  {
    name: "Kvorum-Attempt",
    in: "header",
    description: "Optional. Send 1 only on the first attempt, so that the node can skip looking for an earlier one",
    schema: { type: "integer", minimum: 1 },
  },
  {
    name: "Kvorum-Writer",
    in: "header",
    description:
      "The name of the application or person that writes, percent-encoded or in UTF-8. It is stored with the " +
      "version, and shown when versions are compared. With a grant it is ignored, and the writer is the grant's user",
    schema: { ...text, minLength: 1 },
  },
];

/** Just the header `Kvorum-Writer`, for operations that take none of the other headers of a write. */
export const writer = writeHeaders.filter(({ name }) => name === "Kvorum-Writer");

export const ttl: Parameter = {
  name: "Kvorum-TTL",
  in: "header",
  description:
    "The value's time to live, in seconds or as a duration such as 30m, or none to keep it forever. Expiry is " +
    "checked against the clock of the node that reads. Defaults to the bucket's TTL; a patch or an edit of a " +
    "document keeps the existing expiry",
  schema: { ...text, pattern: `^\\d+$|${LIFETIME.source}` },
};

export const patchHeaders: readonly Parameter[] = [
  ...writeHeaders.filter(({ name }) => name !== "Kvorum-Context"),
  {
    ...ttl,
    description:
      "The time to live, as for PUT. If you omit it, an existing value keeps its expiry, and a new value gets the " +
      "bucket's TTL",
  },
  {
    name: "Prefer",
    in: "header",
    description: "With return=minimal, a patch responds with 204, and without the new value or its context",
    schema: { type: "string" },
  },
];

export const changes: Parameter = {
  name: "Kvorum-Changes",
  in: "header",
  description:
    "Marks a value that is not an edit of the versions that the context covers, such as a restored value. A " +
    "merge then never treats its fields as unchanged",
  schema: { type: "string", enum: ["unknown"] },
};

export const expires: Parameter = {
  name: "Kvorum-Expires",
  in: "header",
  description:
    "An alternative to Kvorum-TTL: when the value expires, in milliseconds since the epoch, as GET returns it",
  schema: { type: "integer", minimum: 1, maximum: limits.expiresAtMsMax },
};

export const conditions: readonly Parameter[] = [
  {
    name: "If-Match",
    in: "header",
    description:
      "Proceed only if the value has one of these ETags, or with * if a value exists; otherwise fail with 412. " +
      "Weak tags never match. An eventually consistent (available) bucket accepts only *, on a PATCH or on a PUT " +
      "with rebase=true, and otherwise returns 400",
    schema: text,
  },
  {
    name: "If-None-Match",
    in: "header",
    description:
      "Proceed only if the value has none of these ETags, or with * if no value exists; otherwise fail with " +
      "412, or return 304 for a read. In an eventually consistent (available) bucket, the only write that " +
      "accepts it is PUT with *, and two concurrent creates may both succeed and become siblings",
    schema: text,
  },
];

export const entityTagHeader: Header = {
  description: "In a strongly consistent bucket: the version of the value, to send as If-Match",
  schema: text,
};

export const contextHeader: Header = {
  description:
    "The causal context to send with your next write. After a write, it covers that write and everything that " +
    "the write's own context covered. A 404 has one too. Absent in a consistent bucket",
  schema: contextSchema,
};

export const siblingsHeader: Header = {
  description: "The number of concurrent versions (siblings)",
  required: true,
  schema: { type: "integer", minimum: 1 },
};

export const questionsHeader: Header = {
  description: "With siblings=document: the number of unresolved conflicts",
  schema: { type: "integer", minimum: 0 },
};

export const writtenSiblingsHeader: Header = {
  description:
    "The number of versions that the coordinator now stores; more than 1 means that there were concurrent writes",
  required: true,
  schema: { type: "integer", minimum: 0 },
};

export const expiresHeader: Header = {
  description:
    "When the value expires, in milliseconds since the epoch. Absent if it never expires, or if there are " +
    "unmerged siblings",
  schema: { type: "integer", minimum: 1 },
};

export const fallbacksHeader: Header = {
  description: "The number of fallback replicas that counted toward the quorum; absent if there were none",
  schema: { type: "integer", minimum: 1 },
};

export const retryAfterHeader: Header = {
  description: "How many seconds to wait before retrying, if a retry is advisable",
  schema: { type: "integer", minimum: 1 },
};
