/** Which releases work together: each one with the release before it and the one after it (decision 47). */
import { BASE_PROTOCOL } from "./release-0.6/codecs.js";

/** The version of the packages. `npm run release` sets it. */
export const RELEASE = "0.8.0";
/** The newest protocol version. It is incremented when a message changes for the first time after a release. */
export const PROTOCOL_VERSION = 7;

/** The oldest release whose nodes and clients can work with this one, and its protocol version. */
export const OLDEST_RELEASE = "0.6.0";
export const OLDEST_PROTOCOL = 6;

/**
 * Whether frames with this version in their header are read. Release 0.6 labels each frame with the version in which
 * its message last changed, so a low number does not show that the sender is too old. Its greeting shows that.
 */
export function isSpoken(protocol: number): boolean {
  return protocol >= BASE_PROTOCOL && protocol <= PROTOCOL_VERSION + 1;
}

const upgradeSteps = {
  member: `roll all nodes to ${OLDEST_RELEASE} first, or stop all nodes and then start them with ${RELEASE}`,
  joiner: `install ${RELEASE} there, and start it again`,
  client: `upgrade it to ${OLDEST_RELEASE} or later`,
  site: `upgrade it to ${OLDEST_RELEASE} or later`,
} as const;

/** The reason for refusing `who`, a peer of a release before {@link OLDEST_RELEASE}, with the step that upgrades it. */
export function tooOld(role: keyof typeof upgradeSteps, who: string): string {
  return (
    `kvorum ${RELEASE} cannot work with a release before ${OLDEST_RELEASE}, which runs on ${who}: ` +
    `${upgradeSteps[role]}; see docs/guide/upgrading.md`
  );
}
