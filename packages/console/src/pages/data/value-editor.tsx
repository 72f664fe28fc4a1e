/** Shows a value by its type, and writes another one in its place: as text, or from a file. */
import { useRef, useState } from "preact/hooks";
import { useKeys } from "../../app/keys.js";
import { hasCode, withEffect, type ApiError, type Problem } from "../../data/api.js";
import { idOf } from "../../data/names.js";
import { useResource } from "../../data/resource.js";
import { Content } from "../../parts/content.js";
import { Trouble } from "../../parts/states.js";
import { bytes } from "../../parts/text.js";
import { clockTime, duration } from "../../parts/time.js";
import { OtherDrafts } from "../conflicts/other-drafts.js";
import { readConfig, readMerged } from "./actions.js";
import { isNewKey } from "./new-key.js";
import { isOvertaken } from "./register-writes.js";
import { Issues } from "./schema.js";
import { versionRead } from "./several-versions.js";
import type { BucketConfig, StoredKey } from "./types.js";
import { entriesOf, hasChanges, isEditedAsText, setValueDraft, uploadOf, valueDrafts } from "./value-draft.js";
import type { Changes, Upload, ValueDraft } from "./value-draft.js";
import { ValueField } from "./value-field.js";
import { News } from "./value-news.js";
import { endDraft, hasValue, saveDraft } from "./value-save.js";

export interface EditorProps {
  /** What the person sees, and their changes of it. */
  readonly draft: ValueDraft;
  /** As the node has it now. */
  readonly newest: StoredKey;
  /** Reads `newest` again. */
  readonly look: () => Promise<void>;
  /** Makes this read `newest`. */
  readonly show: (read: StoredKey) => void;
  /** Keeps showing this read even without a draft. Undefined follows `newest` again. */
  readonly hold: (read: StoredKey | undefined) => void;
  /** The draft was saved or dropped. */
  readonly ended: () => void;
}

/** It stays on the page through saves and other clients' writes, so that the focus and the typing go on. */
export function ValueEditor({ draft, newest, look, show, hold, ended }: EditorProps) {
  const { shown, sent } = draft;
  const version = versionRead(shown);
  const [upload, setUpload] = useState<Upload>();
  const fileField = useRef<HTMLInputElement>(null);
  const { text, type, expires } = entriesOf(draft, upload);
  const [error, setError] = useState<Error>();
  const [issues, setIssues] = useState<Problem["issues"]>();
  /** Why the node takes no save that is based on `shown`. */
  const [refused, setRefused] = useState<{ readonly of: StoredKey; readonly why: "used" | "overtaken" }>();
  const refusal = refused?.of === shown ? refused.why : undefined;
  /** The versions that the last save has left. */
  const [savedDots, setSavedDots] = useState<string>();
  const [isSaving, setSaving] = useState(false);
  const { bucket } = shown;
  const config = useResource((signal) => readConfig(bucket, signal), [bucket]).value;
  const isChanged = hasChanges(draft) || upload !== undefined;
  const isSaved = !isChanged && savedDots === dotsOf(newest);
  // The result of a save has no dot of the node, so only its value tells whether the key has changed since.
  const isOwnSave = version?.dot === shown.context && hasValue(newest, version);
  const hasNews = !isSaving && sent === undefined && dotsOf(newest) !== dotsOf(shown) && !isOwnSave;
  const isGone = !isSaving && shown.siblings.length > 0 && newest.siblings.length === 0;
  const isBlocked = refusal !== undefined || isGone || (hasNews && config?.consistency === "consistent");
  const form = useRef<HTMLFormElement>(null);

  const edit = (changes: Changes): void =>
    setValueDraft({ ...(valueDrafts.all.peek().get(idOf(shown)) ?? draft), ...changes });
  const clearFile = (): void => {
    if (fileField.current !== null) fileField.current.value = "";
    setUpload(undefined);
    hold(undefined);
  };
  const clearMessages = (): void => {
    setError(undefined);
    setIssues(undefined);
    setRefused(undefined);
  };
  /** For a button that is about to leave the page. */
  const focusField = (): void => form.current?.querySelector<HTMLElement>("textarea, .fields-row input")?.focus();
  /** `replaced`: a later state of the key, which the person has seen and wants to replace. */
  const save = async (replaced?: StoredKey): Promise<void> => {
    if (isSaving || isSaved) return;
    setSaving(true);
    clearMessages();
    try {
      const written = await saveDraft(draft, upload, replaced);
      // If the read fails, the page's own read says why.
      const now = await readMerged(shown).catch(() => written);
      endDraft(draft, written, now);
      show(now);
      setSavedDots(dotsOf(now));
      clearFile();
      ended();
    } catch (failure) {
      if (isOvertaken(failure) || hasCode(failure, "not-found")) {
        await look();
        // Even without a change, the question is about the value that the person wanted to save.
        hold(shown);
        setRefused({ of: shown, why: hasCode(failure, "context-used") ? "used" : "overtaken" });
      } else if (hasCode(failure, "bad-value")) {
        setIssues((failure as ApiError).problem.issues);
        setError(new Error("Nothing was changed: the bucket does not allow this value"));
      } else setError(withEffect(failure));
    }
    setSaving(false);
  };
  const choose = async (file: File | undefined): Promise<void> => {
    edit({ type: undefined });
    if (file === undefined) return clearFile();
    hold(shown);
    setUpload(await uploadOf(file));
  };
  const dropChange = ({ detail }: MouseEvent): void => {
    // The first click of a double click was meant for a button that has stood here.
    if (detail > 1) return;
    setValueDraft({ shown });
    clearFile();
    clearMessages();
    ended();
    focusField();
    void look();
  };
  useKeys([{ keys: "Ctrl+Enter", label: "save", always: true, run: () => form.current?.requestSubmit() }]);
  const drop = (
    <button type="button" class="link" onClick={dropChange}>
      Drop my change
    </button>
  );
  return (
    <form
      class="value-form"
      ref={form}
      onSubmit={(event) => {
        event.preventDefault();
        if (!isBlocked) void save();
      }}
    >
      {version !== undefined && <Content of={version} name={shown.key} hidesText={isEditedAsText(version)} />}
      {upload !== undefined && (
        <p class="upload">
          <span>
            The file <code>{upload.file.name}</code> ({bytes(upload.file.size)}) becomes the value when you save.
          </span>{" "}
          <button type="button" class="link" onClick={() => void choose(undefined)}>
            Don't use it
          </button>
        </p>
      )}
      {upload === undefined && isEditedAsText(version) && (
        <ValueField
          text={text}
          issuesId={issues && "value-issues"}
          takesFocus={isNewKey}
          edit={(typed) => edit({ text: typed })}
        />
      )}
      {issues && <Issues id="value-issues" issues={issues} />}
      {isBlocked && (
        <Overtaken
          newest={newest}
          wasUsed={refusal === "used"}
          replace={() => {
            focusField();
            void save(newest);
          }}
          drop={dropChange}
        />
      )}
      {hasNews && !isBlocked && (
        <p class="news" role="status">
          <News {...{ shown, newest, text, config }} />
          {drop}
        </p>
      )}
      {sent !== undefined && !isSaving && !isBlocked && (
        <p class="news" role="status">
          <strong>Your last save got no answer.</strong> Save again to be sure. If it has arrived, it is not repeated.
        </p>
      )}
      <div class="fields-row">
        <label>
          Type
          <input value={type} onInput={(event) => edit({ type: event.currentTarget.value })} />
        </label>
        <label>
          Expires
          <input
            type="datetime-local"
            value={expires}
            onInput={(event) => edit({ expires: event.currentTarget.value })}
          />
        </label>
        <label>
          From a file
          <input
            type="file"
            disabled={isSaving}
            ref={fileField}
            onChange={(event) => void choose(event.currentTarget.files?.[0])}
          />
        </label>
      </div>
      <div class="save">
        {error !== undefined && <Trouble error={error} />}
        <button type="submit" class="btn main" aria-disabled={isSaving || isSaved || isBlocked}>
          {isSaving ? "Saving" : isSaved ? "Saved" : "Save"} <kbd>Ctrl ↵</kbd>
        </button>
        {!isSaved && !isBlocked && <small>{effectOfSave(shown, config)}</small>}
        {!hasNews && !isBlocked && !isSaving && hasChanges(draft) && (
          <small class="draft">
            {sent === undefined && "Not saved yet. "}This browser keeps your draft. {drop}
          </small>
        )}
      </div>
      {!isSaving && <OtherDrafts store={valueDrafts} id={idOf(shown)} />}
    </form>
  );
}

function effectOfSave({ siblings, reading }: StoredKey, config: BucketConfig | undefined): string {
  if (siblings.length === 0) {
    const life = config?.ttl === undefined ? undefined : duration(1_000 * config.ttl);
    return `Writes the first value.${life === undefined ? "" : ` Without a date, it expires after the bucket's TTL of ${life}.`}`;
  }
  if (config?.consistency === "consistent") return "Saves only if the key still has this version.";
  if (config?.conflicts === "lww") return "Replaces the key's value.";
  return reading?.isDocument && reading.questions > 0
    ? "Saves your changes. A conflict stays unresolved, even if you change its field."
    : "Replaces the value that is shown, and nothing newer.";
}

interface OvertakenProps {
  readonly newest: StoredKey;
  /** The other write is an earlier save of the same draft. */
  readonly wasUsed: boolean;
  readonly replace: () => void;
  readonly drop: (event: MouseEvent) => void;
}

/** The change can't be merged with what has happened since its read. The person sees the key's value, and chooses. */
function Overtaken({ newest, wasUsed, replace, drop }: OvertakenProps) {
  const winner = versionRead(newest) ?? newest.siblings.at(-1);
  const who = winner?.origin.writer ?? "an unnamed client";
  return (
    <div class="news overtaken" role="alert">
      <p>
        <strong>Your change is not saved.</strong>{" "}
        {wasUsed && "An earlier save of this form has arrived, perhaps from another tab. "}
        {winner === undefined
          ? "The key was deleted meanwhile, or has expired. Saving brings back all that you see here, even after a purge."
          : `This was saved meanwhile by ${who}, ${clockTime(winner.timestamp)}:`}
      </p>
      {winner !== undefined && <Content of={winner} name={newest.key} key={dotsOf(newest)} />}
      {winner?.expires !== undefined && (
        <p>It expires {clockTime(winner.expires)}. So will yours, unless you change the date.</p>
      )}
      <div class="save">
        <button type="button" class="btn" onClick={replace}>
          {winner === undefined ? "Save mine anyway" : "Replace it with mine"}
        </button>
        <button type="button" class="btn" onClick={drop}>
          Drop my change
        </button>
      </div>
    </div>
  );
}

function dotsOf({ version, siblings }: StoredKey): string {
  return version ?? siblings.map(({ dot }) => dot).join();
}
