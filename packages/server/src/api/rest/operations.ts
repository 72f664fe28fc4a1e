/** All operations of the HTTP API, in the order of the OpenAPI document. */
import { batchOperations } from "./batches/operations.js";
import { bucketOperations } from "./buckets/operations.js";
import { clientUpgradeOperations } from "./client-upgrade/operations.js";
import { clusterOperations } from "./cluster/operations.js";
import { conflictOperations } from "./conflicts/operations.js";
import { indexOperations } from "./indexes/operations.js";
import { keyOperations } from "./keys/operations.js";
import { linkUpgradeOperations } from "./link-upgrade/operations.js";
import { linkOperations } from "./links/operations.js";
import { nodeOperations } from "./node/operations.js";
import type { HttpOperation } from "./operation.js";
import { queryOperations } from "./queries/operations.js";
import { subscriptionOperations } from "./subscriptions/operations.js";
import { tableOperations } from "./tables/operations.js";
import { tokenOperations } from "./tokens/operations.js";
import { trafficOperations } from "./traffic/operations.js";
import { transactionOperations } from "./transactions/operations.js";
import { watchOperations } from "./watch/operations.js";

export const operations: readonly HttpOperation[] = [
  ...keyOperations,
  ...batchOperations,
  ...tableOperations,
  ...transactionOperations,
  ...watchOperations,
  ...subscriptionOperations,
  ...bucketOperations,
  ...indexOperations,
  ...queryOperations,
  ...clusterOperations,
  ...linkUpgradeOperations,
  ...clientUpgradeOperations,
  ...nodeOperations,
  ...conflictOperations,
  ...trafficOperations,
  ...tokenOperations,
  ...linkOperations,
];
