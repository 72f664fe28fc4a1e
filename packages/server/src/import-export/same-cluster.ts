/**
 * Detects that a different cluster, such as a restored one, has taken over the URL during an import or export. HTTP
 * requests alone would not notice that.
 */
import type { KvorumApi } from "../rest-client/api.js";
import { CliError, failedError } from "../terminal/exit.js";

const NAME = "cluster-changed";

/**
 * Checks that the cluster at the API's URL still has the id `cluster`, which it had when the command began. Does
 * nothing if `cluster` is undefined, or if the current id cannot be read.
 * @throws CliError if the node now belongs to a different cluster
 */
export async function refuseOtherCluster(api: KvorumApi, cluster: string | undefined): Promise<void> {
  const now = cluster && (await api.cluster().catch(() => undefined))?.cluster;
  if (now === undefined || now === cluster) return;
  const detail = `the cluster at ${api.http.url} was restored or replaced while this command ran (it was ${cluster}, and is ${now}): run the command again from its beginning`;
  throw failedError(NAME, "The nodes now belong to a different cluster", detail);
}

export function isOtherCluster(error: unknown): boolean {
  return error instanceof CliError && error.problem.type === `urn:kvorum:${NAME}`;
}
