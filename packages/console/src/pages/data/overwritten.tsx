/** The discarded candidates or overwritten values of a key that are still kept: to view, and to restore. */
import { useState } from "preact/hooks";
import { ApiError, get, keyPath } from "../../data/api.js";
import { idOf } from "../../data/names.js";
import { useResource } from "../../data/resource.js";
import { Content } from "../../parts/content.js";
import { Trouble } from "../../parts/states.js";
import { bytes } from "../../parts/text.js";
import { clockTime } from "../../parts/time.js";
import { restoreVersion } from "./actions.js";
import type { StoredKey, Version } from "./types.js";

type PastVersion = Version & {
  readonly bytes: number;
  readonly discarded?: { readonly path: string; readonly absent: boolean; readonly at: number; readonly by?: string };
};

const PREVIEW_CHARS = 200;

/** Nothing is shown for a key without such values: most keys have none. */
export function Overwritten({ shown, changed }: { readonly shown: StoredKey; readonly changed: () => Promise<void> }) {
  const { key, siblings } = shown;
  const history = useResource(
    (signal) => get<{ readonly versions: readonly PastVersion[] }>(keyPath("kv", shown, "history"), { signal }),
    [idOf(shown)],
    { now: siblings.map(({ dot }) => dot).join() },
  );
  const [error, setError] = useState<Error>();
  const versions = history.value?.versions ?? [];
  // A token that may only read gets no history, which is no trouble.
  if (versions.length === 0)
    return history.error === undefined || isForbidden(history.error) ? null : <Trouble error={history.error} />;
  const restore = async (version: Version): Promise<void> => {
    setError(undefined);
    try {
      await restoreVersion(shown, version);
      await changed();
    } catch (failure) {
      setError(failure as Error);
    }
  };
  const hasCandidates = versions.some(({ discarded }) => discarded !== undefined);
  return (
    <section aria-labelledby="overwritten">
      <h2 id="overwritten">{hasCandidates ? "Discarded values" : "Overwritten values"}</h2>
      <p>
        {hasCandidates
          ? "These conflicting values were discarded when a write resolved their conflict. They are kept for a " +
            "limited time, and restoring one changes only its field."
          : "This bucket keeps only the last write. The values it replaced are kept here for a limited time."}
      </p>
      {error !== undefined && <Trouble error={error} />}
      <ul class="past">
        {versions.map((version) => (
          <li key={version.dot}>
            <details>
              <summary>
                <span class="when">{clockTime(version.timestamp)}</span>
                <span class="by">{version.origin.writer ?? "no name"}</span>
                <span class="mono">
                  {version.discarded?.path ? `${version.discarded.path}: ` : ""}
                  {previewOf(version)}
                </span>
              </summary>
              {version.discarded && (
                <p>
                  Discarded at {clockTime(version.discarded.at)}
                  {version.discarded.by === undefined ? "" : ` by ${version.discarded.by}`}.
                </p>
              )}
              {version.discarded?.absent !== true && <Content of={version} name={key} />}
            </details>
            <button
              type="button"
              class="btn"
              aria-label={`Restore the value of ${clockTime(version.timestamp)}${version.discarded?.path ? ` at ${version.discarded.path}` : ""}`}
              // The second click of a double click would restore the value that has moved under the pointer.
              onClick={({ detail }) => void (detail < 2 && restore(version))}
            >
              Restore
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}

function isForbidden(error: Error): boolean {
  return error instanceof ApiError && error.problem.status === 403;
}

function previewOf({ value, encoding, contentType, bytes: size, discarded }: PastVersion): string {
  if (discarded?.absent === true) return "(removed)";
  return encoding === "utf8" ? value.slice(0, PREVIEW_CHARS) : `${contentType || "binary"}, ${bytes(size)}`;
}
