/** Chooses whether the import, export or live restore of a bucket reaches the cluster by the peer protocol or HTTP. */
import type { KvorumApi } from "../rest-client/api.js";
import { HttpStore } from "./http-store.js";
import { MemberStore } from "./member-store.js";
import { refuseOtherCluster } from "./same-cluster.js";
import type { BulkBucket, BulkStore } from "./store.js";

/**
 * Runs `work` with a {@link BulkStore} for the bucket, and then closes that. It prefers the members' peer ports, which
 * cost a fraction of HTTP's CPU time. It uses HTTP if they cannot be used, for example because a proxy or a container
 * network makes them unreachable.
 */
export async function withStore<T>(
  api: KvorumApi,
  bucket: BulkBucket,
  work: (store: BulkStore) => Promise<T>,
): Promise<T> {
  // `view` is undefined if the cluster's members cannot be read, for example because the token may not see them.
  const view = await api.cluster().catch(() => undefined);
  // A restore sets `skipsChecks` to store values that the bucket's schema or merge rules might refuse. Only the HTTP
  // API offers that, so the peer ports are not used then.
  const store =
    (view && !bucket.skipsChecks ? await MemberStore.open(api, bucket, view) : undefined) ??
    new HttpStore(api, bucket, view?.cluster);
  try {
    return await work(store);
  } finally {
    await store.close();
    // This throws if a different cluster now responds at the URL. That error deliberately overrides the result and any
    // other error, because what the earlier cluster has acknowledged may be gone.
    await refuseOtherCluster(api, view?.cluster);
  }
}
