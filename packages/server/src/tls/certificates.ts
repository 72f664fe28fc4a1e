/**
 * A node's own certificate, its key, and the certificate of the authority that all members trust. They are the files
 * `tls.crt`, `tls.key` and `ca.crt` of one folder, as `kvorum certs node` and cert-manager write it. When they are
 * replaced, the node uses the new ones for all further connections.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { namedIn } from "@kvorum/client/internal";
import type { Clock, Log } from "@kvorum/core";
import { ConfigError } from "../config/config-error.js";

const LOOK_MS = 2_000;
const DAY_MS = 86_400_000;
/** From then on the log says each day when the certificate ends. */
const WARN_DAYS = 30;

interface Files {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

export interface CertificatesOptions {
  readonly folder: string;
  /** The member that the certificate must name. */
  readonly name: string;
  /** Also accept and open connections without TLS, while a cluster turns it on. */
  readonly isOptional: boolean;
  readonly clock: Clock;
  readonly log: Log;
}

export class Certificates {
  readonly #options: CertificatesOptions;
  #files: Files;
  #context: SecureContext;
  #endsAtMs: number;
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  #failures = 0;
  readonly #listeners: ((options: SecureContextOptions) => void)[] = [];
  #cancelLook: () => void = () => {};

  private constructor(options: CertificatesOptions, files: Files) {
    this.#options = options;
    this.#files = files;
    this.#endsAtMs = checked(files, options.name);
    this.#context = createSecureContext(files);
    this.#warn();
  }

  /** @throws ConfigError if a file is missing or wrong */
  static async load(options: CertificatesOptions): Promise<Certificates> {
    try {
      return new Certificates(options, await read(options.folder));
    } catch (error) {
      throw new ConfigError(`tls ${options.folder}: ${(error as Error).message}`, { cause: error });
    }
  }

  get isOptional(): boolean {
    return this.#options.isOptional;
  }

  /** For connections that this node opens. */
  get context(): SecureContext {
    return this.#context;
  }

  get endsAtMs(): number {
    return this.#endsAtMs;
  }

  /** Calls `use` now, and again when the files have changed. */
  follow(use: (options: SecureContextOptions) => void): void {
    if (this.#listeners.length === 0) this.#lookLater();
    this.#listeners.push(use);
    use(this.#files);
  }

  /** Stops looking for new files. */
  close(): void {
    this.#cancelLook();
  }

  #lookLater(): void {
    this.#cancelLook = this.#options.clock.after(LOOK_MS, () => {
      this.#lookLater();
      void this.#look();
    });
  }

  async #look(): Promise<void> {
    const { folder, name, log } = this.#options;
    this.#warn();
    try {
      const files = await read(folder);
      if (isSame(files, this.#files)) return;
      const endsAtMs = checked(files, name);
      this.#context = createSecureContext(files);
      this.#files = files;
      this.#endsAtMs = endsAtMs;
      this.#failures = 0;
      for (const use of this.#listeners) use(files);
      log("info", "new certificate", { folder, until: new Date(endsAtMs).toISOString() });
    } catch (error) {
      // The first failure says nothing: the files are replaced one after the other.
      const why = (error as Error).message;
      if (++this.#failures === 2) log("warn", "new certificate refused; the old one stays in use", { folder, why });
    }
  }

  #warn(): void {
    const nowMs = this.#options.clock.wallMs();
    const days = Math.floor((this.#endsAtMs - nowMs) / DAY_MS);
    if (days >= WARN_DAYS || nowMs - this.#warnedAtMs < DAY_MS) return;
    this.#warnedAtMs = nowMs;
    const what = days < 0 ? "this node's certificate has ended" : "this node's certificate ends soon";
    this.#options.log("warn", what, { until: new Date(this.#endsAtMs).toISOString(), folder: this.#options.folder });
  }
}

/** Reads one file after another, so that the error always names the first one that is missing. */
async function read(folder: string): Promise<Files> {
  const file = (name: string): Promise<Buffer> => readFile(join(folder, name));
  return { ca: await file("ca.crt"), cert: await file("tls.crt"), key: await file("tls.key") };
}

function isSame(a: Files, b: Files): boolean {
  return a.ca.equals(b.ca) && a.cert.equals(b.cert) && a.key.equals(b.key);
}

/** Returns when the certificate ends, in milliseconds since the epoch. @throws Error if it can't be this member's */
function checked({ cert, key }: Files, name: string): number {
  const certificate = new X509Certificate(cert);
  if (!certificate.checkPrivateKey(createPrivateKey(key))) throw new Error("tls.key does not belong to tls.crt");
  const named = namedIn(certificate.subjectAltName);
  if (named?.role !== "member" || !named.names.includes(name)) {
    const whom = named === undefined ? "no member" : `the ${named.role} ${named.names.join(", ")}`;
    throw new Error(`tls.crt names ${whom}, not the member ${name}; \`kvorum certs node ${name}\` makes one`);
  }
  return Date.parse(certificate.validTo);
}
