/** Shows a value by its type, and writes another one in its place: as text, or from a file. */
import { syntaxErrorSuffix, writeBack, type WrittenValue } from "@kvorum/core/checks";
import { useState } from "preact/hooks";
import { useKeys } from "../../app/keys.js";
import { withEffect } from "../../data/api.js";
import { useResource } from "../../data/resource.js";
import { base64Of, Content, isImage } from "../../parts/content.js";
import { typed } from "../../parts/dialog.js";
import { asStored, isJson, readable } from "../../parts/readable.js";
import { Trouble } from "../../parts/states.js";
import { clockTime, duration } from "../../parts/time.js";
import { EDITED_CHARS_MAX, readConfig, writeKey } from "./actions.js";
import { isOvertaken } from "./register-writes.js";
import { versionRead } from "./several-versions.js";
import type { StoredKey } from "./types.js";

const MINUTE_MS = 60_000;

export interface EditorProps {
  /** What the person sees and changes. */
  readonly shown: StoredKey;
  /** As the node has it now. */
  readonly newest: StoredKey;
  /** The person has begun a change: `shown` must stay. */
  readonly hold: () => void;
  /** Reads `newest` again. */
  readonly look: () => Promise<void>;
  /** Shows the key as it is now. */
  readonly changed: () => Promise<void>;
}

export function ValueEditor({ shown, newest, hold, look, changed }: EditorProps) {
  const version = versionRead(shown);
  const isText = version === undefined || (version.encoding === "utf8" && !isImage(version));
  const isEdited = isText && (version?.value.length ?? 0) <= EDITED_CHARS_MAX;
  const [text, setText] = useState(() => (isEdited ? readable(version?.value ?? "") : ""));
  const [error, setError] = useState<Error>();
  const [isSaving, setSaving] = useState(false);
  const { bucket } = shown;
  const config = useResource((signal) => readConfig(bucket, signal), [bucket]).value;
  const keepsLastWrite = config?.conflicts === "lww";
  const isConsistent = config?.consistency === "consistent";
  const hasNews = dotsOf(newest) !== dotsOf(shown);
  const shownType = version?.contentType ?? "text/plain; charset=utf-8";

  const valueOf = async (form: FormData, replaced: StoredKey): Promise<WrittenValue> => {
    const file = form.get("file");
    const isFile = file instanceof File && file.name !== "";
    const bytes = isFile ? ({ value: await base64Of(file), encoding: "base64" } as const) : version;
    const isTyped = bytes === undefined || (isEdited && !isFile);
    const edit = { kind: "edit", from: 0, text: asStored(text, version?.value ?? "") } as const;
    const kept = writeBack(version === undefined ? [] : [version], isTyped ? edit : { ...bytes, kind: "value" });
    const type = typed(form, "type");
    if (isTyped && isJsonType(type) && !isJson(text))
      throw new Error(`this is not valid JSON, although its content type is JSON${syntaxErrorSuffix(text)}`);
    // The field has no seconds: while it is not changed, the end of the replaced value stays.
    const end = typed(form, "expires");
    const last = versionRead(replaced);
    const lasting = last && { expires: last.expires ?? null };
    const expiry =
      end === localTime(version?.expires) ? lasting : { expires: end === "" ? null : new Date(end).getTime() };
    return {
      ...kept,
      contentType: type === shownType.trim() ? shownType : type || "application/octet-stream",
      ...expiry,
    };
  };
  /** `replaced`: the state of the key that the person has seen and wants to replace. */
  const save = async (form: FormData, replaced = shown): Promise<void> => {
    hold();
    setSaving(true);
    setError(undefined);
    try {
      await writeKey(replaced, await valueOf(form, replaced));
      await changed();
    } catch (failure) {
      if (isOvertaken(failure)) await look();
      else setError(withEffect(failure));
    }
    setSaving(false);
  };
  let form: HTMLFormElement | null = null;
  useKeys([{ keys: "Ctrl+Enter", label: "save", always: true, run: () => form?.requestSubmit() }]);
  return (
    <form
      class="value-form"
      onInput={hold}
      ref={(element) => void (form = element)}
      onSubmit={(event) => {
        event.preventDefault();
        void save(new FormData(event.currentTarget));
      }}
    >
      {version !== undefined && <Content of={version} name={shown.key} hidesText={isEdited} />}
      {isEdited && (
        <textarea
          aria-label="Value"
          spellcheck={false}
          rows={Math.max(4, Math.min(24, text.split("\n").length + 1))}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      )}
      {hasNews && isConsistent && (
        <Overtaken
          newest={newest}
          isSaving={isSaving}
          replace={() => form && void save(new FormData(form), newest)}
          drop={changed}
        />
      )}
      {hasNews && !isConsistent && (
        <p class="news" role="status">
          <span>
            <strong>This key was changed while you were typing.</strong>{" "}
            {keepsLastWrite
              ? "This bucket keeps only the last write: if you save, yours replaces the newer value."
              : "If you save, both changes are kept."}
          </span>
          <button type="button" class="link" onClick={() => void changed()}>
            Drop my change
          </button>
        </p>
      )}
      <div class="fields-row">
        <label>
          Type
          <input name="type" defaultValue={shownType} />
        </label>
        <label>
          Expires
          <input name="expires" type="datetime-local" defaultValue={localTime(version?.expires)} />
        </label>
        <label>
          From a file
          <input name="file" type="file" />
        </label>
      </div>
      <div class="save">
        {error !== undefined && <Trouble error={error} />}
        <button type="submit" class="btn main" disabled={isSaving || (hasNews && isConsistent)}>
          {isSaving ? "Saving" : "Save"} <kbd>Ctrl ↵</kbd>
        </button>
        <small>
          {version === undefined && "Writes the first value."}
          {version === undefined &&
            config?.ttl !== undefined &&
            ` Without a date, it expires after the bucket's TTL of ${duration(1_000 * config.ttl)}.`}
          {version !== undefined && isConsistent && "Saves only if the key still has this version."}
          {version !== undefined &&
            !isConsistent &&
            (keepsLastWrite
              ? "Replaces the key's value."
              : shown.reading?.isDocument && shown.reading.questions > 0
                ? "Saves your changes. A conflict stays unresolved unless you change its field."
                : "Replaces the value that is shown, and nothing newer.")}
        </small>
      </div>
    </form>
  );
}

interface OvertakenProps {
  readonly newest: StoredKey;
  readonly isSaving: boolean;
  readonly replace: () => void;
  readonly drop: () => Promise<void>;
}

/** In a consistent bucket only one writer wins. The person sees the winner's value, and chooses. */
function Overtaken({ newest, isSaving, replace, drop }: OvertakenProps) {
  const [winner] = newest.siblings;
  const who = winner?.origin.writer ?? "an unnamed client";
  return (
    <div class="news overtaken" role="alert">
      <p>
        <strong>Your change is not saved.</strong>{" "}
        {winner === undefined
          ? "The key was deleted meanwhile, or has expired."
          : `This was saved meanwhile by ${who}, ${clockTime(winner.timestamp)}:`}
      </p>
      {winner !== undefined && <Content of={winner} name={newest.key} key={newest.version} />}
      {winner?.expires !== undefined && (
        <p>It expires {clockTime(winner.expires)}. So will yours, unless you change the date.</p>
      )}
      <div class="save">
        <button type="button" class="btn" disabled={isSaving} onClick={replace}>
          {winner === undefined ? "Save mine anyway" : "Replace it with mine"}
        </button>
        <button type="button" class="btn" onClick={() => void drop()}>
          Drop my change
        </button>
      </div>
    </div>
  );
}

function dotsOf({ version, siblings }: StoredKey): string {
  return version ?? siblings.map(({ dot }) => dot).join();
}

/** Not the types of JSON Lines and of JSON sequences, whose values hold many documents. */
function isJsonType(contentType: string): boolean {
  return /[/+]json\s*(;|$)/i.test(contentType);
}

/** As a field for date and time takes it: in the user's own zone, without one. */
function localTime(atMs: number | undefined): string {
  if (atMs === undefined) return "";
  return new Date(atMs - new Date(atMs).getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 16);
}
