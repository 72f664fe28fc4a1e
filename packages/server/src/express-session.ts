/**
 * `kvorum/express-session`: re-exports the client's session store for Express, for projects that install only `kvorum`.
 */
export * from "@kvorum/client/express-session";
