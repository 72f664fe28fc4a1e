/** The list of conflicts, the newest first. */
import { useEffect, useRef } from "preact/hooks";
import { link, linkTo } from "../../app/router.js";
import { idOf, titleOf } from "../../data/names.js";
import { KeyLabel } from "../../parts/key-name.js";
import { Empty } from "../../parts/states.js";
import { count, names } from "../../parts/text.js";
import { Ago } from "../../parts/time.js";
import { drafts } from "./drafts.js";
import type { Filter, InboxPage, ListedConflict } from "./types.js";

interface Props extends Pick<InboxPage, "total" | "postponed"> {
  readonly rows: readonly ListedConflict[];
  readonly filter: Filter;
  readonly open: ListedConflict | undefined;
  /** Called when the user may be about to open a conflict. */
  readonly foresee: (conflict: ListedConflict) => void;
}

export function InboxList({ rows, total, postponed, filter, open, foresee }: Props) {
  const isPostponed = filter.state === "postponed";
  const isMerging = filter.merges !== "";
  const current = useRef<HTMLAnchorElement>(null);
  useEffect(() => current.current?.scrollIntoView({ block: "nearest" }), [open && idOf(open)]);
  return (
    <>
      {rows.length === 0 && (
        <Empty title={isPostponed ? "Nothing is postponed" : isMerging ? "No such keys" : "No conflicts"} />
      )}
      {isMerging && rows.length > 0 && (
        <p class="above-rows">
          You don't need to resolve these. Applications that merge siblings read a single value, and their next write
          stores it.
        </p>
      )}
      <ul class="rows">
        {rows.map((conflict) => (
          <li key={idOf(conflict)}>
            <a
              href={linkTo("conflicts", conflict, filter)}
              ref={conflict === open ? current : null}
              aria-current={conflict === open ? "true" : undefined}
              onPointerEnter={() => foresee(conflict)}
              onFocus={() => foresee(conflict)}
            >
              <span class="mono cut" title={titleOf(conflict)}>
                <KeyLabel of={conflict} />
              </span>
              <Ago at={conflict.since} />
              <About of={conflict} />
            </a>
          </li>
        ))}
      </ul>
      {total > rows.length && (
        <p class="more">{count(total - rows.length, "more conflict")}: choose a bucket to see them.</p>
      )}
      {(postponed > 0 || isPostponed) && (
        <p class="more">
          {isPostponed ? "These are postponed." : `${count(postponed, "is", "are")} postponed.`}{" "}
          <a href={link("conflicts", [], { ...filter, state: isPostponed ? "" : "postponed" })}>
            {isPostponed ? "Show the open ones" : "Show them"}
          </a>
        </p>
      )}
    </>
  );
}

const kinds = { json: "JSON", text: "text", image: "image", binary: "file", mixed: "of different kinds" } as const;

function About({ of }: { readonly of: ListedConflict }) {
  const { writers, siblings, assigned, questions } = of;
  // The node names only the first few writers.
  const who = siblings > 3 && typeof questions === "number" ? count(siblings, "version") : names(writers, 3);
  const more = [drafts.value.has(idOf(of)) && "draft", assigned && `for ${assigned.to}`, who];
  return (
    <small class="cut">
      <span class={questions ? "asks" : undefined}>{task(of)}</span>
      {more.map((each) => each && ` · ${each}`)}
    </small>
  );
}

function task({ siblings, deleted, kind, questions }: ListedConflict): string {
  if (typeof questions === "number") return questions === 0 ? "merges" : count(questions, "conflict");
  return deleted && siblings === 1 ? "changed and deleted" : `${siblings} × ${kinds[kind]}`;
}
