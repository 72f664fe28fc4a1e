/** What each node has of the cart on its disk right now: every version with its clock. */
import { Icon, names } from "@kvorum/console";
import type { Cluster } from "../cluster/cluster.js";
import { Copies, type Copy } from "../cluster/copies.js";
import { Who } from "../page/who.js";
import { Version } from "./version.js";

export function Disks({ of: cluster }: { readonly of: Cluster }) {
  const { labels } = cluster;
  const copies = new Copies(cluster);
  const { latest, behind } = copies;
  const hasPrimes = copies.all.some(({ versions }) =>
    versions.some(({ clock }) => [...clock.entries()].some(([actor]) => labels.ofActor(actor).includes("′"))),
  );
  return (
    // It scrolls if there are many siblings, and the keyboard can scroll only what has the focus.
    <section class="disks" aria-labelledby="disks" tabIndex={0}>
      <header>
        <h2 id="disks">On the disks</h2>
        <p role="status">
          <Icon shape={latest.length !== 1 ? "open" : behind.length > 0 ? "moving" : "fine"} /> {copies.text}
        </p>
      </header>
      <ul>
        {copies.all.map((copy) => (
          <li key={copy.node}>
            <p>
              <Who name={copy.node} /> <small>{roleOf(cluster, copy)}</small>
            </p>
            {copy.versions.length === 0 && <p class="dim">no cart</p>}
            {copy.versions.map((version) => {
              const successor = copies.successorOf(version);
              const rivals = latest.filter((other) => labels.of(other) !== labels.of(version));
              return successor === undefined ? (
                <Version key={labels.of(version)} of={version} labels={labels} rivals={rivals} note="" />
              ) : (
                <Version
                  key={labels.of(version)}
                  of={version}
                  labels={labels}
                  note={`older than ${labels.of(successor)}`}
                  class="old"
                />
              );
            })}
          </li>
        ))}
      </ul>
      {hasPrimes && (
        <p class="dim">
          A prime (′) marks a further counter of the same node. A node begins one if it may have lost its count, or if a
          writer has not seen that node's last write.
        </p>
      )}
    </section>
  );
}

function roleOf(cluster: Cluster, { node, isReplica }: Copy): string {
  const hints = cluster.hintsOn(node);
  const role = isReplica ? "replica" : hints.length > 0 ? `fallback for ${names(hints)}` : "not a replica";
  const state = cluster.world.isUp(node) ? [] : [cluster.world.member(node).isRunning ? "starting" : "dead"];
  return [role, ...state, ...(cluster.cutOff.includes(node) ? ["cut off"] : [])].join(", ");
}
