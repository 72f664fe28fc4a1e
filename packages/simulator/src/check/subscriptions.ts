/** The copy that a subscription's workers keep equals its bucket in the end, deletes and expiries included (I1787). */
import type { Got, SubscriptionView } from "@kvorum/core";
import type { Delivery, Subscriber } from "../workload/subscribers.js";
import { REGISTERS } from "../world/world.js";
import { valueIn, type Call } from "./consistent/calls.js";
import { differenceOf, mustEqualReads, readAtEnd, type FeedStage } from "./feed.js";
import type { Lens } from "../lens.js";

/** A stalled worker, a lease and the longest pause of a failing key fit into this. */
const CATCH_UP_MS = 90_000;
/** A value may expire, or a repair arrive, between the last change and the read. So a difference must last. */
const ATTEMPTS = 4;
const NOTHING = { body: new Uint8Array() } as Got;

/** A change of a consistent bucket as a read, so that the check of linearizability finds a write that has not taken effect. */
export function asRead(lens: Lens, name: string, { key, got, node, startMs, endMs }: Delivery): Call {
  const bytes = lens.state(got.body).siblings[0]?.value;
  const told =
    bytes === undefined || got.version === undefined
      ? {}
      : { version: got.version, value: valueIn(String.fromCharCode(...bytes)) };
  return { name, nodes: [node], accesses: [{ key, action: "get" }], startMs, endMs, outcome: "done", told: [told] };
}

/** Call it when all faults are healed and the healers have ended. Lets time pass, and stops the workers. */
export function judgeSubscriber(stage: FeedStage, subscriber: Subscriber): void {
  const { world, taken } = stage.all;
  const { bucket, name, copy, workers } = subscriber;
  let wrong = new Map<string, string>();
  for (let attempt = 0; attempt < ATTEMPTS && (attempt === 0 || wrong.size > 0); attempt++) {
    if (!catchesUp(stage, subscriber)) {
      stage.report("a-subscription-catches-up", `${name} of ${bucket} still has a backlog, though all is healed`);
      break;
    }
    const keys = attempt === 0 ? keysOf(stage, subscriber) : [...wrong.keys()];
    wrong = new Map(
      keys.flatMap((key) => {
        const read = readAtEnd(stage, bucket, key);
        if (read === undefined) stage.skip("unreadable-record");
        const problem = read && differenceOf(stage, copy.get(key) ?? NOTHING, read);
        if (problem?.excuse)
          stage.report("a-subscription-misses-nothing", `${name}, on ${key}: ${problem.what}`, problem.excuse);
        return problem && !problem.excuse ? [[key, problem.what]] : [];
      }),
    );
  }
  subscriber.isOn = false;
  world.until(() => workers.every(({ isStopped }) => isStopped), CATCH_UP_MS);
  if (copy.size > 0) taken.mark("a subscription's copy was judged");
  if (!mustEqualReads(stage, bucket)) return stage.skip("watcher-without-repair");
  for (const [key, what] of wrong)
    stage.report("a-subscription-misses-nothing", `${name}, on ${bucket}/${key}: ${what}`);
}

/** Waits until no worker gets a change, and the members report no backlog. */
function catchesUp({ all }: FeedStage, { bucket, name, workers }: Subscriber): boolean {
  const { world } = all;
  for (const untilMs = world.nowMs + CATCH_UP_MS; world.nowMs < untilMs;) {
    const fromMs = world.nowMs;
    let views: readonly SubscriptionView[] | undefined;
    world.until(() => workers.every(({ quietSinceMs }) => quietSinceMs >= fromMs), CATCH_UP_MS);
    world.node(all.nodeAt(0) ?? "")?.subscriptions.list(bucket, (outcome) => (views = outcome.ok ? outcome.value : []));
    world.until(() => views !== undefined, CATCH_UP_MS);
    const view = views?.find((each) => each.name === name);
    // The list leaves out what needs no delivery, but each member's own cursor must have passed that too.
    const own = world.names.flatMap((member) => world.node(member)?.subscriptions.own() ?? []);
    const isPassed = own.every((each) => each.name !== name || each.ageMs === 0);
    if (
      view?.backlog === 0 &&
      view.ageMs === 0 &&
      isPassed &&
      workers.every(({ quietSinceMs }) => quietSinceMs >= fromMs)
    )
      return true;
  }
  return false;
}

function keysOf({ all, calls }: FeedStage, { bucket, prefix, copy }: Subscriber): string[] {
  const written =
    bucket === REGISTERS
      ? calls.flatMap(({ accesses }) => accesses.map(({ key }) => key))
      : all.record.operations.flatMap((each) => (each.bucket === bucket ? each.key : []));
  return [...new Set([...written, ...copy.keys()])].filter((key) => key.startsWith(prefix));
}
