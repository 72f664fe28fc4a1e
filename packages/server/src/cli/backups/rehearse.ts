/**
 * `kvorum restore --rehearse`: restores a backup into a temporary folder, starts its members on this machine, and says
 * what they have. So a backup is known to come back before it is needed.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterView } from "@kvorum/core";
import { openConfigOf } from "../../config/open-options.js";
import type { NodeConfig } from "../../config/node-config.js";
import { ADMIN_TOKEN_FILE } from "../../data-folder/member-key.js";
import type { RunningNode } from "../../runtime/running-node.js";
import { verdictOf } from "../../tools/backups/choose.js";
import { isGood } from "../../tools/backups/coverage.js";
import { checkFolder } from "../../tools/check-folder.js";
import type { Restored } from "../../tools/restore-folder.js";
import type { KvorumApi } from "../api.js";
import { allKeys } from "../bulk/all-keys.js";
import type { Cli } from "../cli.js";
import { exitCodes, failedError, messageOf } from "../exit.js";
import { formatBytes, plural, printable } from "../output.js";
import { chosen, fetched, type ChoiceOptions } from "./restore.js";
import { inScratch } from "./scratch.js";

/** A rehearsal fails if its members get no further for so long. */
const STUCK_MS = 2 * 60_000;
const TELL_MS = 5_000;
const LOOK_MS = 250;

interface Member {
  readonly name: string;
  readonly keys: number;
  readonly bytes: number;
  readonly damages: number;
}

interface Bucket {
  readonly name: string;
  readonly keys: number;
}

export async function rehearsed(
  cli: Cli,
  options: ChoiceOptions & { readonly json: boolean | undefined },
): Promise<void> {
  const choice = await chosen(cli, options, { orFlawed: true });
  const { found, skipped } = choice;
  const { name: backup, state, missing } = found;
  const members: Member[] = [];
  const buckets = await inScratch(cli, async (scratch) => {
    const restored = await fetched(cli, choice, { data: scratch, member: undefined, newCluster: undefined });
    for (const { name, data } of restored) {
      cli.say(`checking ${printable(name)}`);
      const { keys, bytes, damagedRecords, damagedFacts, problems } = await checkFolder(data);
      members.push({ name, keys, bytes, damages: damagedRecords.length + damagedFacts.length + problems.length });
    }
    return await bucketsOf(cli, restored);
  });
  const isDamaged = members.some(({ damages }) => damages > 0);
  if (isDamaged || state !== "whole" || skipped.length > 0) cli.exit = exitCodes.failed;
  const at = new Date(found.backup.at).toISOString();
  if (options.json === true) {
    return await cli.printJson({
      at,
      cluster: found.backup.cluster,
      backup,
      state,
      paused: found.backup.paused,
      members,
      missing,
      skipped,
      buckets,
    });
  }
  const verdict = !isGood(state) ? `is ${verdictOf(found)}` : isDamaged ? "has damage" : "comes back";
  const lines = [
    `the backup of ${at} ${verdict}`,
    ...members.map(({ name, keys, bytes, damages }) => {
      const damage = damages === 0 ? "" : `, ${plural(damages, "damage")}`;
      return `member ${printable(name)}: ${plural(keys, "record")}, ${formatBytes(bytes)}${damage}`;
    }),
    ...missing.map(({ name, why }) => `member ${printable(name)} is missing: ${printable(why)}`),
    ...buckets.map(({ name, keys }) => `bucket ${name}: ${plural(keys, "key")}`),
  ];
  await cli.print(`${lines.join("\n")}\n`);
}

/** Starts the restored members as a cluster of their own, and counts the keys of its buckets. */
async function bucketsOf(cli: Cli, restored: readonly Restored[]): Promise<readonly Bucket[]> {
  const nodes: RunningNode[] = [];
  const apis: KvorumApi[] = [];
  try {
    cli.say(`starting ${plural(restored.length, "member")}`);
    for (const { name, data } of restored) {
      const seeds = nodes.slice(0, 1).map(({ peerAddress }) => peerAddress);
      const local = { listen: "127.0.0.1:0", http: "127.0.0.1:0", gossipInterval: "200ms" };
      // Both addresses are set, so this is the configuration of a node that listens.
      const config = openConfigOf({ name, data, seeds, ...local }) as NodeConfig;
      // The cluster may have asked for tokens that we do not have. So this one always does, and gives us one.
      nodes.push(await cli.services.runNode({ ...config, auth: true, newAdminToken: seeds.length === 0 }, () => {}));
    }
    cli.say("waiting until the members have built their order of keys");
    const failure = await Promise.race([
      Promise.all(nodes.map(({ built }) => built)),
      ...nodes.map(({ failed }) => failed),
    ]);
    if (failure instanceof Error) throw failure;
    const token = (await readFile(join(restored[0]?.data as string, ADMIN_TOKEN_FILE), "utf8")).trim();
    apis.push(...nodes.map(({ httpAddress }) => cli.apiOf({ url: `http://${httpAddress}`, token }, 1)));
    const names = restored.map(({ name }) => name);
    // Counting is repeated too: for a moment after it has settled, a member may still refuse to list a partition.
    return await patiently(
      cli,
      async () => (await awaitedBy(apis, names)) ?? (await counted(cli, apis[0] as KvorumApi)),
    );
  } finally {
    for (const { http } of apis) http.close();
    await Promise.all(nodes.map((node) => node.stop()));
  }
}

/** Repeats `attempt` while it fails or says what it waits for, and tells the user that. */
async function patiently<T extends object>(cli: Cli, attempt: () => Promise<T | string>): Promise<T> {
  let last = "";
  let changedMs = performance.now();
  for (let toldMs = changedMs; ; await sleep(LOOK_MS)) {
    const awaited = await attempt().catch(messageOf);
    if (typeof awaited !== "string") return awaited;
    const nowMs = performance.now();
    if (awaited !== last) [last, changedMs] = [awaited, nowMs];
    if (nowMs - changedMs > STUCK_MS) {
      throw failedError("not-restored", "The cluster did not start", `the restored members got no further: ${awaited}`);
    }
    if (nowMs - toldMs < TELL_MS) continue;
    toldMs = nowMs;
    cli.say(printable(`waiting: ${awaited}`));
  }
}

/** What the cluster still waits for. It would wait for ever for members that the backup lacks, so those are removed. */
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

/** Lists all keys, because the counts of `/v1/buckets` are only those of the fullest member. */
async function counted(cli: Cli, api: KvorumApi): Promise<readonly Bucket[]> {
  const buckets: Bucket[] = [];
  for (const { name } of (await api.json<{ buckets: readonly Bucket[] }>("/v1/buckets")).buckets) {
    cli.say(`counting the keys of ${name}`);
    const isOrdered = await api.isOrdered(name);
    let keys = 0;
    for await (const _ of allKeys(api, { name, isOrdered })) keys++;
    buckets.push({ name, keys });
  }
  return buckets;
}
