/** How a bucket is read and written: makes a new one, or changes one. */
import { bucketProblem, parseLifetime } from "@kvorum/core/checks";
import { useState } from "preact/hooks";
import { go, link } from "../../app/router.js";
import { tell } from "../../app/undo.js";
import { Dialog, typed } from "../../parts/dialog.js";
import { Trouble } from "../../parts/states.js";
import { setBucket } from "./actions.js";
import type { BucketConfig, Quorum } from "./types.js";

interface Props {
  /** Undefined for a new bucket. */
  readonly bucket?: { readonly name: string; readonly config: BucketConfig };
  readonly close: () => void;
  readonly changed: () => void;
}

const DEFAULT = { r: "quorum", w: "quorum", conflicts: "siblings", ttl: undefined } as const;

export function BucketSettings({ bucket, close, changed }: Props) {
  const [error, setError] = useState<Error>();
  // The settings that the dialog has shown. Only those that differ from them are sent, so that changes of others stay.
  const [{ r, w, conflicts, ttl }] = useState(bucket?.config ?? DEFAULT);
  const submit = async (form: FormData): Promise<void> => {
    const name = bucket?.name ?? typed(form, "name");
    const life = typed(form, "ttl");
    const seconds = life === "" ? null : parseLifetime(life);
    if (typeof seconds === "string") return setError(new Error(`the time ${seconds}`));
    const problem = bucketProblem(name);
    if (problem !== undefined) return setError(new Error(problem));
    const kind = typed(form, "conflicts") === "lww" ? "lww" : "siblings";
    try {
      const quorums = { r: quorumOf(typed(form, "r")), w: quorumOf(typed(form, "w")) };
      await setBucket(name, {
        ...(quorums.r !== r && { r: quorums.r }),
        ...(quorums.w !== w && { w: quorums.w }),
        ...(kind !== conflicts && { conflicts: kind }),
        ...((seconds || undefined) !== ttl && { ttl: seconds || null }),
      });
      tell({ done: bucket === undefined ? `Made the bucket ${name}.` : `Changed the bucket ${name}.` });
      changed();
      close();
      go(link("data", [name]));
    } catch (failure) {
      setError(failure as Error);
    }
  };
  return (
    <Dialog
      title={bucket === undefined ? "New bucket" : `Settings of ${bucket.name}`}
      close={close}
      submit={(form) => void submit(form)}
    >
      {bucket === undefined && (
        <label>
          Name
          <input name="name" required maxLength={64} autocomplete="off" />
        </label>
      )}
      <fieldset>
        <legend>When two programs change a key at the same time</legend>
        <label class="check">
          <input type="radio" name="conflicts" value="siblings" defaultChecked={conflicts === "siblings"} />
          Keep both versions until a person or program decides
        </label>
        <label class="check">
          <input type="radio" name="conflicts" value="lww" defaultChecked={conflicts === "lww"} />
          Keep the newest, and lose the other
        </label>
      </fieldset>
      <QuorumField name="r" label="A read waits for" value={r} />
      <QuorumField name="w" label="A write is on the disks of" value={w} />
      <label>
        Seconds until a value expires, or a time such as 30m; empty: it stays
        <input name="ttl" defaultValue={ttl === undefined ? "" : String(ttl)} />
      </label>
      {error !== undefined && <Trouble error={error} />}
      <div class="acts">
        <button type="button" class="btn" onClick={close}>
          Cancel
        </button>
        <button type="submit" class="btn main">
          {bucket === undefined ? "Make it" : "Change it"}
        </button>
      </div>
    </Dialog>
  );
}

function QuorumField({
  name,
  label,
  value,
}: {
  readonly name: string;
  readonly label: string;
  readonly value: Quorum;
}) {
  const words = [
    ["one", "one replica"],
    ["quorum", "most replicas"],
    ["all", "all replicas"],
  ];
  return (
    <label>
      {label}
      <select name={name} defaultValue={String(value)}>
        {words.map(([word, text]) => (
          <option key={word} value={word} selected={word === String(value)}>
            {text}
          </option>
        ))}
        {typeof value === "number" && (
          <option value={String(value)} selected>
            {value} replicas
          </option>
        )}
      </select>
    </label>
  );
}

function quorumOf(text: string): Quorum {
  return /^\d+$/.test(text) ? Number(text) : text;
}
