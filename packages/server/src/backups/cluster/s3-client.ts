/** Sets up the AWS SDK's S3 client from the environment variables and profiles of the AWS command line. */
import { readFileSync } from "node:fs";
import type { Agent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { S3Client, type S3ClientConfig } from "@aws-sdk/client-s3";
import { ConfigError } from "../../config/config-error.js";
import { proxyFor, Tunnel } from "../../network/links/proxy.js";
import { trustFor } from "../../network/links/trust.js";
import { ProxyRefusal } from "./place-errors.js";

export interface S3Settings {
  /**
   * The credentials from the environment. Without them the SDK looks for a profile, or for the role of its pod or
   * machine.
   */
  readonly keys: { accessKeyId: string; secretAccessKey: string; sessionToken?: string } | undefined;
  /**
   * The URL of an S3-compatible server, from the environment. Without it, the server is the one that the AWS profile
   * names, if that is read, or else Amazon's.
   */
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  /** The certificate authorities to trust, in PEM format, from `AWS_CA_BUNDLE`. */
  readonly ca: string | undefined;
  /**
   * Whether the endpoint and the region may come from the AWS configuration files. False if the environment has the
   * credentials and names no profile, so that an endpoint in those files cannot direct requests with these credentials
   * to another server.
   */
  readonly readsProfile: boolean;
  /** The environment, from which HTTPS_PROXY, HTTP_PROXY and NO_PROXY are read. */
  readonly env: NodeJS.ProcessEnv;
}

const REGION_DEFAULT = "us-east-1";
const CONNECT_MS = 10_000;
/**
 * The timeout for an idle socket. It is long, because on a slow connection the end of an upload waits in the operating
 * system's buffers, and meanwhile the socket seems idle.
 */
const SILENCE_MS = 300_000;

/**
 * Reads the settings from the AWS environment variables.
 * @throws ConfigError if the endpoint is not an HTTP or HTTPS URL, or the CA bundle has no readable certificate
 */
export function s3SettingsOf(env: Readonly<Record<string, string | undefined>>): S3Settings {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = env;
  const { AWS_SESSION_TOKEN: sessionToken, AWS_CA_BUNDLE: bundle } = env;
  const keys =
    accessKeyId && secretAccessKey
      ? { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) }
      : undefined;
  const variable = env["AWS_ENDPOINT_URL_S3"] ? "AWS_ENDPOINT_URL_S3" : "AWS_ENDPOINT_URL";
  const endpoint = env[variable] || undefined;
  if (endpoint !== undefined && !(URL.canParse(endpoint) && /^https?:/i.test(endpoint))) {
    throw new ConfigError(`${variable} is ${JSON.stringify(endpoint)}: a URL such as https://minio.example:9000`);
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

/**
 * Creates an S3 client. Credentials that do not come from the environment are looked up again for each client, so a new
 * client picks up renewed ones.
 */
export async function createS3Client(settings: S3Settings): Promise<S3Client> {
  const { keys, endpoint, region, readsProfile } = settings;
  // Without this variable, the SDK may print a warning about which versions of Node.js its future releases will need.
  process.env["AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED"] ??= "true";
  const profile = readsProfile ? new S3Client().config : undefined;
  const server = endpoint ?? (await profile?.serviceConfiguredEndpoint?.());
  const config: S3ClientConfig & { readonly ignoreCache: boolean } = {
    ...(keys && { credentials: { ...keys } }),
    region: region ?? (await profile?.region().catch(() => undefined)) ?? REGION_DEFAULT,
    // S3-compatible servers rarely have a host name for each bucket, so the bucket goes into the path.
    ...(server !== undefined && { endpoint: server, forcePathStyle: true }),
    ignoreConfiguredEndpointUrls: !readsProfile,
    // Read the credentials file again, because another program may have renewed the credentials in it.
    ignoreCache: true,
    // The SDK's retries are turned off, because it cannot send a streamed body a second time. `S3Store` retries
    // requests itself.
    maxAttempts: 1,
    // Many S3-compatible servers do not understand the trailing checksums that the SDK sends by default.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    requestHandler: handlerFor(settings),
    // The SDK's log is silenced, because it would have a warning for each failed upload, also for one that succeeds
    // when it is retried.
    logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
  };
  return new S3Client(config);
}

type Handler = Pick<S3Client["config"]["requestHandler"], "handle">;

/**
 * Creates the S3 client's HTTP handler, which sends each request directly or through an HTTP proxy's tunnel.
 * HTTPS_PROXY and HTTP_PROXY name the proxy, and NO_PROXY the hosts that bypass it, by the same rules as for
 * replication links to other clusters (I1177). The choice is made for each request, because its host may be the
 * bucket's or that of Amazon's token service.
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

/**
 * Creates an HTTP handler with these agents by way of a throwaway client, because the SDK's package does not export the
 * handler's class.
 */
function handlerWith(httpAgent: Agent | undefined, httpsAgent: Agent): Handler {
  const timeouts = { connectionTimeout: CONNECT_MS, socketTimeout: SILENCE_MS };
  const requestHandler = { ...timeouts, httpAgent, httpsAgent } as NonNullable<S3ClientConfig["requestHandler"]>;
  return new S3Client({ region: REGION_DEFAULT, requestHandler }).config.requestHandler;
}

function ignore(): void {}
