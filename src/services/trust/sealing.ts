/** Encrypts a CA's key for one node, so that the metadata can hold it. */
import { createPrivateKey, X509Certificate } from "node:crypto";

const HEADER = { alg: "ECDH-ES+A256KW", enc: "A256GCM" } as const;

export async function sealFor(nodeCertificate: string, caKey: string): Promise<string> {
  const { CompactEncrypt } = await import("jose");
  const { publicKey } = new X509Certificate(nodeCertificate);
  return new CompactEncrypt(Buffer.from(caKey)).setProtectedHeader(HEADER).encrypt(publicKey);
}

export async function unseal(nodeKey: string, sealed: string): Promise<string> {
  const { compactDecrypt } = await import("jose");
  const only = { keyManagementAlgorithms: [HEADER.alg], contentEncryptionAlgorithms: [HEADER.enc] };
  return Buffer.from((await compactDecrypt(sealed, createPrivateKey(nodeKey), only)).plaintext).toString();
}
