/** The parameters and headers of the API in the OpenAPI document. */
import { limits } from "@kvorum/core";
import { LIFETIME } from "../../../config/duration.js";
import { itemAnswers, siblingsAnswers } from "../parameters.js";

/** A header's schema has one plain type: generators drop an operation with a union there, or fail to send the header. */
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
    "The path as the client has sent it. If a proxy has changed it, the answer is 400, and no other key is read or written",
  schema: text,
};

export const fileInPath: Parameter = {
  name: "file",
  in: "path",
  required: true,
  description: "As the page at / names it",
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
  description: "What would be done to the member",
  schema: { enum: ["join", "leave", "remove"] },
};

export const zone = query("zone", "The zone of a member that would join", { ...text, default: "default" });

export const weight = query("weight", "The weight of a member that would join", {
  type: "integer",
  minimum: 1,
  maximum: 1_000_000,
  default: 1,
});

export const force = query("force", "Remove it although it seems to live: what it alone holds is lost", {
  type: "boolean",
  default: false,
});

export const loseWrites = query(
  "loseWrites",
  "Remove it although most owners of a partition are gone then: consistent buckets may lose acknowledged writes",
  { type: "boolean", default: false },
);

const quorum = { oneOf: [{ type: "integer", minimum: 1, maximum: 99 }, { enum: ["one", "quorum", "all"] }] } as const;

/** A default goes into the description. Generated clients would send that of a schema with each request, and some requests refuse the parameter. */
export function query(
  name: string,
  description: string,
  { default: usual, ...schema }: Parameter["schema"],
): Parameter {
  const ending = usual === undefined ? "" : `. Default: ${JSON.stringify(usual)}`;
  return { name, in: "query", description: description + ending, schema };
}

export const timeout = query(
  "timeout",
  "Milliseconds before the request is given up. A duration such as 2s works too",
  {
    type: "integer",
    minimum: 1,
    maximum: limits.requestTimeoutMaxMs,
    default: limits.requestTimeoutMs,
  },
);

export const quorumParameters: readonly Parameter[] = [
  query("r", "Replicas that must answer a read: 1 to n, or a word; the bucket's unless given", quorum),
  query(
    "w",
    "Disks that a write must be on before it is answered: 1 to n, or a word; the bucket's unless given",
    quorum,
  ),
  query(
    "sloppy",
    "true: a fallback may take the place of a primary that is down, and counts. false: only primaries count, so that R + W > N promises an overlap",
    { type: "boolean", default: true },
  ),
  timeout,
  query(
    "explain",
    "Answer with the path of this request as well: who was asked, when each answered and what, what counted, what was repaired or hinted. The answer waits until all of that is over, at most until the request's timeout",
    { type: "boolean", default: false },
  ),
];

export const local = query(
  "local",
  "Answer from this node's own store alone: no quorum, no repair, nothing asked of others",
  {
    type: "boolean",
    default: false,
  },
);

export const siblings = query(
  "siblings",
  "What is answered if several versions stand: all with 300; their three-way merge with 200, or with 300 if paths stay open; their document, which is the merge with the newest candidate at each open path, with 200; only the newest with 200; or the problem `siblings` with 409",
  { enum: siblingsAnswers, default: "all" },
);

export const siblingsOfItems = query(
  "siblings",
  "merge, document: each item that is read also has `merged` and `paths`, as in the envelope. With document, the puts of a batch write documents",
  { enum: itemAnswers, default: "all" },
);

export const siblingsOfWrite = query(
  "siblings",
  "Write a document: a JSON value of an available bucket. It decides only the questions whose paths it changes, and needs the right to read too. A PUT without a context replaces the value. A DELETE is the same with and without it",
  { enum: ["document"] },
);

export const rebase = query(
  "rebase",
  "With siblings=document: if the key's owner has a version beyond the context, write nothing, and answer 412 with the document and its context. In a fault the write may be merged instead",
  { type: "boolean", default: false },
);

export const prefix = query("prefix", "Only keys that start so", { ...text, maxLength: limits.keyBytesMax });
const sortKey = { ...text, maxLength: limits.sortKeyBytesMax } as const;
export const sort = query(
  "sort",
  "In an ordered bucket: the item's sort key, by default the empty one; a + is a space here, as in forms. Other buckets refuse it",
  sortKey,
);
export const bounds: readonly Parameter[] = [
  query("prefix", "Only sort keys that start so", sortKey),
  query("start", "The least sort key, which is included", sortKey),
  query("end", "All sort keys are less than this one", sortKey),
  query("reverse", "The greatest sort key comes first", { type: "boolean", default: false }),
];
export const r = quorumParameters[0] as Parameter;
export const values = query("values", "List entries with their values. It needs the right to read too", {
  type: "boolean",
  default: false,
});
export const items = query("items", "In an ordered bucket: list each item, and not each key once", {
  type: "boolean",
  default: false,
});
export const within = query(
  "within",
  "Milliseconds after which the page ends with the keys that were found: a rare prefix is looked for in all partitions. A duration such as 2s works too",
  { type: "integer", minimum: 1, maximum: limits.requestTimeoutMaxMs },
);
export const cursor = query("cursor", "The cursor of the page before; empty or left out for the first page", text);
export const limit = query("limit", "How many at most", {
  type: "integer",
  minimum: 1,
  maximum: limits.listLimitMax,
  default: limits.listLimitDefault,
});

export const bucketInQuery = query("bucket", "A bucket's name", text);
export const keyInQuery = query("key", "A key of that bucket; a + is a space here, as in forms", text);

const contextSchema = { ...text, maxLength: limits.contextCharsMax } as const;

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
      "From the read that this write follows; current: it replaces what a quorum read sees now. Without it a PUT replaces nothing, and a DELETE removes what a quorum read sees now",
    schema: contextSchema,
  },
  {
    name: "Idempotency-Key",
    in: "header",
    description:
      "Names this write: sent again within 10 minutes it is the same write. With another key, body or context it is 422",
    schema: { ...text, minLength: 1, maxLength: limits.idempotencyKeyBytesMax },
  },
  {
    name: "Kvorum-Attempt",
    in: "header",
    description: "1 says that this is the first attempt, so that the node need not search for an earlier one",
    schema: { type: "integer", minimum: 1 },
  },
  {
    name: "Kvorum-Writer",
    in: "header",
    description:
      "Who writes: the name of a program or a person, stored with the version and shown where versions are compared. Percent-encoded, or UTF-8",
    schema: { ...text, minLength: 1 },
  },
];

/** For requests that only say who sends them. */
export const writer = writeHeaders.filter(({ name }) => name === "Kvorum-Writer");

export const ttl: Parameter = {
  name: "Kvorum-TTL",
  in: "header",
  description:
    "Seconds, or a duration such as 30m, until the value is hidden, by the clock of the node that reads, and then forgotten; none: it stays. The bucket's ttl unless given; a patch, and an edit of a document, keep the expiry",
  schema: { ...text, pattern: `^\\d+$|${LIFETIME.source}` },
};

export const patchHeaders: readonly Parameter[] = [
  ...writeHeaders.filter(({ name }) => name !== "Kvorum-Context"),
  { ...ttl, description: "As for PUT. Without it the value keeps its expiry, and a new one gets the bucket's ttl" },
];

export const changes: Parameter = {
  name: "Kvorum-Changes",
  in: "header",
  description:
    "For a value that is no edit of what the context covers, such as a restored one: a merge never takes its fields for unchanged",
  schema: { type: "string", enum: ["unknown"] },
};

export const expires: Parameter = {
  name: "Kvorum-Expires",
  in: "header",
  description: "Instead of Kvorum-TTL: when the value ends, in milliseconds since the epoch, as GET tells it",
  schema: { type: "integer", minimum: 1, maximum: limits.expiresAtMsMax },
};

export const conditions: readonly Parameter[] = [
  {
    name: "If-Match",
    in: "header",
    description:
      "Only if the value has one of these ETags, or with * if there is a value; otherwise 412. Weak tags match nothing. Only in a consistent bucket; otherwise 400",
    schema: text,
  },
  {
    name: "If-None-Match",
    in: "header",
    description:
      "Only if the value has none of these ETags, or with * if there is no value; otherwise 412, or for a read 304. Of the writes to an available bucket only PUT takes it, and only *: two concurrent creators may both succeed there, and become siblings",
    schema: text,
  },
];

export const entityTagHeader: Header = {
  description: "In a consistent bucket: the version of the value, for If-Match",
  schema: text,
};

export const contextHeader: Header = {
  description:
    "Send it with the write that follows. After a write it covers that write and what its own context covered; absent when the key was never seen",
  schema: contextSchema,
};

export const siblingsHeader: Header = {
  description: "How many values stand",
  required: true,
  schema: { type: "integer", minimum: 1 },
};

export const questionsHeader: Header = {
  description: "With siblings=document: how many paths the merge cannot decide",
  schema: { type: "integer", minimum: 0 },
};

export const writtenSiblingsHeader: Header = {
  description: "How many values the coordinator now holds; above 1 there is a conflict",
  required: true,
  schema: { type: "integer", minimum: 0 },
};

export const expiresHeader: Header = {
  description:
    "When the value expires, in milliseconds since the epoch; absent if it never expires, and with siblings that were not merged",
  schema: { type: "integer", minimum: 1 },
};

export const fallbacksHeader: Header = {
  description: "How many fallbacks the quorum counted; absent when it counted none",
  schema: { type: "integer", minimum: 1 },
};

export const retryAfterHeader: Header = {
  description: "Seconds to wait before another try, when that is the advice",
  schema: { type: "integer", minimum: 1 },
};
