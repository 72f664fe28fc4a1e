/** The drafts of the conflicts that a person has begun to resolve. */
import { draftStore } from "../../data/draft-store.js";
import type { Draft } from "./draft.js";

const store = draftStore<Draft>("kvorum-draft ");

export const drafts = store.all;

/** An empty draft removes it. */
export function setDraft(id: string, draft: Draft): void {
  store.set(id, Object.values(draft).some((each) => each !== undefined) ? draft : undefined);
}
