/** One version of the cart as a card: its name, its value, its writer and its vector clock. */
import type { Sibling } from "@kvorum/core";
import { cartOfBytes, cartText } from "../cluster/cart.js";
import { clockOf } from "../cluster/clocks.js";
import type { Labels } from "../cluster/labels.js";
import { colourOf } from "../page/who.js";

interface Props {
  readonly of: Sibling;
  readonly labels: Labels;
  /** The versions that are concurrent with this one. */
  readonly rivals?: readonly Sibling[];
  /** Stands in the place of its writer. */
  readonly note?: string | undefined;
  readonly class?: string;
}

export function Version({ of: version, labels, rivals = [], note, class: look = "" }: Props) {
  const { writer, node } = version.origin;
  return (
    <div class={`version ${rivals.length > 0 ? "sibling" : ""} ${look}`}>
      <p>
        <span class="label">{labels.of(version)}</span> <b>{cartText(cartOfBytes(version.value))}</b>{" "}
        <small>{note ?? `${writer}, through ${node}`}</small>
      </p>
      <p>
        <span class="dim">clock</span>
        {clockOf(labels, version, rivals).map(({ actor, count, isAhead }) => (
          <span key={actor} class={`chip ${colourOf(actor.slice(0, 2))} ${isAhead ? "ahead" : ""}`}>
            {actor}: {count}
            {isAhead && <span class="sr"> (ahead)</span>}
          </span>
        ))}
      </p>
    </div>
  );
}
