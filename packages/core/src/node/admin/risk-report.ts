/**
 * Asks all members what could be lost right now, and combines their answers (`GET /v1/risk`, I56). The rules are in
 * replication/risk.ts.
 */
import { withKeyHidden, type MayList } from "../../access/rights.js";
import { ok } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { majority } from "../../quorum/needed.js";
import { BUILD_TOPIC } from "../../replication/build-risk.js";
import { CERTIFICATE_TOPIC, certificatesOf, type MemberCertificate } from "../../replication/certificate-risk.js";
import { LINK_TOMBSTONES_TOPIC, linkFindings, type LinkFindings, type LinkRisk } from "../../replication/link-risk.js";
import {
  assessRisk,
  type ConflictCounts,
  type MemberRisk,
  type RiskFacts,
  type RiskView,
} from "../../replication/risk.js";
import { waitingText } from "../../ring/waiting.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { AntiEntropy } from "../anti-entropy/anti-entropy.js";
import type { RecordRepair } from "../anti-entropy/record-repair.js";
import type { Reply, Reports } from "../api/api.js";
import type { Boot } from "../boot/boot.js";
import type { Environment } from "../environment.js";
import type { Handoff } from "../handoff/handoff.js";
import type { Buckets } from "../membership/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import type { OwnOrder } from "../order/own-order.js";
import type { Rebalancing } from "../rebalancing/compose.js";
import type { Gathered, Peers } from "../rpc/peers.js";
import type { Reaper } from "../tombstones/reaper.js";
import type { Collections } from "./collections.js";
import type { Strays } from "./strays.js";

export interface RiskReportOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly buckets: Pick<Buckets, "hasConsistent">;
  readonly boot: Pick<Boot, "isConfirmed">;
  readonly order: Pick<OwnOrder, "unfinished">;
  readonly strays: Strays;
  readonly collections: Collections;
  readonly handoff: Handoff;
  readonly rebalancing: Pick<Rebalancing, "waitingFor">;
  readonly reaper: Reaper;
  readonly antiEntropy: AntiEntropy;
  readonly recordRepair: RecordRepair;
  readonly doorReports: Reports;
  /** Counts over the whole cluster. */
  readonly countConflicts: (timeoutMs: number, done: (counts: ConflictCounts) => void) => void;
}

export class RiskReport {
  readonly #options: RiskReportOptions;
  readonly #startedAtMs: number;
  /** Set when the links are composed. */
  links: () => readonly LinkRisk[] = () => [];

  constructor(options: RiskReportOptions) {
    this.#options = options;
    this.#startedAtMs = options.environment.clock.monotonicMs();
  }

  /** This member's own answer. */
  own(answer: (said: Message) => void): void {
    this.#options.collections.largest((collections) => answer({ ...this.#known(), collections }));
  }

  #known(): Omit<MessageOf<"risk-said">, "collections"> {
    const { environment, placements, handoff, reaper, antiEntropy, recordRepair } = this.#options;
    const partitions = Array.from({ length: environment.identity.partitions }, (_, partition) => partition);
    const { hintsPending, oldestHintAgeMs } = handoff.stats();
    const { count, oldest } = reaper.overdue();
    const nowMs = environment.clock.monotonicMs();
    return {
      kind: "risk-said",
      upMs: wholeMs(nowMs - this.#startedAtMs),
      filling: partitions.filter((partition) => placements.isSyncing(partition)),
      // A removal cannot be taken back, so for it a folder that may be an old copy has lost its votes.
      emptied: partitions.filter((partition) =>
        placements.isFolderInQuestion ? placements.isOwner(partition) : placements.isEmptied(partition),
      ),
      damaged: recordRepair.pending,
      hints: hintsPending,
      oldestHintAgeMs: wholeMs(oldestHintAgeMs),
      tombstones: count,
      oldestTombstone: oldest ?? undefined,
      compared: [...antiEntropy.comparedAtMs].map(([name, atMs]) => ({ name, agoMs: wholeMs(nowMs - atMs) })),
      faults: environment.faults.recent(),
      strays: this.#options.strays.count(),
      isUnconfirmed: !this.#options.boot.isConfirmed,
      isIndexing: this.#options.order.unfinished.length > 0,
    };
  }

  ask(timeoutMs: number, mayList: MayList, reply: Reply<RiskView>): void {
    const { environment, peers, membership, doorReports, countConflicts } = this.#options;
    const { self, clock } = environment;
    const names = membership.memberTable.members().map(({ name }) => name);
    const reachable = names.filter((name) => name === self || membership.seemsAlive(name));
    const deadlineAtMs = clock.monotonicMs() + timeoutMs;
    const answerSelf = (answer: (said: Message) => void): void => this.own(answer);
    // All questions go out at once, so a silent member uses up the time only once.
    let certificates: readonly MemberCertificate[] | undefined;
    let builds: ReadonlyMap<string, string> | undefined;
    let links: LinkFindings | undefined;
    let gathered: { readonly replies: Gathered; readonly conflicts: ConflictCounts } | undefined;
    const finish = (): void => {
      if (certificates && builds && links && gathered)
        reply(ok(this.#assess(gathered.replies, { ...gathered.conflicts, certificates, builds, links }, mayList)));
    };
    doorReports.ask(CERTIFICATE_TOPIC, timeoutMs, (reports) => {
      certificates = reports.ok ? certificatesOf(reports.value) : [];
      finish();
    });
    doorReports.ask(BUILD_TOPIC, timeoutMs, (reports) => {
      builds = reports.ok ? reports.value : new Map();
      finish();
    });
    this.#askLinks(timeoutMs, (found) => {
      links = found;
      finish();
    });
    peers.gather(reachable, { kind: "risk" }, deadlineAtMs, answerSelf, (replies) => {
      const leftMs = Math.max(1, deadlineAtMs - clock.monotonicMs());
      countConflicts(leftMs, (conflicts) => {
        gathered = { replies, conflicts };
        finish();
      });
    });
  }

  #askLinks(timeoutMs: number, done: (found: LinkFindings) => void): void {
    const links = this.links();
    const assess = (reports: Iterable<string>): void => done(linkFindings(links, reports, limits.tombstoneOldMs));
    if (links.length === 0) return assess([]);
    this.#options.doorReports.ask(LINK_TOMBSTONES_TOPIC, timeoutMs, (said) =>
      assess(said.ok ? said.value.values() : []),
    );
  }

  #assess(
    replies: Gathered,
    reported: ConflictCounts & Pick<RiskFacts, "certificates" | "builds" | "links">,
    mayList: MayList,
  ): RiskView {
    const { environment, membership, placements, rebalancing, buckets } = this.#options;
    const { identity, settings, clock } = environment;
    const said = new Map<string, MemberRisk>();
    for (const [name, answer] of replies) if (answer.kind === "risk-said") said.set(name, answer);
    const members = membership.memberTable.members();
    const awaited = rebalancing.waitingFor();
    const text = waitingText(awaited, members);
    const placed = Array.from({ length: identity.partitions }, (_, partition) => placements.of(partition));
    return assessRisk({
      replicas: identity.replicas,
      quorum: majority(Math.min(identity.replicas, members.length)),
      hasFallbacks: settings.hints,
      hasConsistent: buckets.hasConsistent,
      members: members.map(({ name }) => ({
        name,
        status: membership.status(name),
        clockAheadMs: membership.clockAheadMs(name),
        obstacle: membership.obstacleTo(name),
      })),
      owners: placed.map(({ reads }) => reads),
      voters: placed.map(({ named }) => named.writes),
      said,
      shown: (about) => withKeyHidden(about, mayList),
      areClocksTied: membership.areClocksTied,
      waiting: text === undefined ? undefined : { names: awaited.map(({ name }) => name), text },
      ...reported,
      nowMs: clock.wallMs(),
      comparedStaleMs: settings.antiEntropyIntervalMs * limits.comparedStaleRounds,
      tombstoneOldMs: limits.tombstoneOldMs,
    });
  }
}

/** Rounds a time for the message, which can only contain whole numbers from 0. */
function wholeMs(ms: number): number {
  return Math.max(0, Math.round(ms));
}
