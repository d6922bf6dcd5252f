/**
 * Certificate path validation (RFC 5280) for the chains on which the TLS library and Java disagree:
 * - The library tries only the first anchor with the issuer's name, so it fails on a rotated CA and on pinned
 *   certificates that share a subject.
 * - It lets an anchor without basic constraints sign, if its key usage allows that.
 * - It has no RSA-PSS keys, and verifies only some RSA-PSS signatures.
 * - It takes a certificate that has its CA's subject for a self-signed one, and rejects `anyExtendedKeyUsage`.
 * - It accepts RSA keys of fewer than 1,024 bits, and ignores Netscape's certificate type.
 *
 * The search here accepts only paths whose every rule it evaluates. One with name or policy constraints, or with an
 * unknown critical extension, is left to the library.
 */
import { Der, DerError, derTags } from "../../../../base/der.ts";
import type { TlsSettings } from "../../../../base/ports.ts";
import { Certificate } from "./certificate.ts";

export type PeerRole = "client" | "server";

/** Java's jdk.tls.maxCertificateChainLength. */
const CHAIN_LENGTH_MAX = 10;

const KEY_USAGE = "2.5.29.15";
const SUBJECT_ALT_NAME = "2.5.29.17";
const BASIC_CONSTRAINTS = "2.5.29.19";
const EXTENDED_KEY_USAGE = "2.5.29.37";
const ANY_PURPOSE = "2.5.29.37.0";
const NETSCAPE_TYPE = "2.16.840.1.113730.1.1";
const evaluated: readonly string[] = [KEY_USAGE, SUBJECT_ALT_NAME, BASIC_CONSTRAINTS, EXTENDED_KEY_USAGE];
/** Name constraints and policy constraints bind even if they are not critical. */
const constraints: readonly string[] = ["2.5.29.30", "2.5.29.36"];

const keyUsages = { digitalSignature: 0x80, keyCertSign: 0x04 } as const;
const purposes = {
  client: { oid: "1.3.6.1.5.5.7.3.2", netscapeBit: 0x80 },
  server: { oid: "1.3.6.1.5.5.7.3.1", netscapeBit: 0x40 },
} as const;

export function chainValidator(
  anchors: readonly Certificate[],
  role: PeerRole,
): NonNullable<TlsSettings["isTrustedChain"]> {
  const unfit = anchors.filter((anchor) => anchorPathLength(anchor) < 0 || anchor.publicKey() === null);
  const unfitIssuers = new Set(unfit.map(({ subject }) => subject));
  const isDoubtful = (certificate: Certificate): boolean =>
    unfitIssuers.has(certificate.issuer) || certificate.publicKey() === null;
  return (presented, isAcceptedByLibrary, nowMs) => {
    const chain = presented.length > CHAIN_LENGTH_MAX ? [] : parsedOrNone(presented);
    const [leaf] = chain;
    if (leaf === undefined) return false;
    try {
      const hasRole = allows(leaf, NETSCAPE_TYPE, purposes[role].netscapeBit);
      return (isAcceptedByLibrary && hasRole && !chain.some(isDoubtful)) || isTrusted(chain, anchors, role, nowMs);
    } catch (error) {
      if (error instanceof DerError) return false;
      throw error;
    }
  };
}

/** Unlike in Java, an expired anchor is not trusted. @throws DerError */
function isTrusted(
  [leaf, ...intermediates]: readonly Certificate[],
  anchors: readonly Certificate[],
  role: PeerRole,
  nowMs: number,
): boolean {
  if (leaf === undefined || !leaf.isValidAt(nowMs) || leaf.publicKey() === null) return false;
  if (anchors.some(({ x509 }) => x509.raw.equals(leaf.x509.raw))) return true;
  const isUsable = (certificate: Certificate): boolean => certificate.isValidAt(nowMs) && permits(certificate, role);
  const maySign = allows(leaf, KEY_USAGE, keyUsages.digitalSignature);
  if (!isUsable(leaf) || !maySign || !allows(leaf, NETSCAPE_TYPE, purposes[role].netscapeBit)) return false;
  const names = new Set([leaf, ...intermediates].map(({ issuer }) => issuer));
  const candidates = anchors.filter((anchor) => names.has(anchor.subject) && isUsable(anchor));
  return hasPath(leaf, new Set(intermediates.filter(isUsable)), candidates);
}

function parsedOrNone(chain: readonly Uint8Array[]): Certificate[] {
  try {
    return chain.map((der) => new Certificate(der));
  } catch {
    return [];
  }
}

/** Searches from the anchors down, so that no signature is checked with a key that only the peer vouches for. */
function hasPath(leaf: Certificate, unused: Set<Certificate>, anchors: readonly Certificate[]): boolean {
  const issuers = anchors.map((issuer) => ({ issuer, pathLength: anchorPathLength(issuer) }));
  for (const { issuer, pathLength } of issuers) {
    if (pathLength < 0) continue;
    if (leaf.isSignedBy(issuer)) return true;
    for (const next of unused) {
      if (!next.isSignedBy(issuer)) continue;
      unused.delete(next);
      // A certificate that links the old and the new key of one CA does not count.
      const left = next.subject === next.issuer ? pathLength : pathLength - 1;
      issuers.push({ issuer: next, pathLength: Math.min(left, pathLengthOf(next)) });
    }
  }
  return false;
}

/** A self-signed version 1 certificate is a root from before basic constraints existed. */
function anchorPathLength(anchor: Certificate): number {
  try {
    return anchor.isVersion1 && anchor.isSignedBy(anchor) ? Infinity : pathLengthOf(anchor);
  } catch (error) {
    if (error instanceof DerError) return -1;
    throw error;
  }
}

/** How many CAs may follow this one; -1 if it may not sign certificates at all. */
function pathLengthOf(certificate: Certificate): number {
  const [isCa, limit] = extensionOf(certificate, BASIC_CONSTRAINTS)?.children() ?? [];
  if (isCa?.tag !== derTags.boolean || !isCa.content[0]) return -1;
  return allows(certificate, KEY_USAGE, keyUsages.keyCertSign) ? (limit?.integer() ?? Infinity) : -1;
}

function permits(certificate: Certificate, role: PeerRole): boolean {
  for (const [oid, { isCritical }] of certificate.extensions) {
    if (constraints.includes(oid) || (isCritical && !evaluated.includes(oid))) return false;
  }
  return hasPurpose(certificate, role);
}

/** Whether its extended key usage allows the role. @throws DerError */
export function hasPurpose(certificate: Certificate, role: PeerRole): boolean {
  const usages = extensionOf(certificate, EXTENDED_KEY_USAGE)?.children();
  return usages?.some((usage) => [purposes[role].oid, ANY_PURPOSE].includes(usage.oid())) ?? true;
}

/** Tests a bit in the first byte of a BIT STRING extension. An absent extension allows everything. */
function allows(certificate: Certificate, oid: string, bit: number): boolean {
  const bits = extensionOf(certificate, oid);
  return bits === undefined || ((bits.content[1] ?? 0) & bit) !== 0;
}

function extensionOf({ extensions }: Certificate, oid: string): Der | undefined {
  const extension = extensions.get(oid);
  return extension && new Der(extension.value);
}
