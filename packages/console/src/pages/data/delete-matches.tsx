/** Deletes or purges all that a query or a prefix matches, after it has shown how many that are. */
import { useEffect, useState } from "preact/hooks";
import { tell } from "../../app/undo.js";
import { titleOf, type KeyName } from "../../data/names.js";
import { useResource } from "../../data/resource.js";
import { KeyLabel } from "../../parts/key-name.js";
import { Trouble } from "../../parts/states.js";
import { count, number } from "../../parts/text.js";
import { Confirmed } from "./destroy-bucket.js";
import { DialogButton } from "./dialog-button.js";
import { deleteMatches, type Selection } from "./queries.js";

const NAMED_MAX = 5;

interface Props {
  readonly of: Selection;
  readonly isOrdered: boolean;
  readonly changed: () => void;
}

export function DeleteMatches(props: Props) {
  return <DialogButton label="Delete these…">{(close) => <Deletion {...props} close={close} />}</DialogButton>;
}

function Deletion({ of, isOrdered, changed, close }: Props & { readonly close: () => void }) {
  // The browser's Back button changes the page behind the dialog, and must not change what is deleted.
  const [selection] = useState(of);
  const { bucket, key = "", prefix, where, search = "" } = selection;
  const unit = isOrdered ? "item" : "key";
  const preview = useResource((signal) => previewOf(selection, signal), []);
  const [isPurge, setPurge] = useState(false);
  const [deleted, setDeleted] = useState<number>();
  const [stop] = useState(() => new AbortController());
  useEffect(() => () => stop.abort(), []);
  const { total = 0, first = [] } = preview.value ?? {};
  // Only the purge of a whole prefix of keys reaches those that were deleted earlier.
  const reachesDeleted = key === "" && where === undefined && search === "";

  const destroy = async (): Promise<void> => {
    let done = 0;
    let failed = 0;
    let reason = "";
    setDeleted(0);
    try {
      for await (const step of deleteMatches(selection, { purge: isPurge }, stop.signal)) {
        done += step.changed;
        failed += step.failed;
        setDeleted(done);
        for (const each of step.failures) reason ||= `${titleOf({ ...each, bucket })}: ${each.detail}`;
      }
    } catch (error) {
      const soFar = `The delete in ${bucket} has stopped after ${count(done, unit)}, and may have deleted more`;
      tell({ done: `${soFar}.` });
      setDeleted(undefined);
      preview.again();
      throw new Error(`${soFar}: ${(error as Error).message}`, { cause: error });
    }
    if (failed > 0) throw new Error(`${count(failed, unit)} could not be deleted, such as ${reason}`);
    const erased = reachesDeleted ? ", and erased the history of the prefix" : ", and erased their history";
    tell({ done: `Deleted ${count(done, unit)} of ${bucket}${isPurge ? erased : ""}.` });
  };

  const counted = preview.value === undefined ? "" : ` ${count(total, unit)}`;
  return (
    <Confirmed
      bucket={bucket}
      title={`Delete from ${key === "" ? bucket : `${bucket}/${key}`}`}
      action={`${isPurge ? "Purge" : "Delete"}${counted}`}
      isDisabled={preview.value === undefined || (total === 0 && !(isPurge && reachesDeleted))}
      destroy={destroy}
      changed={changed}
      close={close}
    >
      <dl class="definition">
        <Term name={key === "" ? "Key prefix" : "Sort key prefix"} text={prefix} />
        <Term name="Where" text={where === undefined ? "" : JSON.stringify(where)} />
        <Term name="Words" text={search} />
      </dl>
      {preview.error === undefined ? (
        <p role="status">
          <strong>
            {preview.value === undefined
              ? "Counting…"
              : deleted === undefined
                ? `${count(total, `${unit} matches`, `${unit}s match`)}.`
                : `${number(deleted)} of ${count(total, unit)} deleted.`}
          </strong>
        </p>
      ) : (
        <Trouble error={preview.error} again={preview.again} />
      )}
      {total > 0 && (
        <ul class="named">
          {first.map((name, at) => (
            <li key={at} class="mono">
              <KeyLabel of={name} />
            </li>
          ))}
          {total > first.length && <li class="dim">and {number(total - first.length)} more</li>}
        </ul>
      )}
      <p>This can't be undone. It also deletes {unit}s that have begun to match since they were counted.</p>
      <label class="check">
        <input type="checkbox" checked={isPurge} onChange={() => setPurge(!isPurge)} />
        Purge: also erase their history{reachesDeleted && `, and that of such ${unit}s that were deleted earlier`}
      </label>
    </Confirmed>
  );
}

/** One part of a query or of its plan, unless it is empty. */
export function Term({ name, text }: { readonly name: string; readonly text: string }) {
  if (text === "") return null;
  return (
    <div>
      <dt class="dim">{name}</dt>
      <dd>
        <code>{text}</code>
      </dd>
    </div>
  );
}

/** A dry run finds exactly what the delete would, also the values that are not JSON. */
async function previewOf(selection: Selection, signal: AbortSignal): Promise<{ total: number; first: KeyName[] }> {
  let total = 0;
  const first: KeyName[] = [];
  for await (const { matched, entries = [] } of deleteMatches(selection, { dryRun: true }, signal)) {
    total += matched;
    first.push(...entries.slice(0, NAMED_MAX - first.length).map((names) => ({ ...names, bucket: selection.bucket })));
  }
  return { total, first };
}
