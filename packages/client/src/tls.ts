/** Certificates, for the other packages of Kvorum. Apart from internal.ts, so that a command need not load the whole client. Not for users. */
export { datesAdvice, namedIn } from "./tls/certified.js";
export * from "./tls/pem.js";
export * from "./tls/tls-files.js";
