/** Leads to the drafts of a key that other tabs have made. Those tabs may be closed by now. */
import type { DraftStore } from "../../data/draft-store.js";
import { count } from "../../parts/text.js";

export function OtherDrafts<Draft>({ store, id }: { readonly store: DraftStore<Draft>; readonly id: string }) {
  const others = store.othersOf(id);
  if (others === 0) return null;
  return (
    <p class="other-drafts dim">
      This browser has {count(others, "more draft")} of this key.{" "}
      <button type="button" class="link" onClick={() => store.showNext(id)}>
        {others === 1 ? "Switch to it" : "Switch to the next"}
      </button>
    </p>
  );
}
