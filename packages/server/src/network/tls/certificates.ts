/**
 * A node's own certificate, its key, and the certificate of the authority that all members trust. They are the files
 * `tls.crt`, `tls.key` and `ca.crt` of one folder, as `kvorum certs node` and cert-manager write it. When they are
 * replaced by valid files, the node uses those for all further connections. If the new files are not valid, it logs a
 * warning and keeps the old ones.
 */
import type { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { checkTls, namedIn, type CheckedTls, type Link, type PemFile } from "@kvorum/client/internal/tls";
import { CERTIFICATE_WARNING_MS, type CertificateReport, type Clock, type Log } from "@kvorum/core";
import { operands } from "@kvorum/core/checks";
import { ConfigError } from "../../config/config-error.js";
import { trialHandshake } from "./trial-handshake.js";

/**
 * A member's certificate needs both of these extended key usages, because a member accepts connections and also opens
 * them.
 */
const USAGES = ["serverAuth", "clientAuth"] as const;
const LOOK_MS = 2_000;
const DAY_MS = 86_400_000;

type Files = Readonly<Record<"ca" | "cert" | "key", PemFile & { readonly content: Buffer }>>;

/**
 * Certificate files that were found valid when they were loaded: the key belongs to the certificate, which names this
 * member and is trusted by `ca.crt`, and a trial handshake with them has succeeded.
 */
interface Loaded {
  readonly files: Files;
  readonly pem: CheckedTls["pem"];
  readonly context: SecureContext;
  readonly own: X509Certificate;
  /**
   * Of this node's certificate and the CA certificates above it, the one that expires first. The operator is warned of
   * its date.
   */
  readonly firstToEnd: Link;
}

export interface CertificatesOptions {
  readonly folder: string;
  /** The member that the certificate must name. */
  readonly name: string;
  /** Also accept and open connections without TLS, while a cluster is switching to TLS node by node. */
  readonly isOptional: boolean;
  readonly clock: Clock;
  readonly log: Log;
}

export class Certificates {
  readonly #options: CertificatesOptions;
  #loaded: Loaded;
  #warned: { readonly state: string; readonly atMs: number } | undefined;
  /**
   * Why the folder's files were rejected when they were last checked. The error is reported only once a second check
   * confirms it, because the files are replaced one after the other, and may not match for a moment.
   */
  #failure: { readonly why: string; readonly isConfirmed: boolean } | undefined;
  readonly #listeners: ((options: SecureContextOptions) => void)[] = [];
  #cancelLook: () => void = () => {};

  private constructor(options: CertificatesOptions, loaded: Loaded) {
    this.#options = options;
    this.#loaded = loaded;
    this.#warn();
  }

  /** @throws ConfigError if a file is missing or wrong */
  static async load(options: CertificatesOptions): Promise<Certificates> {
    try {
      return new Certificates(options, await checked(await read(options.folder), options));
    } catch (error) {
      throw new ConfigError(`tls ${options.folder}: ${(error as Error).message}`, { cause: error });
    }
  }

  get isOptional(): boolean {
    return this.#options.isOptional;
  }

  /** The TLS context for connections that this node opens. */
  get context(): SecureContext {
    return this.#loaded.context;
  }

  get report(): CertificateReport {
    const { endsAtMs, what } = this.#loaded.firstToEnd;
    return { endsAt: endsAtMs, what, refused: this.#failure?.isConfirmed === true ? this.#failure.why : null };
  }

  /** Whether this node's certificate lists the host name. The HTTP server accepts such a name in a `Host` header. */
  isFor(host: string): boolean {
    return /^[\w-][\w.-]*$/.test(host) && this.#loaded.own.checkHost(host, { subject: "never" }) !== undefined;
  }

  /**
   * Calls `use` with the current certificates, and again whenever the files have changed and are valid for this member.
   * The first call starts polling the files.
   */
  follow(use: (options: SecureContextOptions) => void): void {
    if (this.#listeners.length === 0) this.#lookLater();
    this.#listeners.push(use);
    use(this.#loaded.pem);
  }

  /** Stops checking the folder for renewed certificate files. */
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
    const { folder, log } = this.#options;
    this.#warn();
    try {
      const files = await read(folder);
      if (!isSame(files, this.#loaded.files)) this.#use(await checked(files, this.#options));
      this.#failure = undefined;
    } catch (error) {
      const why = (error as Error).message;
      const before = this.#failure;
      this.#failure = { why, isConfirmed: before?.why === why };
      if (before?.why !== why || before.isConfirmed) return;
      log("warn", "new certificate refused; the old one stays in use", { folder, why });
    }
  }

  #use(loaded: Loaded): void {
    const { folder, log, clock } = this.#options;
    const before = this.#loaded;
    this.#loaded = loaded;
    for (const use of this.#listeners) use(loaded.pem);
    log("info", "new certificate", { folder, until: new Date(loaded.firstToEnd.endsAtMs).toISOString() });
    try {
      checkTls({ ...loaded.files, ca: before.files.ca }, USAGES, clock.wallMs());
    } catch {
      // The old ca.crt does not trust the new certificate, so members that still have the old one will refuse it. The
      // certificate is used anyway, with a warning, because this node cannot know whether the other members already
      // have the new ca.crt.
      log(
        "warn",
        "the new certificate is from another certificate authority; members and clients need the new ca.crt",
        { folder },
      );
    }
  }

  #warn(): void {
    const { folder, log, clock } = this.#options;
    const nowMs = clock.wallMs();
    const { endsAtMs, what } = this.#loaded.firstToEnd;
    const begin = new Date(this.#loaded.own.validFrom);
    // The certificate was valid when it was loaded. So if its validity now lies in the future, the clock has been set
    // back.
    const isEarly = nowMs < begin.getTime();
    const state = isEarly
      ? "is not yet valid by this machine's clock"
      : endsAtMs < nowMs
        ? "has expired"
        : "expires soon";
    if (!isEarly && endsAtMs - nowMs >= CERTIFICATE_WARNING_MS) return;
    if (state === this.#warned?.state && Math.abs(nowMs - this.#warned.atMs) < DAY_MS) return;
    this.#warned = { state, atMs: nowMs };
    const dates = isEarly
      ? { from: begin.toISOString(), what: "tls.crt" }
      : { until: new Date(endsAtMs).toISOString(), what };
    log("warn", `this node's certificate ${state}`, { ...dates, clock: new Date(nowMs).toISOString(), folder });
  }
}

/** Reads one file after another, so that the error always names the first one that is missing. */
async function read(folder: string): Promise<Files> {
  const file = async (name: string): Promise<Files["ca"]> => ({ name, content: await readFile(join(folder, name)) });
  return { ca: await file("ca.crt"), cert: await file("tls.crt"), key: await file("tls.key") };
}

function isSame(a: Files, b: Files): boolean {
  return (["ca", "cert", "key"] as const).every((file) => a[file].content.equals(b[file].content));
}

/**
 * Validates a member's certificate, key and CA certificate, including by a trial handshake.
 * @throws Error if a member with the same CA certificate would not accept these files as this member's
 */
async function checked(files: Files, { name, clock }: CertificatesOptions): Promise<Loaded> {
  const { pem, chain } = checkTls(files, USAGES, clock.wallMs());
  const own = (chain[0] as Link).certificate;
  const named = namedIn(own.subjectAltName);
  if (named?.role !== "member" || !named.names.includes(name)) {
    const whom = named === undefined ? "no member" : `the ${named.role} ${named.names.join(", ")}`;
    throw new Error(
      `tls.crt names ${whom}, not the member ${name}; \`kvorum certs node ${operands(name)}\` creates one`,
    );
  }
  await trialHandshake(pem);
  const firstToEnd = chain.reduce((first, link) => (link.endsAtMs < first.endsAtMs ? link : first));
  return { files, pem, context: createSecureContext(pem), own, firstToEnd };
}
