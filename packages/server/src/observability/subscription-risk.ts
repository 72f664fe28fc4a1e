/** Adds the stuck subscriptions to the risk report: those whose changes no handler is finishing. */
import type { RiskView, SubscriptionView } from "@kvorum/core";
import { durationText } from "@kvorum/core/checks";

/**
 * `ok` stays as it is, because a rolling restart waits for it, and must not wait for an application's bug. The lines
 * name no key, since their reader may lack the permission to list keys.
 */
export function withSubscriptions(view: RiskView, subscriptions: readonly SubscriptionView[]): RiskView {
  const stuck = subscriptions.filter((each) => troubleOf(each) !== undefined);
  if (stuck.length === 0) return view;
  const added = stuck.map((each) => `the subscription ${each.name} of ${each.bucket} ${troubleOf(each)}`);
  // The line about conflicts stays the last.
  const lines = view.lines
    .map((line) => line.replace(/^nothing is at risk/, "no stored data is at risk"))
    .toSpliced(view.lines.length - (view.conflicts ? 1 : 0), 0, ...added);
  const which = stuck.length === 1 ? "a subscription is" : `${stuck.length} subscriptions are`;
  const summary = `Reads and writes are working, but ${which} stuck`;
  return {
    ...view,
    lines,
    verdict: view.ok ? { level: "degraded", summary, advice: "" } : view.verdict,
    subscriptionsStuck: stuck.map(({ bucket, name }) => `${bucket}/${name}`),
  };
}

function troubleOf({ state, failing, idleMs, keepMs }: SubscriptionView): string | undefined {
  if (state === "ended") return "has ended, because no worker ran it; delete it to begin again";
  const keys = failing === 1 ? "1 failing key" : `${failing} failing keys`;
  if (failing > 0 && state === "running") return `has ${keys}; correct its handler, or the data`;
  if (failing > 0) return `has ${keys} and no worker; correct its handler or the data, and start a worker`;
  // A worker may run only now and then. From half of `keep` on, the nodes also log a warning.
  if (state === "running" || idleMs < keepMs / 2) return undefined;
  return `has had no worker for ${durationText(idleMs)}, and will end; start a worker, or delete it`;
}
