/** Shows a value by its type, and writes another one in its place: as text, or from a file. */
import { useRef, useState } from "preact/hooks";
import { useKeys } from "../../app/keys.js";
import { hasCode, withEffect, type ApiError, type Problem } from "../../data/api.js";
import { useResource } from "../../data/resource.js";
import { Content } from "../../parts/content.js";
import { Trouble } from "../../parts/states.js";
import { bytes } from "../../parts/text.js";
import { clockTime, duration } from "../../parts/time.js";
import { readConfig, writeKey } from "./actions.js";
import { isOvertaken } from "./register-writes.js";
import { Issues } from "./schema.js";
import { versionRead } from "./several-versions.js";
import type { BucketConfig, StoredKey } from "./types.js";
import { entriesOf, isEditedAsText, uploadOf, valueOf } from "./value-draft.js";
import type { Changes, Upload, ValueDraft } from "./value-draft.js";

export interface EditorProps {
  /** What the person sees, and their changes of it. */
  readonly draft: ValueDraft;
  /** As the node has it now. */
  readonly newest: StoredKey;
  /** The person has saved, and has changed nothing since. */
  readonly isSaved: boolean;
  /** Records a change. From then on the draft keeps its `shown`. */
  readonly edit: (changes: Changes) => void;
  /** Reads `newest` again. */
  readonly look: () => Promise<void>;
  /** Drops the draft, and shows the key as it is now. `written`: what a save has left, in case the key can't be read. */
  readonly changed: (written?: StoredKey) => Promise<void>;
}

export function ValueEditor({ draft, newest, isSaved, edit, look, changed }: EditorProps) {
  const { shown, ...entered } = draft;
  const version = versionRead(shown);
  const [upload, setUpload] = useState<Upload>();
  const fileField = useRef<HTMLInputElement>(null);
  const { text, type, expires } = entriesOf(draft, upload);
  const [error, setError] = useState<Error>();
  const [issues, setIssues] = useState<Problem["issues"]>();
  /** Why the node takes no save that is based on `shown`. */
  const [refusal, setRefusal] = useState<"used" | "overtaken">();
  const [isSaving, setSaving] = useState(false);
  const { bucket } = shown;
  const config = useResource((signal) => readConfig(bucket, signal), [bucket]).value;
  const hasNews = !isSaving && dotsOf(newest) !== dotsOf(shown);
  const isBlocked = refusal !== undefined || (hasNews && config?.consistency === "consistent");

  /** `replaced`: the state of the key that the person has seen and wants to replace. */
  const save = async (replaced: StoredKey): Promise<void> => {
    if (isSaving || isSaved) return;
    edit({});
    setSaving(true);
    setError(undefined);
    setIssues(undefined);
    try {
      await changed(await writeKey(replaced, await valueOf(draft, upload, replaced)));
    } catch (failure) {
      if (isOvertaken(failure) || hasCode(failure, "not-found")) {
        await look();
        setRefusal(hasCode(failure, "context-used") ? "used" : "overtaken");
      } else if (hasCode(failure, "bad-value")) {
        setIssues((failure as ApiError).problem.issues);
        setError(new Error("Nothing was changed: the bucket does not allow this value"));
      } else setError(withEffect(failure));
    }
    setSaving(false);
  };
  const choose = async (file: File | undefined): Promise<void> => {
    if (file === undefined && fileField.current !== null) fileField.current.value = "";
    edit({ type: undefined });
    setUpload(file && (await uploadOf(file)));
  };
  const form = useRef<HTMLFormElement>(null);
  useKeys([{ keys: "Ctrl+Enter", label: "save", always: true, run: () => form.current?.requestSubmit() }]);
  const drop = (
    <button type="button" class="link" onClick={() => void changed()}>
      Drop my change
    </button>
  );
  return (
    <form
      class="value-form"
      ref={form}
      onSubmit={(event) => {
        event.preventDefault();
        if (!isBlocked) void save(shown);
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
        <textarea
          aria-label="Value"
          aria-invalid={issues !== undefined}
          aria-describedby={issues && "value-issues"}
          spellcheck={false}
          rows={Math.max(4, Math.min(24, text.split("\n").length + 1))}
          value={text}
          readOnly={isSaving}
          onInput={(event) => edit({ text: event.currentTarget.value })}
        />
      )}
      {issues && <Issues id="value-issues" issues={issues} />}
      {isBlocked && (
        <Overtaken
          newest={newest}
          wasUsed={refusal === "used"}
          isSaving={isSaving}
          replace={() => void save(newest)}
          drop={() => void changed()}
        />
      )}
      {hasNews && !isBlocked && (
        <p class="news" role="status">
          <News isGone={newest.siblings.length === 0} keepsLastWrite={config?.conflicts === "lww"} />
          {drop}
        </p>
      )}
      <div class="fields-row">
        <label>
          Type
          <input value={type} readOnly={isSaving} onInput={(event) => edit({ type: event.currentTarget.value })} />
        </label>
        <label>
          Expires
          <input
            type="datetime-local"
            value={expires}
            readOnly={isSaving}
            onInput={(event) => edit({ expires: event.currentTarget.value })}
          />
        </label>
        <label>
          From a file
          <input type="file" ref={fileField} onChange={(event) => void choose(event.currentTarget.files?.[0])} />
        </label>
      </div>
      <div class="save">
        {error !== undefined && <Trouble error={error} />}
        <button type="submit" class="btn main" disabled={isSaving || isSaved || isBlocked}>
          {isSaving ? "Saving" : isSaved ? "Saved" : "Save"} <kbd>Ctrl ↵</kbd>
        </button>
        {!isSaved && !isBlocked && <small>{effectOfSave(shown, config)}</small>}
        {!hasNews && !isBlocked && Object.values(entered).some((each) => each !== undefined) && (
          <small class="draft">Not saved yet. This browser keeps your draft. {drop}</small>
        )}
      </div>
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

function News({ isGone, keepsLastWrite }: { readonly isGone: boolean; readonly keepsLastWrite: boolean }) {
  const kept = isGone ? "Your change is still here." : "If you save, both changes are kept.";
  return (
    <span>
      <strong>This key was {isGone ? "deleted, or has expired," : "changed"} after you began to edit it.</strong>{" "}
      {keepsLastWrite ? "This bucket keeps only the last write: if you save, yours replaces the newer one." : kept}
    </span>
  );
}

interface OvertakenProps {
  readonly newest: StoredKey;
  /** The other write is an earlier save of the same draft. */
  readonly wasUsed: boolean;
  readonly isSaving: boolean;
  readonly replace: () => void;
  readonly drop: () => void;
}

/** The change can't be merged with what has happened since its read. The person sees the key's value, and chooses. */
function Overtaken({ newest, wasUsed, isSaving, replace, drop }: OvertakenProps) {
  const winner = versionRead(newest) ?? newest.siblings.at(-1);
  const who = winner?.origin.writer ?? "an unnamed client";
  return (
    <div class="news overtaken" role="alert">
      <p>
        <strong>Your change is not saved.</strong>{" "}
        {wasUsed && "An earlier save of this form has arrived, perhaps from another tab. "}
        {winner === undefined
          ? "The key was deleted meanwhile, or has expired."
          : `This was saved meanwhile by ${who}, ${clockTime(winner.timestamp)}:`}
      </p>
      {winner !== undefined && <Content of={winner} name={newest.key} key={dotsOf(newest)} />}
      {winner?.expires !== undefined && (
        <p>It expires {clockTime(winner.expires)}. So will yours, unless you change the date.</p>
      )}
      <div class="save">
        <button type="button" class="btn" disabled={isSaving} onClick={replace}>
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
