/** `kvorum/client`: the client alone, for projects that install only this package. */
export * from "@kvorum/client";
