/** A search by one of a bucket's indexes: its fields, which the page's address keeps, and the documents that match. */
import type { IndexSetting } from "@kvorum/core";
import { indexFilterProblem, indexValueOf, indexValueProblem, jsonOfTyped } from "@kvorum/core/checks";
import { route } from "../../app/router.js";
import { idOf, type KeyName } from "../../data/names.js";
import { Empty, Trouble } from "../../parts/states.js";
import { names } from "../../parts/text.js";
import { findByIndex } from "./actions.js";
import { KeyTable } from "./key-table.js";
import { PAGE_ROWS, Pages, QueryField, ReverseField } from "./paging.js";

interface Props {
  readonly bucket: string;
  readonly index: string;
  readonly setting: IndexSetting;
  readonly isBuilding: boolean;
}

export function IndexSearch(props: Props) {
  const { paths = [], words, local } = props.setting;
  if (words !== undefined)
    return (
      <Empty title="This index serves word search">
        Search it with <code>kvorum find --search</code>, or with the option <code>search</code> of a query.
      </Empty>
    );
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
          Values are parsed as JSON, or else taken as strings: <code>7</code> is a number, and <code>"7"</code> and{" "}
          <code>ada</code> are strings. <code>null</code> also matches a missing field.
        </small>
      </div>
      <Results {...props} />
    </>
  );
}

function Results({ bucket, index, setting: { paths = [], local = false }, isBuilding }: Props) {
  if (isBuilding)
    return <Empty title="The members are building this index">The results appear here when it is ready.</Empty>;
  const key = local ? entered("key") : undefined;
  if (local && key === undefined)
    return <Empty title="Type a key">This index is local: it finds the items of one key.</Empty>;
  const equal = equalTexts(paths).map(indexValueOf);
  const lacking = paths.slice(equal.length, valuesNeeded(paths));
  if (lacking.length > 0)
    return (
      <Empty title={`Type a value for ${names(lacking)}`}>
        This index finds documents by one element of a list, or one field of an object.
      </Empty>
    );

  // The address keeps the bounds while no path is left for them, so that they return when a value is removed.
  const [prefix, ...bounds] = equal.length < paths.length ? ["prefix", "start", "end"].map(entered) : [];
  const [start, end] = bounds.map((text) => (text === undefined ? text : indexValueOf(text)));
  const problem =
    equal.map((value, at) => indexValueProblem(`a value for ${paths[at]}`, value)).find(Boolean) ??
    indexFilterProblem({ prefix, start, end });
  if (problem !== undefined) return <Trouble error={new Error(problem)} />;

  const [from, to] = bounds.map((text) => text && jsonOfTyped(text));
  const query = {
    key,
    prefix,
    reverse: entered("reverse"),
    limit: PAGE_ROWS,
    equal: `[${equalTexts(paths).map(jsonOfTyped).join()}]`,
    start: from,
    end: to,
  };
  return (
    <Pages
      key={JSON.stringify([index, paths, query])}
      load={(cursor, signal) => findByIndex(bucket, index, { ...query, cursor }, signal)}
      empty="No document matches"
    >
      {(found) => <KeyTable names={distinct(found)} hasManyKeys={!local} />}
    </Pages>
  );
}

/** A document that moves in the index between two pages can be on both. */
function distinct(found: readonly KeyName[]): KeyName[] {
  return [...new Map(found.map((name) => [idOf(name), name])).values()];
}

function entered(name: string): string | undefined {
  return route.value.query.get(name) || undefined;
}

/** What was typed for the first paths, up to the first empty field. */
function equalTexts(paths: readonly string[]): string[] {
  const texts = paths.map((_, at) => entered(`equal${at}`) ?? "");
  return texts.includes("") ? texts.slice(0, texts.indexOf("")) : texts;
}

/** A search must name the element at a `*`, and so all values before it. */
function valuesNeeded(paths: readonly string[]): number {
  return 1 + paths.findIndex((path) => path.split("/").includes("*"));
}
