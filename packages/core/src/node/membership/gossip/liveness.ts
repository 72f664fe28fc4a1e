/**
 * Judges how alive each member seems to this node (Dynamo §4.8.3): by the time since its last heartbeat, by its reports
 * about its disk, and by whether its address is known. This decides which members receive requests. It never moves
 * data.
 */
import { FailureDetector } from "../../../gossip/detector.js";
import type { Member } from "../../../ring/members.js";
import type { MemberHealth, MemberStatus } from "../../api/api.js";
import type { ClusterClock } from "../clock/cluster-clock.js";
import type { DiskReport } from "./disk-report.js";
import { healthOf } from "./member-health.js";

export interface LivenessOptions {
  readonly self: string;
  readonly clock: ClusterClock;
  readonly gossipIntervalMs: number;
  readonly disks: DiskReport;
  /** For how many milliseconds this node's own disk has made no progress. */
  readonly diskStalledMs: () => number;
  /** Whether the address of the member with this instance id is known. */
  readonly hasAddress: (instance: number) => boolean;
}

export class Liveness {
  readonly #options: LivenessOptions;
  readonly #detector: FailureDetector;
  /** By how much this node's own last gossip round was delayed; 0 if that was less than half an interval. */
  #lateMs = 0;

  constructor(options: LivenessOptions) {
    this.#options = options;
    this.#detector = new FailureDetector({ intervalMs: options.gossipIntervalMs });
  }

  /** Starts to expect heartbeats of these members. */
  expect(members: Iterable<Member>): void {
    const now = this.#options.clock.monotonicMs();
    for (const { instance } of members) this.#detector.expect(instance, now);
  }

  heard(instances: Iterable<number>): void {
    const now = this.#options.clock.monotonicMs();
    for (const instance of instances) this.#detector.heard(instance, now);
  }

  heardIfOverdue(instance: number): void {
    if (this.#detector.status(instance, this.#options.clock.monotonicMs()) !== "up") this.heard([instance]);
  }

  /**
   * Tells the failure detector that this node's own gossip round was late, because its process was paused. It could not
   * receive heartbeats during that time, so the time does not count as silence of the other members.
   */
  wasLate(lateMs: number): void {
    this.#lateMs = lateMs > this.#options.gossipIntervalMs / 2 ? lateMs : 0;
    if (this.#lateMs > 0) this.#detector.observerStalled(lateMs);
  }

  /** Whether gossip has brought this node a heartbeat of the member with this instance id, since this node's start. */
  wasHeard(instance: number): boolean {
    return this.#detector.lastHeard(instance) !== undefined;
  }

  /** The member's status: up, suspect or down. Whether it is leaving does not matter here. */
  seems(member: Member): MemberStatus {
    const { self, clock, disks, hasAddress } = this.#options;
    if (member.name === self) return "up";
    const seems = this.#detector.status(member.instance, clock.monotonicMs());
    if (seems !== "down" && !hasAddress(member.instance)) return "joining";
    return seems === "up" && disks.stalledMs(member.instance) !== undefined ? "suspect" : seems;
  }

  status(member: Member): MemberStatus {
    return member.leaving ? "leaving" : this.seems(member);
  }

  /**
   * Returns a member's status (such as up, suspect or down) with the reasons for it, for operators. The caller passes
   * undefined for a node that is not a member, which is reported as down.
   */
  health(member: Member | undefined): MemberHealth {
    const { self, clock, disks, diskStalledMs } = this.#options;
    const isSelf = member?.name === self;
    const instance = isSelf ? undefined : member?.instance;
    const wasHeard = instance !== undefined && this.#detector.lastHeard(instance) !== undefined;
    const now = clock.monotonicMs();
    return healthOf({
      status: member === undefined ? "down" : this.status(member),
      isSelf,
      lateMs: this.#lateMs,
      silenceMs: wasHeard ? this.#detector.silenceMs(instance, now) : undefined,
      phi: instance === undefined ? undefined : this.#detector.phi(instance, now),
      diskStalledMs: isSelf ? diskStalledMs() : instance && disks.stalledMs(instance),
      clockAheadMs: isSelf || instance !== undefined ? clock.aheadMs(instance) : 0,
    });
  }
}
