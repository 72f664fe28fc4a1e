/** The network port of a node without a network: no address can be reached. */
import type { Network } from "./network.js";

export const noNetwork: Network = {
  send: () => "closed",
  atTurnsEnd: (run) => run(),
  close: (done) => done(),
};

/** A network that reaches no address for as long as `isHeld` says so. */
export function heldBack(network: Network, isHeld: () => boolean): Network {
  return {
    send: (to, envelope) => (isHeld() ? "closed" : network.send(to, envelope)),
    atTurnsEnd: (run) => network.atTurnsEnd(run),
    get obstacle() {
      return isHeld() ? "this member's disk has no room to record its start" : network.obstacle;
    },
    obstacleAt: (address) => network.obstacleAt?.(address),
    get queued() {
      return network.queued;
    },
    close: (done) => network.close(done),
  };
}
