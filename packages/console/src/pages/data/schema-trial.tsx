/** Checks a bucket's stored values against a new schema before that is set, and asks if some violate it. */
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { ask, hasCode, path, type Problem } from "../../data/api.js";
import type { KeyName } from "../../data/names.js";
import { KeyLabel } from "../../parts/key-name.js";
import { count, number } from "../../parts/text.js";

const NAMED_MAX = 5;

type Mismatch = Omit<KeyName, "bucket"> & { readonly issues: NonNullable<Problem["issues"]> };

interface Trial {
  /** As JSON. */
  readonly schema: string;
  readonly state: "running" | "done" | "failed";
  readonly checked: number;
  readonly violating: number;
  readonly first: readonly Mismatch[];
}

export interface SchemaTrial {
  /** Resolves if no stored value violates the schema, or the person has chosen to set it anyway. */
  readonly pass: (schema: object) => Promise<void>;
  readonly findings: ComponentChildren;
}

export function useSchemaTrial(bucket: string, unit: string): SchemaTrial {
  const [trial, setTrial] = useState<Trial>();
  const anyway = useRef<HTMLInputElement>(null);
  const [stop] = useState(() => new AbortController());
  useEffect(() => () => stop.abort(), []);
  // The question may lie below the visible part of the dialog.
  useLayoutEffect(() => {
    if (trial?.state !== "running") anyway.current?.focus();
  }, [trial]);

  const pass = async (schema: object): Promise<void> => {
    let found: Trial = { schema: JSON.stringify(schema), state: "running", checked: 0, violating: 0, first: [] };
    // The consent for one schema does not count for another.
    const isAccepted = (): boolean => anyway.current?.checked === true && anyway.current.value === found.schema;
    try {
      for (let cursor: string | null | undefined; cursor !== null && !isAccepted();) {
        setTrial(found);
        const page: { checked: number; mismatches: Mismatch[]; cursor: string | null } = await ask(
          "POST",
          path("v1", "buckets", bucket, "try-schema"),
          {
            headers: { "Content-Type": "application/json" },
            body: JSON.stringify({ schema, cursor }),
            signal: stop.signal,
          },
        );
        const first = [...found.first, ...page.mismatches].slice(0, NAMED_MAX);
        const violating = found.violating + page.mismatches.length;
        found = { ...found, checked: found.checked + page.checked, violating, first };
        ({ cursor } = page);
      }
    } catch (error) {
      setTrial(hasCode(error, "bad-parameter") ? undefined : { ...found, state: "failed" });
      throw error;
    }
    stop.signal.throwIfAborted();
    if (isAccepted()) return;
    setTrial(found.violating === 0 ? undefined : { ...found, state: "done" });
    if (found.violating > 0) throw new Error("nothing was saved: change the schema, or choose to set it anyway");
  };

  const findings = trial !== undefined && (
    <div class="news violations">
      <strong role="status">{summaryOf(trial, unit)}</strong>
      <ul class="named">
        {trial.first.map(({ issues, ...names }, at) => (
          <li key={at}>
            <span class="mono">
              <KeyLabel of={{ ...names, bucket }} />
            </span>
            : {issues.map(({ path: field, message }) => `${field || "the value"} ${message}`).join("; ")}
          </li>
        ))}
      </ul>
      {trial.violating > 0 && <p>Such values stay as they are, and an edit may keep a violation that it finds.</p>}
      <label class="check">
        <input key={trial.schema} ref={anyway} type="checkbox" value={trial.schema} />
        Set the schema anyway
      </label>
    </div>
  );
  return { pass, findings };
}

function summaryOf({ state, checked, violating }: Trial, unit: string): string {
  if (state === "failed") return `The stored ${unit}s could not all be checked.`;
  const some = `${number(violating)} of ${count(checked, `stored ${unit}`)}`;
  if (state === "running") return `Checking… So far, ${some} violate this schema.`;
  return `${some} ${violating === 1 ? "violates" : "violate"} this schema.`;
}
