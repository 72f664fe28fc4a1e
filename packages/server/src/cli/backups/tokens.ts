/**
 * Lists the tokens in restored data directories, and has the restored cluster revoke them, because they may have been
 * revoked since the backup. Only those that the operator has named stay valid (I1175).
 */
import { join } from "node:path";
import { restoredTokens, type RestoredToken } from "@kvorum/core";
import { createPrimitives, factsOf, LOG_FOLDER } from "../../storage/offline/log-folder.js";
import { readFormat } from "../../storage/data-folder/format-file.js";
import { orderRevocation } from "../../storage/data-folder/restored-tokens.js";
import { readMeta } from "../../storage/open-storage.js";
import type { Restored } from "../../backups/node/restore-folder.js";
import type { Cli } from "../cli.js";
import { plural, printable } from "../../terminal/output.js";

const KINDS = { access: "token", join: "join token", link: "link" };

export interface TokenFate extends RestoredToken {
  /** Whether the restored cluster accepts the token. */
  readonly kept: boolean;
}

/**
 * Decides which of the backup's tokens the restored cluster revokes, and lists them all on stderr, also with `--json`.
 * The backup cannot know which tokens were revoked after it was taken, so all are revoked but those in `keep`, which
 * has the names or ids from `--keep-tokens`, or `all`. A member that is restored into its running cluster starts empty, and so brings
 * no tokens back.
 */
export async function settleTokens(
  cli: Cli,
  restored: readonly Restored[],
  keep: readonly string[] = [],
): Promise<TokenFate[]> {
  const isNamed = ({ name, id = "" }: RestoredToken): boolean => [name, id, "all"].some((each) => keep.includes(each));
  const tokens = (await tokensIn(cli, restored)).map((token) => ({ ...token, kept: isNamed(token) }));
  const kept = tokens.filter((token) => token.kept);
  const revoked = tokens.filter((token) => !token.kept);
  for (const { data, mode } of restored)
    if (mode === "new-cluster")
      await orderRevocation(data, {
        kept: kept.flatMap(({ id }) => id ?? []),
        keptLinks: kept.flatMap(({ kind, name }) => (kind === "link" ? name : [])),
      });
  for (const each of keep) {
    if (each !== "all" && !tokens.some(({ name, id }) => each === name || each === id))
      cli.say(printable(`warning: --keep-tokens names ${each}, which is no token of this backup`));
  }
  if (revoked.length > 0) {
    cli.say(
      `the backup cannot know which tokens were revoked since, so the restored cluster revokes ${plural(revoked.length, "token")}; ` +
        "--keep-tokens keeps some or all. If no administrator's token is left, each node writes one to its file admin-token",
    );
    for (const { kind, name } of revoked) cli.say(printable(`  ${KINDS[kind]} ${name}`));
  }
  if (kept.length > 0) {
    cli.say(
      `warning: the backup brings back ${plural(kept.length, "token")}. If you have revoked one since the backup, ` +
        "it is valid again: revoke it as soon as the restored cluster runs",
    );
    for (const { kind, name, revoke } of kept) cli.say(printable(`  ${KINDS[kind]} ${name}: ${revoke}`));
  }
  return tokens;
}

async function tokensIn(cli: Cli, restored: readonly Restored[]): Promise<readonly RestoredToken[]> {
  const primitives = await createPrimitives();
  const metas = [];
  for (const { data } of restored) {
    const isLmdb = (await readFormat(data))?.engine === "lmdb";
    const meta = await (isLmdb
      ? readMeta("lmdb", join(data, "lmdb"), primitives)
      : factsOf(join(data, LOG_FOLDER), primitives));
    if (meta !== "failed") metas.push(meta);
    else cli.say(`warning: the tokens in ${data} can't be read, so --keep-tokens may miss some`);
  }
  return restoredTokens(primitives, metas, Date.now());
}
