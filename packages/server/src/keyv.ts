/** `kvorum/keyv`: re-exports the client's storage adapter for Keyv, for projects that install only `kvorum`. */
export * from "@kvorum/client/keyv";
