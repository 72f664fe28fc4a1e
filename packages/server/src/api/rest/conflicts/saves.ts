/**
 * Handles a *save*, the write of an edited document, when it comes through `POST /v1/conflicts/:bucket/:key/resolve`. A
 * save is identified by the random prefix that the API has put before the context of the read that it is based on
 * (named-reads.ts). So it applies once, however often it is sent (I1680). A save whose context has no such prefix does
 * not come here.
 */
import { createHash } from "node:crypto";
import { CONTEXT_USED, readKinds } from "@kvorum/client/internal";
import { NodeFailure } from "../../../base/node-failure.js";
import type { Name, NodeKeys, Saver } from "../../../conflicts/node-keys.js";
import { resolve, type Decision, type Resolved } from "../../../conflicts/resolve.js";
import { ProblemError } from "../problem.js";

export class Saves {
  /**
   * The writes of edited documents (saves) that are in progress, by a hash of the key, the caller, the read that was
   * edited, and the new value. An identical request, as from a double click, gets the result of the running one.
   */
  readonly #running = new Map<string, Promise<Resolved>>();

  run(keys: NodeKeys, name: Name, decision: Decision, saver: Saver): Promise<Resolved> {
    const id = createHash("sha256")
      .update(JSON.stringify([name, saver, decision.result]))
      .digest("hex")
      .replace(/(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, "$1-$2-4$3-8$4-$5");
    const read = saver.readName[0] === readKinds.nothing ? { context: new Uint8Array(), state: undefined } : {};
    const saving =
      this.#running.get(id) ??
      resolve(keys, name, { ...decision, ...read, id, saver })
        .catch(refuseUsed)
        .finally(() => this.#running.delete(id));
    this.#running.set(id, saving);
    return saving;
  }
}

function refuseUsed(error: unknown): never {
  const isUsed = error instanceof NodeFailure && error.problem.code === "idempotency-mismatch";
  throw isUsed ? new ProblemError("context-used", CONTEXT_USED) : error;
}
