/**
 * The names of the options that each call accepts. handles/listed-options.ts fails to compile if the TypeScript type of
 * a call's options has an option that is missing here.
 */
import type { OptionName } from "./option-check.js";

const CALL = ["signal", "timeout"] as const;
const READ = [...CALL, "explain", "r", "sloppy", "hedge"] as const;
const WRITE = [...CALL, "explain", "w", "sloppy", "context", "idempotencyKey", "ifAbsent", "ttl", "expires"] as const;
const PATCH = [
  ...CALL,
  "explain",
  "r",
  "w",
  "sloppy",
  "idempotencyKey",
  "ttl",
  "expires",
  "mergePatch",
  "ifExists",
] as const;
const CONDITIONAL = [...CALL, "explain", "idempotencyKey", "ifVersion"] as const;
const LIST = [...CALL, "prefix", "pageSize", "limit"] as const;
const VALUES = [...LIST, "cursor", "onUnreadable"] as const;
const COUNT = [...CALL, "prefix", "limit", "start", "end", "reverse"] as const;
const FILTER = ["where", "search", "scan"] as const;
const FIND = [...VALUES, "equal", "start", "end", "reverse", ...FILTER, "orderBy", "fields"] as const;
const GROUPS = [...COUNT, "equal", ...FILTER, "orderBy", "groupBy", "sum"] as const;
const EXPLAIN = [...FIND, "groupBy", "sum"] as const;
const BULK = [...CALL, "prefix", ...FILTER, "all", "idempotencyKey", "onProgress", "dryRun"] as const;
const BACKFILL = [...CALL, "prefix", "onProgress"] as const;
const SUBSCRIBE = ["signal", "key", "prefix", "from", "concurrency", "keep", "onError", "onReady"] as const;
const DEFAULTS = ["timeout", "hedge", "resolve"] as const;
/** The options that `kv.documents`, `kv.bucket` and `kv.consistentBucket` all take. */
const OPEN = ["timeout", "hedge", "schema", "bigint", "migrate", "ordered", "ttl", "indexes"] as const;

export const CALLS = {
  get: [...READ, "resolve", "writeBack"],
  getSiblings: READ,
  put: WRITE,
  delete: [...WRITE, "purge"],
  update: [...READ, "resolve", "w", "ttl", "ifExists"],
  touch: [...READ, "resolve", "w"],
  patch: PATCH,
  keys: LIST,
  entries: [...VALUES, "resolve"],
  range: [...VALUES, "start", "end", "reverse", "r", "resolve"],
  batch: [...CALL, "r", "w", "sloppy"],
  watch: ["signal", "key", "prefix", "cursor", "resolve"],
  "consistent watch": ["signal", "key", "prefix", "cursor"],
  subscribe: [...SUBSCRIBE, "resolve"],
  "documents.subscribe": SUBSCRIBE,
  "consistent subscribe": SUBSCRIBE,
  unsubscribe: CALL,
  count: [...COUNT, "r"],
  "documents.count": [...GROUPS, "r"],
  "consistent count": GROUPS,
  "documents.explain": [...EXPLAIN, "r"],
  "consistent explain": EXPLAIN,
  "documents.patchWhere": [...BULK, "mergePatch", "r"],
  "consistent patchWhere": [...BULK, "mergePatch"],
  "documents.deleteWhere": [...BULK, "purge", "r"],
  "consistent deleteWhere": [...BULK, "purge"],
  "documents.backfill": BACKFILL,
  "consistent backfill": BACKFILL,
  "documents.indexes": [...CALL, "wait"],
  "consistent indexes": [...CALL, "wait"],
  live: ["signal", "key", "prefix", "also"],
  conflicts: [...CALL, "limit", "onUnreadable"],
  bucket: [...OPEN, "r", "w", "sloppy", "codec", "resolve", "merge"],
  documents: [...OPEN, "r", "w", "sloppy", "initial", "merge"],
  "documents.get": READ,
  "documents.update": [...CALL, "explain", "r", "w", "sloppy", "ttl", "initial", "ifExists"],
  "documents.put": [...WRITE, "base"],
  "documents.patch": [...PATCH, "returning"],
  "documents.decide": [...CALL, "explain", "r", "w", "sloppy", "context", "base", "idempotencyKey"],
  "documents.delete": [...WRITE, "base", "purge"],
  "documents.touch": [...CALL, "explain", "r", "w", "sloppy"],
  "documents.entries": VALUES,
  "documents.range": [...VALUES, "start", "end", "reverse", "r"],
  "documents.find": [...FIND, "r"],
  "documents.watch": ["signal", "key", "prefix", "cursor"],
  "documents.edit": ["onChange", "delay"],
  "documents.editAll": ["onChange", "delay"],
  consistentBucket: [...OPEN, "codec"],
  "consistent get": [...CALL, "explain", "hedge"],
  "consistent put": [...CONDITIONAL, "ifAbsent", "ttl", "expires"],
  "consistent delete": [...CONDITIONAL, "purge"],
  "consistent update": [...CALL, "explain", "ttl", "ifExists"],
  "consistent touch": [...CALL, "explain"],
  "consistent patch": [...CONDITIONAL, "ttl", "expires", "mergePatch", "ifExists"],
  "consistent entries": VALUES,
  "consistent range": [...VALUES, "start", "end", "reverse"],
  "consistent find": FIND,
  "consistent batch": CALL,
  transaction: CALL,
  "tx.get": [],
  "tx.put": ["ttl", "expires"],
  "tx.delete": [],
  lock: [...CALL, "ttl", "bucket"],
  tryLock: ["signal", "ttl", "bucket"],
  configuration: CALL,
  configure: CALL,
  deleteBucket: CALL,
  connect: [...DEFAULTS, "signal", "name", "token", "tls", "offline"],
  openFake: DEFAULTS,
} as const satisfies Record<string, readonly OptionName[]>;

export type CallName = keyof typeof CALLS;
