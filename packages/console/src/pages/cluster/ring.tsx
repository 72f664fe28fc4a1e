/**
 * The ring: one track for each member, with a filled part for each copy that it holds. The number in the middle says
 * how many copies can be reached.
 */
import { useState } from "preact/hooks";
import type { LiveCluster, LiveRing } from "../../data/types.js";
import { count, names } from "../../parts/text.js";
import { layoutOf, type Group, type RingLayout } from "./ring-layout.js";

const SIZE = 400;
const CENTRE = SIZE / 2;
const OUTER = 176;
const INNER = 88;
/** The tracks have a gap at the top, which contains their names. */
const GAP_DEGREES = 36;
const GROUP_GAP_DEGREES = 0.6;

export function Ring({ cluster, ring }: { readonly cluster: LiveCluster; readonly ring: LiveRing }) {
  const layout = layoutOf(cluster, ring);
  const [pointed, setPointed] = useState<Group>();
  const { tracks, groups, partitions } = layout;
  const wanted = Math.min(cluster.replicas, cluster.members.length);
  const fewest = Math.min(wanted, ...groups.map(({ live }) => live));
  const lacking = groups.filter(({ live }) => live < wanted).reduce((sum, { size }) => sum + size, 0);
  const width = Math.min(18, (OUTER - INNER) / Math.max(1, tracks.length) - 2);
  const radiusOf = (track: number): number => OUTER - track * (width + 2) - width / 2;
  const angle = (place: number): number => GAP_DEGREES / 2 + (place / Math.max(1, partitions)) * (360 - GAP_DEGREES);
  const summary = `${fewest} of ${wanted} replicas are reachable${lacking === 0 ? "" : ` in ${count(lacking, "partition")}`}`;
  return (
    <figure class="ring">
      <svg viewBox={`0 0 ${SIZE} ${SIZE}`} role="img" aria-label={summary}>
        {tracks.map(({ name, isDown, isSlow }, track) => (
          <g key={name}>
            <path class="track" d={arc(radiusOf(track), GAP_DEGREES / 2, 360 - GAP_DEGREES / 2)} stroke-width={width} />
            <text class={isDown ? "down" : isSlow ? "slow" : undefined} x={CENTRE} y={CENTRE - radiusOf(track) + 4}>
              {name.length > 8 ? `${name.slice(0, 7)}…` : name}
            </text>
          </g>
        ))}
        {groups.map((group) => {
          const from = angle(group.from);
          const to = angle(group.from + group.size) - GROUP_GAP_DEGREES;
          return (
            <g
              key={`${group.from}`}
              onPointerEnter={() => setPointed(group)}
              onPointerLeave={() => setPointed(undefined)}
            >
              {group.tracks.map((track) => (
                <path
                  key={track}
                  class={tracks[track]?.isDown === true ? "lost" : group === pointed ? "held pointed" : "held"}
                  d={arc(radiusOf(track), from, Math.max(from + 0.2, to))}
                  stroke-width={width}
                />
              ))}
              {group.tracks
                .filter((track) => tracks[track]?.isDown)
                .map((track) => (
                  <path
                    key={track}
                    class="hollow"
                    d={arc(radiusOf(track), from + 0.4, Math.max(from + 0.4, to - 0.4))}
                    stroke-width={width - 2.5}
                  />
                ))}
              {group.live < wanted && <path class="rim" d={arc(OUTER + 8, from, Math.max(from + 0.2, to))} />}
            </g>
          );
        })}
        {tracks.map(
          ({ name, isSlow }, track) =>
            isSlow && <path key={name} class="dashes" d={arc(radiusOf(track), angle(0), angle(partitions))} />,
        )}
        <text class="figure" x={CENTRE} y={CENTRE}>
          {fewest} of {wanted}
        </text>
        <text class="under" x={CENTRE} y={CENTRE + 18}>
          replicas live
        </text>
      </svg>
      <figcaption class="dim">{pointed === undefined ? legend(layout, lacking) : held(layout, pointed)}</figcaption>
    </figure>
  );
}

function legend({ tracks, partitions }: RingLayout, lacking: number): string {
  const slow = tracks.filter(({ isSlow }) => isSlow).map(({ name }) => name);
  const dashes =
    slow.length === 0 ? "" : ` Dashes mark ${names(slow)}, which ${slow.length === 1 ? "is" : "are"} slow.`;
  const what =
    `Each track is one ${tracks.length > 1 ? "member" : "replica"}; the ${count(partitions, "partition")} run ` +
    `around the ring.${dashes}`;
  return lacking === 0
    ? `${what} Point at a segment to see which members store it.`
    : `${what} The ochre rim marks ${count(lacking, "partition")} with a replica missing.`;
}

function held({ tracks }: RingLayout, { size, live, tracks: owners }: Group): string {
  return `${count(size, "partition")} on ${names(owners.map((track) => tracks[track]?.name ?? "?"))}: ${live} ${live === 1 ? "replica" : "replicas"} live.`;
}

/** Degrees run clockwise from the top. */
function arc(radius: number, from: number, to: number): string {
  const at = (degrees: number): string => {
    const radians = (degrees / 180) * Math.PI;
    return `${(CENTRE + radius * Math.sin(radians)).toFixed(2)} ${(CENTRE - radius * Math.cos(radians)).toFixed(2)}`;
  };
  return `M${at(from)}A${radius.toFixed(2)} ${radius.toFixed(2)} 0 ${to - from > 180 ? 1 : 0} 1 ${at(to)}`;
}
