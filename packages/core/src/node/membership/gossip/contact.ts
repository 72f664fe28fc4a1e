/**
 * Notes whether this node has met any other member since its start, and where else to look for them. After a restart,
 * containers may have each other's former addresses, and a node may even connect to itself (known disaster 35).
 */
import type { Clock } from "../../../ports/clock.js";
import type { Address } from "../../../ports/network.js";
import type { Log } from "../../environment.js";
import type { Callee, Calls } from "../../rpc/calls.js";

/**
 * A node that starts at a new address first contacts its former one. Its data directory may be a copy, and the original
 * node may still be running there. This is how long it waits for a response.
 */
const FORMER_WAIT_MS = 1_000;

/** After this time without any other member, the node writes a warning to the log, and then again every hour. */
const ISOLATED_MS = 10_000;
const ISOLATED_AGAIN_MS = 3_600_000;

export interface ContactOptions {
  readonly calls: Calls;
  readonly clock: Clock;
  readonly log: Log;
  /** The members that have published this address as theirs, and whether each was heard since this node's start. */
  readonly saidToBeAt: (address: Address) => readonly { readonly name: string; readonly wasHeard: boolean }[];
}

export class Contact {
  readonly #options: ContactOptions;
  readonly #told = new Set<string>();
  #former: Address | undefined;
  #hasMet = false;
  #tellIsolationAtMs: number;

  constructor(options: ContactOptions) {
    this.#options = options;
    this.#tellIsolationAtMs = options.clock.monotonicMs() + ISOLATED_MS;
  }

  /** Whether another member was heard since this node's start, directly or through a third one. */
  get hasMet(): boolean {
    return this.#hasMet;
  }

  /** The address that this node had before its current start. Undefined if its address has not changed. */
  get former(): Address | undefined {
    return this.#former;
  }

  /** Records that another member was heard from. Returns true the first time that it is called. */
  met(): boolean {
    const isFirst = !this.#hasMet;
    this.#hasMet = true;
    return isFirst;
  }

  /**
   * Further addresses to gossip with until a member has been heard from: this node's former address, if it has changed.
   * If two members have swapped their addresses, each finds the other only there.
   */
  get placesToTry(): readonly Address[] {
    return this.#former === undefined || this.#hasMet ? [] : [this.#former];
  }

  /**
   * Connects to this node's former address, then calls `goOn` once. If this data directory is a copy, the original may
   * still run there. It then refuses this node (refusals.ts) before other members hear of the copy and confuse the two.
   * If nothing answers, or another member does, the start continues.
   */
  greetFormer(former: Callee, goOn: () => void): void {
    const { calls, clock } = this.#options;
    this.#former = former.address;
    let isOver = false;
    const proceed = (): void => {
      if (isOver) return;
      isOver = true;
      goOn();
    };
    const requestId = calls.ask(former, { kind: "ring" }, FORMER_WAIT_MS, proceed);
    clock.after(FORMER_WAIT_MS, () => {
      calls.abandon(requestId);
      proceed();
    });
  }

  /**
   * Call this in each gossip round in which the node is not isolated. It restarts the wait before the warning about
   * isolation. So a node that was the only member for a long time does not warn the moment that a second one joins.
   */
  notIsolated(): void {
    this.#tellIsolationAtMs = this.#options.clock.monotonicMs() + ISOLATED_MS;
  }

  /**
   * Call this in each gossip round for as long as no other member was heard from. It logs a warning from time to time.
   */
  stillIsolated(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#tellIsolationAtMs) return;
    this.#tellIsolationAtMs = nowMs + ISOLATED_AGAIN_MS;
    const why = this.#options.calls.network.obstacle;
    if (why !== undefined) return this.#options.log("warn", "this node reaches no member", { why });
    const text = "this node reaches no member; if they were all started at new addresses, give one in --seeds";
    this.#options.log("warn", text, {});
  }

  /**
   * Called when this node has connected to `address`, and has reached itself. That does no harm to this node. But if
   * another member has published that address as its own, messages for that member arrive here instead. The finding is
   * logged once, as a warning if such a member has been heard from.
   */
  metItself(address: Address): void {
    const rivals = this.#options.saidToBeAt(address);
    const live = rivals.find(({ wasHeard }) => wasHeard);
    if (live !== undefined) {
      const text =
        "a member says that it is reached at an address that leads to this node; give each its own --advertise";
      return this.#tell("warn", text, { address, member: live.name });
    }
    const before = rivals.map(({ name }) => name).join(", ");
    this.#tell("info", "an address leads back to this node", { address, ...(before !== "" && { before }) });
  }

  #tell(level: "info" | "warn", text: string, about: Readonly<Record<string, string>>): void {
    const key = `${text} ${about["address"]}`;
    if (this.#told.has(key)) return;
    this.#told.add(key);
    this.#options.log(level, text, about);
  }
}
