/** The drafts of the conflicts that a person has begun to resolve. */
import { DraftStore } from "../../data/draft-store.js";
import { typedIn, type Draft } from "./draft.js";

export const conflictDrafts = new DraftStore<Draft>("kvorum-draft ", (draft) => typedIn(draft).length > 0);

export const drafts = conflictDrafts.all;

/** An empty draft removes it. */
export function setDraft(id: string, draft: Draft): void {
  conflictDrafts.set(id, Object.values(draft).some((each) => each !== undefined) ? draft : undefined);
}
