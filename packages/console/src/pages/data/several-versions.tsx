/** What the Data page says of a key with several versions: whether they merge, and which questions they leave. */
import { isQuestion, labelled, lastExpiry, nameOfRow, rowsOf, type Part, type PartValue } from "@kvorum/core/checks";
import { linkTo } from "../../app/router.js";
import type { KeyName } from "../../data/names.js";
import { Icon } from "../../parts/icon.js";
import { count } from "../../parts/text.js";
import { clockTime } from "../../parts/time.js";
import { AlwaysNewest } from "../conflicts/always-newest.js";
import { PartText } from "../conflicts/part-text.js";
import type { Preview, StoredKey, Version } from "./types.js";

const QUESTIONS_MAX = 5;

/** The value that programs read, with the time and the writer of the newest version. Undefined if they get none, or several. */
export function versionRead({ siblings, reading }: StoredKey): Version | undefined {
  if (siblings.length < 2) return siblings[0];
  if (reading?.value === undefined) return undefined;
  const values = siblings.filter(({ deleted }) => deleted !== true);
  const { value, encoding = "utf8", contentType } = reading;
  const { dot, timestamp, origin } = values.at(-1) as Version;
  const expires = lastExpiry(values);
  return { value, encoding, contentType, dot, timestamp, origin, ...(expires !== undefined && { expires }) };
}

/** In a row of a list. Only a key that waits for a decision is marked. */
export function VersionsLink({ name, of }: { readonly name: KeyName; readonly of: Preview }) {
  const { siblings, questions, merged } = of;
  if (questions === 0 || (siblings < 2 && questions === undefined)) return null;
  const several = merged && questions ? count(questions, "conflict") : `${siblings} versions`;
  return (
    <a class="versions" href={linkTo("conflicts", name)}>
      <Icon shape="open" /> {siblings < 2 ? "changed and deleted" : several}
    </a>
  );
}

interface Props {
  readonly of: StoredKey;
  /** Reads the key again, because the bucket's rules have changed. */
  readonly ruled?: () => Promise<void>;
}

export function SeveralVersions({ of: stored, ruled }: Props) {
  const { bucket, sort, siblings, reading, merge, mayConfigure = false } = stored;
  const raced = siblings.some(({ deleted }) => deleted) ? " It was changed and deleted concurrently." : "";
  const has = `This ${sort === undefined ? "key" : "item"} has ${siblings.length} versions.${raced}`;
  if (reading?.questions === 0) {
    return (
      <p class="merges dim">
        {has} They merge automatically into this value.{" "}
        <a href={linkTo("conflicts", stored, { merges: "true" })}>Compare them</a>
      </p>
    );
  }
  const rows = merge?.kind === "json" ? rowsOf(merge.root).filter(({ part }) => isQuestion(part)) : [];
  const listed = rows.slice(0, QUESTIONS_MAX);
  const paths = listed.map(({ part }) => part.rulePath);
  return (
    <div class="conflicts">
      <p class="news">
        <Icon shape="open" />
        <span>
          <strong>
            {rows.length === 0 ? has : `${count(rows.length, "conflict needs", "conflicts need")} to be resolved.`}
          </strong>{" "}
          {reading?.value === undefined
            ? "Choose which one to keep."
            : "Until then, applications read the value below."}
        </span>
        <a href={linkTo("conflicts", stored)}>{rows.length === 0 ? "Compare them" : "Resolve"}</a>
      </p>
      <ul>
        {listed.map((row, at) => (
          <li key={row.part.id}>
            <span class="mono">{nameOfRow(row)}</span>
            <div>
              <Candidates of={row.part} />
              {ruled && paths[at] !== undefined && paths.indexOf(paths[at]) === at && (
                <AlwaysNewest {...{ bucket, mayConfigure, ruled }} path={paths[at]} />
              )}
            </div>
          </li>
        ))}
        {rows.length > listed.length && <li class="dim">and {count(rows.length - listed.length, "more conflict")}</li>}
      </ul>
    </div>
  );
}

/** The newest first. */
function Candidates({ of: part }: { readonly of: Part }) {
  const { values, setAt, sites, writers, newest = 0 } = part;
  const candidates = new Set([values[newest] as PartValue, ...values.filter((_, at) => setAt?.[at] !== null)]);
  const originOf = (value: PartValue): string => {
    const of = <Fact,>(facts?: readonly (Fact | null)[]) =>
      facts?.find((fact, at) => fact !== null && values[at] === value);
    const writer = of(writers);
    const site = of(sites);
    const time = of(setAt);
    return `${writer ? ` by ${writer}` : ""}${site ? ` from ${site}` : ""}${time ? `, ${clockTime(time)}` : ""}`;
  };
  return [...candidates].map((value, at) => (
    <p key={value}>
      <small>{at === 0 ? "newest" : "or"}</small>
      <span>
        {value === null ? (
          <em>not set</em>
        ) : (
          <code>
            <PartText text={labelled(part, value)} isJson />
          </code>
        )}
        <small>{originOf(value).replace(/^,/, "")}</small>
      </span>
    </p>
  ));
}
