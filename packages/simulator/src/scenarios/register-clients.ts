/** The clients of the consistent bucket in a scenario. Each call runs to its end in virtual time, except those of `begin`. */
import type { Access, Call } from "../check/consistent/calls.js";
import type { CallManner, Callers } from "../workload/consistent/callers.js";
import { AUDIT, OPENING, type Asked } from "../workload/consistent/programs.js";
import { REGISTERS } from "../world/world.js";

/** Default: one attempt by client `r1`, with an idempotency key. Further attempts go to the next members. */
export interface Calling {
  readonly by?: string;
  readonly attempts?: number;
  readonly timeoutMs?: number;
}

/** A version may be undefined, so that that of any call can be passed. */
export type Writing = Calling &
  Pick<Access, "amount" | "ttlSeconds" | "ifAbsent"> & { readonly ifVersion?: string | undefined };

export class RegisterClients {
  constructor(
    readonly callers: Callers,
    readonly until: (what: string, condition: () => boolean) => void,
  ) {}

  get(node: string, key: string, calling: Calling = {}): Call {
    return this.wait(this.begin(node, { key, action: "get" }, calling));
  }

  put(node: string, key: string, writing: Writing = {}): Call {
    return this.#write(node, key, "put", writing);
  }

  delete(node: string, key: string, writing: Writing = {}): Call {
    return this.#write(node, key, "delete", writing);
  }

  increment(node: string, key: string, writing: Writing = {}): Call {
    return this.#write(node, key, "increment", writing);
  }

  transact(node: string, accesses: readonly Access[], calling: Calling = {}): Call {
    return this.wait(this.begin(node, accesses, calling));
  }

  /** Creates the accounts, with 100 in each. */
  openBank(node: string): Call {
    return this.transact(node, OPENING);
  }

  /** Reads all accounts at once. */
  audit(node: string, calling: Calling = {}): Call {
    return this.transact(node, AUDIT, calling);
  }

  /** Repeats a call that was done, under its idempotency key. */
  again(call: Call, node: string, calling: Calling = {}): Call {
    let ended: Call | undefined;
    this.callers.repeat(call, this.#manner(node, calling), (repeat) => (ended = repeat));
    return this.wait(() => ended);
  }

  /** Starts a request, or with a list a transaction. The returned function gives the call once it has ended. */
  begin(node: string, asked: Asked, calling: Calling = {}): () => Call | undefined {
    let ended: Call | undefined;
    this.callers.call(asked, this.#manner(node, calling), (call) => (ended = call));
    return () => ended;
  }

  wait(ended: () => Call | undefined): Call {
    this.until("an answer", () => ended() !== undefined);
    return ended() as Call;
  }

  owners(key: string): readonly string[] {
    return this.callers.all.lens.owners(REGISTERS, key);
  }

  damage(node: string, key: string): void {
    if (!this.callers.all.world.damage(node, REGISTERS, key)) throw new Error(`${node} has no record of ${key}`);
  }

  #write(node: string, key: string, action: Access["action"], { ifVersion, ...writing }: Writing): Call {
    return this.wait(this.begin(node, { ...writing, key, action, ...(ifVersion && { ifVersion }) }, writing));
  }

  #manner(node: string, { by = "r1", attempts = 1, timeoutMs = 1_000 }: Calling): CallManner {
    return { client: by, place: this.callers.all.world.names.indexOf(node), attempts, timeoutMs, isKeyed: true };
  }
}
