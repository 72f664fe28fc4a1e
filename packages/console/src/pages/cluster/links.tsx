/** The links to other sites: how far each is behind, and why. Those that need a person come first. */
import { narrowingText } from "@kvorum/core/checks";
import { useState } from "preact/hooks";
import { isStale } from "../../data/live.js";
import type { LinkStatus } from "../../data/types.js";
import { Icon, type Shape } from "../../parts/icon.js";
import { sentence } from "../../parts/states.js";
import { count, names, number } from "../../parts/text.js";
import { Ago, duration } from "../../parts/time.js";
import { WithCode } from "../../parts/with-code.js";

const SHOWN_AT_FIRST = 10;
const URGENCY = ["bad", "open", "moving", undefined];

export function Links({ of: links }: { readonly of: readonly LinkStatus[] }) {
  const [showsAll, setShowsAll] = useState(false);
  if (links.length === 0) return null;
  const sorted = links.toSorted((a, b) => URGENCY.indexOf(shapeOf(a)) - URGENCY.indexOf(shapeOf(b)));
  const shown = showsAll ? sorted : sorted.slice(0, SHOWN_AT_FIRST);
  return (
    <section class="site-links" aria-labelledby="links">
      <h2 id="links">Links</h2>
      <table class="grid">
        <thead>
          <tr>
            <th>Site</th>
            <th>State</th>
            <th>Lag</th>
            <th>Keys</th>
            <th class="minor">Buckets</th>
            <th class="minor">Connection</th>
          </tr>
        </thead>
        {shown.map((link) => (
          <Rows key={link.name} link={link} />
        ))}
      </table>
      {shown.length < links.length && (
        <button type="button" class="btn" onClick={() => setShowsAll(true)}>
          Show all {links.length}
        </button>
      )}
    </section>
  );
}

function shapeOf({ state, failedCount }: LinkStatus): Shape | undefined {
  if (state === "blocked" || state === "diverged" || failedCount > 0) return "bad";
  return state === "offline" ? "open" : state === "syncing" ? "moving" : undefined;
}

function Rows({ link }: { readonly link: LinkStatus }) {
  const { name, state, syncedAt, lagSeconds, buckets, to, via, reason, failedCount } = link;
  const shape = shapeOf(link);
  const narrowing = narrowingText(link);
  return (
    <tbody>
      <tr>
        <th scope="row">{name}</th>
        <td class={shape === "bad" ? "is-down" : undefined}>
          {shape !== undefined && <Icon shape={shape} />} {isStale.value ? `was ${state}` : state}
        </td>
        <td>{syncedAt !== null ? duration(1_000 * lagSeconds) : state === "syncing" ? "initial sync" : "–"}</td>
        <td>{via !== null ? <Progress link={link} /> : link.keysLeft > 0 ? `${number(link.keysLeft)} unsent` : "–"}</td>
        <td class="minor" title={buckets.join(", ")}>
          {names(buckets)}
          {narrowing !== "" && ` (${narrowing})`}
        </td>
        <td class="minor">
          {to === null ? "incoming" : `to ${names(to.split(","), 2)}`}
          {via !== null && `, on ${via}`}
        </td>
      </tr>
      {(reason !== null || failedCount > 0) && (
        <tr class="why-not">
          <td />
          <td colSpan={5}>
            {(failedCount === 0 || via === null) && <Reason link={link} />}
            {failedCount > 0 && <FailedKeys link={link} />}
          </td>
        </tr>
      )}
    </tbody>
  );
}

function Progress({ link: { name, state, keysSent, keysReceived, keysLeft } }: { readonly link: LinkStatus }) {
  if (state === "live" || keysLeft === 0) return `${number(keysSent)} out, ${number(keysReceived)} in`;
  const done = keysSent + keysReceived;
  return (
    <>
      <meter value={done} max={done + keysLeft} aria-label={`Share of keys replicated over the link ${name}`} />{" "}
      {number(keysLeft)} left
    </>
  );
}

function Reason({ link: { reason, via, lastContactAt } }: { readonly link: LinkStatus }) {
  return (
    <p>
      <WithCode text={sentence(reason ?? "")} />{" "}
      {via === null && lastContactAt !== null && (
        <>
          Last contact <Ago at={lastContactAt} suffix=" ago" />.
        </>
      )}
    </p>
  );
}

function FailedKeys({ link: { failedKeys, failedCount } }: { readonly link: LinkStatus }) {
  return (
    <>
      <p>{count(failedCount, "key failed to replicate, and is", "keys failed to replicate, and are")} being retried.</p>
      {failedKeys.map(({ bucket, key, sort, reason }, at) => (
        <p key={at}>
          <code>
            {bucket}/{key}
            {sort !== undefined && ` ${sort}`}
          </code>
          : {reason}
        </p>
      ))}
    </>
  );
}
