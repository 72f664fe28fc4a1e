/** The overview of the cluster: whether it works and what to do, then its members, and where the copies are. */
import { useState } from "preact/hooks";
import { link } from "../../app/router.js";
import { get } from "../../data/api.js";
import { cluster, ring } from "../../data/live.js";
import { useResource, type Resource } from "../../data/resource.js";
import type { LinkStatus, RiskView } from "../../data/types.js";
import { Icon } from "../../parts/icon.js";
import { Loading } from "../../parts/states.js";
import { count } from "../../parts/text.js";
import { Chart } from "../traffic/chart.js";
import { hourOf } from "../traffic/hour.js";
import type { TrafficDocument } from "../traffic/types.js";
import { Jobs } from "./jobs.js";
import { Links } from "./links.js";
import { Members, type UsageDocument } from "./members.js";
import { PlanChange } from "./plan.js";
import { Ring } from "./ring.js";
import { Subscriptions, type SubscriptionStatus } from "./subscriptions.js";
import { Verdict } from "./verdict.js";

const EVERY_MS = 5_000;

export function ClusterPage() {
  const view = cluster.value;
  const risk = useReport<RiskView>("v1/risk");
  const usage = useReport<UsageDocument>("v1/usage");
  const traffic = useReport<TrafficDocument>("v1/traffic").value?.members ?? [];
  const links = useReport<{ readonly links: readonly LinkStatus[] }>("v1/links").value?.links ?? [];
  const subscribed = useReport<{ readonly subscriptions: readonly SubscriptionStatus[] }>("v1/subscriptions");
  const hour = hourOf(traffic);
  const [isPlanning, setPlanning] = useState(false);
  return (
    <div class="page">
      <header class="head">
        <h1>Cluster</h1>
        {view !== undefined && (
          <>
            <p class="dim">
              {count(view.members.length, "member")}, {count(view.partitions, "partition")},{" "}
              {count(view.replicas, "replica", "replicas")} of each
            </p>
            <div class="acts">
              <button type="button" class="btn" onClick={() => setPlanning(true)}>
                Plan a change…
              </button>
            </div>
            {isPlanning && <PlanChange cluster={view} close={() => setPlanning(false)} />}
          </>
        )}
      </header>
      <Verdict of={risk} />
      <section aria-labelledby="members">
        <h2 id="members">Members</h2>
        {view === undefined ? (
          <Loading what="members" rows={3} />
        ) : (
          <>
            <Members of={view} usage={usage.value} traffic={traffic} />
            {view.unmetWeights !== undefined && (
              <p class="unmet-weights">
                <Icon shape="open" /> {view.unmetWeights}
              </p>
            )}
            <Jobs members={view.members.map(({ name }) => name)} />
          </>
        )}
      </section>
      <Links of={links} />
      <Subscriptions of={subscribed.value?.subscriptions ?? []} />
      <div class="beside">
        <section aria-labelledby="replicas">
          <h2 id="replicas">Replicas</h2>
          {view !== undefined && ring.value !== undefined && <Ring cluster={view} ring={ring.value} />}
        </section>
        <section aria-labelledby="requests">
          <h2 id="requests">
            Requests <a href={link("traffic")}>More</a>
          </h2>
          {hour !== undefined && (
            <div class="charts">
              <Chart hour={hour} figure="reads" />
              <Chart hour={hour} figure="writes" />
              <Chart hour={hour} figure="readP99" />
              <Chart hour={hour} figure="writeP99" />
            </div>
          )}
        </section>
      </div>
    </div>
  );
}

/** A document that all members are asked for. It is loaded again at once when the state of one changes. */
function useReport<T>(at: string): Resource<T> {
  const now = cluster.value?.members.map(({ name, status, slow }) => `${name} ${status} ${slow}`).join() ?? "";
  return useResource((signal) => get<T>(at, { signal }), [], { everyMs: EVERY_MS, now });
}
