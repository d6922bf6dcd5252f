/** Reads the certificates of nodes. It needs no X.509 library, so a node that renews nothing loads none. */
import { createHash, type KeyObject, X509Certificate } from "node:crypto";

/** Both as PEM. */
export interface KeyAndCertificate {
  readonly key: string;
  readonly certificate: string;
}

export const sha256Hex = (bytes: Uint8Array | string): string => createHash("sha256").update(bytes).digest("hex");

export const fingerprintOf = (certificate: string): string => sha256Hex(new X509Certificate(certificate).raw);

export const subjectOf = (certificate: string): string => new X509Certificate(certificate).subject;

/** It holds the key's hash, so an open connection's subject tells which key the peer has proved. */
export function nodeSubjectFor(publicKey: KeyObject): string {
  return `CN=odradek-node-${sha256Hex(publicKey.export({ type: "spki", format: "der" })).slice(0, 32)}`;
}

/**
 * The certificate as this cluster stores it; null if it is not one that `odradek join` makes. It goes into every
 * node's trust store, so it must be one certificate, and must not be able to sign others.
 */
export function checkedNodeCertificate(text: string): string | null {
  try {
    const certificate = new X509Certificate(text);
    const { publicKey, subject, ca } = certificate;
    const isOurs = publicKey.asymmetricKeyDetails?.namedCurve === "prime256v1" && subject === nodeSubjectFor(publicKey);
    return isOurs && !ca && certificate.verify(publicKey) ? certificate.toString() : null;
  } catch {
    return null;
  }
}
