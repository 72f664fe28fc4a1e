/** A cluster with the bucket `b`, and workers of its subscriptions that ask for changes when the test says so. */
import type { Outcome } from "../../../src/base/failure.js";
import type { BucketChange } from "../../../src/node/api/api.js";
import type { SubscriptionView } from "../../../src/node/api/subscriptions.js";
import { valued } from "../../../src/versions/key-state.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import type {
  LeasedChange,
  OpenSubscription,
  SubscriptionRequest,
  SubscriptionSaid,
  WorkOnSubscription,
} from "../../../src/wire/subscription-messages.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";

export function clusterWith(change: BucketChange = {}, members = 3) {
  const cluster = new TestCluster(1, { gossipIntervalMs: 250 }, { partitions: 64, replicas: 3 });
  for (let each = 1; each <= members; each++) cluster.start(`n${each}`);
  cluster.settle();
  valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").setBucketConfig("b", change, done)));
  /** Replaces what the key has. */
  const put = (key: string, value: string | undefined, more: Partial<PutCommand> & { sort?: string } = {}): void => {
    const { id } = cluster.node("n1").keyOf("b", key, undefined, more.sort);
    const { context } = valueOf(cluster.get("n1", key, { id }));
    valueOf(cluster.put("n1", key, value, { id, context, ...more }));
  };
  return { cluster, put };
}

export class Worker {
  constructor(
    readonly cluster: TestCluster,
    public at = "n1",
    readonly name = "job",
  ) {}

  open(more: Partial<OpenSubscription> = {}): this {
    valueOf(this.send({ kind: "open-subscription", key: "", prefix: "", isFromNow: false, ...more }));
    return this;
  }

  send(request: Partial<SubscriptionRequest>): Outcome<SubscriptionSaid> {
    const whole = { bucket: "b", name: this.name, hops: 0, lacksList: false, ...request } as SubscriptionRequest;
    return this.cluster.wait((done) => this.cluster.node(this.at).subscriptions.serve(whole, done));
  }

  /** Repeats the request while the members are changing their leader. */
  work(more: Partial<WorkOnSubscription> = {}): SubscriptionSaid {
    const request = { done: [], failed: [], working: [], returned: [], limit: 100, waitMs: 1_500, ...more };
    for (let attempt = 1; ; attempt++) {
      const outcome = this.send({ kind: "work-on-subscription", ...request });
      if (outcome.ok || attempt === 20 || !["quorum-not-met", "overloaded"].includes(outcome.failure.code))
        return valueOf(outcome);
      this.cluster.timeline.run(500);
    }
  }

  /** `key=value`, or `key=` for a delete. */
  text({ key, sort, got }: LeasedChange): string {
    const values = valued(this.cluster.stateOf({ ok: true, value: got })).map(({ value }) => this.cluster.text(value));
    return `${key}${sort ? `:${sort}` : ""}=${values.sort().join("|")}`;
  }

  /** Handles changes until none comes, and returns them sorted. A restart is `!` and its reason. */
  drain(fails: (key: string) => boolean = () => false): string[] {
    const handled: string[] = [];
    for (let said = this.work(), rounds = 0; rounds < 200; rounds++) {
      const { changes, restart } = said;
      const good = changes.filter(({ key }) => !fails(key));
      const failed = changes.filter(({ key }) => fails(key)).map(({ ticket }) => ({ ticket, problem: "no" }));
      const done = restart ? [restart.ticket] : good.map(({ ticket }) => ticket);
      handled.push(...(restart ? [`!${restart.reason}`] : good.map((each) => this.text(each))));
      if (done.length + failed.length === 0) return handled.sort();
      this.work({ done, failed, limit: 0 });
      said = this.work();
    }
    throw new Error(`the changes do not end: ${handled.slice(-10).join(" ")}`);
  }

  status(): SubscriptionView {
    const views = this.cluster.wait<Outcome<readonly SubscriptionView[]>>((done) =>
      this.cluster.node(this.at).subscriptions.list("b", done),
    );
    return valueOf(views).find(({ name }) => name === this.name) as SubscriptionView;
  }
}
