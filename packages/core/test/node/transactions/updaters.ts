/** Clients that update one register as the client package does: read, think, write on a condition, and again after a loss. */
import type { Bank } from "./bank.js";

/** `thinkMs` gives undefined for an update that decides against writing. */
export function updateAtOnce(
  { cluster }: Bank,
  clients: number,
  each: number,
  thinkMs: (client: number) => number | undefined,
) {
  const { timeline } = cluster;
  const { id } = cluster.node("n1").keyOf("a", "x");
  const owner = cluster.node("n1").place(id).preferenceList[0] as string;
  const counts = { attempts: 0, successes: 0, longestMs: 0 };
  let running = clients;
  const update = (client: number, left: number, sinceMs = timeline.nowMs): void => {
    if (left === 0) return void running--;
    const write = (version: string | undefined): void => {
      counts.attempts++;
      const condition = version === undefined ? { ifAbsent: true } : { ifMatch: [version] };
      cluster.begin(owner, "x", "1", ({ ok }) => (ok ? won() : update(client, left, sinceMs)), { id, ...condition });
    };
    const won = (): void => {
      counts.successes++;
      counts.longestMs = Math.max(counts.longestMs, timeline.nowMs - sinceMs);
      update(client, left - 1);
    };
    const think: Parameters<typeof cluster.beginGet>[2] = (read) => {
      const ms = thinkMs(client);
      if (!read.ok) update(client, left, sinceMs);
      else if (ms === undefined) update(client, left - 1);
      else timeline.after(ms, () => write(read.value.version));
    };
    cluster.beginGet(owner, "x", think, { id, lostForMs: Math.ceil(timeline.nowMs - sinceMs) });
  };
  for (let client = 0; client < clients; client++) update(client, each);
  timeline.until(() => running === 0, 600_000, "all updates");
  return counts;
}
