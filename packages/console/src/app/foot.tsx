/** The foot of each page: the last action with its undo button, the age of the data, and the available keys. */
import { cluster, connection, isStale } from "../data/live.js";
import { needsToken } from "../data/token.js";
import { KeyCaps } from "../parts/key-caps.js";
import { Icon } from "../parts/icon.js";
import { Ago, clockTime } from "../parts/time.js";
import { sentence } from "../parts/states.js";
import { commands, lettersOn, type KeyCommand } from "./keys.js";
import { keyListOpen } from "./key-list.js";
import { linkTo } from "./router.js";
import { isUndoPaused, notice, undoLast } from "./undo.js";

export function Foot() {
  return (
    <footer class="foot">
      {notice.value === undefined ? <Freshness /> : <LastDone />}
      <Keys />
    </footer>
  );
}

function LastDone() {
  const last = notice.value;
  if (last === undefined) return null;
  const { state, done, undo, why, atMs, decision } = last;
  return (
    <div class="done" role="status">
      {state === "failed" && <Icon shape="bad" />}
      <span class="cut">
        {state === "undone" && "Undone: "}
        {state === "failed" ? `Can't undo: ${why}` : done}
      </span>
      {state === "failed" && decision?.bucket && decision.key && (
        <a href={linkTo("data", { bucket: decision.bucket, key: decision.key, sort: decision.sort })}>Open it</a>
      )}
      {state === "done" && <Ago at={atMs} suffix=" ago" />}
      {undo !== undefined && (state === "done" || state === "undoing") && (
        <button type="button" class="btn small" disabled={isUndoPaused.value} onClick={() => void undoLast()}>
          Undo <kbd>Z</kbd>
        </button>
      )}
      <button type="button" class="link" onClick={() => (notice.value = undefined)}>
        Close
      </button>
    </div>
  );
}

/** Says where the data comes from, and when it is old. */
function Freshness() {
  const { state, heardAtMs, why = "" } = connection.value;
  if (needsToken.value) return <span>Not signed in</span>;
  if (state === "connecting") return <span>Connecting to {location.host}</span>;
  const node = cluster.value?.node ?? location.host;
  if (state === "live") return <span>Live from {node}</span>;
  if (state === "forbidden") return <span>From {node}. This token lacks the permission for live updates.</span>;
  if (isStale.value) return <span>As of {clockTime(heardAtMs)}</span>;
  return (
    <span class="lost" role="status">
      <Icon shape="bad" /> {sentence(why)}
    </span>
  );
}

function Keys() {
  const shown = new Map<string, KeyCommand[]>();
  for (const command of commands.value)
    if (command.shown === true) shown.set(command.label, [...(shown.get(command.label) ?? []), command]);
  if (!lettersOn.value)
    return (
      <button type="button" class="link keys" onClick={() => (keyListOpen.value = true)}>
        Letter keys are off
      </button>
    );
  return (
    <div class="keys" aria-hidden="true">
      {[...shown].map(([label, group]) => (
        <span key={label}>
          {group.map(({ keys }) => (
            <KeyCaps key={keys} keys={keys} />
          ))}
          {label}
        </span>
      ))}
    </div>
  );
}
