import { expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { parseStatic } from "../../broker/config/static.ts";
import { founded, withNextCa, withOnlyCa } from "./changes.ts";
import { newCa, newNodeIdentity } from "./issuing.ts";
import { LocalTrust } from "./local-trust.ts";
import { trustSettings } from "./settings.ts";

test("a node renews at half of the lifetime, after an expiry or a wrong clock, and for a new name or CA", async () => {
  const directory = mkdtempSync(`${tmpdir()}/odradek-certificates-`);
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) };
  const overrides = Object.entries({
    "odradek.certificates.dir": directory,
    "odradek.certificates.lifetime.ms": "100000",
    "odradek.join.listener": "[::1]:9095",
  });
  const settings = trustSettings(parseStatic({ file: null, overrides, workingDirectory: "/" }));
  expect(settings.joinAddress).toEqual({ host: "::1", port: 9095 });
  const [startMs, identity] = [Date.now(), await newNodeIdentity("fd00::1")];
  const founder = { id: 1, host: "fd00::1", port: 9092, certificate: identity.certificate };
  const local = new LocalTrust(directory, identity, await founded("c", founder, await newCa(startMs), startMs));
  const renewed = [];
  for (const seconds of [0, 48, 51, 52, 999, 0]) renewed.push(await local.renew(settings, startMs + seconds * 1_000));
  expect(renewed).toEqual([true, false, true, false, true, true]);

  const next = await newCa(startMs);
  local.adopt(await withNextCa(local.state, next));
  expect(await local.renew(settings, startMs)).toBe(false);
  local.adopt(withOnlyCa(local.state, next.certificate));
  expect(await local.renew(settings, startMs)).toBe(true);
  writeFileSync(`${directory}/server.pem`, "");
  expect(await local.renew(settings, startMs)).toBe(true);
  expect(await local.renew({ ...settings, hosts: ["other"] }, startMs)).toBe(true);
  const certificate = new X509Certificate(readFileSync(`${directory}/server.pem`));
  expect(certificate.verify(new X509Certificate(next.certificate).publicKey)).toBe(true);
  expect([certificate.checkHost("other"), certificate.checkIP("fd00::1")]).toEqual(["other", "fd00::1"]);
  expect(statSync(`${directory}/server.pem`).mode & 0o777).toBe(0o600);
});
