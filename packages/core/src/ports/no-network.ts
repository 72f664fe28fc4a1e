/** The network port of a node without a network: no address can be reached. */
import type { Address, Network } from "./network.js";

export const noNetwork: Network = {
  send: () => "closed",
  atTurnsEnd: (run) => run(),
  close: (done) => done(),
};

/**
 * Wraps a network so that sending fails with `closed`: to all addresses while `isHeld` returns true, and to any address
 * for which `isAvoided` does.
 */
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
    portQueue: network.portQueue,
    close: (done) => network.close(done),
  };
}
