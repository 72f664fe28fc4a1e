/**
 * Creates, changes and deletes the buckets that store the tables of the DynamoDB API. Each change is stored on a
 * majority of the members (decision 75).
 */
import type { Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import { wait } from "../../base/task.js";
import type { Reply } from "../api/api.js";
import type { DefinitionWatcher, TableBucket, TableBuckets } from "../api/table-buckets.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { AdminQuorum } from "./admin-quorum.js";
import type { BucketAdmin } from "./bucket-admin.js";
import type { AdminRequests } from "./requests.js";

export interface TableAdminOptions {
  readonly membership: Membership;
  readonly buckets: Buckets;
  readonly quorum: AdminQuorum;
  readonly bucketAdmin: Pick<BucketAdmin, "remove">;
  readonly requests: AdminRequests;
}

export class TableAdmin implements TableBuckets {
  readonly #options: TableAdminOptions;

  constructor(options: TableAdminOptions) {
    this.#options = options;
  }

  follow(watcher: DefinitionWatcher): void {
    this.#options.buckets.definitions.follow(watcher);
  }

  learn(reply: Reply<unknown>): void {
    this.#options.requests.take(this.#options.quorum.hearMajority(), reply);
  }

  revisionAfter(last: number): number {
    return this.#options.membership.stamp(last as Stamp);
  }

  refusalOf(table: TableBucket): Outcome<never> | undefined {
    return this.#options.buckets.tableRefusal(table);
  }

  define(table: TableBucket, reply: Reply<unknown>): void {
    const { requests, quorum, buckets } = this.#options;
    const publish = wait<Outcome<true>>((done) => buckets.defineTable(table, done));
    requests.take(quorum.change(publish), reply, "unknown");
  }

  drop(bucket: string, revision: number, reply: Reply<unknown>): void {
    const { requests, bucketAdmin } = this.#options;
    requests.take(bucketAdmin.remove(bucket, revision as Stamp), reply, "unknown");
  }
}
