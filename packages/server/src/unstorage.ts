/** `kvorum/unstorage`: re-exports the client's driver for unstorage, for projects that install only `kvorum`. */
export * from "@kvorum/client/unstorage";
