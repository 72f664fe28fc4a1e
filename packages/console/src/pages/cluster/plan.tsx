/**
 * Shows what a change of the members would move, how long it takes and how few copies there are in the meantime. Then
 * the person makes the change, copies its command, or cancels it.
 */
import type { ChangeView } from "@kvorum/core";
import { operands, quoted } from "@kvorum/core/checks";
import { useState } from "preact/hooks";
import { tell } from "../../app/undo.js";
import { get, path, send } from "../../data/api.js";
import { useResource } from "../../data/resource.js";
import type { LiveCluster } from "../../data/types.js";
import { Command } from "../../parts/command.js";
import { FormDialog } from "../../parts/form-dialog.js";
import { Icon } from "../../parts/icon.js";
import { Loaded } from "../../parts/states.js";
import { bytes, count, names } from "../../parts/text.js";
import { duration } from "../../parts/time.js";

type Change = ChangeView["change"];

const changes = [
  ["leave", "A member leaves: its data is moved first, then it stops"],
  ["remove", "A member is removed: it is dead and will not come back"],
  ["join", "A new member joins"],
] as const;

export function PlanChange({ cluster, close }: { readonly cluster: LiveCluster; readonly close: () => void }) {
  const { members } = cluster;
  const last = members.find(({ status }) => status === "down") ?? members.at(-1);
  const [change, setChange] = useState<Change>(
    members.length === 1 ? "join" : last?.status === "down" ? "remove" : "leave",
  );
  const [member, setMember] = useState(last?.name ?? "");
  const [newName, setNewName] = useState(() => freeName(cluster));
  const name = change === "join" ? newName : member;
  const plan = useResource(
    (signal) => get<ChangeView>("v1/cluster/plan", { signal, query: { change, name } }),
    [change, name],
  );
  const isRefused = change === "remove" && members.find((each) => each.name === member)?.status !== "down";
  // By name, so that the consent for one member does not count for another.
  const [lossOf, setLossOf] = useState<string>();
  const losesWrites = plan.value?.losesWrites === true;
  const isLossAccepted = losesWrites && lossOf === member;
  const commit = async (): Promise<void> => {
    const at = path("v1", "cluster", "members", member);
    await (change === "leave"
      ? send("POST", `${at}/leave`)
      : send("DELETE", isLossAccepted ? `${at}?loseWrites=true` : at));
    // This notice outlasts the leave, so it says only what stays true.
    tell({ done: change === "leave" ? `Asked ${member} to leave.` : `${member} is removed.` });
  };
  const action = { leave: `Let ${member} leave`, remove: `Remove ${member}`, join: undefined }[change];
  return (
    <FormDialog
      title="Plan a change"
      action={action}
      isDanger
      isWide
      isDisabled={plan.value === undefined || isRefused || (losesWrites && !isLossAccepted)}
      run={commit}
      close={close}
    >
      <fieldset aria-label="Change" onKeyDown={ignoreEnter}>
        {changes.map(([value, words]) => (
          <label key={value} class="check">
            <input type="radio" name="change" checked={change === value} onChange={() => setChange(value)} />
            {words}
          </label>
        ))}
      </fieldset>
      <label>
        Member
        {change === "join" ? (
          <input value={newName} maxLength={64} onInput={(event) => setNewName(event.currentTarget.value)} />
        ) : (
          <select value={member} onKeyDown={ignoreEnter} onChange={(event) => setMember(event.currentTarget.value)}>
            {members.map((each) => (
              <option key={each.name} value={each.name}>
                {each.name}, {each.status}
              </option>
            ))}
          </select>
        )}
      </label>
      <div class="form plan">
        <Loaded of={plan} what="the plan" rows={2}>
          {(would) => (
            <>
              <p>
                {count(would.keys, "key")} ({bytes(would.bytes)}) would be copied, in about {duration(would.expectedMs)}
                {would.waitingFor && ` after the return of ${names(would.waitingFor)}`}. Each key has at least{" "}
                {count(would.fewestReplicas, "replica", "replicas")} meanwhile, and {would.fewestAfter} afterwards.
              </p>
              {[
                ...(isRefused
                  ? [`${member} is still responding. Let it leave instead, so that no replica is lost.`]
                  : []),
                ...(would.warnings ?? []),
              ].map((warning) => (
                <p key={warning} class="news">
                  <Icon shape="open" /> <span>{warning}</span>
                </p>
              ))}
              {losesWrites && (
                <label class="check">
                  <input
                    type="checkbox"
                    checked={isLossAccepted}
                    onChange={() => setLossOf(isLossAccepted ? undefined : member)}
                  />
                  Remove it even if writes are lost
                </label>
              )}
              <Command text={commandOf(would, cluster)} />
              {change === "join" && (
                <p class="dim">
                  Run this on the new machine. Replace HOST with its address, and add the same token and TLS options
                  that the other members use.
                </p>
              )}
            </>
          )}
        </Loaded>
      </div>
    </FormDialog>
  );
}

/** Enter in a field would send the form, and a member would be gone. */
function ignoreEnter(event: KeyboardEvent): void {
  if (event.key === "Enter") event.preventDefault();
}

function commandOf({ change, name, losesWrites }: ChangeView, { members }: LiveCluster): string {
  const url = new URL(".", document.baseURI).href.replace(/\/$/, "");
  const flag = losesWrites === true ? " --lose-writes" : "";
  if (change !== "join") return `kvorum ${change}${flag} --url ${quoted(url)} ${operands(name)}`;
  const seeds = members
    .filter(({ status, address }) => status === "up" && address !== "")
    .map(({ address }) => address);
  return `kvorum start --name ${quoted(name)} --data ${quoted(`./${name}`)} --http HOST:7400 --listen HOST:7401 --seeds ${quoted(seeds.slice(0, 3).join())}`;
}

/** After `n1` to `n4` comes `n5`. */
function freeName({ members }: LiveCluster): string {
  const stem = members.at(-1)?.name.replace(/\d+$/, "") ?? "n";
  let place = members.length + 1;
  while (members.some(({ name }) => name === `${stem}${place}`)) place++;
  return `${stem}${place}`;
}
