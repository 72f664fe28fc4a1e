/**
 * Asks all members which data is at risk of being lost right now, and combines their responses (`GET /v1/risk`, I56).
 * The rules are in replication/risk.ts.
 */
import { withKeyHidden, type MayList } from "../../access/rights.js";
import { ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { all, type Task } from "../../base/task.js";
import { majority } from "../../quorum/needed.js";
import { BUILD_TOPIC } from "../../replication/build-risk.js";
import { CERTIFICATE_TOPIC, certificatesOf } from "../../replication/certificate-risk.js";
import { JOURNAL_TOPIC, journalFindings } from "../../replication/journal-risk.js";
import { LINK_TOMBSTONES_TOPIC, linkFindings, type LinkRisk } from "../../replication/link-risk.js";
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
import type { Boot } from "../boot/boot.js";
import type { Handoff } from "../handoff/handoff.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { OwnOrder } from "../order/own-order.js";
import type { Rebalancing } from "../rebalancing/compose.js";
import type { Gathered } from "../rpc/peers.js";
import type { Reaper } from "../tombstones/reaper.js";
import { askMembers, reachable, type Members } from "./ask-members.js";
import type { Collections } from "./collections.js";
import type { ApiReports } from "./api-reports.js";
import type { Overview } from "./overview.js";
import type { Strays } from "./strays.js";

export interface RiskReportOptions extends Members {
  readonly slowMembers: Pick<SlowMembers, "isSlow">;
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
  readonly apiReports: ApiReports;
  readonly overview: Pick<Overview, "countConflicts">;
  readonly scope: Scope;
}

export class RiskReport {
  readonly #options: RiskReportOptions;
  readonly #startedAtMs: number;
  /**
   * Returns the state of this cluster's links to other sites, for the report. The links are created after this object,
   * so this function is assigned later.
   */
  links: () => readonly LinkRisk[] = () => [];

  constructor(options: RiskReportOptions) {
    this.#options = options;
    this.#startedAtMs = options.environment.clock.monotonicMs();
  }

  /**
   * Responds with what this member contributes to the operator's report of data at risk (`GET /v1/risk`): for example
   * its undelivered hints, its damaged records, and its keys with the most items.
   */
  own(answer: (said: Message) => void): void {
    const { scope, collections } = this.#options;
    scope.start(collections.largest(), (largest) => answer({ ...this.#known(), collections: largest }));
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
      // `emptied` lists the partitions in which this member may have lost writes that it voted for. While its data
      // directory may be an old copy, list all its partitions, to be safe. This list decides whether removing another
      // member would lose acknowledged writes, and a removal cannot be undone.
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

  askMembers(names: readonly string[], timeoutMs: number): Task<Gathered> {
    return askMembers(this.#options, names, { kind: "risk" }, timeoutMs, (answer) => this.own(answer));
  }

  *ask(timeoutMs: number, mayList: MayList): Task<Outcome<RiskView>> {
    // Send all requests at once, so that a member which does not respond costs only one timeout.
    const [reported, { replies, conflicts }] = yield* all([this.#askReports(timeoutMs), this.#askRisks(timeoutMs)]);
    return ok(this.#assess(replies, { ...conflicts, ...reported }, mayList));
  }

  *#askReports(timeoutMs: number): Task<Pick<RiskFacts, "certificates" | "builds" | "journals" | "links">> {
    const links = this.links();
    const topics = [
      CERTIFICATE_TOPIC,
      BUILD_TOPIC,
      JOURNAL_TOPIC,
      ...(links.length > 0 ? [LINK_TOMBSTONES_TOPIC] : []),
    ];
    const none = new Map<string, string>();
    const [certificates = none, builds = none, journals = none, tombstones = none] = yield* all(
      topics.map((topic) => this.#options.apiReports.gather(topic, timeoutMs)),
    );
    const findings = linkFindings(links, tombstones.values(), limits.tombstoneOldMs);
    return { certificates: certificatesOf(certificates), builds, journals: journalFindings(journals), links: findings };
  }

  *#askRisks(timeoutMs: number): Task<{ replies: Gathered; conflicts: ConflictCounts }> {
    const { environment, overview } = this.#options;
    const deadlineAtMs = environment.clock.monotonicMs() + timeoutMs;
    const replies = yield* this.askMembers(reachable(this.#options), timeoutMs);
    const leftMs = Math.max(1, deadlineAtMs - environment.clock.monotonicMs());
    return { replies, conflicts: yield* overview.countConflicts(leftMs) };
  }

  #assess(
    replies: Gathered,
    reported: ConflictCounts & Pick<RiskFacts, "certificates" | "builds" | "journals" | "links">,
    mayList: MayList,
  ): RiskView {
    const { environment, membership, slowMembers, placements, rebalancing, buckets } = this.#options;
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
        isSlow: slowMembers.isSlow(name),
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

/** Rounds a duration for a message, whose fields can hold only non-negative integers. */
function wholeMs(ms: number): number {
  return Math.max(0, Math.round(ms));
}
