/** Says what a save will do with the write that another client has made since the draft was begun. */
import { useMemo } from "preact/hooks";
import { isJsonType } from "../../parts/readable.js";
import { names } from "../../parts/text.js";
import { versionRead } from "./several-versions.js";
import type { BucketConfig, StoredKey } from "./types.js";

interface Props {
  readonly shown: StoredKey;
  readonly newest: StoredKey;
  readonly text: string;
  readonly config: BucketConfig | undefined;
}

export function News({ shown, newest, text, config }: Props) {
  const effect = useMemo(() => effectOfSave({ shown, newest, text, config }), [shown, newest, text, config]);
  return (
    <span>
      <strong>This key was changed after you began to edit it.</strong> {effect}
    </span>
  );
}

function effectOfSave({ shown, newest, text, config }: Props): string {
  if (config?.conflicts === "lww")
    return "This bucket keeps only the last write: if you save, yours replaces the newer one.";
  const values = [versionRead(shown)?.value, text, versionRead(newest)?.value].map(parsed);
  const rules = JSON.stringify(config?.merge ?? {});
  const paths =
    isJsonType(versionRead(shown)?.contentType ?? "") && !values.includes(undefined) ? changedByBoth(values, "") : [""];
  if (paths.length > 0 && !paths.includes("")) {
    const unless = rules === "{}" ? "" : ", unless a merge rule decides it";
    return `You both changed ${names(paths, 3)}. If you save, that can become a conflict${unless}.`;
  }
  // Under the rule `whole`, and without change records, changes of different fields conflict too.
  return paths.length === 0 && config !== undefined && config.changes !== "off" && !rules.includes('"whole"')
    ? "If you save, both changes are kept."
    : "If you save, changes that can't be merged become a conflict.";
}

/** Numbers keep their digits. Undefined if the text is not JSON. */
function parsed(text = ""): unknown {
  try {
    return JSON.parse(text, (_, value: unknown, context?: { readonly source?: string }) =>
      typeof value === "number" ? [value, context?.source] : value,
    );
  } catch {
    return undefined;
  }
}

/** The paths that two edits of one value have changed in different ways. An array counts as one value. */
function changedByBoth(values: readonly unknown[], path: string): readonly string[] {
  if (new Set(values.map((value) => JSON.stringify(value))).size < 3) return [];
  if (!values.every((value) => typeof value === "object" && value !== null && !Array.isArray(value))) return [path];
  const objects = values.map((value) => new Map(Object.entries(value as object)));
  return [...new Set(objects.flatMap((fields) => [...fields.keys()]))].flatMap((name) =>
    changedByBoth(
      objects.map((fields) => fields.get(name)),
      `${path}/${name}`,
    ),
  );
}
