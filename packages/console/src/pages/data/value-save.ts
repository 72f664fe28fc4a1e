/** Saves a draft once, even if the answer to an earlier save of it was lost, and keeps what is typed meanwhile. */
import type { WrittenValue } from "@kvorum/core/checks";
import { pausingUndo, tell } from "../../app/undo.js";
import { ApiError, hasCode } from "../../data/api.js";
import { isSameValue } from "../../data/decisions.js";
import { idOf, titleOf } from "../../data/names.js";
import { isDocumentEdit, readMerged, writeKey } from "./actions.js";
import { versionRead } from "./several-versions.js";
import type { StoredKey } from "./types.js";
import { setValueDraft, valueDrafts, valueOf, type Sent, type Upload, type ValueDraft } from "./value-draft.js";

/**
 * Returns the key as the save has left it. `replaced`: a later read than the draft's, if the person has chosen to
 * replace that.
 */
export function saveDraft(draft: ValueDraft, upload: Upload | undefined, replaced?: StoredKey): Promise<StoredKey> {
  const record = (sent: Sent | undefined): void =>
    setValueDraft({ ...(valueDrafts.all.peek().get(idOf(draft.shown)) ?? draft), sent });
  return pausingUndo(async () => {
    const value = await valueOf(draft, upload, replaced ?? draft.shown);
    const earlier = replaced === undefined ? draft.sent : undefined;
    const arrived = earlier && (await resultOf(earlier));
    if (earlier && arrived && JSON.stringify(earlier.value) === JSON.stringify(value)) return arrived;
    // The context of a read with several versions would also replace those of other writers.
    const onto = replaced ?? (arrived?.siblings.length === 1 ? arrived : earlier?.onto) ?? draft.shown;
    record({ onto, value });
    try {
      return await writeKey(onto, value);
    } catch (error) {
      if (isRefusal(error)) record(arrived && earlier);
      throw error;
    }
  });
}

/** The key after a save that got no answer. Undefined if that save is not stored. */
async function resultOf({ onto, value }: Sent): Promise<StoredKey | undefined> {
  if (await isDocumentEdit(onto, value))
    return await writeKey(onto, value).catch((error: unknown) => {
      if (!hasCode(error, "bad-value") && !hasCode(error, "too-large")) throw error;
      return undefined;
    });
  const now = await readMerged(onto);
  const added = now.siblings.filter(({ dot }) => !onto.siblings.some((each) => each.dot === dot));
  if (!added.some((version) => isSameValue(version, value))) return undefined;
  tell({ done: `Saved ${titleOf(onto)}.` });
  return now;
}

function isRefusal(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false;
  const { effect, status } = error.problem;
  return effect === undefined ? status >= 400 && status < 500 : effect === "none";
}

/**
 * Ends the draft `saved`. What the person has changed since becomes a new draft. Their text lacks what others have
 * written meanwhile, so it is an edit of `written`, unless the new read `now` has the same value.
 */
export function endDraft(saved: ValueDraft, written: StoredKey, now: StoredKey): void {
  const current = valueDrafts.all.peek().get(idOf(written)) ?? saved;
  const since = (field: "text" | "type" | "expires"): string | undefined =>
    current[field] === saved[field] ? undefined : current[field];
  const shown = hasValue(now, versionRead(written)) ? now : written;
  setValueDraft({ shown, text: since("text"), type: since("type"), expires: since("expires") });
}

/** Whether applications read this value. */
export function hasValue(key: StoredKey, value: Omit<WrittenValue, "expires"> | undefined): boolean {
  const version = versionRead(key);
  return version !== undefined && value !== undefined && isSameValue(version, value);
}
