/** JSON versions as a table: a row for each field, a column for each version, and the result. Equal fields are filled in. */
import { useMemo, useState } from "preact/hooks";
import {
  canJoin,
  choiceOfFields,
  chosenValue,
  fieldName,
  fieldsOf,
  parseVersions,
  withPlainLineEnds,
  type FieldChoice,
  type JsonField,
  type JsonValue,
} from "@kvorum/core/checks";
import { useKeys } from "../../app/keys.js";
import { count } from "../../parts/text.js";
import type { ChoiceProps } from "./types.js";
import { SaveBar } from "./save-bar.js";
import { TextChoice } from "./text-choice.js";
import { letter } from "./types.js";
import { VersionHead } from "./version-head.js";

/** A table of many thousand rows would keep the browser busy at each click. */
const ROWS_AT_ONCE = 200;

export function JsonChoice(props: ChoiceProps) {
  const parsed = useMemo(() => parseVersions(props.shown.siblings.map(({ value }) => value)), [props.shown]);
  if (parsed.ok) return <FieldTable {...props} values={parsed.values} />;
  return (
    <>
      <p class="note">
        Version {letter(parsed.at)} {parsed.reason}. The versions are compared as text.
      </p>
      <TextChoice {...props} />
    </>
  );
}

function FieldTable({ shown, isSaving, decide, values }: ChoiceProps & { readonly values: readonly JsonValue[] }) {
  const { siblings } = shown;
  const fields = useMemo(() => fieldsOf(values), [shown]);
  const different = fields.filter(({ isSame }) => !isSame);
  const [choices, setChoices] = useState<ReadonlyMap<string, FieldChoice>>(new Map());
  const [current, setCurrent] = useState(0);
  const [showsAll, setShowsAll] = useState(fields.length - different.length <= 6);
  const [taken, setTaken] = useState<number>();
  const [rowsMax, setRowsMax] = useState(ROWS_AT_ONCE);
  const open = different.filter((field) => !choices.has(fieldName(field))).length;

  const choose = (field: JsonField, choice: FieldChoice): void =>
    setChoices(new Map([...choices, [fieldName(field), choice]]));
  const takeAll = (at: number): void => {
    setChoices(new Map(different.map((field) => [fieldName(field), at])));
    setTaken(at);
  };
  const pick = (at: number): void => {
    const field = different[current];
    if (field === undefined) return;
    choose(field, at);
    setCurrent(Math.min(current + 1, different.length - 1));
  };
  useKeys([
    {
      keys: "ArrowDown",
      label: "difference",
      shown: true,
      run: () => setCurrent(Math.min(current + 1, different.length - 1)),
    },
    { keys: "ArrowUp", label: "difference", shown: true, run: () => setCurrent(Math.max(0, current - 1)) },
    ...siblings
      .slice(0, 4)
      .map((_, at) => ({ keys: letter(at).toLowerCase(), label: "pick", shown: at < 2, run: () => pick(at) })),
  ]);
  const save = (): void => {
    // Versions with equal fields may still differ in their layout and their expiry.
    const choice =
      different.length === 0 && taken !== undefined
        ? ({ kind: "take", from: taken } as const)
        : choiceOfFields(fields, choices, withPlainLineEnds(siblings[0]?.value ?? ""));
    if (choice !== undefined) void decide(choice);
  };
  const all = showsAll ? fields : different;
  // The row that the arrow keys have reached is always there.
  const rows = all.slice(0, Math.max(rowsMax, all.findIndex((field) => field === different[current]) + 1));
  return (
    <>
      <div class="scroll" tabIndex={0} role="region" aria-label="Fields of the versions">
        <table class="fields">
          <thead>
            <tr>
              <td />
              {siblings.map((version, at) => (
                <th key={version.dot} scope="col">
                  <VersionHead version={version} at={at} takeAll={() => takeAll(at)} />
                </th>
              ))}
              <th scope="col" class="result">
                <strong>Result</strong>
                <small>
                  {different.length - open} of {different.length} decided
                </small>
              </th>
            </tr>
          </thead>
          <tbody>
            {rows.map((field) => (
              <Row
                key={fieldName(field)}
                field={field}
                choice={field.isSame ? 0 : choices.get(fieldName(field))}
                isCurrent={field === different[current]}
                choose={(choice) => choose(field, choice)}
              />
            ))}
          </tbody>
        </table>
      </div>
      {all.length > rows.length && (
        <p>
          <button type="button" class="link" onClick={() => setRowsMax(2 * rows.length)}>
            Show more of {count(all.length, "field")}
          </button>
        </p>
      )}
      {fields.length > different.length && (
        <button type="button" class="link" onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? "Hide" : "Show"} {count(fields.length - different.length, "field")} that{" "}
          {fields.length - different.length === 1 ? "is" : "are"} the same
        </button>
      )}
      <SaveBar
        shown={shown}
        missing={open === 0 ? undefined : `${count(open, "field")} left`}
        isSaving={isSaving}
        save={save}
      />
    </>
  );
}

interface RowProps {
  readonly field: JsonField;
  readonly choice: FieldChoice | undefined;
  readonly isCurrent: boolean;
  readonly choose: (choice: FieldChoice) => void;
}

function Row({ field, choice, isCurrent, choose }: RowProps) {
  const { path, values, isSame } = field;
  const name = path.join(".") || "the value";
  return (
    <tr class={isCurrent ? "current" : undefined}>
      <th scope="row" class="mono">
        {name}
      </th>
      {isSame ? (
        <td colSpan={values.length} class="mono same">
          <Value of={values[0]} />
        </td>
      ) : (
        values.map((value, at) => (
          <td key={at} class={choice === at ? "picked" : choice === undefined ? "open" : "passed"}>
            <label>
              <input type="radio" name={fieldName(field)} checked={choice === at} onChange={() => choose(at)} />
              <span class="sr">
                {name} of version {letter(at)}:
              </span>
              <Value of={value} />
            </label>
          </td>
        ))
      )}
      <td class="result mono">
        {choice === undefined ? <span class="left">Pick one</span> : <Value of={chosenValue(field, choice)} />}
        {!isSame && choice !== "join" && canJoin(field) && (
          <button type="button" class="link" onClick={() => choose("join")}>
            Join the lists
          </button>
        )}
      </td>
    </tr>
  );
}

function Value({ of }: { readonly of: JsonValue }) {
  return of === undefined ? <em>not there</em> : <span class="mono value">{JSON.stringify(of)}</span>;
}
