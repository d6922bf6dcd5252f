import { expect, test } from "bun:test";
import { Authority } from "../../common/security/testing/certificates.ts";
import { peerCertificate } from "./tls.ts";

test("reads the certificate at a name under .localhost, which not every system resolves", async () => {
  const host = "b1.kafka.localhost";
  const { key, certificate: cert } = new Authority().issue({
    subject: [{ shortName: "CN", value: "b1" }],
    hosts: [host],
  });
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, tls: { key, cert }, socket: { data() {} } });
  const certificate = await peerCertificate({ host, port: server.port }, undefined, 60_000);
  expect(certificate?.subjectAltName).toBe(`DNS:${host}`);
}, 120_000);
