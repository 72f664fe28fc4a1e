/** `kvorum/react`: the client's hooks, for projects that install only this package. */
export * from "@kvorum/client/react";
