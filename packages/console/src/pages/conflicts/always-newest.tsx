/** Offers the rule `newest` for a question about a timestamp, which would otherwise come back with every race. */
import type { MergeRule } from "@kvorum/core/checks";
import { useState } from "preact/hooks";
import { pausingUndo, tell } from "../../app/undo.js";
import { useResource } from "../../data/resource.js";
import { Trouble } from "../../parts/states.js";
import { changeBucket, readConfig } from "../data/actions.js";
import { Rebuilds } from "../data/rebuilds.js";

interface Props {
  readonly bucket: string;
  readonly path: string;
  readonly mayConfigure: boolean;
  readonly ruled: () => Promise<void>;
}

export function AlwaysNewest({ bucket, path, mayConfigure, ruled }: Props) {
  const [error, setError] = useState<Error>();
  const [isBusy, setBusy] = useState(false);
  const config = useResource((signal) => readConfig(bucket, signal), [bucket]).value;
  const press = (): void => {
    setBusy(true);
    setError(undefined);
    void takeNewest(bucket, path)
      .then(ruled)
      .catch(setError)
      .finally(() => setBusy(false));
  };
  return (
    <div class="always-newest">
      <button type="button" class="btn" disabled={isBusy || !mayConfigure} onClick={press}>
        Always take the newest
      </button>
      <small>
        Sets this bucket's rule for <code>{path}</code>.
        {!mayConfigure && " Your token lacks the configure permission for this bucket."}
      </small>
      {mayConfigure && <Rebuilds config={config} merge={{ ...config?.merge, [path]: "newest" }} />}
      {error !== undefined && <Trouble error={error} />}
    </div>
  );
}

function takeNewest(bucket: string, path: string): Promise<void> {
  return pausingUndo(async () => {
    await replaceRule(bucket, path, undefined, "newest");
    const undo = (): Promise<void> => replaceRule(bucket, path, "newest", undefined);
    tell({ done: `Set the rule newest for ${path} in ${bucket}.`, undo });
  });
}

async function replaceRule(bucket: string, path: string, from?: MergeRule, to?: MergeRule): Promise<void> {
  const now = (await readConfig(bucket)).merge?.[path];
  if (now === to) return;
  if (now !== from) throw new Error(`the rule for ${path} was changed in the meantime`);
  await changeBucket(bucket, { merge: { [path]: to ?? null } });
}
