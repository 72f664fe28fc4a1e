/** Translates a world's shape into the settings of one of its nodes. */
import { defaultSettings, type NodeSettings } from "@kvorum/core";
import type { WorldShape } from "./shape.js";

/** Short enough for several rounds in a run, long enough that most writes are complete before one. */
const ANTI_ENTROPY_INTERVAL_MS = 3_000;
/** Short, so that tombstones are reaped while faults still occur. */
const REAP_INTERVAL_MS = 500;
/** Longer than any message of this network is in flight, including stalled connections. */
const MESSAGE_LIFE_MS = 3_000;
/** So few that most registers need the journals. Tiny journals would lose receipts while the network still holds attempts. */
export const RECEIPTS_MAX = 12;

export function settingsOf(shape: WorldShape, zone: string, seeds: readonly string[]): NodeSettings {
  const { gossipIntervalMs, siblingsMax, requestsInFlightMax } = shape;
  const { handoffIntervalMs, hintRedirectAfterMs, fastPath } = { ...defaultSettings, ...shape };
  return {
    ...defaultSettings,
    zone,
    seeds,
    gossipIntervalMs,
    siblingsMax,
    requestsInFlightMax,
    handoffIntervalMs,
    hintRedirectAfterMs,
    fastPath,
    antiEntropyIntervalMs: ANTI_ENTROPY_INTERVAL_MS,
    reapIntervalMs: shape.reapIntervalMs ?? REAP_INTERVAL_MS,
    journalBytesMax: shape.journalBytesMax ?? defaultSettings.journalBytesMax,
    receiptsMax: shape.journalBytesMax === undefined ? RECEIPTS_MAX : defaultSettings.receiptsMax,
    messageLifeMs: MESSAGE_LIFE_MS,
    keepDeletesMinMs: REAP_INTERVAL_MS,
    ...shape.healers,
  };
}
