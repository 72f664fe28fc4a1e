/** packages.test.ts compiles this beside both versions of Keyv, whose types of a store differ. */
import { connect } from "@kvorum/client";
import { KeyvKvorum } from "@kvorum/client/keyv";
import { Keyv } from "keyv";
import { Keyv as Keyv5, type KeyvStoreAdapter } from "keyv5";

const store = new KeyvKvorum({ client: () => connect("127.0.0.1:7401") });
export const caches = [new Keyv(store), new Keyv5(store satisfies KeyvStoreAdapter)];
