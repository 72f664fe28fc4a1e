/** The subscriptions: how far behind each is, which keys fail, and when one without a worker will end. */
import { linkTo } from "../../app/router.js";
import { Icon, type Shape } from "../../parts/icon.js";
import { count, number } from "../../parts/text.js";
import { duration } from "../../parts/time.js";

export interface SubscriptionStatus {
  readonly bucket: string;
  readonly name: string;
  readonly state: "running" | "idle" | "ended";
  readonly backlog: number;
  readonly estimated?: boolean;
  readonly ageSeconds: number;
  readonly failing: number;
  readonly failingKeys: readonly {
    readonly key: string;
    readonly sort?: string;
    readonly failures: number;
    readonly problem: string;
  }[];
  readonly endsAt: number;
}

export function Subscriptions({ of: subscriptions }: { readonly of: readonly SubscriptionStatus[] }) {
  if (subscriptions.length === 0) return null;
  return (
    <section class="site-links" aria-labelledby="subscriptions">
      <h2 id="subscriptions">Subscriptions</h2>
      <table class="grid">
        <thead>
          <tr>
            <th>Name</th>
            <th>Bucket</th>
            <th>State</th>
            <th>Backlog</th>
            <th>Age</th>
            <th class="minor">Ends</th>
          </tr>
        </thead>
        {subscriptions.map((each) => (
          <Rows key={`${each.bucket}/${each.name}`} of={each} />
        ))}
      </table>
    </section>
  );
}

function shapeOf({ state, failing }: SubscriptionStatus): Shape | undefined {
  if (state === "ended" || failing > 0) return "bad";
  return state === "idle" ? "open" : undefined;
}

function Rows({ of: subscription }: { readonly of: SubscriptionStatus }) {
  const { bucket, name, state, backlog, estimated, ageSeconds, failing, endsAt } = subscription;
  const shape = shapeOf(subscription);
  return (
    <tbody>
      <tr>
        <th scope="row">{name}</th>
        <td>{bucket}</td>
        <td class={shape === "bad" ? "is-down" : undefined}>
          {shape !== undefined && <Icon shape={shape} />} {state === "idle" ? "no worker" : state}
        </td>
        <td>{state === "ended" ? "–" : `${estimated === true ? "about " : ""}${number(backlog)}`}</td>
        <td>{backlog > 0 ? duration(1_000 * ageSeconds) : "–"}</td>
        <td class="minor">{state === "running" ? "–" : new Date(endsAt).toLocaleString()}</td>
      </tr>
      {(state === "ended" || failing > 0) && (
        <tr class="why-not">
          <td />
          <td colSpan={5}>{state === "ended" ? <Ended of={subscription} /> : <FailingKeys of={subscription} />}</td>
        </tr>
      )}
    </tbody>
  );
}

function Ended({ of: subscription }: { readonly of: SubscriptionStatus }) {
  return (
    <p>
      No worker has run it for too long. To begin again, delete it: <DeleteCommand of={subscription} />
    </p>
  );
}

function DeleteCommand({ of: { bucket, name } }: { readonly of: SubscriptionStatus }) {
  return (
    <code>
      kvorum subscriptions {bucket} --delete {name}
    </code>
  );
}

function FailingKeys({ of: subscription }: { readonly of: SubscriptionStatus }) {
  const { bucket, state, failing, failingKeys } = subscription;
  const [keys, are] = failing === 1 ? ["key has", "is"] : ["keys have", "are"];
  return (
    <>
      <p>
        {number(failing)} {keys} failed, and {are}{" "}
        {state === "running" ? "being retried." : "not retried until a worker runs."}
      </p>
      {failingKeys.map(({ key, sort, failures, problem }, at) => (
        <p key={at}>
          <a class="mono" href={linkTo("data", { bucket, key, sort })}>
            {key}
            {sort !== undefined && ` ${sort}`}
          </a>
          , {count(failures, "time")}: {problem}
        </p>
      ))}
      <p>
        Correct the value or the handler{state === "idle" && ", and start a worker"}. To give up on a change, let the
        handler catch its error. If you no longer need the subscription, delete it: <DeleteCommand of={subscription} />
      </p>
    </>
  );
}
