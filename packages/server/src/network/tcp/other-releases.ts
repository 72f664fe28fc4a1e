/** Tells the operator, and the other side, when this node meets a release with which it cannot work (decision 47). */
import {
  FIRST_RELEASE,
  firstReleaseIn,
  frameFor,
  FULL_STOP,
  PROBE_NAME,
  protocolOf,
  runsFirstRelease,
  THIS_RELEASE,
} from "@kvorum/client/internal";
import { allMessages, isSpoken, Writer, type Address, type Clock, type Log, type TextCodec } from "@kvorum/core";
import { parseAddress } from "../../config/address.js";
import { Turns } from "./turns.js";

const IN_TURN = "upgrade the older side one release at a time; see docs/guide/upgrading.md";
const LINES_MAX = 16;
const PROBES_MAX = 64;

export class OtherReleases {
  readonly #lines: Turns;
  readonly #probes: Turns;

  constructor(
    readonly log: Log,
    readonly text: TextCodec,
    clock: Clock,
  ) {
    this.#lines = new Turns(clock, LINES_MAX);
    this.#probes = new Turns(clock, PROBES_MAX);
  }

  /** `first`: the first bytes of a connection from `host`. Returns the refusal, in the other side's protocol; undefined if there is no reason for one. */
  refusalFor(first: Buffer, host: string): Uint8Array | undefined {
    const protocol = protocolOf(first);
    const old = firstReleaseIn(first);
    if (protocol === undefined || (old === undefined && isSpoken(protocol))) return undefined;
    const [theirs, steps] = old ? [FIRST_RELEASE, FULL_STOP] : [`a kvorum of protocol ${protocol}`, IN_TURN];
    // The names of clients are not unique, and those of members are.
    const key = `${host} ${old?.role === "client" ? "" : old?.name}`;
    if (old?.name !== PROBE_NAME) this.#report(key, { address: host, ...old, theirs, steps });
    const reason = new Writer(this.text);
    reason.string(`${theirs} cannot work with this node, ${THIS_RELEASE}: ${steps}`);
    return frameFor(protocol, allMessages.numberOf("refused"), reason.take());
  }

  /** The process at this address has ended a connection without an answer to the greeting. */
  cutOffBy(address: Address): void {
    const target = parseAddress(address);
    if (target === undefined || !this.#probes.take(address)) return;
    void runsFirstRelease(target).then(
      (isOld) => isOld && this.#report(address, { address, role: "member", theirs: FIRST_RELEASE, steps: FULL_STOP }),
    );
  }

  #report(key: string, { steps, ...about }: Readonly<Record<string, string>>): void {
    if (!this.#lines.take(key)) return;
    this.log("error", "met a release that cannot work with this one", { ...about, ours: THIS_RELEASE, steps });
  }
}
