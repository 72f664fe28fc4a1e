/** The error for an invalid configuration. */

/**
 * A setting or an option is invalid, so the node cannot start, or the command cannot run. The message says which one
 * and, where it can, where its value comes from and what is allowed. The command line exits with 2, or with 1 if the
 * cause is an address that may only be unavailable until the network is up.
 */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
}
