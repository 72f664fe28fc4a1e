/**
 * The members' certificates in the risk report. They travel as reports of the APIs, which members of earlier releases
 * answer with an empty text.
 */
import { durationText } from "../base/duration-text.js";

export const CERTIFICATE_TOPIC = "certificate";
/** So long before its end a certificate is a risk. */
export const CERTIFICATE_WARNING_MS = 30 * 86_400_000;

export interface CertificateReport {
  /** The earliest end in the member's chain, in milliseconds since the epoch. */
  readonly endsAt: number;
  /** The certificate that ends then, and its file. */
  readonly what: string;
  /** Why the member does not use the files that are in its folder now; null if it does. */
  readonly refused: string | null;
}

export interface MemberCertificate extends CertificateReport {
  readonly on: string;
}

/** `reports`: JSON by member. One that is no valid report counts as none. */
export function certificatesOf(reports: ReadonlyMap<string, string>): MemberCertificate[] {
  const found = [...reports].flatMap(([on, json]) => {
    try {
      const { endsAt, what, refused } = JSON.parse(json) as Record<string, unknown>;
      if (typeof endsAt !== "number" || typeof what !== "string") return [];
      return { on, endsAt, what, refused: typeof refused === "string" ? refused : null };
    } catch {
      return [];
    }
  });
  return found.sort((a, b) => a.endsAt - b.endsAt || (a.on < b.on ? -1 : 1));
}

export function certificateLines({ on, endsAt, what, refused }: MemberCertificate, nowMs: number): string[] {
  const lines: string[] = [];
  const leftMs = endsAt - nowMs;
  if (leftMs < CERTIFICATE_WARNING_MS) {
    const when = leftMs > 0 ? `expires in ${durationText(leftMs)}` : `expired ${durationText(-leftMs)} ago`;
    lines.push(`the certificate of ${on} ${when}: renew ${what}, or no new connection to it works`);
  }
  if (refused !== null) lines.push(`${on} keeps its old certificate, and can't restart with the new files: ${refused}`);
  return lines;
}
