/** How a bucket is read, written and merged: makes a new one, or changes one. */
import { bucketProblem, changesSettings, parseLifetime } from "@kvorum/core/checks";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { go, link } from "../../app/router.js";
import { tell } from "../../app/undo.js";
import { hasCode } from "../../data/api.js";
import { typed } from "../../parts/dialog.js";
import { FormDialog, refuse } from "../../parts/form-dialog.js";
import { changeBucket, createBucket } from "./actions.js";
import { LastWriteWarning } from "./last-write-warning.js";
import { MergeFields, mergeSettingsIn, rulesPatch } from "./merge-settings.js";
import { SchemaField, schemaIn } from "./schema.js";
import { useSchemaTrial } from "./schema-trial.js";
import type { BucketChange, BucketConfig } from "./types.js";

type Quorum = BucketConfig["r"];

interface Props {
  /** Undefined for a new bucket. */
  readonly bucket?: { readonly name: string; readonly config: BucketConfig; readonly isEmpty: boolean };
  readonly close: () => void;
  readonly changed: () => void;
}

export function BucketSettings({ bucket, close, changed }: Props) {
  // The settings that the dialog has shown. Only those that differ from them are sent, so that changes of others stay.
  const [shown] = useState(() => withDefaults(bucket?.config ?? {}));
  const [conflicts, setConflicts] = useState(shown.conflicts);
  const wasConsistent = shown.consistency === "consistent";
  const [isConsistent, setConsistent] = useState(wasConsistent);
  const choose = (mode: typeof conflicts): void => {
    setConflicts(mode);
    setConsistent(false);
  };
  const trial = useSchemaTrial(bucket?.name ?? "", bucket?.config.ordered === true ? "item" : "key");
  const save = async (form: FormData): Promise<void> => {
    const name = bucket?.name ?? typed(form, "name");
    refuse(bucketProblem(name));
    const seconds = parseLifetime(typed(form, "ttl") || "0");
    if (typeof seconds === "string") throw new Error(`the time ${seconds}`);
    const ttl = seconds || null;
    const schema = schemaIn(form);
    // A consistent bucket has the defaults of all other settings.
    const entered: BucketChange = isConsistent
      ? { ...withDefaults({}), consistency: "consistent", ttl, schema }
      : {
          r: quorumOf(typed(form, "r")),
          w: quorumOf(typed(form, "w")),
          conflicts,
          ttl,
          schema,
          ...(conflicts === "siblings" && mergeSettingsIn(form)),
        };
    const edited = Object.entries(entered).filter(
      ([setting, value]) => JSON.stringify(value) !== JSON.stringify(shown[setting as keyof typeof shown]),
    );
    const change: BucketChange = { ...Object.fromEntries(edited), ...(form.has("ordered") && { ordered: true }) };
    const { merge, ...others } = change;
    if (bucket !== undefined && change.schema) await trial.pass(change.schema);
    if (bucket === undefined) await createBucket(name, change).catch(adviseIfTaken);
    else await changeBucket(name, { ...others, ...(merge && { merge: rulesPatch(shown.merge, merge) }) });
    tell({ done: bucket === undefined ? `Created the bucket ${name}.` : `Changed the bucket ${name}.` });
    changed();
    if (bucket === undefined) go(link("data", [name]));
  };
  const [title, action] =
    bucket === undefined ? ["New bucket", "Create"] : [`Settings of ${bucket.name}`, "Save settings"];
  return (
    <FormDialog title={title} action={action} isWide run={save} close={close}>
      {bucket === undefined && (
        <label>
          Name
          <input name="name" required maxLength={64} autocomplete="off" />
        </label>
      )}
      {bucket?.config.ordered === true ? (
        <p>This bucket is ordered, and stays so until it is deleted.</p>
      ) : (
        bucket?.isEmpty !== false && (
          <label class="check">
            <input type="checkbox" name="ordered" />
            Ordered: each key holds many items, sorted by sort key. This can't be changed later
          </label>
        )
      )}
      {wasConsistent ? (
        <p>This bucket is strongly consistent, and stays so until it is deleted.</p>
      ) : (
        <fieldset>
          <legend>When two clients change a key concurrently</legend>
          <Way isChosen={!isConsistent && conflicts === "siblings"} choose={() => choose("siblings")}>
            Keep both versions until they are merged or resolved
          </Way>
          <Way isChosen={!isConsistent && conflicts === "lww"} choose={() => choose("lww")}>
            Keep the newest and discard the other (last write wins)
          </Way>
          <Way isChosen={isConsistent} isDisabled={bucket?.isEmpty === false} choose={() => setConsistent(true)}>
            Let only one succeed: a strongly consistent bucket
            {bucket?.isEmpty === false && ". The bucket must be empty"}
          </Way>
        </fieldset>
      )}
      {bucket !== undefined && !isConsistent && conflicts === "lww" && shown.conflicts !== "lww" && (
        <LastWriteWarning bucket={bucket.name} />
      )}
      {isConsistent && !wasConsistent && (
        <p class="dim">
          A key then can't be read or written unless a majority of its replicas is reachable. Applications open the
          bucket with <code>consistentBucket</code>. This can't be changed later.
        </p>
      )}
      {!isConsistent && conflicts === "siblings" && (
        <MergeFields merge={shown.merge} changes={shown.changes} config={bucket?.config} />
      )}
      {!isConsistent && (
        <div class="fields-row">
          <QuorumField name="r" label="A read waits for" value={shown.r} />
          <QuorumField name="w" label="A write waits for" value={shown.w} />
        </div>
      )}
      <label>
        Time to live, in seconds or a duration such as 30m; leave empty for no expiry
        <input name="ttl" defaultValue={String(shown.ttl ?? "")} />
      </label>
      <SchemaField schema={shown.schema} />
      {trial.findings}
    </FormDialog>
  );
}

function adviseIfTaken(error: unknown): never {
  if (!hasCode(error, "exists")) throw error;
  throw new Error(`${(error as Error).message}, and was not changed. Choose another name`);
}

function Way(props: {
  readonly isChosen: boolean;
  readonly isDisabled?: boolean;
  readonly choose: () => void;
  readonly children: ComponentChildren;
}) {
  const { isChosen, isDisabled = false, choose, children } = props;
  return (
    <label class={isDisabled ? "check dim" : "check"}>
      <input type="radio" name="conflicts" checked={isChosen} disabled={isDisabled} onChange={choose} />
      {children}
    </label>
  );
}

function withDefaults(config: Partial<BucketConfig>) {
  const {
    consistency = "available",
    r = "quorum",
    w = "quorum",
    conflicts = "siblings",
    ttl = null,
    merge = {},
    schema = null,
    changes = changesSettings[0],
  } = config;
  return { consistency, r, w, conflicts, ttl, merge, changes, schema };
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
    ["quorum", "a majority of replicas"],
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
  return /^\d+$/.test(text) ? Number(text) : (text as Quorum);
}
