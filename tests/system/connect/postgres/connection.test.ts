import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Authority } from "../../../../src/common/security/testing/certificates.ts";
import { connect, disconnect, isTransient } from "../../../../src/connect/connectors/postgres/connection.ts";
import { quoteIdentifier, quoteLiteral } from "../../../../src/connect/connectors/postgres/identifiers.ts";
import { temporary } from "../../../harness/place.ts";
import { hasPostgres, type Postgres, startPostgres } from "../../../harness/postgres.ts";
import { errorsOfCutConnections } from "../cut-connections.ts";

describe.skipIf(!hasPostgres())("connecting to PostgreSQL", () => {
  const files = temporary("certificates");
  const file = (name: string, text: string) => {
    writeFileSync(join(files.path, name), text);
    return join(files.path, name);
  };
  let server: Postgres;
  let ca: string;
  let otherCa: string;
  let clientCertificate: object;

  const usesTls = async (options: object) => {
    const client = await connect({ ...server.options, ...options });
    const { rows } = await client.query("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()");
    await disconnect(client);
    return rows[0].ssl === "t";
  };
  const failure = (options: object) => usesTls(options).catch((error) => error);

  beforeAll(async () => {
    const authority = new Authority();
    const issued = authority.issue({ subject: [{ shortName: "CN", value: "database" }], hosts: ["localhost"] });
    const user = authority.issue({ subject: [{ shortName: "CN", value: "certified" }] });
    ca = file("ca.pem", authority.certificate);
    otherCa = file("other.pem", new Authority("Other").certificate);
    clientCertificate = { sslCert: file("user.pem", user.certificate), sslKey: file("user.key", user.key) };
    server = await startPostgres({
      files: {
        "server.crt": issued.certificate,
        "server.key": issued.key,
        "root.crt": authority.certificate,
        "postgresql.auto.conf": "ssl = on\nssl_ca_file = 'root.crt'",
        "pg_hba.conf": "hostssl all certified all cert\nhost all postgres all scram-sha-256",
      },
    });
    await server.query("CREATE ROLE certified LOGIN");
  });
  afterAll(async () => {
    await server?.dispose();
    files.remove();
  });

  test("each sslmode checks what libpq checks", async () => {
    expect(await usesTls({ sslMode: "disable" })).toBe(false);
    expect(await usesTls({ sslMode: "allow" })).toBe(false);
    expect(await usesTls({ sslMode: "prefer" })).toBe(true);
    expect(await usesTls({ sslMode: "require" })).toBe(true);
    expect(await usesTls({ sslMode: "verify-ca", sslRootCert: ca })).toBe(true);
    expect(await usesTls({ sslMode: "verify-full", sslRootCert: ca, host: "localhost" })).toBe(true);
    expect(await usesTls({ sslMode: "allow", user: "certified", ...clientCertificate })).toBe(true);
    for (const options of [
      { sslMode: "require", sslRootCert: otherCa },
      { sslMode: "verify-ca", sslRootCert: otherCa },
      { sslMode: "verify-ca" },
      { sslMode: "verify-full", host: "localhost" },
      { sslMode: "verify-full", sslRootCert: ca },
    ]) {
      const error = await failure(options);
      expect(String(error)).toMatch(/cert/i);
      expect(isTransient(error)).toBe(false);
    }
  });

  test("the worker's environment supplies no password", async () => {
    process.env.PGPASSWORD = server.options.password;
    const error = await failure({ password: null });
    delete process.env.PGPASSWORD;
    expect(error.message).toBe("PostgreSQL requires a password for user postgres");
    expect(isTransient(await failure({ password: "wrong" }))).toBe(false);
  });

  test("quoted names and literals come back unchanged", async () => {
    const text = `a"; b' \\ é`;
    expect(await server.query(`SELECT ${quoteLiteral(text)} AS ${quoteIdentifier(text)}`)).toEqual([{ [text]: text }]);
    for (const name of ["", "a\0", "é".repeat(32)]) expect(() => quoteIdentifier(name)).toThrow("1 to 63 bytes");
  });

  test.each(["disable", "prefer"])("a connection that ends at any point is transient, with %s", async (sslMode) => {
    const errors = await errorsOfCutConnections(server.port, (port) => usesTls({ port, sslMode }));
    expect(errors.length).toBeGreaterThan(5);
    expect(errors.filter((error) => !isTransient(error))).toEqual([]);
  });

  test("a crash is transient, and a server without TLS is rejected by the modes that require it", async () => {
    await server.query("ALTER SYSTEM SET ssl = off");
    const client = await server.connect();
    await server.kill();
    for (const attempt of [1, 2]) {
      expect(isTransient(await client.query(`SELECT ${attempt}`).catch((error) => error))).toBe(true);
    }
    expect(isTransient(await failure({}))).toBe(true);
    await server.start();
    expect(await usesTls({ sslMode: "prefer" })).toBe(false);
    for (const sslMode of ["require", "verify-ca", "verify-full"]) {
      expect(String(await failure({ sslMode, sslRootCert: ca }))).toContain("does not support SSL");
    }
  });
});
