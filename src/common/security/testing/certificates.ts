/**
 * Certificates for tests: a CA, and the certificates that it issues. The leaf key pair is generated once per process.
 */
import { generateKeyPairSync } from "node:crypto";
import forge from "node-forge";

export interface Issued {
  readonly key: string;
  /** Without the CA's certificate. */
  readonly certificate: string;
}

export interface CertificateRequest {
  readonly subject: readonly forge.pki.CertificateField[];
  /** The subject alternative names: host names and IP addresses. */
  readonly hosts?: readonly string[];
  /** Days until it expires; negative for an expired certificate. */
  readonly days?: number;
  /** The only extended key usage. Without one, the certificate serves all. */
  readonly usage?: "serverAuth" | "clientAuth";
}

const newKeys = () =>
  generateKeyPairSync("rsa", {
    modulusLength: 2048,
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
type Keys = ReturnType<typeof newKeys>;
/** All leaf certificates share one key pair. */
let leafKeys: Keys | null = null;
const sharedLeafKeys = (): Keys => {
  leafKeys ??= newKeys();
  return leafKeys;
};

let serial = 1;

export class Authority {
  readonly certificate: string;
  private readonly issuer: forge.pki.CertificateField[];
  private readonly keys = newKeys();

  constructor(name = "Authority", parent?: Authority) {
    this.issuer = [{ shortName: "CN", value: name }];
    this.certificate = (parent ?? this).sign({ subject: this.issuer }, this.keys, true);
  }

  issue(request: CertificateRequest): Issued {
    const keys = sharedLeafKeys();
    return { key: keys.privateKey, certificate: this.sign(request, keys, false) };
  }

  private sign(
    { subject, hosts = [], days = 30, usage }: CertificateRequest,
    { publicKey }: Keys,
    cA: boolean,
  ): string {
    const made = forge.pki.createCertificate();
    const day = 24 * 60 * 60 * 1_000;
    made.publicKey = forge.pki.publicKeyFromPem(publicKey);
    made.serialNumber = `01${(serial++).toString(16).padStart(6, "0")}`;
    made.validity.notBefore = new Date(Date.now() - 60 * day);
    made.validity.notAfter = new Date(Date.now() + days * day);
    made.setSubject([...subject]);
    made.setIssuer(this.issuer);
    const altNames = hosts.map((host) => (/^[\d.]+$|:/.test(host) ? { type: 7, ip: host } : { type: 2, value: host }));
    made.setExtensions([
      { name: "basicConstraints", cA },
      ...(usage === undefined ? [] : [{ name: "extKeyUsage", [usage]: true }]),
      ...(altNames.length === 0 ? [] : [{ name: "subjectAltName", altNames }]),
    ]);
    made.sign(forge.pki.privateKeyFromPem(this.keys.privateKey) as forge.pki.rsa.PrivateKey, forge.md.sha256.create());
    return forge.pki.certificateToPem(made);
  }
}
