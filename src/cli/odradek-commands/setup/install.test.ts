import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BunDisk } from "../../../common/runtime/disk/bun-disk.ts";
import { trustFiles } from "../../../services/trust/files.ts";
import { writeNewIdentity, writeProperties } from "./install.ts";

const folder = mkdtempSync(join(tmpdir(), "odradek-install-"));
afterAll(() => rmSync(folder, { recursive: true }));

test("other local users can read the commands' profile, but neither the settings nor the key", async () => {
  const member = { id: 1, host: "localhost", port: 9092 };
  const layout = {
    ...member,
    bindHost: "",
    httpPort: 8080,
    dataDir: folder,
    certificatesDir: join(folder, "certificates"),
    propertiesFile: join(folder, "server.properties"),
    profileFile: join(folder, "command.properties"),
    overrides: [["ssl.key.password", "secret"]],
  };
  const context = { io: { ports: { disk: new BunDisk(null) } } };
  await writeNewIdentity(context, layout);
  await writeProperties(context, layout, { member, state: { members: [member] } });
  const files = [layout.profileFile, layout.propertiesFile, join(layout.certificatesDir, trustFiles.identity)];
  expect(files.map((file) => (statSync(file).mode & 0o777).toString(8))).toEqual(["644", "640", "600"]);
});
