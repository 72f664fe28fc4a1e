/** The network port of a node without a network: no address can be reached. */
import type { Address, Network } from "./network.js";

export const noNetwork: Network = {
  send: () => "closed",
  atTurnsEnd: (run) => run(),
  close: (done) => done(),
};

/** A network that reaches no address for as long as `isHeld` says so, and none for which `isAvoided` does. */
export function heldBack(network: Network, isHeld: () => boolean, isAvoided?: (to: Address) => boolean): Network {
  return {
    send: (to, envelope) => (isHeld() || isAvoided?.(to) === true ? "closed" : network.send(to, envelope)),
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
