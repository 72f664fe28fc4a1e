/**
 * A member's side of the leaders' requests. It accepts one leader for each subscription at a time, serves its change
 * feed to that one, and stores how far the workers have got.
 *
 * A leader works only while a majority of the members accepts it, so two leaders never hand out the same key (I1789).
 */
import { namesOf } from "../../base/key-id.js";
import type { Task } from "../../base/task.js";
import { further } from "../../feeds/feed.js";
import type { Lead, Led } from "../../wire/leader-messages.js";
import type { Message } from "../../wire/messages.js";
import { isWatched } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";
import type { OwnFeed } from "../feeds/own-feed.js";
import {
  fullNameOf,
  type Subscription,
  type SubscriptionFacts,
  type SubscriptionName,
} from "../membership/subscription-facts.js";
import type { SubscriptionProgress } from "../tombstones/subscription-progress.js";
import type { ErrorTexts } from "./error-texts.js";
import { OTHER_PASS } from "./passes.js";

export interface LeaderServiceOptions {
  readonly environment: Environment;
  readonly subscriptionFacts: SubscriptionFacts;
  readonly progress: SubscriptionProgress;
  readonly ownFeed: OwnFeed;
  readonly errorTexts: ErrorTexts;
  /** A random number that this member drew when its process started. */
  readonly mark: number;
}

interface Accepted {
  readonly pass: number;
  readonly leader: string;
  readonly run: number;
  /** Until this time on the monotonic clock, the member accepts no other leader. */
  readonly untilMs: number;
  /** When a worker last ran the subscription, on the monotonic clock. */
  readonly ranAtMs: number;
  readonly hasResigned: boolean;
}

/** For how long after each request a member keeps to its leader. */
export const ACCEPT_MS = 6_000;
/** While nothing changes, the time of the last run is stored only this often, or after a tenth of `keep`. */
const RESAVE_MS = 60_000;

export class LeaderService {
  readonly #accepted = new Map<string, Accepted>();

  constructor(readonly options: LeaderServiceOptions) {
    options.subscriptionFacts.listeners.add((name) => {
      if (options.subscriptionFacts.get(name) === undefined) this.#accepted.delete(fullNameOf(name));
    });
  }

  /** The leader that this member accepts now, if any. */
  leaderOf(name: SubscriptionName): string | undefined {
    const accepted = this.#accepted.get(fullNameOf(name));
    return accepted && accepted.untilMs > this.options.environment.clock.monotonicMs() ? accepted.leader : undefined;
  }

  /** For how long no worker has run the subscription, as far as this member knows. */
  idleMs(subscription: Subscription): number {
    const { environment, progress } = this.options;
    const accepted = this.#accepted.get(fullNameOf(subscription));
    if (accepted?.pass === subscription.pass) return environment.clock.monotonicMs() - accepted.ranAtMs;
    return Math.max(0, environment.clock.wallMs() - progress.of(subscription).runAtMs);
  }

  *serve(ask: Lead, from: string): Task<Message> {
    const { subscriptionFacts, progress, mark } = this.options;
    const subscription = subscriptionFacts.inPass(ask);
    if (subscription === undefined) return OTHER_PASS;
    const other = this.#accept(subscription, ask, from);
    const { cursor, since, runAtMs } = progress.of(subscription);
    const led: Led = { kind: "led", other, mark, since, cursors: [] };
    if (other !== undefined) return led;
    if (ask.mark !== mark) return { ...led, cursors: [cursor] };

    const ranAtMs = Math.max(runAtMs, Math.floor(this.options.environment.clock.wallMs() - this.idleMs(subscription)));
    if (ask.step !== "read") return (yield* this.#save(subscription, ask, ranAtMs)) ? led : OTHER_PASS;
    if (ranAtMs - runAtMs > Math.min(RESAVE_MS, subscription.keepMs / 10))
      progress.saveSoon(subscription, { runAtMs: ranAtMs });
    return ask.limit === 0 ? led : yield* this.#read(subscription, ask, led);
  }

  /** Accepts the sender as the leader, or returns the member that this one still keeps to. */
  #accept(subscription: Subscription, { pass, run, step, idleMs, graceMs }: Lead, from: string): string | undefined {
    const nowMs = this.options.environment.clock.monotonicMs();
    const known = this.#accepted.get(fullNameOf(subscription));
    const isSame = known?.leader === from && known.run === run;
    if (known?.pass === pass && (isSame ? known.hasResigned : known.untilMs > nowMs)) return known.leader;
    const hasResigned = step === "resign";
    const untilMs = nowMs + (hasResigned ? Math.min(graceMs, ACCEPT_MS) : ACCEPT_MS);
    const ranAtMs = nowMs - Math.min(idleMs, this.idleMs(subscription));
    this.#accepted.set(fullNameOf(subscription), { pass, leader: from, run, untilMs, ranAtMs, hasResigned });
    return undefined;
  }

  *#save(subscription: Subscription, ask: Lead, runAtMs: number): Task<boolean> {
    const { subscriptionFacts, progress, errorTexts } = this.options;
    const failures = yield* errorTexts.admit(subscription, ask.failures, ask.after);
    if (subscriptionFacts.inPass(ask) === undefined) return false;
    const stored = progress.of(subscription);
    const saved = { cursor: further(stored.cursor, ask.cursors[0] ?? stored.cursor), failures, runAtMs };
    // A text that is gone from the list is no longer erased when its key changes, so it must leave the disk now.
    if (ask.step === "resign" || stored.failures.count + failures.count > 0) progress.save(subscription, saved);
    else progress.saveSoon(subscription, saved);
    return true;
  }

  *#read(subscription: Subscription, { bucket, after, limit }: Lead, led: Led): Task<Message> {
    const { environment, ownFeed } = this.options;
    const isWhole = subscription.key === "" && subscription.prefix === "";
    const isWanted = (id: Uint8Array): boolean =>
      isWhole || isWatched(subscription, namesOf(environment.primitives, id));
    const polled = yield* ownFeed.poll({ feeds: [{ bucket, after }], limit, isWanted });
    return polled.kind === "polled" ? { ...led, page: polled.pages[0] } : led;
  }
}
