/** The figure of a conflict: the siblings with their clocks, what they were made from, and what is made from them. */
import type { Sibling } from "@kvorum/core";
import type { Conflict } from "../chapters/conflict.js";
import { cartText } from "../cluster/cart.js";
import type { Labels } from "../cluster/labels.js";
import { Version } from "./version.js";

interface Props {
  readonly labels: Labels;
  readonly ancestor?: Sibling | undefined;
  readonly conflict: Conflict | undefined;
}

export function Lineage({ labels, ancestor, conflict }: Props) {
  return (
    <div class="lineage">
      {ancestor !== undefined && (
        <div>
          <Version of={ancestor} labels={labels} note="the original" />
        </div>
      )}
      {ancestor !== undefined && conflict !== undefined && <Fork ways={conflict.siblings.length} />}
      {conflict !== undefined && (
        <div class="siblings">
          {conflict.siblings.map((version, at, all) => (
            <Version key={labels.of(version)} of={version} labels={labels} rivals={all.toSpliced(at, 1)} />
          ))}
        </div>
      )}
      {conflict !== undefined && <Result of={conflict} labels={labels} />}
    </div>
  );
}

/** Has its place before a way is chosen, so that the buttons below it do not move. */
function Result({ of: conflict, labels }: { readonly of: Conflict; readonly labels: Labels }) {
  const { draft, result, isWritten } = conflict;
  return (
    <>
      <Fork ways={conflict.siblings.length} isJoin />
      <div class={isWritten ? "result" : "draft"}>
        {result === undefined ? (
          <div class="version">
            <b>{draft === undefined ? "?" : cartText(draft.cart)}</b>
            <small>{isWritten ? "written back" : draft === undefined ? "not resolved yet" : "a draft"}</small>
          </div>
        ) : (
          <Version of={result} labels={labels} />
        )}
      </div>
    </>
  );
}

/** Siblings stand two in a row, so a single line leads to more than two. */
function Fork({ ways, isJoin = false }: { readonly ways: number; readonly isJoin?: boolean }) {
  const path = ways === 2 ? "M50 0C50 14 25 6 25 20M50 0C50 14 75 6 75 20" : "M50 0V20";
  return (
    <svg class={isJoin ? "join" : ""} viewBox="0 0 100 20" preserveAspectRatio="none" aria-hidden="true">
      <path d={path} vector-effect="non-scaling-stroke" />
    </svg>
  );
}
