/** Draws messages on the ring: the ways that they take, and where they are now. */
import type { Chapter } from "../chapters/chapter.js";
import { TRACE_MS, type Flight, type Followed } from "../cluster/traffic.js";
import { labelOf } from "../cluster/words.js";
import { arrow, type Point } from "./geometry.js";

/** With more messages in the air, their labels would cover each other. */
const LABELLED_MAX = 4;
const TRAIL_MAX = 24;

interface Props {
  readonly chapter: Chapter;
  readonly places: ReadonlyMap<string, Point>;
}

/** Undefined for a client that is not drawn, and for a node that calls itself. */
function arrowOf({ from, to }: Flight, places: Props["places"]): ReturnType<typeof arrow> | undefined {
  const start = places.get(from);
  const end = places.get(to);
  return start && end && from !== to ? arrow(start, end) : undefined;
}

/** Fading lines for the messages in the background, and arrows for the followed ones. */
export function Ways({ chapter, places, selected }: Props & { readonly selected: Followed | undefined }) {
  const { traffic, world, isBusy } = chapter.cluster;
  const trail = traffic.followed.filter(({ id }) => id > chapter.trailAfter).slice(-TRAIL_MAX);
  // One arrow for each way; a later entry takes the place of an earlier one.
  const flights = [...trail, ...traffic.flying, ...(selected === undefined ? [] : [selected])];
  const shown = new Map(flights.map((flight) => [`${flight.from}>${flight.to}`, flight]));
  const others = chapter.isEndless || isBusy ? traffic.others : [];
  return (
    <g>
      <marker
        id="head"
        viewBox="0 0 8 8"
        refX="6"
        refY="4"
        markerWidth="11"
        markerHeight="11"
        markerUnits="userSpaceOnUse"
        orient="auto"
      >
        <path d="M0 0 8 4 0 8z" />
      </marker>
      <g class="background">
        {others.map((flight) => {
          const opacity = Math.min(1, 1 - (world.nowMs - flight.arrivesAtMs) / TRACE_MS);
          return opacity > 0 && <path key={flight.id} d={arrowOf(flight, places)?.path} opacity={opacity} />;
        })}
      </g>
      {[...shown].map(([way, flight]) => (
        <path
          key={way}
          class={`way ${flight === selected ? "selected" : flight.state}`}
          d={arrowOf(flight, places)?.path}
          marker-end="url(#head)"
        />
      ))}
    </g>
  );
}

/** The followed messages that are in the air. With reduced motion, each stands in the middle of its arrow. */
export function Parcels({ chapter, places }: Props) {
  const { traffic, world } = chapter.cluster;
  const isStill = matchMedia("(prefers-reduced-motion: reduce)").matches;
  return (
    <g>
      {traffic.flying.map((flight) => {
        const share = (world.nowMs - flight.leavesAtMs) / (flight.arrivesAtMs - flight.leavesAtMs);
        // Clear of both ends, so that the label covers no name.
        const at = arrowOf(flight, places)?.at(isStill ? 0.5 : 0.3 + share * 0.55);
        if (at === undefined) return null;
        const label = traffic.flying.length > LABELLED_MAX ? "" : labelOf(flight);
        const [width, height] = label === "" ? [14, 14] : [label.length * 8 + 18, 24];
        return (
          <g key={flight.id} class="parcel" transform={`translate(${at.x.toFixed(1)} ${at.y.toFixed(1)})`}>
            <rect x={-width / 2} y={-height / 2} {...{ width, height }} rx={height / 2} />
            <text>{label}</text>
          </g>
        );
      })}
    </g>
  );
}
