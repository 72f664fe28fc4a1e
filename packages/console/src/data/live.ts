/**
 * The events of the node as signals. The node sends each event when it has changed. Only a visible page is connected,
 * because a browser opens at most six connections to one address for all its tabs.
 */
import { computed, effect, signal, type Signal } from "@preact/signals";
import type { LiveCluster, LiveCounts, LiveRing } from "./types.js";
import { ApiError, send } from "./api.js";
import { number } from "../parts/text.js";
import { eventsIn } from "./event-stream.js";
import { needsToken } from "./token.js";

export const cluster = signal<LiveCluster | undefined>(undefined);
export const ring = signal<LiveRing | undefined>(undefined);
export const counts = signal<LiveCounts | undefined>(undefined);

/** The number of keys that wait for a decision, with a plus if there may be more. Undefined if there is nothing to say. */
export const waitingText = computed(() => {
  const { undecided = 0, unchecked = 0, partial = false } = counts.value ?? {};
  if (undecided === 0) return unchecked > 0 ? "…" : undefined;
  return `${number(undecided)}${unchecked > 0 || partial ? "+" : ""}`;
});

/** How often the number of conflicts has changed. The first number that a page hears is no change: it has just asked for the list. */
export const conflictChanges = signal(0);
let lastCount: number | undefined;
effect(() => {
  const count = counts.value?.undecided;
  if (lastCount !== undefined && count !== lastCount) conflictChanges.value = conflictChanges.peek() + 1;
  lastCount = count ?? lastCount;
});

/** Each event of `/v1/events` by its name. */
const events: Readonly<Record<string, Signal<unknown>>> = { cluster, ring, counts };

export interface Connection {
  /** `forbidden`: the token may not see the cluster. */
  readonly state: "connecting" | "live" | "lost" | "forbidden";
  /** When the last event arrived, in milliseconds since the epoch; 0 if none did. */
  readonly heardAtMs: number;
  readonly why?: string;
}

export const connection = signal<Connection>({ state: "connecting", heardAtMs: 0 });
/** Whether the node has answered before and does not now, so that the shown data may be out of date. */
export const isStale = computed(() => connection.value.state === "lost" && connection.value.heardAtMs > 0);

/** The node sends something at least every two seconds. */
const SILENCE_MS = 6_000;
const RETRY_MS = 1_000;
/** Each refusal is a line in the audit log. */
const FORBIDDEN_RETRY_MS = 60_000;

let stop: AbortController | undefined;

/** Connects while the page is visible and does not wait for a token, for as long as it is open. */
export function followVisibility(): void {
  const look = (): void => {
    if (document.visibilityState === "hidden" || needsToken.peek()) {
      stop?.abort();
      stop = undefined;
    } else if (stop === undefined) {
      stop = new AbortController();
      void follow(stop.signal);
    }
  };
  document.addEventListener("visibilitychange", look);
  needsToken.subscribe((isNeeded) => {
    look();
    if (!isNeeded) return;
    // The next token may not be allowed to see this, and it would grow old meanwhile.
    for (const event of Object.values(events)) event.value = undefined;
    connection.value = { state: "connecting", heardAtMs: 0 };
  });
}

async function follow(until: AbortSignal): Promise<void> {
  while (!until.aborted) {
    const end = await listen(until);
    if (until.aborted) return;
    connection.value = { ...connection.peek(), ...end };
    await new Promise((resolve) => setTimeout(resolve, end.state === "forbidden" ? FORBIDDEN_RETRY_MS : RETRY_MS));
  }
}

/** Receives events until the connection ends. Returns the reason. */
async function listen(until: AbortSignal): Promise<Pick<Connection, "state" | "why">> {
  const silence = new AbortController();
  let timer = 0;
  const heard = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => silence.abort(), SILENCE_MS);
  };
  heard();
  try {
    const answer = await send("GET", "v1/events", { signal: AbortSignal.any([until, silence.signal]), timeoutMs: 0 });
    for await (const { name, data } of eventsIn(answer.body as ReadableStream<Uint8Array>)) {
      heard();
      const target = events[name];
      if (target !== undefined) target.value = JSON.parse(data);
      connection.value = { state: "live", heardAtMs: Date.now() };
    }
    return { state: "lost", why: "the node closed the connection" };
  } catch (error) {
    if (!(error instanceof ApiError)) return { state: "lost", why: `${location.host} is not responding` };
    return error.problem.status === 403 ? { state: "forbidden" } : { state: "lost", why: error.message };
  } finally {
    clearTimeout(timer);
  }
}
