/**
 * A site that has lost records may lack what it has confirmed to its neighbours. So it counts its losses, and its greeting
 * adds them to the resyncs: the other sites then offer all keys again (I662).
 */
import { inSeries } from "../../base/repeat.js";
import type { SiteLink } from "../../links/link.js";
import type { MetaWrite, Storage } from "../../ports/storage.js";
import { membersAfter } from "../../ring/members.js";
import type { Ring } from "../../ring/ring.js";
import type { Environment } from "../environment.js";
import { YES } from "../membership/facts.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { MemberTable } from "../membership/member-table.js";

/** Stays on disk until each link has counted the loss. */
export const UNCOUNTED_LOSS: MetaWrite = { name: "uncounted-loss", value: YES };

const RETRY_MS = 100;
/** Damage is often found record by record, and each count makes the other sites begin again. */
const PAUSE_MS = 60_000;

export class LinkLosses {
  #isDue = false;
  #isBusy = true;
  #isStopped = false;
  #cancel: (() => void) | undefined;
  #departures: { readonly ring: Ring; readonly count: number } | undefined;
  /** False while this member may have missed facts. */
  canServe: () => boolean = () => false;

  constructor(
    readonly environment: Environment,
    readonly storage: Storage,
    readonly links: LinkFacts,
    readonly memberTable: MemberTable,
  ) {}

  start(): void {
    this.storage.getMeta(UNCOUNTED_LOSS.name, ({ kind }) => {
      this.#isDue ||= kind !== "absent";
      this.#count();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  /** This member has lost records, of which no other may have a copy. */
  found(): void {
    if (this.links.isEmpty || this.#isDue) return;
    this.#isDue = true;
    this.storage.apply({ meta: [UNCOUNTED_LOSS] }, () => {});
    if (!this.#isBusy) this.#countAfter(0);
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

  #count(): void {
    this.#isBusy = this.#isDue;
    if (!this.#isDue) return;
    if (!this.canServe()) return this.#countAfter(RETRY_MS);
    this.#isDue = false;
    const raise = ({ id, losses = 0 }: SiteLink, next: () => void): void =>
      this.links.publish(id, "losses", losses + 1, (kept) => {
        this.#isDue ||= !kept.ok;
        next();
      });
    inSeries(this.links.all(), raise, () => {
      if (!this.#isDue && !this.#isStopped)
        this.storage.apply({ meta: [{ ...UNCOUNTED_LOSS, value: undefined }] }, () => {});
      this.#countAfter(PAUSE_MS);
    });
  }

  #countAfter(delayMs: number): void {
    this.#isBusy = true;
    if (!this.#isStopped) this.#cancel = this.environment.clock.after(delayMs, () => this.#count());
  }
}
