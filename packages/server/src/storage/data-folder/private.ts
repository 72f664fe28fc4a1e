/**
 * The permissions of everything that a node writes: only its own user may read it (I155). The data folder contains all
 * values, and the secret that authenticates causal contexts.
 */

export const PRIVATE_FOLDER = { mode: 0o700 } as const;
export const PRIVATE_FILE = { mode: 0o600 } as const;
