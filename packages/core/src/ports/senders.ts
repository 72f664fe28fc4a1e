/**
 * Which messages each side of a connection may send, and how large they may be. A frame that is not allowed is refused
 * by its header, before its payload is buffered or decoded.
 */
import { sharedLimits } from "../base/limits.js";
import type { AllowedFrames } from "../wire/frame.js";
import { numberOf } from "../wire/message-codecs.js";
import type { Hello, MessageKind } from "../wire/messages.js";

/**
 * `stranger`: either side before its greeting. `challenged`: the side that must prove its greeting. `client`, `joiner` and
 * `member`: the side that opened the connection, by its greeting. `answering`: the side that accepted it, after its
 * greeting: it sends replies and gossip.
 */
export type Sender = "stranger" | "challenged" | Hello["role"] | "answering";

/** Messages without lists and values, messages with lists of keys or partitions, and messages as large as any may be. */
type Size = "small" | "list" | "any";

const bytesMax: Readonly<Record<Size, number>> = {
  small: sharedLimits.smallFrameBytesMax,
  list: sharedLimits.listFrameBytesMax,
  any: Infinity,
};

const request = (size: Size): readonly [Size, readonly Sender[]] => [size, ["member"]];
const reply = (size: Size): readonly [Size, readonly Sender[]] => [size, ["answering"]];
const clients = (size: Size): readonly [Size, readonly Sender[]] => [size, ["client"]];

const rules: { readonly [K in MessageKind]: readonly [Size, readonly Sender[]] } = {
  hello: ["small", ["stranger"]],
  proof: ["small", ["challenged"]],
  refused: ["small", ["stranger", "challenged", "answering", "member", "joiner", "client"]],

  get: ["small", ["client", "member"]],
  put: ["any", ["client", "member"]],
  ring: ["small", ["client", "member"]],
  "client-list": clients("small"),
  "client-conflicts": clients("small"),
  "client-bucket": clients("small"),
  "client-set-bucket": clients("small"),
  "client-delete-bucket": clients("small"),
  "client-puts": clients("list"),
  "client-states": clients("small"),

  join: ["small", ["joiner"]],

  gossip: ["small", ["member", "answering"]],
  "owners-seen": ["list", ["member", "answering"]],
  fetch: request("small"),
  digest: request("small"),
  store: request("any"),
  digests: request("list"),
  stores: request("any"),
  recall: request("small"),
  "store-hint": request("any"),
  peek: request("small"),
  list: request("small"),
  inventory: request("small"),
  conflicts: request("small"),
  pull: request("list"),
  owners: request("list"),
  "owners-sync": request("list"),
  index: request("small"),
  weigh: request("small"),
  compare: request("small"),
  branch: request("list"),
  recheck: request("list"),
  merge: request("any"),
  repair: request("small"),
  reap: request("list"),
  quiescence: request("small"),
  risk: request("small"),
  start: request("small"),
  report: request("small"),

  got: reply("any"),
  "put-done": reply("any"),
  failed: reply("any"),
  "ring-table": reply("any"),
  "client-listed": reply("any"),
  "client-conflicts-listed": reply("any"),
  "client-bucket-said": reply("small"),
  "client-puts-said": reply("list"),
  "client-states-said": reply("any"),
  welcome: reply("any"),
  waiting: reply("list"),
  fetched: reply("any"),
  digested: reply("small"),
  stored: reply("small"),
  "digests-said": reply("list"),
  "stores-said": reply("list"),
  recalled: reply("list"),
  listed: reply("any"),
  inventoried: reply("any"),
  "conflicts-listed": reply("any"),
  pulled: reply("any"),
  fenced: reply("list"),
  "owners-synced": reply("list"),
  indexed: reply("list"),
  weighed: reply("list"),
  compared: reply("small"),
  branched: reply("list"),
  rechecked: reply("list"),
  merged: reply("any"),
  "repair-status": reply("small"),
  reaped: reply("list"),
  "quiescence-said": reply("small"),
  "risk-said": reply("list"),
  "start-said": reply("small"),
  "report-said": reply("any"),
  "facts-kept": request("any"),
  "facts-kept-said": reply("any"),
};

const allowed = new Map<Sender, AllowedFrames>();

export function framesFrom(sender: Sender): AllowedFrames {
  const known = allowed.get(sender);
  if (known !== undefined) return known;
  const frames: (number | undefined)[] = [];
  for (const [kind, [size, senders]] of Object.entries(rules)) {
    const isUnknown = sender === "stranger" || sender === "challenged";
    const most = isUnknown ? sharedLimits.helloBytesMax : bytesMax[size];
    if (senders.includes(sender)) frames[numberOf(kind as MessageKind)] = most;
  }
  allowed.set(sender, frames);
  return frames;
}
