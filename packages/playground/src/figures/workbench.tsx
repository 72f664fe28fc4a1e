/** The controls of free play: the two clients with their carts, and the nodes with what can be done to them. */
import { names as listOf } from "@kvorum/console";
import type { FreePlay, Screen } from "../chapters/free-play.js";
import { ITEMS, type Cart, type Item } from "../cluster/cart.js";
import { NODES_MAX, NODES_MIN } from "../cluster/cluster.js";
import type { Shopper } from "../cluster/shopper.js";
import { Choice, ControlView } from "../page/controls.js";
import { useKeptFocus } from "../page/focus.js";
import { Who } from "../page/who.js";
import { Resolver } from "./resolver.js";

const SIZES = Array.from({ length: NODES_MAX - NODES_MIN + 1 }, (_, at) => NODES_MIN + at);
const FOLLOWED = [
  [false, "data messages"],
  [true, "all messages"],
] as const;

export function Workbench({
  of: play,
  startOver,
}: {
  readonly of: FreePlay;
  readonly startOver: (nodes: number) => void;
}) {
  const { world } = play.cluster;
  return (
    <>
      <div class="shoppers">
        {[...play.screens].map(([shopper, screen]) => (
          <Client key={shopper.name} of={shopper} screen={screen} play={play} />
        ))}
      </div>
      <div class="machines">
        <div class="controls">
          {play.task().controls.map((control) => (
            <ControlView key={control.name} of={control} />
          ))}
        </div>
        <h2>Nodes</h2>
        <table class="grid nodes">
          <tbody>
            {world.names.map((name) => (
              <tr key={name}>
                <th scope="row">
                  <Who name={name} />
                </th>
                <td class="wide dim">{stateOf(play, name)}</td>
                <td>
                  {play.nodeButtons(name).map((button, at) => (
                    <ControlView key={at} of={button} />
                  ))}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
        <div class="controls">
          <ControlView of={play.addButton()} />
          <Choice
            label="New cluster of"
            value={world.shape.nodes}
            options={SIZES.map((size) => [size, `${size} nodes`] as const)}
            onChoose={startOver}
          />
          <Choice label="Show" value={play.followsAll} options={FOLLOWED} onChoose={(all) => (play.followsAll = all)} />
        </div>
      </div>
      <p class="advice" role="status">
        {play.advice()}
      </p>
    </>
  );
}

interface ClientProps {
  readonly of: Shopper;
  readonly screen: Screen;
  readonly play: FreePlay;
}

function Client({ of: shopper, screen: { carts, status, conflict }, play }: ClientProps) {
  const box = useKeptFocus<HTMLDivElement>(
    (client) => client.querySelector<HTMLElement>(".resolver .btn") ?? client.querySelector<HTMLElement>(".btn"),
  );
  return (
    <div class="client" ref={box}>
      <section class="cart" aria-label={shopper.name}>
        <header>
          <h2>{shopper.name}</h2>
          <Choice
            label="through"
            name={`${shopper.name} goes through`}
            value={shopper.via}
            options={play.cluster.world.names.map((name) => [name, name] as const)}
            onChoose={(via) => (shopper.via = via)}
          />
          <ControlView of={play.readButton(shopper)} />
        </header>
        {ITEMS.map((item) => {
          const [less, more] = play.itemButtons(shopper, item);
          return (
            <p key={item} class="item">
              <span>{item}</span>
              <ControlView of={less} />
              <b>{quantityText(carts, item)}</b>
              <ControlView of={more} />
            </p>
          );
        })}
        <p class={`status ${status.tone ?? ""}`} role="status">
          {status.text}
        </p>
      </section>
      {conflict !== undefined && <Resolver of={conflict} play={play} />}
    </div>
  );
}

/** A question mark where siblings disagree. */
function quantityText(carts: readonly Cart[], item: Item): string {
  const [first = 0, ...others] = carts.map((cart) => cart[item] ?? 0);
  return others.every((quantity) => quantity === first) ? String(first) : "?";
}

function stateOf({ cluster }: FreePlay, name: string): string {
  const { world } = cluster;
  const node = world.node(name);
  if (node === undefined) {
    if (world.member(name).isRunning) return "trying to join";
    return cluster.isWiped(name) ? "dead, with an empty disk" : "dead";
  }
  const missed = node.membership.memberTable.members().filter((other) => !node.membership.seemsAlive(other.name));
  const role = node.ownsPartition(cluster.cartKey.partition) ? ["replica of the cart"] : [];
  return [...role, ...(missed.length > 0 ? [`cannot reach ${listOf(missed.map((other) => other.name))}`] : [])].join(
    "; ",
  );
}
