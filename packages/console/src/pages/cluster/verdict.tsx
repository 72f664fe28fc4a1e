/** The risk report: first whether reads and writes go on and what to do, then each thing that is wrong. */
import { useState } from "preact/hooks";
import { link } from "../../app/router.js";
import { tell } from "../../app/undo.js";
import { path, send } from "../../data/api.js";
import { cluster, counts, isStale } from "../../data/live.js";
import type { Resource } from "../../data/resource.js";
import type { RiskView } from "../../data/types.js";
import { FormDialog } from "../../parts/form-dialog.js";
import { Icon, type Shape } from "../../parts/icon.js";
import { Loading, sentence } from "../../parts/states.js";
import { count, names, number } from "../../parts/text.js";
import { Ago } from "../../parts/time.js";

const shapes = { fine: "fine", degraded: "open", failing: "bad" } as const satisfies Record<string, Shape>;

export function Verdict({ of: { value: risk, error } }: { readonly of: Resource<RiskView> }) {
  // An old verdict is worse than none: the silence may be just what is wrong.
  if (isStale.value || error !== undefined) {
    const why = isStale.value
      ? "The other members may still be working: open the console on one of them"
      : (error?.message ?? "");
    return <Headline shape="open" summary="The state of the cluster is not known" advice={sentence(why)} />;
  }
  if (risk?.verdict === undefined)
    return (
      <div class="verdict">
        <Loading what="the verdict" rows={1} />
      </div>
    );
  const { level, summary, advice } = risk.verdict;
  // The report's line about conflicts is for a terminal. Here it is a link, with the number that the bar has.
  const [first = "", ...others] = risk.lines.filter((line) => !line.endsWith("see kvorum conflicts")).map(inPlainWords);
  const hasDown = risk.membersDown.length > 0;
  const { undecided = 0, unchecked = 0, partial = false } = counts.value ?? {};
  return (
    <>
      <Headline
        shape={shapes[level]}
        summary={summary}
        advice={risk.ok ? sentence(first.replace(/^.*?: /, "")) : advice}
      />
      <ul class="lines">
        {risk.membersDown.map((name) => (
          <Silent key={name} name={name} />
        ))}
        <Moving />
        {(risk.ok || hasDown ? others : [first, ...others]).map((line) => (
          <li key={line}>
            <Icon shape={line.includes("tombstones as planned") ? "fine" : "open"} /> <span>{sentence(line)}</span>
          </li>
        ))}
        {undecided + unchecked > 0 && (
          <li>
            <Icon shape="open" />
            <span>
              {undecided > 0 &&
                `${partial ? "At least " : ""}${count(undecided, "conflict needs", "conflicts need")} to be ` +
                  "resolved. "}
              {unchecked > 0 && `${count(unchecked, "key is", "keys are")} still being checked for conflicts. `}
              <a href={link("conflicts")}>Open conflicts</a>
            </span>
          </li>
        )}
      </ul>
    </>
  );
}

function Headline({
  shape,
  summary,
  advice,
}: {
  readonly shape: Shape;
  readonly summary: string;
  readonly advice: string;
}) {
  return (
    <div class={`verdict is-${shape}`} role="status">
      <Icon shape={shape} />
      <h2>{summary}</h2>
      <p>{advice}</p>
    </div>
  );
}

function Silent({ name }: { readonly name: string }) {
  const since = cluster.value?.members.find((member) => member.name === name)?.silentSince;
  return (
    <li>
      <Icon shape="bad" />
      <strong>
        {name} has not responded
        {since !== undefined && (
          <>
            {" "}
            for <Ago at={since} />
          </>
        )}
        .
      </strong>
    </li>
  );
}

/** Moving data is no risk, so the report does not name it. */
function Moving() {
  const {
    members = [],
    partitions = 0,
    settled = true,
    isolated = false,
    waitingFor,
    rebalancing,
  } = cluster.value ?? {};
  if (settled || isolated) return null;
  const who = (["joining", "leaving"] as const).map((wanted) => {
    const all = members.filter(({ status }) => status === wanted).map(({ name }) => name);
    return all.length === 0 ? "" : `${names(all)} ${all.length === 1 ? "is" : "are"} ${wanted}. `;
  });
  return (
    <li>
      <Icon shape="moving" />{" "}
      <span>
        {who}
        {waitingFor === undefined
          ? "Partitions are moving to new replicas."
          : "Some partitions cannot move to their new replicas yet."}
        {rebalancing !== undefined &&
          ` ${number(rebalancing.partitions)} of ${count(partitions, "partition")} still to move.`}
        {members.map(({ name, status }) => status === "leaving" && <CancelLeave key={name} name={name} />)}
      </span>
    </li>
  );
}

function CancelLeave({ name }: { readonly name: string }) {
  const [isAsking, setAsking] = useState(false);
  const cancel = async (): Promise<void> => {
    await send("DELETE", path("v1", "cluster", "members", name, "leave"));
    tell({ done: `${name} stays.` });
  };
  return (
    <>
      {" "}
      <button type="button" class="btn" onClick={() => setAsking(true)}>
        Let {name} stay…
      </button>
      {isAsking && (
        <FormDialog title="Cancel the leave" action={`Let ${name} stay`} run={cancel} close={() => setAsking(false)}>
          <p>{name} remains a member. Any data it has already handed over is copied back to it.</p>
        </FormDialog>
      )}
    </>
  );
}

/** The console says "write that waits" for a hint. The reason of a link is in its row. */
function inPlainWords(line: string): string {
  return line
    .replace(/^(the link \S+ is [^:;]*).*/, "$1")
    .replace(/; partition \d+ has (\d+)/, "; the fewest is $1")
    .replace(/; to take the leave back: .*/, "")
    .replace(", no hints", ", no writes waiting")
    .replace(", no conflicts", "")
    .replace(/^(\d+) hint(s? waits?) to be handed over/, "$1 write$2 for a member that was away");
}
