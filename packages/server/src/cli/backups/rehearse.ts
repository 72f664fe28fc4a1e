/**
 * `kvorum restore --rehearse`: restores a backup into a temporary directory, starts its members on this machine, and
 * reports what they hold. So an operator knows that a backup can be restored before it is needed.
 */
import type { RestoredToken } from "@kvorum/core";
import { bytesOf } from "../../backups/cluster/catalog.js";
import { verdictOf } from "../../backups/cluster/choose.js";
import { isGood } from "../../backups/cluster/coverage.js";
import { checkFolder } from "../../storage/offline/check-folder.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { allKeys } from "../../import-export/all-keys.js";
import type { Cli } from "../cli.js";
import { exitCodes } from "../../terminal/exit.js";
import { formatBytes, plural, printable } from "../../terminal/output.js";
import { chosen, fetched, type ChoiceOptions } from "./restore.js";
import { patiently, withScratchCluster } from "./scratch-cluster.js";
import { inScratch } from "./scratch.js";
import { settleTokens } from "./tokens.js";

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
  let tokens: readonly RestoredToken[] = [];
  const rehearse = async (scratch: string): Promise<readonly Bucket[]> => {
    const restored = await fetched(cli, choice, { data: scratch, member: undefined, newCluster: undefined });
    for (const { name, data } of restored) {
      cli.say(`checking ${printable(name)}`);
      const { keys, bytes, damagedRecords, damagedFacts, problems } = await checkFolder(data);
      members.push({ name, keys, bytes, damages: damagedRecords.length + damagedFacts.length + problems.length });
    }
    tokens = await settleTokens(cli, restored);
    // Counting the keys is retried, because the temporary cluster has only just started. For a moment after its members
    // have agreed on the ring, one of them may still refuse to list a partition.
    return await withScratchCluster(cli, restored, found.backup.at, (api) => patiently(cli, () => counted(cli, api)));
  };
  const buckets = await inScratch(cli, rehearse, { bytes: bytesOf(found.backup) });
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
      tokens,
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

/**
 * Counts the keys of each bucket by listing them all, because `/v1/buckets` has no exact count in general: it gives the
 * number of keys on the member that has the most, and an estimate of the total.
 */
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
