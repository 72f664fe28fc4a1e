/** Explains a member's status as text for people (Dynamo §4.8.3: "a purely local notion of failure detection"). */
import { clockErrorText } from "../../../base/duration-text.js";
import { limits } from "../../../base/limits.js";
import { PHI_DOWN, PHI_SUSPECT } from "../../../gossip/detector.js";
import type { MemberHealth, MemberStatus } from "../../api/api.js";

export interface Signs {
  readonly status: MemberStatus;
  readonly isSelf: boolean;
  /**
   * Milliseconds since the member's last heartbeat, without the time in which this node was paused. Undefined if none
   * has arrived since this node's start.
   */
  readonly silenceMs: number | undefined;
  /** The failure detector's level of suspicion for the member. Undefined for this node itself. */
  readonly phi: number | undefined;
  /** By how much this node's own last gossip round was delayed. */
  readonly lateMs: number;
  /** For how many milliseconds the member's disk has made no progress. */
  readonly diskStalledMs?: number | undefined;
  /** By how many milliseconds the member's wall clock is ahead of the cluster's time; 0 if it agrees. */
  readonly clockAheadMs?: number;
}

/** The highest value of phi that is shown. Larger ones say no more: the member is down in any case. */
const PHI_SHOWN_MAX = 1_000;

export function healthOf(signs: Signs): MemberHealth {
  const { isSelf, silenceMs, phi } = signs;
  return {
    phi: phi === undefined ? null : Math.round(Math.min(phi, PHI_SHOWN_MAX) * 100) / 100,
    heardMsAgo: isSelf || silenceMs === undefined ? null : Math.round(silenceMs),
    why: whyOf(signs) + clockText(signs),
  };
}

function clockText({ clockAheadMs = 0 }: Signs): string {
  return clockAheadMs === 0 ? "" : `; its clock is ${clockErrorText(clockAheadMs)}`;
}

function whyOf({ status, isSelf, silenceMs, phi = 0, lateMs, diskStalledMs = 0 }: Signs): string {
  const hangs = diskStalledMs >= limits.diskStallMs ? `its disk has written nothing for ${seconds(diskStalledMs)}` : "";
  if (isSelf && hangs !== "") return `this node; ${hangs}`;
  if (isSelf)
    return lateMs > 0
      ? `this node; it was paused for ${seconds(lateMs)}, which does not count as silence of others`
      : "this node";
  if (status === "leaving") return "asked to leave; its data is moved first";
  if (status === "joining") return "in the ring, and has not said where it is reached";
  if (silenceMs === undefined) return "not heard since this node was started";
  const silent = `silent for ${seconds(silenceMs)}`;
  if (status === "suspect" && hangs !== "") return `heard ${seconds(silenceMs)} ago, but ${hangs}`;
  if (status === "suspect") return `${silent}: phi is ${phi.toFixed(1)}, and suspicion begins at ${PHI_SUSPECT}`;
  if (status === "down") return `${silent}: phi is above ${PHI_DOWN}`;
  return `heard ${seconds(silenceMs)} ago`;
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
