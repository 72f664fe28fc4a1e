/** One part of a merge: a field, an element of a list, or a passage. Only a question asks for a choice. */
import { letterOf, isQuestion, labelled, nameOfRow, valueOfPart } from "@kvorum/core/checks";
import type { Comparer, Part, PartValue, Row } from "@kvorum/core/checks";
import { useEffect, useRef } from "preact/hooks";
import { Icon } from "../../parts/icon.js";
import { names } from "../../parts/text.js";
import { clockTime } from "../../parts/time.js";
import type { Choices } from "./draft.js";
import { PartText } from "./part-text.js";
import { writerOf, type Version } from "./types.js";

/** What all rows of a table share. */
export interface Table {
  readonly versions: readonly Version[];
  readonly comparer: Comparer;
  readonly isText: boolean;
  /** Whether there is a column for the ancestor. */
  readonly hasBefore: boolean;
  /** Whether the versions share one column. */
  readonly isStacked: boolean;
  readonly isLocked: boolean;
  readonly isCarried: boolean;
  /** `choice`: the place of a version, or what the person has typed. Undefined takes the choice back. */
  readonly choose: (part: Part, choice: number | string | undefined) => void;
}

/** A value of a part, and the places of the versions that have it. */
interface Candidate {
  readonly value: PartValue;
  readonly places: readonly number[];
}

interface Props extends Row {
  readonly table: Table;
  readonly choices: Choices;
  readonly isCurrent: boolean;
}

const INDENTS_MAX = 4;
const indent = (depth: number) => ({ "--depth": Math.min(depth, INDENTS_MAX) });

/** A row for each object or list that begins here. `above`: those around the row before. */
export function Groups({ within, above, table }: Pick<Props, "within" | "table"> & { above: readonly string[] }) {
  const from = within.findIndex((name, depth) => name !== above[depth]);
  return (from < 0 ? [] : within.slice(from)).map((name, at) => (
    <tr key={at} class="group">
      <td colSpan={1 + valueColumns(table)} style={indent(from + at)}>
        {name}
      </td>
      <td class="result" />
    </tr>
  ));
}

export function valueColumns({ hasBefore, isStacked, versions }: Table): number {
  return Number(hasBefore) + (isStacked ? 1 : versions.length);
}

export function PartRow(props: Props) {
  const { part, within, table, isCurrent } = props;
  const { isText, hasBefore, isStacked } = table;
  const head = (
    <th scope="row" style={indent(within.length)}>
      <span class="sr">{within.join(" ")} </span>
      <span>{(part.label ?? part.name) || (part.id === "" ? "the value" : '""')}</span>
      {part.state === "unknown" && <small>change not known</small>}
      {part.state === "ruled" && <small>by the rule {part.rule}</small>}
    </th>
  );
  if (part.state === "same") {
    const same = <Value {...props} value={part.result ?? null} />;
    return (
      <tr class="same">
        {head}
        <td colSpan={valueColumns(table)}>{same}</td>
        {!isText && <td class="result">{same}</td>}
      </tr>
    );
  }
  const columns = isStacked ? [candidatesOf(part)] : part.values.map((value, at) => [{ value, places: [at] }]);
  return (
    <tr class={isCurrent && !table.isLocked ? "current" : undefined}>
      {head}
      {hasBefore && (
        <td class="before">
          {part.ancestor === undefined ? <em>not known</em> : <Value {...props} value={part.ancestor} />}
        </td>
      )}
      {columns.map((candidates, column) => (
        <td key={column} class="version">
          {candidates.map((candidate) => (
            <Side key={candidate.places[0]} {...props} {...candidate} />
          ))}
        </td>
      ))}
      {!isText && <Result {...props} />}
    </tr>
  );
}

/** What some versions have. In JSON, a change without a conflict offers no choice until the person edits its row. */
function Side(props: Props & Candidate) {
  const { part, table, choices, value, places } = props;
  const [at = 0] = places;
  const pick = choices.picks.get(part.id);
  const isTyped = choices.typed.has(part.id);
  const asks = isQuestion(part) || table.isText || pick !== undefined || isTyped;
  const isUnchanged = value === part.ancestor && !places.some((place) => part.changedBy.includes(place));
  const isInResult = !isTyped && value === valueOfPart(part, choices.picks);
  const checked = typeof pick === "number" ? pick : isInResult ? part.values.indexOf(value) : -1;
  const isOpen = isQuestion(part) && pick === undefined && !isTyped;
  const look = isOpen ? "open" : isInResult && !isUnchanged ? "picked" : "passed";
  // Without an ancestor, it is compared with the first value that differs.
  const beside = part.ancestor === undefined ? part.values.find((other) => other !== value) : part.ancestor;
  const who = (
    <>
      <span class="sr">
        {nameOf(props)} of version {names(places.map(letterOf))}:
      </span>
      <span class="writers">
        {places.length === 1 && <kbd aria-hidden="true">{letterOf(at)}</kbd>}
        {names([...new Set(places.map((place) => part.writers?.[place] ?? writerOf(table.versions, place)))], 3)}
      </span>
    </>
  );
  const setAt = table.isCarried ? places.map((place) => part.setAt?.[place]).find(Boolean) : undefined;
  const site = places.map((place) => part.sites?.[place]).find(Boolean);
  // The head of a column has several names if its conflicting values come from several writers.
  const hasOthers = !table.isStacked && (table.versions[at]?.setBy?.length ?? 0) > 1;
  const setter = hasOthers ? part.writers?.[at] : undefined;
  // The head names who set the conflicting values, and a merged change below it may be another writer's.
  const isLater = table.isCarried && part.state === "merged" && !isUnchanged;
  const text = isUnchanged ? <em>unchanged</em> : <Value {...props} beside={beside} />;
  return (
    <div class={`side ${table.isLocked ? "passed" : look} ${isUnchanged && !asks ? "idle" : ""}`}>
      {asks ? (
        <label>
          <input
            type="radio"
            name={`part ${part.id}`}
            disabled={table.isLocked}
            checked={places.includes(checked)}
            onChange={() => table.choose(part, at)}
          />
          {who}
          {setAt || site || setter ? (
            <span class="candidate">
              {text}
              <small>
                set{setter && ` by ${setter}`}
                {setAt ? ` ${clockTime(setAt)}` : ""}
                {site && ` at ${site}`}
                {table.isCarried && places.includes(part.newest ?? -1) && " · applications read this"}
              </small>
            </span>
          ) : (
            text
          )}
        </label>
      ) : (
        <div>
          {look === "picked" ? <Icon shape="fine" /> : <span class="icon" />}
          {who}
          {isLater ? (
            <span class="candidate">
              {text}
              <small>from a later write</small>
            </span>
          ) : (
            text
          )}
        </div>
      )}
    </div>
  );
}

function Result(props: Props) {
  const { part, table, choices } = props;
  const typed = choices.typed.get(part.id);
  const value = valueOfPart(part, choices.picks);
  const field = useRef<HTMLTextAreaElement>(null);
  const wantsFocus = useRef(false);
  useEffect(() => {
    if (wantsFocus.current) field.current?.focus();
    wantsFocus.current = false;
  });
  if (table.isLocked) return <td class="result" />;
  const edit = (): void => {
    wantsFocus.current = true;
    table.choose(part, typed === undefined ? (value ?? part.ancestor ?? "") : undefined);
  };
  const isWrong = !choices.picks.has(part.id);
  return (
    <td class={`result ${typed === undefined ? "" : "typed"} ${part.state === "ruled" ? "ruled" : ""}`}>
      <div>
        {typed !== undefined ? (
          <textarea
            ref={field}
            rows={1}
            spellcheck={false}
            aria-label={`Your value for ${nameOf(props)}`}
            aria-invalid={isWrong}
            placeholder="not set"
            value={typed}
            onInput={(event) => table.choose(part, event.currentTarget.value)}
          />
        ) : value === undefined ? (
          <span class="left">Pick one</span>
        ) : (
          <Value {...props} value={value} />
        )}
        {!part.isOrder && (
          <button type="button" class="link" onClick={edit}>
            {typed === undefined ? "Edit" : "Cancel"}
            <span class="sr"> {nameOf(props)}</span>
          </button>
        )}
      </div>
      {part.joined !== undefined && typed === undefined && (
        <button type="button" class="link" onClick={() => table.choose(part, part.joined)}>
          Join the lists<span class="sr"> of {nameOf(props)}</span>
        </button>
      )}
      {typed !== undefined && isWrong && <small class="left">Not valid JSON yet. Strings need "quotes".</small>}
    </td>
  );
}

function Value({ part, table, value, beside }: Props & { value: PartValue; beside?: PartValue | undefined }) {
  if (value === null || value === "") return <em>{part.ancestor ? "removed" : "not set"}</em>;
  return (
    <PartText
      text={labelled(part, value)}
      isJson={!table.isText}
      beside={labelled(part, beside) ?? undefined}
      comparer={table.comparer}
    />
  );
}

function nameOf(row: Row): string {
  return nameOfRow(row, " ");
}

/** Each different value once. */
function candidatesOf({ values }: Part): readonly Candidate[] {
  const places = new Map<PartValue, number[]>();
  for (const [at, value] of values.entries()) places.set(value, [...(places.get(value) ?? []), at]);
  return Array.from(places, ([value, each]) => ({ value, places: each }));
}
