/** Chooses how `import` and `export` reach the cluster. */
import type { KvorumApi } from "../rest-client/api.js";
import { HttpStore } from "./http-store.js";
import { MemberStore } from "./member-store.js";
import { refuseOtherCluster } from "./same-cluster.js";
import type { BulkBucket, BulkStore } from "./store.js";

/**
 * Runs `work` with the store of a bucket, and closes it. The members' peer ports cost a fraction of HTTP. They are used
 * if they can be reached from here, which a proxy or a container may prevent.
 */
export async function withStore<T>(
  api: KvorumApi,
  bucket: BulkBucket,
  work: (store: BulkStore) => Promise<T>,
): Promise<T> {
  // Undefined if the token may not see the members.
  const view = await api.cluster().catch(() => undefined);
  // Only HTTP can pass the checks by.
  const store =
    (view && !bucket.skipsChecks ? await MemberStore.open(api, bucket, view) : undefined) ??
    new HttpStore(api, bucket, view?.cluster);
  try {
    return await work(store);
  } finally {
    await store.close();
    // This replaces the result and other errors: what the earlier cluster has acknowledged may be gone.
    await refuseOtherCluster(api, view?.cluster);
  }
}
