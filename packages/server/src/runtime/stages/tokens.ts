/** The stage that sets up access control, before any API is served. */
import { requireTokens, revokeRestored } from "../first-tokens.js";
import type { Adapters } from "./adapters.js";
import type { Core } from "./core.js";
import type { Startup } from "./prepare.js";

/**
 * Revokes the tokens of a backup that was just restored, and creates the first tokens if the cluster requires tokens.
 */
export async function setUpTokens(
  { config, log }: Startup,
  { folder, primitives }: Adapters,
  { node, access }: Core,
): Promise<void> {
  const isRestored = await revokeRestored(access, folder.path, log);
  // A cluster that requires tokens keeps requiring them, also when a node is started without --auth.
  if (config.auth || ((config.newAdminToken || isRestored) && access.isRequired)) {
    const isFounder = node.membership.memberTable.members().length === 1;
    const { name, newAdminToken: isLost } = config;
    const joinToken = isFounder ? config.joinToken : undefined;
    await requireTokens({ access, primitives, name, joinToken, isLost, log, folder: folder.path });
  } else if (config.newAdminToken) {
    log("warn", "--new-admin-token is ignored: this cluster does not require tokens; --auth turns them on");
  }
}
