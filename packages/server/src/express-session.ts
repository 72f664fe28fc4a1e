/** `kvorum/express-session`: the client's adapter, for projects that install only this package. */
export * from "@kvorum/client/express-session";
