/** Creates, changes and deletes the buckets of tables, each time on a majority of the members (decision 75). */
import { type Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import type { Reply } from "../api/api.js";
import type { DefinitionWatcher, TableBucket, TableBuckets } from "../api/table-buckets.js";
import type { Buckets } from "../membership/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Intake } from "../requests/intake.js";
import type { AdminQuorum } from "./admin-quorum.js";
import type { BucketAdmin } from "./bucket-admin.js";

export interface TableAdminOptions {
  readonly membership: Membership;
  readonly buckets: Buckets;
  readonly quorum: AdminQuorum;
  readonly bucketAdmin: Pick<BucketAdmin, "remove">;
  readonly intake: Pick<Intake, "enter">;
  readonly afterDeletion: (bucket: string, done: () => void) => void;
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
    const { intake, quorum } = this.#options;
    const answer = intake.enter(reply);
    if (answer !== undefined) quorum.hearMajority(answer);
  }

  revisionAfter(last: number): number {
    return this.#options.membership.stamp(last as Stamp);
  }

  refusalOf(table: TableBucket): Outcome<never> | undefined {
    return this.#options.buckets.tableRefusal(table);
  }

  define(table: TableBucket, reply: Reply<unknown>): void {
    const { intake, quorum, buckets } = this.#options;
    const answer = intake.enter(reply);
    if (answer !== undefined) quorum.change<true>((done) => buckets.defineTable(table, done), answer);
  }

  drop(bucket: string, revision: number, reply: Reply<unknown>): void {
    const { intake, bucketAdmin, afterDeletion } = this.#options;
    const answer = intake.enter(reply);
    if (answer === undefined) return;
    bucketAdmin.remove(bucket, revision as Stamp, (outcome) =>
      outcome.ok ? afterDeletion(bucket, () => answer(outcome)) : answer(outcome),
    );
  }
}
