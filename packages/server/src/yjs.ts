/** `kvorum/yjs`: the client's provider for Yjs, for projects that install only this package. */
export * from "@kvorum/client/yjs";
