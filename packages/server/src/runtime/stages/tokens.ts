/** The stage that sets up access control, before any API is served. */
import { refuseExposure } from "../../config/exposure.js";
import { requireTokens, revokeRestored } from "../first-tokens.js";
import type { Adapters } from "./adapters.js";
import type { Core } from "./core.js";
import type { Startup } from "./prepare.js";

/**
 * Revokes the tokens of a backup that was just restored. With `--auth`, it then turns access control on, and creates
 * the first tokens if they are missing: an administrator's and, if this is the only member, the configured join token.
 * In a cluster that requires tokens already, it also does that after a restore. With `--new-admin-token`, such a
 * cluster gets a new administrator's token even if it has one.
 */
export async function setUpTokens(
  { config, log }: Startup,
  { folder, primitives }: Adapters,
  { node, access }: Core,
): Promise<void> {
  const isRestored = await revokeRestored(access, node.links, folder.path, log);
  // A cluster that requires tokens keeps requiring them, also when a node is started without --auth. So such a node too
  // must create an administrator's token if a restore has revoked it, or the operator has lost it.
  if (config.auth || ((config.newAdminToken || isRestored) && access.isRequired)) {
    const isFounder = node.membership.memberTable.members().length === 1;
    const { name, newAdminToken: isLost } = config;
    const joinToken = isFounder ? config.joinToken : undefined;
    await requireTokens({ access, primitives, name, joinToken, isLost, log, folder: folder.path });
  } else if (config.newAdminToken) {
    log("warn", "--new-admin-token is ignored: this cluster does not require tokens; --auth turns them on");
  }
  // A node may listen on a public address only if it requires tokens, or with `--insecure`. The check of that before
  // the start assumed that a node with a join token will require them. But it may have bootstrapped a cluster of its
  // own, or joined one that ignores the token. So check again without that assumption.
  if (!access.isRequired) refuseExposure({ ...config, joinToken: undefined });
}
