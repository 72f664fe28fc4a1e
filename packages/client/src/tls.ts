/**
 * Exports the functions for certificates and TLS to the other packages of Kvorum. They are separate from internal.ts, so that a
 * command of the CLI need not load the whole client. Not for users.
 */
export { datesAdvice, namedIn } from "./base/tls/certified.js";
export { dial } from "./base/tls/dial.js";
export * from "./base/tls/pem.js";
export * from "./base/tls/tls-files.js";
