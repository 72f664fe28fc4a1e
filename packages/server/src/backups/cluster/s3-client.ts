/** Sets up Amazon's client for S3 from the environment variables and profiles of the AWS command line. */
import { readFileSync } from "node:fs";
import type { Agent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { S3Client, type S3ClientConfig } from "@aws-sdk/client-s3";
import { ConfigError } from "../../config/config-error.js";
import { proxyFor, Tunnel } from "../../network/links/proxy.js";
import { trustFor } from "../../network/links/trust.js";
import { ProxyRefusal } from "./place-errors.js";

export interface S3Settings {
  /** From the environment. Without them the client looks for a profile, or the role of its pod or machine. */
  readonly keys: { accessKeyId: string; secretAccessKey: string; sessionToken?: string } | undefined;
  /** The URL of a server other than Amazon's. */
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  /** The certificates of the authorities to trust. */
  readonly ca: string | undefined;
  /** False if the environment has the keys and names no profile: a file in the home folder must not redirect them. */
  readonly readsProfile: boolean;
  /** For HTTPS_PROXY, HTTP_PROXY and NO_PROXY. */
  readonly env: NodeJS.ProcessEnv;
}

const REGION_DEFAULT = "us-east-1";
const CONNECT_MS = 10_000;
/** Long, because on a slow line the end of an upload waits in the system's buffers, and the socket seems idle. */
const SILENCE_MS = 300_000;

/** @throws ConfigError with the variable that is wrong */
export function s3SettingsOf(env: Readonly<Record<string, string | undefined>>): S3Settings {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = env;
  const { AWS_SESSION_TOKEN: sessionToken, AWS_CA_BUNDLE: bundle } = env;
  const keys =
    accessKeyId && secretAccessKey
      ? { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) }
      : undefined;
  const endpoint = env["AWS_ENDPOINT_URL_S3"] || env["AWS_ENDPOINT_URL"] || undefined;
  if (endpoint !== undefined && !(URL.canParse(endpoint) && /^https?:/i.test(endpoint))) {
    throw new ConfigError(`AWS_ENDPOINT_URL is ${JSON.stringify(endpoint)}: a URL such as https://minio.example:9000`);
  }
  return {
    keys,
    endpoint: endpoint?.replace(/\/+$/, ""),
    region: env["AWS_REGION"] || env["AWS_DEFAULT_REGION"] || undefined,
    ca: bundle ? certificatesIn(bundle) : undefined,
    readsProfile: keys === undefined || Boolean(env["AWS_PROFILE"]),
    env,
  };
}

function certificatesIn(path: string): string {
  try {
    const text = readFileSync(path, "utf8");
    if (!text.includes("-----BEGIN ")) throw new Error("it has no certificate in PEM format");
    return text;
  } catch (error) {
    throw new ConfigError(`AWS_CA_BUNDLE is ${JSON.stringify(path)}: ${(error as Error).message}`, { cause: error });
  }
}

/** Each new client reads the profile and asks for credentials again. */
export async function createS3Client(settings: S3Settings): Promise<S3Client> {
  const { keys, endpoint, region, readsProfile } = settings;
  // The client would say at every start which versions of Node.js its future releases need.
  process.env["AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED"] ??= "true";
  const profile = readsProfile ? new S3Client().config : undefined;
  const server = endpoint ?? (await profile?.serviceConfiguredEndpoint?.());
  const config: S3ClientConfig & { readonly ignoreCache: boolean } = {
    ...(keys && { credentials: { ...keys } }),
    region: region ?? (await profile?.region().catch(() => undefined)) ?? REGION_DEFAULT,
    // Other servers rarely have a host name for each bucket.
    ...(server !== undefined && { endpoint: server, forcePathStyle: true }),
    ignoreConfiguredEndpointUrls: !readsProfile,
    // Another program may have renewed the credentials in their file.
    ignoreCache: true,
    // The client cannot send a stream twice, so the store repeats requests.
    maxAttempts: 1,
    // Many other servers do not understand checksums that follow the body.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    requestHandler: handlerFor(settings),
    // It warns of each failed upload, also of those that succeed at the next attempt.
    logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
  };
  return new S3Client(config);
}

type Handler = Pick<S3Client["config"]["requestHandler"], "handle">;

/**
 * Sends each request directly or through a tunnel, by the rule of links (I1177). Only the request tells its host, which may
 * be that of the bucket or of Amazon's token service.
 */
function handlerFor({ ca, env }: S3Settings): Handler {
  const direct = handlerWith(undefined, new HttpsAgent({ keepAlive: true, ...(ca && { ca }) }));
  return {
    async handle(request: { protocol: string; hostname: string; port?: number }, options) {
      const url = new URL(`${request.protocol}//${request.hostname}:${request.port ?? ""}`);
      const proxy = proxyFor(url, env);
      if (!proxy.ok) throw new ProxyRefusal(proxy.failure.detail);
      if (proxy.value === undefined) return await direct.handle(request, options);
      const tunnel = await Tunnel.through(proxy.value, ca);
      Object.assign((tunnel.agent as HttpsAgent).options, trustFor(url, undefined), ca && { ca });
      const sending = handlerWith(tunnel.agent, tunnel.agent).handle(request, options);
      const error = await sending.then(ignore, (each: Error) => each);
      const ending = tunnel.ending(url.origin, error ?? undefined);
      if (ending === undefined) return await sending;
      tunnel.close();
      throw ending.isRefused ? new ProxyRefusal(ending.reason) : new Error(ending.reason);
    },
  };
}

/** The client's package does not export the class of its handlers. */
function handlerWith(httpAgent: Agent | undefined, httpsAgent: Agent): Handler {
  const timeouts = { connectionTimeout: CONNECT_MS, socketTimeout: SILENCE_MS };
  const requestHandler = { ...timeouts, httpAgent, httpsAgent } as NonNullable<S3ClientConfig["requestHandler"]>;
  return new S3Client({ region: REGION_DEFAULT, requestHandler }).config.requestHandler;
}

function ignore(): void {}
