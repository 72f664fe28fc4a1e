/**
 * The credentials with which this node authenticates to others: the join token while it is joining, and afterwards the
 * key that all members share.
 */
import { derivedKey, MEMBER_KEY_BYTES } from "../../access/member-proof.js";
import type { Primitives } from "../../base/primitives.js";
import { wait, type Task } from "../../base/task.js";
import type { Identity } from "../api/identity.js";
import type { AccessOptions } from "./start-options.js";

export class OwnCredentials {
  readonly #primitives: Primitives;
  readonly #options: AccessOptions | undefined;
  #memberKey: Uint8Array | undefined;

  constructor(primitives: Primitives, options: AccessOptions | undefined) {
    this.#primitives = primitives;
    this.#options = options;
    this.#memberKey = options?.memberKey;
  }

  /**
   * The key with which members authenticate to each other: the stored one, or else one derived from the cluster's
   * secret. Undefined if members do not authenticate, as in the simulator.
   */
  keyOf({ secret }: Identity): Uint8Array | undefined {
    return this.#options && (this.#memberKey ?? derivedKey(this.#primitives, secret));
  }

  get joinToken(): string | undefined {
    return this.#options?.joinToken;
  }

  /**
   * Generates the members' shared key, for a node that bootstraps a cluster. Undefined if members do not authenticate.
   */
  draw(entropy: (count: number) => Uint8Array): Uint8Array | undefined {
    return this.#options && entropy(MEMBER_KEY_BYTES);
  }

  /**
   * Stores the shared key with which members authenticate to each other. It must be on disk before this node takes part
   * in the cluster, or the node could not authenticate as a member after a restart. Returns false if the write fails.
   */
  *keep(key: Uint8Array | undefined): Task<boolean> {
    const options = this.#options;
    if (options === undefined || key === undefined) return true;
    this.#memberKey = key;
    return yield* wait<boolean>((done) => options.keepMemberKey(key, done));
  }
}
