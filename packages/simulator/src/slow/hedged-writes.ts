/** Checks that no client or member sends a write to a second member while it can still expect an answer from the first. */
import type { Message } from "@kvorum/core";
import type { Report } from "../excuses.js";
import { Tally } from "../tally.js";
import type { Sent, Wire } from "./wire.js";

/** After so long without an answer, a member may be given up. */
const SILENCE_MS = 700;
/** A forwarded write that has little time left goes to the next owner after this share of it. */
const FIRST_TRY_SHARE = 1 / 3;

export function watchForHedgedWrites(wire: Wire, report: Report): void {
  /** By sender and write. */
  const lastAttempts = new Map<string, Sent>();
  /** By receiver and write: how many attempts it was sent. */
  const received = new Tally<string>();
  /** By `sender>receiver`. */
  const requests = new Map<string, Sent[]>();
  wire.on((sent) => {
    const { from, to, sentMs, message } = sent;
    if (sent.deadlineMs === 0) return;
    if (requests.get(`${from}>${to}`)?.push(sent) === undefined) requests.set(`${from}>${to}`, [sent]);
    for (const write of writesIn(message)) {
      const first = lastAttempts.get(`${from} ${write}`);
      lastAttempts.set(`${from} ${write}`, sent);
      received.mark(`${to} ${write}`);
      // A member that gets a write twice forwards it twice. The attempts of its sender are judged instead.
      if ((received.counts.get(`${from} ${write}`) ?? 0) > 1) continue;
      if (first === undefined || first.to === to || !first.sender.open || first.answeredMs !== undefined) continue;
      const waitedMs = sentMs - first.sentMs;
      if (waitedMs >= Math.min(SILENCE_MS, first.deadlineMs * FIRST_TRY_SHARE)) continue;
      if (isSilent(requests.get(`${from}>${first.to}`) ?? [], first.sentMs, sentMs)) continue;
      const what = `${from} sends a ${message.kind} to ${to} that has waited for only ${waitedMs.toFixed(0)} ms at ${first.to}`;
      report("no-write-is-hedged", `at ${(sentMs / 1_000).toFixed(3)} s, ${what}`);
    }
  });
}

/** Whether the receiver of these requests has answered none of them for long enough, or has left a ping waiting for so long since `sinceMs`. */
function isSilent(requests: readonly Sent[], sinceMs: number, nowMs: number): boolean {
  const heardMs = requests.reduce((latest, { answeredMs = 0 }) => Math.max(latest, answeredMs), 0);
  return requests.some(({ message, sender, sentMs, answeredMs = nowMs }) => {
    const fromMs = message.kind === "ping" ? sentMs : Math.max(sentMs, heardMs);
    return sender.open && answeredMs >= sinceMs && answeredMs - fromMs >= SILENCE_MS;
  });
}

/** The names that its writes keep through all their attempts. A write without a name cannot be repeated. */
function writesIn(message: Message): string[] {
  switch (message.kind) {
    case "put":
      return message.operation === undefined ? [] : [message.operation.id.join()];
    case "client-puts":
      return message.entries.map(({ operationId }) => operationId.join());
    case "transact":
      return message.idempotencyKey === undefined ? [] : [message.idempotencyKey];
    case "propose":
      return message.name === undefined ? [] : [`${message.function} ${message.id.join()} ${message.name.id}`];
    default:
      return [];
  }
}
