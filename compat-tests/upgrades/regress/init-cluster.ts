/** Sets up the nodes as docs/production-cluster.md does, with `init`, `invite` and `join`. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseProperties } from "../../../src/common/files/properties.ts";
import type { ClusterNode, Settings, Site } from "../../../tests/harness/cluster.ts";
import { folder } from "../../../tests/harness/place.ts";
import { run } from "../../../tests/harness/process.ts";
import { bunOf } from "../../../tests/harness/release-dependencies.ts";
import { TIMEOUT_MS, until } from "../../../tests/harness/wait.ts";
import { accessOf, asArguments, type ClusterAccess } from "./access.ts";

export interface InitMachine {
  readonly node: ClusterNode;
  readonly site: Site;
  readonly dataDirectory: string;
  readonly overrides: Readonly<Record<string, string>>;
}

/** The operator is a super user. The applications have only the ACLs of their presets. */
type UserName = "admin" | "shop";

export class InitCluster {
  readonly #home: string;
  readonly #program: string;

  constructor(home: string, checkout: string) {
    this.#home = home;
    this.#program = join(checkout, "dist/main.js");
  }

  accessAs(username: UserName): ClusterAccess {
    const password = readFileSync(join(this.#home, `${username}.password`), "utf8");
    return accessOf({ caFile: join(this.#directoryOf(1), "odradek-config/certificates/ca.pem"), username, password });
  }

  /** Resolves when all nodes run and are voters. */
  async create(machines: readonly InitMachine[], start: (node: ClusterNode) => Promise<void>): Promise<void> {
    const first = machines[0] as InitMachine;
    for (const machine of machines) {
      const flags = [
        ...["--host", machine.site.host, "--data-dir", machine.dataDirectory],
        ...asArguments(machine.overrides).flatMap((setting) => ["--override", setting]),
      ];
      if (machine === first) {
        this.#savePassword("admin", /password +(\w+)/.exec(await this.#run(first, ["init", ...flags]))?.[1]);
      } else {
        const [token = ""] = /odradek1_\S+/.exec(await this.#run(first, ["invite"])) ?? [];
        await this.#run(machine, ["join", token, ...flags]);
      }
      this.configure(machine.node);
      await start(machine.node);
    }
    const holds = (list: string): boolean => list.match(/running, voter/g)?.length === machines.length;
    await until(() => this.#run(first, ["trust", "list"]), { holds, intervalMs: 1_000, timeoutMs: TIMEOUT_MS });
    const presets = ["--preset", "producer", "--preset", "consumer"];
    this.#savePassword(
      "shop",
      JSON.parse(await this.#run(first, ["users", "add", "shop", ...presets, "--json"])).password,
    );
  }

  /** Replaces the settings of the harness by those that `init` or `join` has written. */
  configure(node: ClusterNode): void {
    const ofHarness = [...parseProperties(readFileSync(node.file)).keys()];
    const removed: Settings = Object.fromEntries(ofHarness.map((name) => [name, undefined]));
    const written = parseProperties(readFileSync(join(this.#directoryOf(node.id), "odradek-config/server.properties")));
    node.configure({ ...removed, ...Object.fromEntries(written) });
  }

  #directoryOf(id: number): string {
    return folder(this.#home, `machine-${id}`);
  }

  #savePassword(username: UserName, password: string | undefined): void {
    if (password === undefined) throw new Error(`No password was printed for ${username}`);
    writeFileSync(join(this.#home, `${username}.password`), password);
  }

  async #run({ node, site }: InitMachine, args: readonly string[]): Promise<string> {
    const cwd = this.#directoryOf(node.id);
    const env = { HOME: cwd, XDG_CONFIG_HOME: "", ODRADEK_WORKING_DIRECTORY: cwd };
    const command = [...site.prefix, bunOf(this.#program), this.#program, ...args];
    const { exitCode, stdout, stderr } = await run(command, { cwd, env, timeoutMs: TIMEOUT_MS });
    if (exitCode !== 0) throw new Error(`odradek ${args[0]} exited with ${exitCode}:\n${stdout}${stderr}`);
    return stdout;
  }
}
