/** Chooses how `import` and `export` reach the cluster. */
import type { KvorumApi } from "../rest-client/api.js";
import { HttpStore } from "./http-store.js";
import { MemberStore } from "./member-store.js";
import { refuseOtherCluster } from "./same-cluster.js";
import type { BulkBucket, BulkStore } from "./store.js";

/**
 * Runs `work` with a store for the bucket, and then closes the store. It prefers the members' peer ports, which cost a
 * fraction of HTTP's CPU time, and falls back to HTTP if a proxy or a container network makes them unreachable.
 */
export async function withStore<T>(
  api: KvorumApi,
  bucket: BulkBucket,
  work: (store: BulkStore) => Promise<T>,
): Promise<T> {
  // `view` is undefined if the token may not see the members.
  const view = await api.cluster().catch(() => undefined);
  // Only the HTTP API can skip the validation of values, so `skipsChecks` rules out the peer ports.
  const store =
    (view && !bucket.skipsChecks ? await MemberStore.open(api, bucket, view) : undefined) ??
    new HttpStore(api, bucket, view?.cluster);
  try {
    return await work(store);
  } finally {
    await store.close();
    // If the cluster was replaced, this error overrides the result and any other error: what the earlier cluster has
    // acknowledged may be gone.
    await refuseOtherCluster(api, view?.cluster);
  }
}
