import { afterAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { tools } from "../command-list.ts";
import { ToolContext } from "./context.ts";
import { withConnectionDefaults } from "./profiles.ts";

const HOME = mkdtempSync(join(tmpdir(), "odradek-profiles-"));
const profiles = join(HOME, ".config/odradek/profiles");
mkdirSync(profiles, { recursive: true });
writeFileSync(join(profiles, "prod.properties"), "bootstrap.servers=prod:1\nclient.id=prod");
writeFileSync(join(profiles, "bare.properties"), "client.id=bare");
writeFileSync(join(HOME, "login"), "client.id=login");
writeFileSync(join(HOME, "whole"), "bootstrap.servers=whole:1\nclient.id=whole");
afterAll(() => rmSync(HOME, { recursive: true }));

/** The address that a command would connect to, and the client id, which tells the file. */
function target(flags, env, isScript = false) {
  const io = { env: { HOME, ...env }, workingDirectory: HOME };
  const context = new ToolContext(io, tools, isScript, { flags: [], operands: [] });
  const { texts } = context.clientProperties(
    withConnectionDefaults({ "bootstrap-server": undefined, ...flags }, context),
  );
  return `${texts.get("bootstrap.controllers") ?? texts.get("bootstrap.servers")} ${texts.get("client.id") ?? "-"}`;
}

const pair = { ODRADEK_BOOTSTRAP_SERVER: "env:1", ODRADEK_COMMAND_CONFIG: "login" };
const prod = { ODRADEK_PROFILE: "prod" };

test.each([
  [{}, { ODRADEK_PROFILE: "", ODRADEK_BOOTSTRAP_SERVER: "" }, "localhost:9092 -"],
  [{}, pair, "env:1 login"],
  [{}, { ODRADEK_COMMAND_CONFIG: "whole" }, "whole:1 whole"],
  [{ "bootstrap-server": "flag:1" }, pair, "flag:1 login"],
  [{ "bootstrap-controller": "flag:2" }, pair, "flag:2 login"],
  [{ "command-config": "whole" }, pair, "whole:1 whole"],
  [{ profile: "prod" }, pair, "prod:1 prod"],
  [{ profile: "prod", "bootstrap-server": "flag:1" }, {}, "flag:1 prod"],
  [{ profile: "prod" }, { HOME: "/nowhere", XDG_CONFIG_HOME: join(HOME, ".config") }, "prod:1 prod"],
  [{}, prod, "prod:1 prod"],
  [{ "command-config": "login" }, prod, "prod:1 login"],
  [{ "command-config": "whole" }, prod, "whole:1 whole"],
  [{ "bootstrap-server": "flag:1" }, prod, "flag:1 -"],
])("%j with %j connects to %s", (flags, env, expected) => {
  expect(target(flags, env)).toBe(expected);
});

test.each([
  [{ profile: "prd" }, {}, "The profiles are bare, prod."],
  [{ profile: "../../../whole" }, {}, "for a file use --command-config"],
  [{ profile: "" }, {}, "A profile's name"],
  [{ profile: "bare" }, {}, "has no bootstrap.servers"],
  [{}, { ...pair, ...prod }, "Set either ODRADEK_PROFILE"],
])("%j with %j is refused", (flags, env, message) => {
  expect(() => target(flags, env)).toThrow(message);
});

test("a script ignores the variables, and takes --profile", () => {
  expect(() => target({}, pair, true)).toThrow("--bootstrap-server is required");
  expect(target({ profile: "prod" }, {}, true)).toBe("prod:1 prod");
});

test("every command that connects takes --profile", async () => {
  for (const [name, { load }] of Object.entries(tools)) {
    const { command } = await load();
    for (const { options } of [command, ...Object.values(command.subcommands ?? {})]) {
      if ("bootstrap-server" in options) expect(Object.keys(options), name).toContain("profile");
    }
  }
});
