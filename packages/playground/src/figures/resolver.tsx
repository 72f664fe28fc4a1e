/** A client's conflict in free play: what its read has returned, why, and the controls that resolve it. */
import type { Conflict } from "../chapters/conflict.js";
import type { FreePlay } from "../chapters/free-play.js";
import { ControlView } from "../page/controls.js";
import { Lineage } from "./lineage.js";

const WRITTEN =
  "The write carried the context of the read, so no counter in its clock is lower than in a sibling. Each replica that gets it drops these siblings.";

export function Resolver({ of: conflict, play }: { readonly of: Conflict; readonly play: FreePlay }) {
  const { shopper, siblings, draft, isWritten } = conflict;
  const title = `${shopper.name} has ${isWritten ? "resolved" : "read"} ${siblings.length} siblings`;
  return (
    <section class={`resolver ${isWritten ? "" : "open"}`} aria-label={`${shopper.name}'s conflict`}>
      <h2>{title}</h2>
      <p class="why">{conflict.why}</p>
      <Lineage labels={play.cluster.labels} conflict={conflict} />
      <div class="controls">
        {play.conflictControls(conflict).map((control) => (
          <ControlView key={control.name} of={control} />
        ))}
      </div>
      <p role="status">
        {isWritten ? WRITTEN : (draft?.reason ?? "Try each way to resolve them, then write one result back.")}
      </p>
    </section>
  );
}
