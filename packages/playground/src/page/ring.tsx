/** The ring: partitions with their owners outside, the nodes inside, and the messages between them. */
import { names as listOf } from "@kvorum/console";
import { useMemo } from "preact/hooks";
import type { Chapter, Note } from "../chapters/chapter.js";
import { PARTITIONS, REPLICAS } from "../cluster/cluster.js";
import type { Followed } from "../cluster/traffic.js";
import { Parcels, Ways } from "./flights.js";
import { cornersNear, HALF, NODE_RADIUS, nodePlace, polar, RIM, sector, TRACK, type Point } from "./geometry.js";
import { colourOf } from "./who.js";

const INSIDE = RIM - REPLICAS * TRACK - 6;

export function Ring({ chapter, selected }: { readonly chapter: Chapter; readonly selected: Followed | undefined }) {
  const { cluster, shoppers, marked, newcomer } = chapter;
  const { names } = cluster.world;
  const places = new Map(names.map((name, at) => [name, nodePlace(at, names.length)]));
  // Clients stay where they first stood, also when they turn to another node.
  const corners = useMemo(() => cornersNear(shoppers.map(({ via }) => places.get(via) as Point)), [chapter]);
  shoppers.forEach(({ name }, at) => places.set(name, corners[at] as Point));
  const owners = cluster.owners();
  const cells = useMemo(
    () => <Cells {...{ owners, marked, newcomer }} />,
    [owners.join(";"), marked?.join(), newcomer],
  );
  const notes = names.map((name) => noteOf(chapter, name));
  const inWords = names.map((name, at) => `${name}${notes[at] === undefined ? "" : `: ${notes[at].text}`}`);
  const cut = cluster.cutOff.length > 0 ? ` Cut off: ${listOf(cluster.cutOff, names.length)}.` : "";
  return (
    <svg
      class="ring"
      viewBox={`${-HALF} ${-HALF} ${2 * HALF} ${2 * HALF}`}
      role="img"
      aria-label={`A ring of ${PARTITIONS} partitions around the nodes. ${inWords.join("; ")}.${cut}`}
    >
      {cells}
      <Cut names={names} cutOff={cluster.cutOff} />
      <Ways {...{ chapter, places, selected }} />
      {names.map((name, at) => (
        <Host
          key={name}
          name={name}
          at={places.get(name) as Point}
          note={notes[at]}
          isDead={!cluster.world.isUp(name)}
        />
      ))}
      {shoppers.map((shopper) => (
        <Host
          key={shopper.name}
          name={shopper.name}
          at={places.get(shopper.name) as Point}
          note={chapter.noteOnClient(shopper)}
        />
      ))}
      <Parcels {...{ chapter, places }} />
    </svg>
  );
}

function noteOf(chapter: Chapter, name: string): Note | undefined {
  const { world } = chapter.cluster;
  if (world.isUp(name)) return chapter.noteOn(name);
  return world.member(name).isRunning ? { text: "starting", tone: "moving" } : { text: "dead", tone: "bad" };
}

interface CellsProps extends Pick<Chapter, "marked" | "newcomer"> {
  readonly owners: readonly (readonly string[])[];
}

function Cells({ owners, marked, newcomer }: CellsProps) {
  return (
    <g>
      {owners.map((names, partition) => (
        <g key={partition}>
          <title>{`Partition ${partition}: ${listOf(names)}`}</title>
          {names.map((name, track) => {
            const outer = RIM - track * TRACK;
            const isPale = newcomer === undefined ? marked?.includes(partition) === false : name !== newcomer;
            return (
              <g key={track} class={`cell ${colourOf(name)} ${isPale ? "faint" : ""}`}>
                <path d={slice(partition, outer - TRACK, outer)} />
                <text {...polar((partition + 0.5) / PARTITIONS, outer - TRACK / 2)}>{name.slice(1)}</text>
              </g>
            );
          })}
        </g>
      ))}
      {marked?.map((partition) => {
        const middle = (partition + 0.5) / PARTITIONS;
        const isBelow = middle > 0.25 && middle < 0.75;
        return (
          <g key={partition} class="marked">
            <path d={slice(partition, RIM - REPLICAS * TRACK, RIM)} />
            {marked.length === 1 && (
              <text transform={`rotate(${middle * 360}) translate(0 ${-RIM - 14}) rotate(${isBelow ? 180 : 0})`}>
                the cart
              </text>
            )}
          </g>
        );
      })}
    </g>
  );
}

function slice(partition: number, inner: number, outer: number): string {
  return sector(partition / PARTITIONS, (partition + 1) / PARTITIONS, inner, outer);
}

/** Shades the nodes that are cut off, and draws a line wherever neighbours are on different sides. */
function Cut({ names, cutOff }: { readonly names: readonly string[]; readonly cutOff: readonly string[] }) {
  return (
    <g class="severed">
      {names.map((name, at) => {
        const from = (at - 0.5) / names.length;
        const to = (at + 0.5) / names.length;
        const isCut = cutOff.includes(name);
        const { x, y } = polar(to, INSIDE);
        return (
          <g key={name}>
            {isCut && <path d={sector(from, to, 0, INSIDE)} />}
            {isCut !== cutOff.includes(names[(at + 1) % names.length] as string) && <line x2={x} y2={y} />}
          </g>
        );
      })}
    </g>
  );
}

interface HostProps {
  readonly name: string;
  readonly at: Point;
  readonly note?: Note | undefined;
  readonly isDead?: boolean;
}

function Host({ name, at, note, isDead = false }: HostProps) {
  const lines = note?.text.split(", ") ?? [];
  // Away from the centre, where the messages fly.
  const isAbove = at.y < -1;
  const top = isAbove ? `${-lines.length * 1.15 + 0.55}em` : "0.6em";
  return (
    <g class={`host ${colourOf(name)} ${isDead ? (note?.tone ?? "") : ""}`} transform={`translate(${at.x} ${at.y})`}>
      {colourOf(name) === "of-client" ? (
        <rect x="-36" y="-19" width="72" height="38" rx="8" />
      ) : (
        <circle r={NODE_RADIUS} />
      )}
      <text class="name">{name}</text>
      <text class={`says ${note?.tone ?? ""}`} y={(isAbove ? -1 : 1) * (NODE_RADIUS + 4)}>
        {lines.map((line, place) => (
          <tspan key={place} x="0" dy={place === 0 ? top : "1.15em"}>
            {line}
          </tspan>
        ))}
      </text>
    </g>
  );
}
