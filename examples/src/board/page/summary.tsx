/** The one line that says whether the user's work is saved. It covers all projects, whichever is shown. */
import { Status } from "./parts.js";

/** What a project's editors know. */
export interface Report {
  readonly name: string;
  readonly isOffline: boolean;
  readonly isLoading: boolean;
  readonly isUnsent: boolean;
  readonly isKept: boolean;
  readonly hasFailed: boolean;
  /** Whether it has a conflict, or a save in doubt. */
  readonly asks: boolean;
}

interface SummaryProps {
  /** Undefined while the page lacks a report, or the list of unsent changes. */
  reports: readonly Report[] | undefined;
  unsent: number;
  refused: number;
}

const SAVED = "All changes are saved";

export function Summary(props: SummaryProps) {
  const text = textOf(props);
  return (
    <p className="summary">
      {props.reports?.some(({ isOffline }) => isOffline) && (
        <span>
          <strong role="alert">Kvorum cannot be reached.</strong> You can keep working.
        </span>
      )}
      <Status text={text} isGood={text === SAVED} />
    </p>
  );
}

function textOf({ reports, unsent, refused }: SummaryProps): string {
  if (refused > 0) return "Some changes were refused";
  if (reports === undefined) return "Loading…";
  const asking = reports.filter(({ asks }) => asks).map(({ name }) => name);
  if (asking.length > 0) return `Your decision is needed in ${asking.join(", ")}`;
  if (unsent === 0 && !reports.some(({ isUnsent }) => isUnsent))
    return reports.some(({ isLoading }) => isLoading) ? "Loading…" : SAVED;
  if (!reports.some(({ hasFailed }) => hasFailed)) return "Saving…";
  return reports.every(({ isKept }) => isKept)
    ? "Changes not sent yet, kept on this device"
    : "Changes not sent or kept yet";
}
