/**
 * A site that has lost records may lack what it has confirmed to its neighbours. So it counts its losses, and its greeting
 * adds them to the resyncs: the other sites then offer all keys again (I662).
 */
import type { Outcome } from "../../base/failure.js";
import { IDLE, noteFailure, Signal, sleep, wait, type Task } from "../../base/task.js";
import type { SiteLink } from "../../links/link.js";
import type { MetaWrite, ReadOutcome, Storage } from "../../ports/storage.js";
import { membersAfter } from "../../ring/members.js";
import type { Ring } from "../../ring/ring.js";
import type { Environment } from "../environment.js";
import { YES } from "../membership/facts/facts.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { MemberTable } from "../membership/members/member-table.js";

/** Stays on disk until each link has counted the loss. */
export const UNCOUNTED_LOSS: MetaWrite = { name: "uncounted-loss", value: YES };

const RETRY_MS = 100;
/** Damage is often found record by record, and each count makes the other sites begin again. */
const PAUSE_MS = 60_000;

export class LinkLosses {
  #isDue = false;
  readonly #found = new Signal();
  #departures: { readonly ring: Ring; readonly count: number } | undefined;

  constructor(
    readonly environment: Environment,
    readonly storage: Storage,
    readonly links: LinkFacts,
    readonly memberTable: MemberTable,
  ) {}

  /** `canServe` is false while this member may have missed facts, and so may not know the latest counts. */
  *run(canServe: () => boolean): Task {
    const { clock } = this.environment;
    const { kind } = yield* wait<ReadOutcome>((done) => this.storage.getMeta(UNCOUNTED_LOSS.name, done));
    this.#isDue ||= kind !== "absent";
    for (;;) {
      if (!this.#isDue) {
        yield* this.#found.wait(IDLE);
        yield* sleep(clock, 0, "its turn");
      }
      while (!canServe()) yield* sleep(clock, RETRY_MS, "this member to catch up with the others");
      this.#isDue = false;
      for (const { id, losses = 0 } of this.links.all()) {
        const kept = yield* wait<Outcome<true>>((done) => this.links.publish(id, "losses", losses + 1, done));
        this.#isDue ||= !kept.ok;
        if (!kept.ok) yield* noteFailure(kept.failure.detail);
      }
      if (!this.#isDue) this.storage.apply({ meta: [{ ...UNCOUNTED_LOSS, value: undefined }] }, () => {});
      yield* sleep(clock, PAUSE_MS, "the end of its pause after a loss");
    }
  }

  /** This member has lost records, of which no other may have a copy. */
  found(): void {
    if (this.links.isEmpty || this.#isDue) return;
    this.#isDue = true;
    this.storage.apply({ meta: [UNCOUNTED_LOSS] }, () => {});
    this.#found.wake();
  }

  /** Members that were wiped, or removed without handing their data over, count too. */
  resyncsOf({ terms, losses = 0 }: SiteLink): number {
    const { ring } = this.memberTable;
    if (this.#departures?.ring !== ring) {
      const lost = [...membersAfter(ring.events).retired].filter((each) => !this.memberTable.hasLeftByItself(each));
      this.#departures = { ring, count: lost.length };
    }
    return terms.resyncs + losses + this.#departures.count;
  }
}
