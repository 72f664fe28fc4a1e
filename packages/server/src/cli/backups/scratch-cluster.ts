/**
 * Runs the members of a backup in this process, as a temporary (*scratch*) cluster that is only read (I970). No single
 * member's files show what a client would have read, whereas a cluster merges the replicas of each key, and finishes
 * the transactions that the backup interrupted.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterView } from "@kvorum/core";
import { availableMemory, defaultMemory } from "../../config/memory.js";
import { openConfigOf } from "../../config/open-options.js";
import { ADMIN_TOKEN_FILE } from "../../storage/data-folder/member-key.js";
import type { RunningNode, Scratch } from "../../runtime/running-node.js";
import type { Restored } from "../../backups/node/restore-folder.js";
import type { KvorumApi } from "../../rest-client/api.js";
import type { Cli } from "../cli.js";
import { failedError, messageOf } from "../../terminal/exit.js";
import { plural, printable } from "../../terminal/output.js";

/**
 * A restore that reads a backup through a temporary cluster gives up if it has waited this long for that cluster
 * without any sign of progress.
 */
const STUCK_MS = 2 * 60_000;
/**
 * How long a restore waits while the number of hints in its temporary cluster, which runs the members of the backup,
 * does not fall. It then continues with a warning, because a hint may be waiting for a member that the backup lacks.
 */
const HINTS_STUCK_MS = 10_000;
const TELL_MS = 5_000;
const LOOK_MS = 100;
const CONNECTIONS = 16;

/**
 * Starts the restored members in this process as a temporary (*scratch*) cluster, calls `work` with the API of one of
 * them, and stops them again. `atMs` is the time of the backup. The members' wall clocks stand still at that time, so
 * that no value expires.
 */
export async function withScratchCluster<T>(
  cli: Cli,
  restored: readonly Restored[],
  atMs: number,
  work: (api: KvorumApi) => Promise<T>,
): Promise<T> {
  const nodes: RunningNode[] = [];
  const apis: KvorumApi[] = [];
  const scratch: Scratch = { atMs, peers: new Set() };
  const start = async (member: Restored, seeds: readonly string[]): Promise<void> => {
    const config = { ...configOf(member, seeds, restored.length), scratch };
    // The cluster from which the backup was taken may require access tokens that we do not have. So the first member is
    // told to create a new administrator's token and write it to a file, from which we read it. Authentication is
    // always turned on, so that this works the same for a cluster that required no tokens.
    nodes.push(await cli.services.runNode({ ...config, auth: true, newAdminToken: seeds.length === 0 }, () => {}));
  };
  try {
    cli.say(`starting ${plural(restored.length, "member")} of the backup in a temporary directory`);
    const [first, ...others] = restored as [Restored, ...Restored[]];
    await start(first, []);
    const seeds = [...scratch.peers];
    for (const started of await Promise.allSettled(others.map((member) => start(member, seeds))))
      if (started.status === "rejected") throw started.reason;
    const token = (await readFile(join(first.data, ADMIN_TOKEN_FILE), "utf8")).trim();
    // Connect with the temporary cluster's own token and without TLS. The token and certificates in the user's
    // environment belong to the live cluster.
    apis.push(
      ...nodes.map(({ httpAddress }) => cli.apiOf({ url: `http://${httpAddress}`, token, tls: "" }, CONNECTIONS)),
    );
    const failure = await Promise.race([built(cli, nodes), ...nodes.map(({ failed }) => failed)]);
    if (failure !== undefined) throw failure;
    const names = restored.map(({ name }) => name);
    await patiently(cli, async () => (await awaitedBy(apis, names)) ?? {});
    await hintsDelivered(cli, apis);
    return await work(apis[0] as KvorumApi);
  } finally {
    for (const { http } of apis) http.close();
    await Promise.all(nodes.map((node) => node.stop()));
  }
}

/**
 * The configuration of one member of the temporary cluster through which a backup is read. All members share this
 * machine's memory. They also share one thread, so in a large cluster each gossips less often.
 */
function configOf(
  { name, data }: Restored,
  seeds: readonly string[],
  members: number,
): ReturnType<typeof openConfigOf> {
  const config = openConfigOf({
    name,
    data,
    seeds,
    listen: "127.0.0.1:0",
    http: "127.0.0.1:0",
    memory: defaultMemory(availableMemory(), members),
    gossipInterval: `${Math.max(100, 25 * members)}ms`,
    handoffInterval: "200ms",
  });
  // A hint for a member that the backup lacks is delivered to another owner only after `messageLifeMs`, so that is
  // shortened. It is normally long, to outlast messages in flight: a running write could otherwise count two copies on
  // one disk, and a tombstone could be removed before an older state arrives. Neither can happen here, because no
  // client writes, and the collection of tombstones is put off for a day.
  return { ...config, messageLifeMs: 1_000, reapIntervalMs: 24 * 3_600_000 };
}

async function built(cli: Cli, nodes: readonly RunningNode[]): Promise<undefined> {
  const telling = setInterval(() => cli.say("waiting: the members build their sorted index of keys"), TELL_MS).unref();
  await Promise.all(nodes.map((node) => node.built)).finally(() => clearInterval(telling));
}

/**
 * Calls `attempt` until it returns an object, which is the result. Until then, `attempt` returns a text that says what
 * it is waiting for, or throws an error, whose message counts as such a text. That text is printed every few seconds.
 * If it has not changed for {@link STUCK_MS}, this function throws.
 */
export async function patiently<T extends object>(cli: Cli, attempt: () => Promise<T | string>): Promise<T> {
  let last = "";
  let changedMs = performance.now();
  for (let toldMs = changedMs; ; await sleep(LOOK_MS)) {
    const awaited = await attempt().catch(messageOf);
    if (typeof awaited !== "string") return awaited;
    const nowMs = performance.now();
    if (awaited !== last) {
      last = awaited;
      changedMs = nowMs;
    }
    if (nowMs - changedMs > STUCK_MS) {
      throw failedError("not-restored", "Not restored", `the restored members stopped making progress: ${awaited}`);
    }
    if (nowMs - toldMs < TELL_MS) continue;
    toldMs = nowMs;
    cli.say(printable(`waiting: ${awaited}`));
  }
}

/**
 * What the temporary cluster that runs a backup's members (`names`) is still waiting for. Undefined once they reach
 * each other, agree on the ring, and move no data. This function also removes the members that the backup lacks, for
 * which the cluster would wait forever.
 */
async function awaitedBy(apis: readonly KvorumApi[], names: readonly string[]): Promise<string | undefined> {
  const views: ClusterView[] = await Promise.all(apis.map((api) => api.cluster()));
  const members = views.flatMap((view) => view.members);
  const unseen = members.find(({ name, status }) => names.includes(name) && ["down", "suspect"].includes(status));
  if (unseen !== undefined) return `${unseen.name} is not reached yet`;
  const absent = views[0]?.members.find(({ name }) => !names.includes(name));
  if (absent !== undefined) {
    await apis[0]?.remove(absent.name, { force: true, loseWrites: true });
    return `${absent.name} is being removed`;
  }
  const transfers = views.flatMap((view) => view.transfers);
  const keys = transfers.reduce((sum, { done }) => sum + done, 0);
  if (transfers.length > 0)
    return `${plural(transfers.length, "transfer")} between the members, at ${plural(keys, "key")}`;
  return views.every(({ settled }) => settled) ? undefined : "the members do not agree on the ring yet";
}

/**
 * Waits for hinted handoff. A write that only fallbacks have stored is on none of its owners until its hint is
 * delivered, so a read could miss it. If the number of hints has not fallen for {@link HINTS_STUCK_MS}, this prints a
 * warning and returns anyway.
 */
async function hintsDelivered(cli: Cli, apis: readonly KvorumApi[]): Promise<void> {
  let fewest = Infinity;
  let changedMs = 0;
  await patiently(cli, async () => {
    const views = await Promise.all(apis.map((api) => api.cluster()));
    const count = views.reduce((sum, { hints }) => sum + hints.count, 0);
    if (count < fewest) {
      fewest = count;
      changedMs = performance.now();
    }
    if (count === 0) return {};
    if (performance.now() - changedMs < HINTS_STUCK_MS) return `the members deliver ${plural(count, "hint")}`;
    cli.say(`warning: ${plural(count, "hint")} can't be delivered, so writes that only fallbacks took may be missing`);
    return {};
  });
}
