/** Tells the operator which tokens a restore brings back (I1175). */
import { join } from "node:path";
import { restoredTokens, type RestoredToken } from "@kvorum/core";
import { createPrimitives, factsOf, LOG_FOLDER } from "../../storage/offline/log-folder.js";
import { readFormat } from "../../storage/data-folder/format-file.js";
import { readMeta } from "../../storage/open-storage.js";
import type { Restored } from "../../backups/node/restore-folder.js";
import type { Cli } from "../cli.js";
import { plural, printable } from "../output.js";

const KINDS = { access: "token", join: "join token", link: "link" };

/** Names them on stderr, also with `--json`, and returns them. A member that returns to its cluster has none. */
export async function tellTokens(cli: Cli, restored: readonly Restored[]): Promise<readonly RestoredToken[]> {
  const primitives = await createPrimitives();
  const metas = [];
  for (const { data } of restored) {
    const isLmdb = (await readFormat(data))?.engine === "lmdb";
    const meta = await (isLmdb
      ? readMeta("lmdb", join(data, "lmdb"), primitives)
      : factsOf(join(data, LOG_FOLDER), primitives));
    if (meta !== "failed") metas.push(meta);
    else cli.say(`warning: the tokens in ${data} can't be read; check \`kvorum token list\` for revoked ones`);
  }
  const tokens = restoredTokens(primitives, metas, Date.now());
  if (tokens.length === 0) return tokens;
  cli.say(
    `warning: the backup brings back ${plural(tokens.length, "token")}. If you have revoked one since the backup, ` +
      "it is valid again: revoke it as soon as the restored cluster runs",
  );
  for (const { kind, name, revoke } of tokens) cli.say(printable(`  ${KINDS[kind]} ${name}: ${revoke}`));
  return tokens;
}
