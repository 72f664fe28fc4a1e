/** What a person has entered for a key and has not saved yet, and the value that a save of it writes. */
import { guessedTextType, syntaxErrorSuffix, writeBack, type WrittenValue } from "@kvorum/core/checks";
import { DraftStore } from "../../data/draft-store.js";
import { idOf } from "../../data/names.js";
import { base64Of, isImage } from "../../parts/content.js";
import { asStored, isJson, isJsonType, readable } from "../../parts/readable.js";
import { EDITED_CHARS_MAX } from "./actions.js";
import { versionRead } from "./several-versions.js";
import type { StoredKey, Version } from "./types.js";

const MINUTE_MS = 60_000;
const BYTES_TYPE = "application/octet-stream";
/** A text such as `[INFO] started` does not begin like this. */
const MEANT_AS_JSON = /^\s*(\{|\[\s*[{["])/;

/** The fields of the form. */
export interface Entries {
  readonly text: string;
  readonly type: string;
  /** As a field for date and time has it; empty for never. */
  readonly expires: string;
}

/** The fields that the person has changed. */
export type Changes = { readonly [Field in keyof Entries]?: string | undefined };

export interface ValueDraft extends Changes {
  /** The read that was edited. A save must name it even days later, or it would undo what was written since (I1759). */
  readonly shown: StoredKey;
  /** A save that has not been answered, and so may be stored or not. */
  readonly sent?: Sent | undefined;
}

export interface Sent {
  readonly onto: StoredKey;
  readonly value: WrittenValue;
}

export const valueDrafts = new DraftStore<ValueDraft>("kvorum-edit ");

/** A draft without changes is removed. */
export function setValueDraft(draft: ValueDraft): void {
  valueDrafts.set(idOf(draft.shown), hasChanges(draft) ? draft : undefined);
}

export function hasChanges({ text, type, expires, sent }: ValueDraft): boolean {
  return (text ?? type ?? expires ?? sent) !== undefined;
}

/** A file that replaces the value. A browser lets no page keep it, so it is no part of a draft. */
export interface Upload {
  readonly file: File;
  readonly type: string;
}

export async function uploadOf(file: File): Promise<Upload> {
  if (file.type !== "") return { file, type: file.type };
  try {
    return { file, type: guessedTextType(new TextDecoder("utf-8", { fatal: true }).decode(await file.arrayBuffer())) };
  } catch {
    return { file, type: BYTES_TYPE };
  }
}

export function isEditedAsText(version: Version | undefined): boolean {
  if (version === undefined) return true;
  return version.encoding === "utf8" && !isImage(version) && version.value.length <= EDITED_CHARS_MAX;
}

/** What the form shows: the person's changes, and in the other fields what follows from the value or the file. */
export function entriesOf({ shown, ...changed }: ValueDraft, upload: Upload | undefined): Entries {
  const version = versionRead(shown);
  const text = changed.text ?? (isEditedAsText(version) ? readable(version?.value ?? "") : "");
  const type = changed.type ?? upload?.type ?? version?.contentType ?? typeOfNew(text);
  return { text, type, expires: changed.expires ?? localTime(version?.expires) };
}

/** JSON with a typing error counts as JSON here, so that it is refused. As a text, no program could read it. */
function typeOfNew(text: string): string {
  return MEANT_AS_JSON.test(text) ? "application/json" : guessedTextType(text);
}

/**
 * `replaced`: the state of the key that the save replaces.
 * @throws Error if the value is not what its type says
 */
export async function valueOf(
  draft: ValueDraft,
  upload: Upload | undefined,
  replaced: StoredKey,
): Promise<WrittenValue> {
  const { text, type, expires } = entriesOf(draft, upload);
  const version = versionRead(draft.shown);
  const isTyped = upload === undefined && isEditedAsText(version);
  if (isJsonType(type) && (isTyped || upload !== undefined)) refuseInvalidJson((await upload?.file.text()) ?? text);
  const bytes = upload ? ({ value: await base64Of(upload.file), encoding: "base64" } as const) : version;
  const edit = { kind: "edit", from: 0, text: asStored(text, version?.value ?? "") } as const;
  const choice = isTyped || bytes === undefined ? edit : ({ ...bytes, kind: "value" } as const);
  const kept = writeBack(version === undefined ? [] : [version], choice);
  // The field has no seconds: while it is not changed, the end of the replaced value stays.
  const last = versionRead(replaced);
  const expiry =
    expires === localTime(version?.expires)
      ? last && { expires: last.expires ?? null }
      : { expires: expires === "" ? null : new Date(expires).getTime() };
  return { ...kept, contentType: type === version?.contentType ? type : type.trim() || BYTES_TYPE, ...expiry };
}

function refuseInvalidJson(text: string): void {
  if (!isJson(text))
    throw new Error(`this is not valid JSON${syntaxErrorSuffix(text)}. Correct it, or give it another type`);
}

/** As a field for date and time takes it: in the user's own zone, without one. */
function localTime(atMs: number | undefined): string {
  if (atMs === undefined) return "";
  return new Date(atMs - new Date(atMs).getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 16);
}
