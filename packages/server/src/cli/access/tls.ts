/** `--tls`: reads the certificates that a command needs to reach a cluster over TLS. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { TlsOptions } from "@kvorum/client";
import { checkTls, type PemFile, type TlsFiles } from "@kvorum/client/internal/tls";
import { messageOf, usageError } from "../../terminal/exit.js";

/**
 * Reads the certificates for `--tls`. `path` is the certificate of the cluster's certificate authority, or a directory
 * that has it as `ca.crt`. If the directory also has `tls.crt` and `tls.key`, the command presents them as its client
 * certificate. Unless the command has an access token (`hasToken`), that certificate must be valid for client
 * authentication.
 * @throws CliError if a file is unreadable or invalid
 */
export function readTls(path: string, hasToken = false): TlsOptions {
  try {
    return checkTls(filesAt(path), hasToken ? [] : ["clientAuth"], Date.now()).pem;
  } catch (error) {
    throw usageError(`--tls: ${messageOf(error)}`);
  }
}

function filesAt(path: string): TlsFiles {
  if (!statSync(path).isDirectory()) return { ca: read(path) };
  const ca = read(join(path, "ca.crt"));
  if (!existsSync(join(path, "tls.crt"))) return { ca };
  return { ca, cert: read(join(path, "tls.crt")), key: read(join(path, "tls.key")) };
}

const read = (name: string): PemFile => ({ name, content: readFileSync(name) });
