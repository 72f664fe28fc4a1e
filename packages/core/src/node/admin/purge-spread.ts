/**
 * Fetches the purges that other members know of, so that this node erases its part of those keys' history (I1773). Each
 * member gossips how far its list of purges goes, so an idle cluster sends no request.
 */
import { limits } from "../../base/limits.js";
import { all, IDLE, sleep, type Task } from "../../base/task.js";
import { PURGES_PER_PAGE, type AskPurges } from "../../wire/history-messages.js";
import type { Hints } from "../handoff/hints.js";
import type { Releases } from "../membership/members/releases.js";
import type { OverwrittenValues } from "../replica/overwritten-values.js";
import type { Purges } from "../replica/purges.js";
import { ask } from "../rpc/waits.js";
import type { Members } from "./ask-members.js";
import { equalBytes, Writer } from "../../base/bytes.js";
import { noText } from "../../base/no-text.js";
import { purgesKey } from "../membership/facts/facts.js";

export interface PurgeSpreadOptions extends Members {
  readonly purges: Purges;
  readonly overwritten: Pick<OverwrittenValues, "isEmpty">;
  readonly hints: Hints;
  readonly releases: Pick<Releases, "facts">;
}

const FROM_THE_START: AskPurges = { kind: "ask-purges", boot: 0, count: 0 };

export class PurgeSpread {
  readonly #options: PurgeSpreadOptions;
  /** The next request to each member, by its instance ID. */
  readonly #next = new Map<number, AskPurges>();

  constructor(options: PurgeSpreadOptions) {
    this.#options = options;
  }

  *run(): Task {
    const { environment, purges, overwritten, hints, releases } = this.#options;
    const { facts } = releases;
    const hasNews = (instance: number): boolean => {
      const said = facts.gossip.get(instance, purgesKey);
      return said !== undefined && !equalBytes(said, bytesOf(this.#next.get(instance) ?? FROM_THE_START));
    };
    for (let announced = 0; ;) {
      yield* sleep(environment.clock, limits.purgeIntervalMs, IDLE);
      purges.tidy();
      const { position } = purges;
      if (position.count !== announced) facts.say(purgesKey, bytesOf(position));
      announced = position.count;
      if (!overwritten.isEmpty || hints.queue.count > 0) yield* this.catchUp(limits.requestTimeoutMs, hasNews);
    }
  }

  /** Asks the members that seem alive, and for whose instance ID `isAsked` holds. `timeoutMs` is for each request. */
  *catchUp(timeoutMs: number, isAsked = (_instance: number): boolean => true): Task {
    const { environment, membership } = this.#options;
    const others = membership.memberTable
      .members()
      .filter(({ name, instance }) => name !== environment.self && membership.seemsAlive(name) && isAsked(instance));
    yield* all(others.map(({ name, instance }) => this.#fetch(name, instance, timeoutMs)));
  }

  *#fetch(name: string, instance: number, timeoutMs: number): Task {
    const { peers, purges } = this.#options;
    for (;;) {
      const page = yield* ask(peers, name, this.#next.get(instance) ?? FROM_THE_START, timeoutMs);
      if (page.kind !== "purges") return;
      purges.learn(page.purges);
      this.#next.set(instance, { kind: "ask-purges", boot: page.boot, count: page.count });
      if (page.purges.length < PURGES_PER_PAGE) return;
    }
  }
}

function bytesOf({ boot, count }: Omit<AskPurges, "kind">): Uint8Array {
  const writer = new Writer(noText);
  writer.u48(boot);
  writer.u48(count);
  return writer.take();
}
