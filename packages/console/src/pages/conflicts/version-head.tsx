/** Whose version it is: its letter, the writer, the time and the node. */
import { letterOf, nameOfVersion } from "@kvorum/core/checks";
import { clockTime } from "../../parts/time.js";
import type { Version } from "./types.js";

export function VersionHead({
  version,
  at,
  isCarried = false,
  takesAnswers = isCarried,
  takeAll,
}: {
  readonly version: Version;
  readonly at: number;
  /** Then its time is that of a later write, and each question tells its own. */
  readonly isCarried?: boolean;
  readonly takesAnswers?: boolean;
  readonly takeAll?: (() => void) | undefined;
}) {
  const { origin, timestamp, deleted, expires, setBy = [] } = version;
  const isPassedOn = setBy.some((writer) => writer !== origin.writer);
  return (
    <div class="version-head">
      <span class="letter">{letterOf(at)}</span>
      <strong class="cut">
        {nameOfVersion(version, isCarried) ??
          (isCarried ? `Version ${letterOf(at)}` : (origin.site ?? "no name given"))}
      </strong>
      <small>
        {!isCarried && (
          <span>
            {isPassedOn && "last saved "}
            {clockTime(timestamp)} on {origin.node}
            {origin.site !== undefined && ` at ${origin.site}`}
            {origin.fallback && " (fallback)"}
            {expires !== undefined && `, expires ${clockTime(expires)}`}
            {deleted && ", deleted the key"}
          </span>
        )}
        {takeAll !== undefined && (
          <button type="button" class="link" onClick={takeAll}>
            Take all{takesAnswers && " values"}
            <span class="sr"> of version {letterOf(at)}</span>
          </button>
        )}
      </small>
    </div>
  );
}
