/**
 * How an adapter, which makes Kvorum the storage of a library such as Keyv, gets its client. A program may start before
 * its cluster, so a connection that has failed is tried again at the next call.
 */
import { reconnects, type Kvorum } from "../handles/kvorum.js";

type Client = Kvorum<boolean>;
type Connect = () => Client | Promise<Client>;

export interface AdapterOptions {
  /**
   * The client to use, such as one from `connect` or the tests' `openFake`, or a promise of a client, or a function
   * that returns one. The adapter never closes it.
   *
   * If the promise rejects because `connect` has failed, later calls repeat that `connect`. A function is called when
   * the adapter is first used, and again at later uses until it has succeeded.
   */
  readonly client: Client | Promise<Client> | Connect;
  /** The bucket that stores the data. Default: the name of the library, such as `keyv`. */
  readonly bucket?: string | undefined;
  /**
   * By default, the adapter makes a new bucket strongly consistent, and uses one that has keys, settings or a link as
   * it is. With `false`, a new bucket stays eventually consistent. With `true`, the bucket must be strongly consistent,
   * as for `kv.consistentBucket`.
   */
  readonly consistent?: boolean | undefined;
}

/**
 * For each function that was passed as an adapter's option `client`: the promise of the client that it has returned. So
 * adapters with the same function share one client. A promise that rejects is removed, so that it can be retried.
 */
const attempts = new WeakMap<Connect, Promise<Client>>();

export async function clientFrom(source: AdapterOptions["client"]): Promise<Client> {
  if (typeof source === "function") return attempts.get(source) ?? attempt(source);
  try {
    return await source;
  } catch (error) {
    const reconnect = reconnects.get(error as object);
    if (reconnect === undefined) throw error;
    return clientFrom(reconnect);
  }
}

function attempt(connect: Connect): Promise<Client> {
  const connecting = Promise.resolve(connect());
  attempts.set(connect, connecting);
  connecting.catch(() => attempts.delete(connect));
  return connecting;
}
