/**
 * A diagram of what each writer had seen: lines lead from the versions that were read to those that were written.
 * Screen readers get the same as text.
 */
import { letterOf } from "@kvorum/core/checks";
import { names } from "../../parts/text.js";
import { clockTime } from "../../parts/time.js";
import type { Conflict } from "./types.js";

const ROW = 24;
const READ_X = 104;
const FORK_X = 132;
const WIDTH = 160;
/** With more versions it would push the values off the screen. */
const VERSIONS_MAX = 6;

export function ClockDiagram({ of: { siblings, bases } }: { readonly of: Conflict }) {
  if (siblings.length > VERSIONS_MAX) return null;
  // Versions that were made from the same one stand together, so that no lines cross and no labels collide.
  const order = bases.flatMap(({ versions }) => versions);
  const y = (at: number): number => order.indexOf(at) * ROW + ROW / 2;
  const middle = (versions: readonly number[]): number =>
    versions.reduce((sum, at) => sum + y(at), 0) / Math.max(1, versions.length);
  const readBy = ({ length }: readonly number[]): string => {
    if (length < siblings.length) return length === 1 ? "read before" : `read by ${length}`;
    return length === 2 ? "read by both" : `read by all ${length}`;
  };
  return (
    <div class="diagram" role="img" aria-label={inWords(bases)}>
      <svg width={WIDTH} height={order.length * ROW}>
        {bases.map(({ versions, blind }, place) => (
          <g key={place}>
            <text x={READ_X - 10} y={middle(versions) + 4}>
              {blind ? "read nothing" : readBy(versions)}
            </text>
            {!blind && <circle cx={READ_X} cy={middle(versions)} r="3.5" />}
            {versions.map((at) => (
              <path
                key={at}
                class={blind ? "blind" : undefined}
                d={`M${READ_X + 4} ${middle(versions)}C${FORK_X} ${middle(versions)} ${FORK_X} ${y(at)} ${WIDTH} ${y(at)}`}
              />
            ))}
          </g>
        ))}
      </svg>
      <div>
        {order.map((at) => (
          <p key={at}>
            <span class="letter">{letterOf(at)}</span> {clockTime(siblings[at]?.timestamp ?? 0)}
          </p>
        ))}
      </div>
    </div>
  );
}

function inWords(bases: Conflict["bases"]): string {
  return bases
    .map(
      ({ versions, blind }) =>
        `${names(versions.map(letterOf), VERSIONS_MAX)} ${blind ? "had read nothing" : "followed one version"}`,
    )
    .join("; ");
}
