/** Finds out from a key's owners whether a subscription has yet to deliver a state that a feed has listed. */
import type { KeyId } from "../../base/key-id.js";
import { all, type Task } from "../../base/task.js";
import type { FeedNumber } from "../../feeds/feed.js";
import { majority } from "../../quorum/needed.js";
import type { AskPlaces, Place } from "../../wire/leader-messages.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Subscription } from "../membership/subscription-facts.js";
import type { MemberFeedsOptions } from "./member-feeds.js";

export interface LocateOptions extends Pick<MemberFeedsOptions, "calls"> {
  readonly placements: Placements;
}

export interface Located {
  readonly key: KeyId;
  readonly owners: readonly string[];
  /** The copies of the members that were asked, as far as they have responded. */
  readonly places: Map<string, Place>;
}

const PLACES_MS = 1_500;

/** Asks where the members' feeds list these keys. `whom` chooses the members for the key at an index. */
export function* locate(
  { placements, calls }: LocateOptions,
  { bucket, name, pass }: Subscription,
  keys: AskPlaces["keys"],
  whom: (owners: readonly string[], at: number) => readonly string[],
): Task<Located[]> {
  const byMember = new Map<string, number[]>();
  const located = keys.map(({ id }, at): Located => {
    const key = placements.keyOf(id);
    const owners = placements.of(key.partition).all;
    for (const member of new Set(whom(owners, at))) byMember.getOrInsert(member, []).push(at);
    return { key, owners, places: new Map() };
  });
  function* ask([member, own]: [string, number[]]): Task {
    const request = { kind: "feed-places", bucket, name, pass, keys: own.flatMap((at) => keys[at] ?? []) } as const;
    const reply = yield* calls.reply(member, request, PLACES_MS);
    if (reply.kind !== "feed-places-said" || reply.places.length !== own.length) return;
    own.forEach((at, place) => located[at]?.places.set(member, reply.places[place] as Place));
  }
  yield* all(Array.from(byMember, ask));
  return located;
}

/** Whether a copy needs a delivery. `isDelivered` tells whether a handler has finished an entry of a member's feed. */
export function isNews(
  { isFromNow }: Subscription,
  { owners, places }: Located,
  copy: Place,
  isDelivered: (member: string, number: FeedNumber | undefined) => boolean,
): boolean {
  if (copy.digest === 0n) return false;
  if (copy.expiredAtMs > 0) return true;
  const same = [...places].filter(([, { digest }]) => digest === copy.digest);
  if (same.some(([member, { number }]) => isDelivered(member, number))) return false;
  const old = same.filter(([member, { isOld }]) => isOld && owners.includes(member)).length;
  // An old delete may be left out only if a majority had it, because a handler may otherwise have got the value.
  return isFromNow ? old === 0 : copy.hasValue || old < majority(owners.length);
}
