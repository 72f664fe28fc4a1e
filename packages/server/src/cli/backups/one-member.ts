/**
 * `kvorum restore DIR` and `kvorum check --data DIR`, for a directory that `kvorum backup --url URL --to DIR` has
 * written. That backup holds the whole cluster. But an operator's script may run these commands once for each node, and
 * expect each DIR to stand for the member at its URL. So they work on that member alone, unless an option of `restore`,
 * such as `--member` or `--rehearse`, asks for something else.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { FORMAT_FILE } from "../../storage/data-folder/format-file.js";
import { checkFolder, type FolderReport } from "../../storage/offline/check-folder.js";
import type { Cli } from "../cli.js";
import { usageError } from "../../terminal/exit.js";
import { printable } from "../../terminal/output.js";
import { chosen, restoreFrom, type ChoiceOptions } from "./restore.js";
import { inScratch } from "./scratch.js";

/** Whether `folder` is a backup destination with the backups of a cluster, rather than a copy of one data directory. */
export function isPlace(folder: string): boolean {
  return folder.startsWith("s3://") || (!existsSync(join(folder, FORMAT_FILE)) && existsSync(join(folder, "backups")));
}

/**
 * Chooses a backup of a whole cluster, and finds the member to which `kvorum backup --url` was pointed when that backup
 * was taken. Returns the member's name, and in `at` the backup's name. If no better backup exists, one that lacks too
 * many members or does not show one moment is accepted, because only this member is needed.
 */
export async function memberAtUrl(
  cli: Cli,
  options: ChoiceOptions,
): Promise<{ readonly member: string; readonly at: string }> {
  const { found } = await chosen(cli, options, { orFlawed: true });
  const { via, members } = found.backup;
  const names = members.map(({ name }) => name);
  const name = via ?? (names.length === 1 ? names[0] : undefined);
  if (name !== undefined) return { member: name, at: found.name };
  throw usageError(
    `${options.from} holds ${printable(names.join(", "))}: use restore --from, with --member for one of them, or with --rehearse to check all`,
  );
}

export async function checkMemberAtUrl(cli: Cli, from: string): Promise<FolderReport> {
  const choice = { from, at: undefined, key: undefined };
  const { member, at } = await memberAtUrl(cli, choice);
  cli.say(`checking ${printable(member)} in a temporary directory; restore --from --rehearse checks all members`);
  return await inScratch(cli, async (temporary) => {
    const data = join(temporary, "data");
    await restoreFrom(cli, { ...choice, at, data, member, newCluster: "check" });
    return await checkFolder(data);
  });
}
