/** A search by one of a bucket's indexes: its fields, which the page's address keeps, and the documents that match. */
import type { IndexSetting } from "@kvorum/core";
import { indexFilterProblem, indexValueOf, indexValueProblem, jsonOfTyped } from "@kvorum/core/checks";
import type { KeyName } from "../../data/names.js";
import { Empty, Trouble } from "../../parts/states.js";
import { names } from "../../parts/text.js";
import { findByIndex } from "./actions.js";
import { distinct, KeyTable } from "./key-table.js";
import { entered, PAGE_ROWS, Pages, QueryField, ReverseField } from "./paging.js";
import type { Page } from "./types.js";

interface Props {
  readonly bucket: string;
  readonly index: string;
  readonly setting: IndexSetting;
  readonly isBuilding: boolean;
}

export function IndexSearch(props: Props) {
  const { paths = [], local } = props.setting;
  const given = equalTexts(paths).length;
  const next = paths[given];
  return (
    <>
      <div class="index-search" role="search" aria-label={`By ${props.index}`}>
        <div class="range">
          {local === true && <QueryField name="key" label="Key" />}
          {paths.map((path, at) => (
            <QueryField
              key={at}
              name={`equal${at}`}
              label={
                <>
                  <code>{path}</code> is
                </>
              }
              isDisabled={at > given}
            />
          ))}
        </div>
        <div class="range">
          {next !== undefined && given >= valuesNeeded(paths) && (
            <>
              <QueryField
                name="prefix"
                label={
                  <>
                    <code>{next}</code> begins with
                  </>
                }
              />
              <QueryField name="start" label="from" />
              <QueryField name="end" label="before" />
            </>
          )}
          <ReverseField />
        </div>
        <small class="dim">
          <code>7</code> finds the number and the text, and <code>"7"</code> only the text. <code>null</code> also
          matches a missing field.
        </small>
      </div>
      <Results {...props} />
    </>
  );
}

function Results({ bucket, index, setting: { paths = [], local = false }, isBuilding }: Props) {
  if (isBuilding)
    return <Empty title="The members are building this index">The results appear here when it is ready.</Empty>;
  const key = local ? entered("key") : "";
  if (local && key === "") return <Empty title="Type a key">This index is local: it finds the items of one key.</Empty>;
  const equal = equalTexts(paths);
  const lacking = paths.slice(equal.length, valuesNeeded(paths));
  if (lacking.length > 0)
    return (
      <Empty title={`Type a value for ${names(lacking)}`}>
        This index finds documents by one element of a list, or one field of an object.
      </Empty>
    );

  // The address keeps the bounds while no path is left for them, so that they return when a value is removed.
  const [prefix = "", ...bounds] = equal.length < paths.length ? ["prefix", "start", "end"].map(entered) : [];
  const ranges = rangesOf(prefix, bounds);
  const problem =
    equal.map((text, at) => indexValueProblem(`a value for ${paths[at]}`, indexValueOf(text))).find(Boolean) ??
    (ranges.every((range) => range.problem !== undefined) ? ranges[0]?.problem : undefined);
  if (problem !== undefined) return <Trouble error={new Error(problem)} />;

  const reverse = entered("reverse");
  const ascending = equal
    .reduce<string[][]>((all, text) => all.flatMap((each) => readingsOf(text).map((json) => [...each, json])), [[]])
    .flatMap((values) =>
      ranges
        .filter((range) => range.problem === undefined)
        .map(({ start, end }) => ({ key, prefix, reverse, limit: PAGE_ROWS, equal: `[${values.join()}]`, start, end })),
    );
  // An index has texts behind all other values, so these searches follow each other in its order.
  const searches = reverse === "" ? ascending : ascending.toReversed();
  // A page's cursor is the number of a search, and that search's own cursor.
  const load = async (cursor = "0 ", signal: AbortSignal): Promise<Page<KeyName>> => {
    const [at, own] = cursor.split(" ");
    const page = await findByIndex(bucket, index, { ...searches[Number(at)], cursor: own }, signal);
    const next = page.cursor === null ? Number(at) + 1 : Number(at);
    return { rows: page.rows, cursor: next < searches.length ? `${next} ${page.cursor ?? ""}` : null };
  };
  return (
    <Pages key={JSON.stringify([index, paths, searches])} load={load} empty="No document matches">
      {(found) => <KeyTable names={distinct(found)} hasManyKeys={!local} />}
    </Pages>
  );
}

/** What a typed text may mean, as JSON. The zip code 10277 may be stored as a number or as a text. */
function readingsOf(text: string): string[] {
  const json = jsonOfTyped(text);
  return /^["[{]/.test(json.trim()) ? [json] : [json, JSON.stringify(text)];
}

/** The bounds as they are typed, and all as texts. A range that mixes types has a problem. */
function rangesOf(prefix: string, bounds: readonly string[]) {
  const readings = [0, -1].map((at) => bounds.map((text) => (text === "" ? undefined : readingsOf(text).at(at))));
  return readings.slice(0, String(readings[0]) === String(readings[1]) ? 1 : 2).map(([start, end]) => {
    const [from, to] = [start, end].map((json) => (json === undefined ? json : indexValueOf(json)));
    return { start, end, problem: indexFilterProblem({ prefix: prefix || undefined, start: from, end: to }) };
  });
}

/** What was typed for the first paths, up to the first empty field. */
function equalTexts(paths: readonly string[]): string[] {
  const texts = paths.map((_, at) => entered(`equal${at}`));
  return texts.includes("") ? texts.slice(0, texts.indexOf("")) : texts;
}

/** A search must name the element at a `*`, and so all values before it. */
function valuesNeeded(paths: readonly string[]): number {
  return 1 + paths.findIndex((path) => path.split("/").includes("*"));
}
