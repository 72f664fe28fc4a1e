/**
 * Gives a write its one name, from its sender's token and id (I610). So a retry is recognised at every entrance, and a
 * client that guesses another's idempotency key neither disturbs it nor learns of its writes. A name depends on nothing
 * of the cluster, because receipts outlive a restore, which changes the cluster's secret.
 */
import { equalBytes } from "../../base/bytes.js";
import { isRegister } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { scratchFor } from "../../base/scratch.js";
import { isCurrentContext } from "../../versions/context-token.js";
import { followingContext, parseFollowingContext } from "../../versions/following-context.js";
import { OPERATION_CLIENT_BYTES, OPERATION_ID_BYTES } from "../../versions/operation.js";
import type { ClientPuts } from "../../wire/client-messages.js";
import type { OperationTag, PutCommand, Transact } from "../../wire/messages.js";
import { operationTag } from "../../wire/operation-tag.js";
import type { Names } from "../api/names.js";
import { formerTagOfKey, underBothNames, type Upgrade } from "./release-0.2/former-names.js";

const NOTHING: Uint8Array = new Uint8Array();

export class WriteNames implements Names {
  /** A client's ids all begin alike, and arrive in bursts. */
  #last = { token: "", head: NOTHING, hash: NOTHING };

  constructor(
    readonly primitives: Primitives,
    readonly releases: Upgrade,
  ) {}

  put(token: string, put: PutCommand): PutCommand {
    const sent = put.operation;
    if (sent === undefined || token === "") return put;
    const tag = this.#tagOf(token, put, sent);
    const operation = isPlain(put) ? underBothNames(this.releases, put, tag, () => sent) : tag;
    return { ...put, operation, context: this.#contextOf(token, put) };
  }

  keyedPut(token: string, put: PutCommand, idempotencyKey: string, attempt: number | undefined): PutCommand {
    const { primitives, releases } = this;
    // Where a program gives no context, the command line says `current`.
    const checked = isPlain(put) && isCurrentContext(put.context) ? { ...put, context: NOTHING } : put;
    const sent = operationTag(primitives, idempotencyKey, checked, attempt);
    const tag = this.#tagOf(token, put, sent);
    const former = (): OperationTag => formerTagOfKey(primitives, token, put, idempotencyKey);
    const operation = isPlain(put) ? underBothNames(releases, put, tag, former) : tag;
    return { ...put, operation, context: this.#contextOf(token, put) };
  }

  puts(token: string, batch: ClientPuts): ClientPuts {
    const entries = batch.entries.map(({ key, value, operationId }) => {
      return { key, value, operationId: this.#idOf(token, operationId, OPERATION_CLIENT_BYTES) };
    });
    return { ...batch, entries };
  }

  transaction(token: string, command: Transact): Transact {
    const { idempotencyKey } = command;
    if (idempotencyKey === undefined || token === "") return command;
    return { ...command, idempotencyKey: `${token}\n${idempotencyKey}` };
  }

  /** A write can follow only one that was sent with the same token. */
  #contextOf(token: string, { context }: PutCommand): Uint8Array {
    const sent = parseFollowingContext(context);
    if (sent === undefined) return context;
    return followingContext({ follows: this.#idOf(token, sent.follows, OPERATION_CLIENT_BYTES), token: sent.token });
  }

  #tagOf(token: string, put: PutCommand, { id, check, maybeRetry, ageMs }: OperationTag): OperationTag {
    const maskedBytes = isPlain(put) ? OPERATION_CLIENT_BYTES : OPERATION_ID_BYTES;
    return { id: this.#idOf(token, id, maskedBytes), check, maybeRetry, ageMs };
  }

  /** Replaces the first bytes of the id by a hash of them and the token. */
  #idOf(token: string, id: Uint8Array, maskedBytes: number): Uint8Array {
    if (token === "") return id;
    const name = new Uint8Array(id);
    const head = name.slice(0, maskedBytes);
    if (token !== this.#last.token || !equalBytes(head, this.#last.head)) {
      const writer = scratchFor(this.primitives.text);
      writer.string(token);
      writer.raw(head);
      this.#last = { token, head, hash: this.primitives.keyedHash(NOTHING, writer.view()).slice(0, maskedBytes) };
    }
    name.set(this.#last.hash);
    return name;
  }
}

/** A put or delete of an available key. Its name keeps the client's count, by which `replacesOwn` finds earlier writes. */
function isPlain({ id, patch }: PutCommand): boolean {
  return patch === undefined && !isRegister(id);
}
