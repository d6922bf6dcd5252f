/** Which file `zkServer.sh` means. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { thisInstallation } from "./installation.ts";
import type { ToolIo } from "./io.ts";

export type ScriptPlace = Pick<ToolIo, "env" | "workingDirectory">;

/** As ZooKeeper's script: by default `$ZOOCFG` or zoo.cfg, and a bare name is looked up in `$ZOOCFGDIR` or conf/. */
export function zooConfigPath(given: string | undefined, io: ScriptPlace): string {
  const { kind, path } = thisInstallation();
  const directory = io.env.ZOOCFGDIR || (kind === "binary" ? "conf" : join(path, "conf"));
  const inDirectory = resolve(io.workingDirectory, directory, given ?? (io.env.ZOOCFG || "zoo.cfg"));
  if (given === undefined || (!given.includes("/") && existsSync(inDirectory))) return inDirectory;
  return resolve(io.workingDirectory, given);
}

/** A server in the container image may have no file, so it writes this one for `zkServer.sh status`. */
export function runningConfigPath({ ODRADEK_HEALTH_FILE: healthFile }: ScriptPlace["env"]): string | null {
  return healthFile ? `${healthFile}.zoo.cfg` : null;
}

/** `zkServer.sh start-foreground [FILE] …` as a start. */
export function zkServerArguments([, , file, ...rest]: readonly string[], place: ScriptPlace): readonly string[] {
  return ["start", "--zookeeper", zooConfigPath(file, place), ...rest];
}
