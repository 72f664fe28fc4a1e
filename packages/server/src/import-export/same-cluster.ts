/** An import or export belongs to one cluster. HTTP alone does not notice that another one now answers at its URL. */
import type { KvorumApi } from "../rest-client/api.js";
import { CliError, failedError } from "../terminal/exit.js";

const NAME = "cluster-changed";

/** Does nothing if `cluster` is unknown, or if the node does not answer. @throws CliError if it is of another cluster */
export async function refuseOtherCluster(api: KvorumApi, cluster: string | undefined): Promise<void> {
  const now = cluster && (await api.cluster().catch(() => undefined))?.cluster;
  if (now === undefined || now === cluster) return;
  const detail = `the cluster at ${api.http.url} was restored or replaced while this command ran (it was ${cluster}, and is ${now}): run the command again from its beginning`;
  throw failedError(NAME, "The nodes now belong to a different cluster", detail);
}

export function isOtherCluster(error: unknown): boolean {
  return error instanceof CliError && error.problem.type === `urn:kvorum:${NAME}`;
}
