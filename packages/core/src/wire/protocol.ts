/** Which releases work together: each one with the release before it and the one after it (decision 47). */

/** The version of the packages. `npm run release` sets it. */
export const RELEASE = "0.8.0";
/** The newest protocol version. It is incremented when a message changes for the first time after a release. */
export const PROTOCOL_VERSION = 8;

/** The oldest release whose nodes and clients can work with this one, and its protocol version. */
export const OLDEST_RELEASE = "0.7.0";
export const OLDEST_PROTOCOL = 7;
/** The first protocol version whose greetings and refusals have today's form. */
export const COMMON_PROTOCOL = 2;

/**
 * Whether frames with this version in their header are read. Those of too old a release are, so that its greeting or
 * its request to join can be refused with the upgrade step.
 */
export function isSpoken(protocol: number): boolean {
  return protocol >= COMMON_PROTOCOL && protocol <= PROTOCOL_VERSION + 1;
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
